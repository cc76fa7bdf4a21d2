package daemon

import (
	"math"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

func TestSoftLimit(t *testing.T) {
	const mb = 1 << 20
	r := runtimeMemory{resident: 120 * mb, needed: 80 * mb}
	for name, c := range map[string]struct {
		memory spare.Reading
		want   int64
	}{
		"no limit is known":         {spare.Reading{Spare: math.MaxInt64 / 2}, math.MaxInt64},
		"far from the limit":        {spare.Reading{Limit: 400 * mb, Spare: 101 * mb}, math.MaxInt64},
		"near it":                   {spare.Reading{Limit: 400 * mb, Spare: 40 * mb}, 140 * mb},
		"the reserve is in use":     {spare.Reading{Limit: 400 * mb, Spare: -20 * mb}, 100 * mb},
		"collecting can't mend all": {spare.Reading{Limit: 400 * mb, Spare: -500 * mb}, 90 * mb},
	} {
		if got := r.softLimit(c.memory); got != c.want {
			t.Errorf("%s: %d MB, want %d", name, got/mb, c.want/mb)
		}
	}
}

// No reading comes while a script holds a shard, or after the server has stopped.
func TestSoftLimitRisesWithoutAReading(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	limitHeap(spare.Reading{Limit: 1 << 20, Spare: -1 << 40})
	defer limitHeap(spare.Reading{Spare: math.MaxInt64 / 2})

	var live [][]byte
	for range 2 {
		live = append(live, make([]byte, 32<<20))
		wait.For(t, "a limit above the live heap", func() bool {
			runtime.GC()
			return debug.SetMemoryLimit(-1) > readRuntimeMemory().needed
		})
	}
	runtime.KeepAlive(live)
}
