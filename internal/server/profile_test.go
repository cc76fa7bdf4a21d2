package server

import (
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/bench/sweep"
)

// BenchmarkMix runs all kinds of commands that internal/bench knows, one kind after the other. With
// its CPU profile the compiler makes a faster server: see make profile.
func BenchmarkMix(b *testing.B) {
	t := &bench.Target{Addr: startBench(b)}
	run := func(o bench.LoadOptions) {
		o.Keys, o.Time = 100_000, 500*time.Millisecond
		if err := bench.Prepare(b.Context(), t, o.Op); err != nil {
			b.Fatal(err)
		}
		if _, err := bench.Load(b.Context(), t, o); err != nil {
			b.Fatal(err)
		}
	}
	if err := bench.Fill(b.Context(), t, 100_000, 64, nil); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		for _, op := range bench.Ops() {
			run(bench.LoadOptions{Op: op})
		}
		for _, op := range []bench.Op{bench.Get, bench.Set, bench.Mix} { // most servers do little else
			run(bench.LoadOptions{Op: op})
			run(bench.LoadOptions{Op: op, Pipeline: 1})
		}
		if err := sweep.Train(b.Context(), func() string { return startBench(b) }, 150*time.Millisecond); err != nil {
			b.Fatal(err)
		}
	}
}
