package memory

import (
	"bytes"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

func TestClients(t *testing.T) {
	var c Clients
	var a, b Account
	c.Update(&a, 60, true)
	c.Update(&b, 50, true)
	if c.AtLimit() {
		t.Error("at a limit that is not set")
	}
	c.SetLimit(100)
	for _, step := range []struct {
		do      func()
		all     int64
		atLimit bool
	}{
		{func() {}, 110, true},
		{func() { c.Update(&a, 70, false) }, 120, false}, // CLIENT NO-EVICT
		{func() { c.Update(&b, 100, true) }, 170, true},
		{func() { c.Close(&b) }, 70, false},
		{func() { c.Update(&b, 500, true) }, 70, false}, // a late report
	} {
		if step.do(); c.all.Load() != step.all || c.AtLimit() != step.atLimit {
			t.Fatalf("%d bytes, at the limit: %v; want %+v", c.all.Load(), c.AtLimit(), step)
		}
	}
}

// filled returns an engine with about 1 MB of keys.
func filled(t *testing.T) *engine.Engine {
	o := log.Options{FS: vfs.NewMem(), Dir: "d", Shards: 2, SegmentBytes: 1 << 20}
	eng, _, err := engine.Open(engine.Options{Log: o})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = eng.Close(true) })
	c, ticket := eng.NewCtx(), new(engine.Ticket)
	for i := range 1000 {
		c.Args, c.W = [][]byte{[]byte("SET"), fmt.Append(nil, i), bytes.Repeat([]byte("v"), 1000)}, new(resp.Writer)
		c.Cmd, _ = command.Resolve(c.Args)
		eng.Run(c, ticket)
	}
	return eng
}

func TestMeterEvicts(t *testing.T) {
	var paused atomic.Bool
	eng, ticket := filled(t), new(engine.Ticket)
	m := NewMeter(Options{
		Engine: eng, Clients: new(Clients), Logger: slog.New(slog.DiscardHandler),
		Paused: paused.Load, ScriptRuns: func() bool { return false },
	})
	before := m.Last()
	limit := before.Used - 300_000
	m.SetLimit(limit)

	// The engine's default policy evicts nothing.
	if m.MakeRoom(ticket) || !m.Full() {
		t.Error("there is room without an eviction")
	}
	eng.SetEviction(engine.Eviction{By: engine.EvictRandom, Samples: 5, Slice: 1})
	if paused.Store(true); !m.MakeRoom(ticket) || eng.Evicted() != 0 {
		t.Errorf("%d keys were evicted during a pause", eng.Evicted())
	}
	paused.Store(false)

	// Each slice of time is too short, so Run has to wake itself until the work is done.
	var running sync.WaitGroup
	running.Go(func() { m.Run(t.Context()) })
	t.Cleanup(running.Wait)
	wait.NoError(t, "eviction", func() error {
		if m.Measure(eng.UsedBytes()).Used > limit {
			return fmt.Errorf("%+v is above %d", m.Last(), limit)
		}
		return nil
	})
	if total, _ := m.Exceeded(); total <= 0 || m.Last().Peak != before.Used || eng.Evicted() > 400 {
		t.Errorf("exceeded for %v, %+v, %d keys evicted", total, m.Last(), eng.Evicted())
	}
}
