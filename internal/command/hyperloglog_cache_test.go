package command

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
)

// TestCachedCounts changes keys in every way, and compares PFCOUNT with and without its cache.
func TestCachedCounts(t *testing.T) {
	r, h := rand.New(rand.NewPCG(5, 5)), newHarness(t, 2)
	key := func() string { return string(rune('a' + r.IntN(4))) }
	count := func(args [][]byte) string {
		h.ctx.Hits, h.ctx.Misses = 0, 0
		return fmt.Sprint(h.exec(args), h.ctx.Hits, h.ctx.Misses)
	}
	for step := range 1500 {
		h.ctx.Now++
		h.exec(fields([]string{
			fmt.Sprintf("PFADD %s %d", key(), step), fmt.Sprintf("PFADD %s %d %d", key(), step, -step),
			"PFMERGE " + key() + " " + key(), "PFDEBUG TODENSE " + key(), "RENAME " + key() + " " + key(),
			fmt.Sprintf("SETBIT %s %d 1", key(), r.IntN(300)), "PEXPIRE " + key() + " 2", "DEL " + key(),
			"SADD " + key() + " x",
		}[min(r.IntN(9), r.IntN(12))]))

		args := words("PFCOUNT", key(), key(), key())[:2+r.IntN(3)]
		first, second, cache := count(args), count(args), h.ctx.counts
		h.ctx.counts = nil
		if want := count(args); first != want || second != want {
			t.Fatalf("step %d: %q: %q and %q, want %q", step, args, first, second, want)
		}
		h.ctx.counts = cache
	}
}

func BenchmarkPFCount(b *testing.B) {
	for _, n := range []int{1000, 50_000} {
		h, add := newHarness(b, 1), []string{"PFADD", "k"}
		for i := range n {
			add = append(add, strconv.Itoa(i))
		}
		h.run(add...)
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			args := fields("PFCOUNT k")
			for b.Loop() {
				h.plan(args)
			}
		})
	}
}
