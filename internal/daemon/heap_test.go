package daemon

import "testing"

// TestWorthReleasing: garbage is released once after a burst, and not while the burst lasts.
func TestWorthReleasing(t *testing.T) {
	const mb = 1 << 20
	released := heapUse{allocated: 100 * mb, live: 4 * mb, resident: 4 * mb}
	for name, c := range map[string]struct {
		now     heapUse
		lately  uint64 // allocated since the reading before
		release bool
	}{
		"after a burst":               {heapUse{150 * mb, 5 * mb, 20 * mb, 0}, 0, true},
		"during a burst":              {heapUse{150 * mb, 5 * mb, 20 * mb, 0}, mb, false},
		"idle":                        {heapUse{101 * mb, 4 * mb, 5 * mb, 0}, 0, false},
		"collected and released":      {heapUse{150 * mb, 4 * mb, 5 * mb, 0}, 0, false},
		"a large reply has been sent": {heapUse{600 * mb, 500 * mb, 505 * mb, 0}, 0, true},
	} {
		before := c.now
		before.allocated -= c.lately
		if got := c.now.worthReleasing(before, released); got != c.release {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// TestGCPercent: memory without pointers earns no room for garbage.
func TestGCPercent(t *testing.T) {
	const mb = 1 << 20
	for name, c := range map[string]struct {
		live, scanned uint64
		want          int
	}{
		"an empty server":          {2 * mb, mb, heapGrowth},
		"the buffers of sealing":   {12 * mb, 2 * mb, 100},
		"the readers of 16 shards": {10 * mb, 2 * mb, 120},
		"a full key index":         {48 * mb, 2 * mb, leastGrowth},
		"a large value":            {512 * mb, 2 * mb, leastGrowth},
		"the tables of a script":   {200 * mb, 200 * mb, heapGrowth},
		"new garbage has pointers": {8 * mb, 20 * mb, heapGrowth},
	} {
		if got := (heapUse{live: c.live, scanned: c.scanned}).percent(heapGrowth); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestOnlyQuickGarbageGetsRoom(t *testing.T) {
	before := heapUse{allocated: 1 << 30}
	for bytes, want := range map[uint64]int{1 << 20: limitedHeapGrowth, 50 << 20: heapGrowth} {
		if got := (heapUse{allocated: before.allocated + bytes}).neededGrowth(before, heapGrowth); got != want {
			t.Errorf("after %d bytes the growth is %d, want %d", bytes, got, want)
		}
	}
}
