package snapshot

import (
	"strings"
	"testing"
	"time"
)

// TestPlanHistory checks the History window: it is as long as asked for if its limit on bytes
// allows that, else as long as the limit allows.
func TestPlanHistory(t *testing.T) {
	const hour = int64(time.Hour / time.Millisecond)
	now := 100 * hour
	// Sets a to f are ten hours apart and have 10 bytes each, with 100 bytes of log between two of
	// them. The empty store comes before them.
	sets := []Candidate{{TimeMS: now - 70*hour, Reachable: true, AllBytes: 700}}
	for i, id := range []string{"a", "b", "c", "d", "e", "f"} {
		sets = append(sets, Candidate{
			ID: id, TimeMS: now - int64(60-10*i)*hour, Shards: []ShardSet{{Bytes: 10}},
			Reachable: true, AllBytes: int64(600 - 100*i), InUse: id == "f",
		})
	}
	for _, c := range []struct {
		name   string
		keep   Keep
		window int
		kept   string
	}{
		{"no history", Keep{Count: 2}, -1, "ef"},
		{"a day, and room for it", Keep{Count: 2, History: 24 * time.Hour, Most: 10_000}, 4, "def"},
		{"all there is", Keep{Count: 2, History: 1000 * time.Hour, Most: 10_000}, 0, "abcdef"},
		{"all, without room for sets", Keep{Count: 2, History: 1000 * time.Hour, Most: 605}, 0, "ef"},
		{"three sets' worth", Keep{Count: 2, History: 1000 * time.Hour, Most: 325}, 3, "cdef"},
		{"the newest set only", Keep{Count: 1, History: 1000 * time.Hour, Most: 1}, 6, "f"},
		{
			"what was asked for by name has no bound",
			Keep{Count: 1, LogTime: 35 * time.Hour, History: time.Hour, Most: 1},
			3,
			"cdef",
		},
	} {
		plan, window, _ := Plan(sets, c.keep, now)
		var kept strings.Builder
		for _, d := range plan {
			if d.Keep {
				kept.WriteString(d.ID)
			}
		}
		if window != c.window || kept.String() != c.kept {
			t.Errorf("%s: from %d on, %s stay; want %d, %s", c.name, window, kept.String(), c.window, c.kept)
		}
	}
	sets[4].Generations = mostGenerations + 1
	if _, window, _ := Plan(sets, Keep{Count: 1, History: 24 * time.Hour, Most: 10_000}, now); window != 5 {
		t.Errorf("the window begins with set %d, %d generations back", window, sets[window].Generations)
	}
}
