package activity

import (
	"context"
	"flag"
	"fmt"
	"net/netip"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

var benchChanges = flag.Int("activity.changes", 200_000, "the changes in the log of BenchmarkList")

// BenchmarkList compares the list with a dry run of an undo of the same changes. Every write has a
// connection and a prefix of its own.
func BenchmarkList(b *testing.B) {
	e, _, err := engine.Open(engine.Options{Log: log.Options{FS: vfs.OS(), Dir: b.TempDir(), Shards: 2}})
	if err != nil {
		b.Fatal(err)
	}
	defer e.Close(true)
	c, set := e.NewCtx(), []byte("SET")
	c.Cmd, c.W = command.Lookup(set), new(resp.Writer)
	var ticket engine.Ticket
	for i := range *benchChanges {
		host := netip.AddrFrom4([4]byte{10, 0, 0, byte(i / 50_000)})
		ticket.Author = log.Author{}.WithAddress(netip.AddrPortFrom(host, uint16(1+i%50_000)))
		c.Args, c.W.Buf = [][]byte{set, fmt.Appendf(nil, "p%d:k", i), set}, c.W.Buf[:0]
		e.Run(c, &ticket)
		if (*benchChanges-i)%1000 == 1 {
			e.Await(&ticket)
			ticket.Reset()
		}
	}
	p := &past.Past{Engine: e, Fits: func(int64) error { return nil }}
	p.Admit = func(context.Context, bool, *engine.Ticket) error { return nil }

	for b.Loop() {
		measure(b, "list", func() (changes int64, err error) {
			rows, err := List(b.Context(), p, &Query{Since: new(history.Empty())})
			for _, r := range rows {
				changes += r.Changes
			}
			return changes, err
		})
		measure(b, "undo", func() (int64, error) {
			req := undo.Request{Since: new(history.Empty()), DB: history.AllDatabases, DryRun: true}
			result, err := new(undo.Undoer).Undo(b.Context(), undo.Host{Past: p}, req, &ticket)
			if err != nil {
				return 0, err
			}
			return result.Keys, nil
		})
	}
}

// measure reports the CPU time and the allocations of a function, which must find all changes.
func measure(b *testing.B, name string, f func() (changes int64, err error)) {
	used := func() (seconds, megabytes float64) {
		var usage syscall.Rusage
		var memory runtime.MemStats
		syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
		runtime.ReadMemStats(&memory)
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds(), float64(memory.TotalAlloc) / 1e6
	}
	cpuBefore, memoryBefore := used()
	if changes, err := f(); err != nil || changes != int64(*benchChanges) {
		b.Fatalf("%s: %d changes, %v", name, changes, err)
	}
	cpu, memory := used()
	b.ReportMetric(cpu-cpuBefore, name+"-cpu-s")
	b.ReportMetric(memory-memoryBefore, name+"-allocated-MB")
}
