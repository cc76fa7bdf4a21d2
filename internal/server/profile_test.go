package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/bench/sweep"
	"github.com/kevydb/kevy/internal/testkit/wire"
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
		trainHistory(b)
	}
}

// trainHistory runs the code that reads the log: a replica, an undo, and the feed.
func trainHistory(b *testing.B) {
	const keys, batch = 300_000, 1000
	primary, replica := &bench.Target{Addr: startBench(b)}, startBench(b)
	ask := func(addr, line string) {
		if _, err := bench.Ask(addr, strings.Fields(line)...); err != nil {
			b.Fatal(line, ": ", err)
		}
	}
	appendTo := func(count int) {
		c := wire.DialT(b, primary.Addr)
		for first := 0; first < count; first += batch {
			var commands [][][]byte
			for i := range batch {
				commands = append(commands, wire.Bytes("APPEND", fmt.Sprintf("data:%08d", first+i), "some text"))
			}
			if _, err := c.Pipeline(commands); err != nil {
				b.Fatal(err)
			}
		}
	}
	ask(replica, "REPLICAOF "+strings.Replace(primary.Addr, ":", " ", 1))
	appendTo(keys)
	ask(primary.Addr, "SAVE")

	// A third of the keys has to be merged. The others only come back.
	ask(primary.Addr, "FLUSHALL")
	appendTo(keys / 3)
	ask(primary.Addr, "PAST.UNDO COMMAND FLUSHALL ONCONFLICT MERGE")

	feed := bench.FeedOptions{Frames: keys / 3, Time: time.Second / 2}
	if _, err := bench.Drain(b.Context(), primary, feed); err != nil {
		b.Fatal(err)
	}
}
