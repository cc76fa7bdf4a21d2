package state

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/log/effect"
)

// TestRecordForms changes a string back and forth across the lengths at which a record changes its
// form, with and without a deadline.
func TestRecordForms(t *testing.T) {
	tier.Long(t)
	rng := rand.New(rand.NewPCG(1, 2))
	text := func(n int) string {
		b := make([]byte, n)
		for i := range b {
			b[i] = byte(rng.Uint32())
		}
		return string(b)
	}
	for _, n := range []int{0, 1, longKey - 1, longKey, longKey + 1, 1 << 16, 5 << 20} {
		ks, key := New(1), text(n)
		value, deadline := "", NoDeadline
		mustFold(t, ks, eff(effect.Set, key, value))
		for step := range min(3000, 1<<28/(n+1)) {
			switch rng.IntN(5) {
			case 0:
				value, deadline = text([]int{4, longValue, maxInline}[rng.IntN(3)]-4+rng.IntN(8)), NoDeadline
				mustFold(t, ks, eff(effect.Set, key, value))
			case 1:
				deadline = 1 + rng.Int64N(1<<50)
				mustFold(t, ks, eff(effect.PExpireAt, key, strconv.FormatInt(deadline, 10)))
			case 2:
				deadline = NoDeadline
				mustFold(t, ks, eff(effect.Persist, key))
			default:
				suffix := text(1 + rng.IntN(3))
				value += suffix
				mustFold(t, ks, eff(effect.Append, key, suffix))
			}

			e, ok := ks.Lookup([]byte(key))
			if !ok {
				t.Fatalf("key of %d bytes, step %d: not found", n, step)
			}
			if ms, _ := e.Deadline(); string(e.Value()) != value || ms != deadline {
				t.Fatalf("key of %d bytes, step %d: %d bytes until %d, want %d until %d",
					n, step, len(e.Value()), ms, len(value), deadline)
			}
			mustCheck(t, ks)
		}
		ks.Release()
	}
}
