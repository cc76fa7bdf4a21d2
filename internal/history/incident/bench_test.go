package incident

import (
	"log/slog"
	"testing"

	"github.com/kevydb/kevy/internal/base/process"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

var sink bool

// BenchmarkWatch compares the CPU time of a SET in the engine, without network and disk, with what
// watching adds: the engine's two checks of the effect, and the steps at 20,000 writes a second. It
// also shows what counting adds to a DEL.
func BenchmarkWatch(b *testing.B) {
	s := new(world).openStore(b)
	watcher, c := New(s.Engine, slog.New(slog.DiscardHandler)), s.ctx
	c.Args = wire.Bytes("SET", "app:user:17", "Ada")
	c.Cmd = command.Lookup(c.Args[0])
	effects := []effect.Effect{{Op: effect.Set}, {Op: effect.Del, Args: c.Args[1:2]}}
	var counters harm.Counters

	nanoseconds := func(calls int, f func()) float64 {
		began := process.CPU().User
		for range calls {
			f()
		}
		return float64(process.CPU().User-began) / float64(calls)
	}
	for b.Loop() {
		set := nanoseconds(500_000, func() {
			c.W.Buf = c.W.Buf[:0]
			s.Run(c, &s.ticket)
		})
		must(b, s.Await(&s.ticket))
		checks := nanoseconds(50_000_000, func() { sink = harm.Removes(effects[0].Op) || harm.Counts(effects[0].Op) })
		step := nanoseconds(20_000, func() { watcher.Step(b.Context()) })
		del := nanoseconds(2_000_000, func() { counters.Add(&effects[1], nil, log.ByClient, log.Author{}) })

		b.ReportMetric(set, "ns/SET")
		b.ReportMetric(100*(checks+step/(20_000*Period.Seconds()))/set, "%-of-SET")
		b.ReportMetric(del, "ns/counted-DEL")
	}
}
