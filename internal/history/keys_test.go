package history_test

import (
	"fmt"
	"testing"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// TestKeys: single keys have the same state at a point as in a complete restore.
func TestKeys(t *testing.T) {
	tier.Long(t)
	for seed := range uint64(3) {
		p := live(t, seed, 700)
		p.seal()
		h := p.open()
		for range 60 {
			at := &p.instants[p.rng.IntN(len(p.instants))]
			p.keysAt(h, history.At(at.cursors...))
			if at.last {
				p.keysAt(h, history.AtTime(at.ms))
			}
		}
		p.keysAt(h, history.Latest())
		p.s.Close()
	}
}

// keysAt compares some keys at a point with the complete state.
func (p *past) keysAt(h *history.History, at history.Point) {
	p.t.Helper()
	chosen := make(map[string]bool)
	var keys [][]byte
	for range 1 + p.rng.IntN(4) {
		kind := forms.Pick(p.rng, "string", "string", "count", "list", "hash", "set", "zset", "stream", "big", "big")
		key := fmt.Sprintf("%s:%d", kind, p.rng.IntN(60))
		chosen[key] = true
		keys = append(keys, []byte(key))
	}

	some, err := h.BuildKeys(at, 0, keys, nil)
	if err != nil {
		p.t.Fatalf("%s: %v", at, err)
	}
	defer some.Release()
	all, err := h.Build(at, nil, nil)
	if err != nil {
		p.t.Fatalf("%s: %v", at, err)
	}
	defer all.Release()
	for _, c := range history.Diff(all, some, nil) {
		if chosen[string(c.Key)] || c.Kind() != "removed" && !c.Library() {
			p.t.Errorf("%s: %s %q: %+v, complete restore: %+v", at, c.Kind(), c.Key, c.New, c.Old)
		}
	}
}
