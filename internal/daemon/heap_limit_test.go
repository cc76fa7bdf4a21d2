package daemon

import (
	"math"
	"testing"

	"github.com/kevydb/kevy/internal/spare"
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
