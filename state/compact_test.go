package state

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/log/effect"
)

// reclaimAll calls Reclaim until nothing is left to do, and returns how many blocks have moved.
func reclaimAll(ks *Keyspace, nowMS int64) (total int) {
	for {
		moved, more := ks.Reclaim(100, nowMS)
		total += moved
		if !more {
			return total
		}
	}
}

// TestCompaction fills two keys or sets of keys in turns, and deletes the larger one.
func TestCompaction(t *testing.T) {
	text := strings.Repeat("v", 3000)
	for name, add := range map[string]func(key, n string) *effect.Effect{
		"records": func(key, n string) *effect.Effect { return eff(effect.Set, key+n, text, "PXAT", n) },
		"strings": func(key, n string) *effect.Effect { return eff(effect.Set, key+n, text+text) },
		"hash":    func(key, n string) *effect.Effect { return eff(effect.HSet, key, n, text) },
		"set":     func(key, n string) *effect.Effect { return eff(effect.SAdd, key, n+text) },
		"zset":    func(key, n string) *effect.Effect { return eff(effect.ZAdd, key, n, n+text) },
		"list":    func(key, n string) *effect.Effect { return eff(effect.RPush, key, n+text) },
		"stream":  func(key, n string) *effect.Effect { return eff(effect.XAdd, key, n+"-0", "f", text) },
	} {
		t.Run(name, func(t *testing.T) {
			ks := New(1)
			defer ks.Release()
			var gone []string
			for i := range 2000 {
				e := add("stays", fmt.Sprint(i+1))
				if i%8 > 0 {
					e = add("goes", fmt.Sprint(i+1))
					gone = append(gone, string(e.Args[0]))
				}
				mustFold(t, ks, e)
			}
			mustFold(t, ks, eff(effect.Del, gone...))
			before := ks.Memory().Spans
			_, want := ks.Digest(nil, 0)

			reclaimAll(ks, 0)
			mustCheck(t, ks)
			if _, got := ks.Digest(nil, 0); got != want || ks.Memory().Spans > before/4 {
				t.Errorf("digest %x and %d bytes, before %x and %d", got, ks.Memory().Spans, want, before)
			}
			if moved := reclaimAll(ks, 0); moved > 0 {
				t.Errorf("a second pass has moved %d blocks", moved)
			}
		})
	}
}

// TestHolesWaitForTheNextView checks that a series of snapshots causes no series of passes.
func TestHolesWaitForTheNextView(t *testing.T) {
	ks := New(1)
	defer ks.Release()
	setEvery := func(step int) {
		for i := 0; i < 9000; i += step {
			mustFold(t, ks, eff(effect.Set, fmt.Sprint(i), strings.Repeat("v", 900)))
		}
	}
	setEvery(1)
	v := ks.View()
	setEvery(3)
	v.Close()
	if soon, later := reclaimAll(ks, 0), reclaimAll(ks, threshold.HolesMS); soon > 0 || later == 0 {
		t.Errorf("%d blocks have moved at once, and %d later", soon, later)
	}

	v = ks.View()
	setEvery(2)
	v.Close()
	soon := reclaimAll(ks, threshold.HolesMS)
	ks.ForgetHoles()
	if forgotten := reclaimAll(ks, threshold.HolesMS); soon > 0 || forgotten == 0 {
		t.Errorf("%d blocks have moved at once, and %d after ForgetHoles", soon, forgotten)
	}
}
