package relay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/log"
)

// TestCommitSize counts the failures and the commits for 100,000 events, at a sink that takes 300.
func TestCommitSize(t *testing.T) {
	for took, mostFailures := range map[time.Duration]int{time.Millisecond: 14, 2 * slowCommit: 5} {
		var size commitSize
		failures := 0
		for left := 100_000; left > 0; {
			if n := min(left, size.most()); n > 300 {
				size.failed(n)
				failures++
			} else {
				size.succeeded(n, took)
				left -= n
			}
		}
		if failures > mostFailures {
			t.Errorf("commits of %v: %d failures", took, failures)
		}
	}

	// After an outage the size returns at once.
	var size commitSize
	for range 20 {
		size.failed(size.most())
	}
	for range 13 {
		size.succeeded(size.most(), time.Millisecond)
	}
	if size.most() != batchEvents {
		t.Errorf("the limit is %d", size.most())
	}
}

// TestFailingEvent: a sink that fails at one event gets all before it, and the failure names it.
// A sink that only limits the rate gets whole commits.
func TestFailingEvent(t *testing.T) {
	g := newRig(t, sink.Changes, "--shards", "1")
	g.cfg.SkipRejected = true
	var cured atomic.Bool
	var sizes []int
	g.sink.onCommit = func(events []sink.Event, store func()) error {
		if len(events) > 0 {
			if sizes = append(sizes, len(events)); len(sizes) == 1 {
				return sink.ErrBusy
			}
		}
		if !cured.Load() && slices.ContainsFunc(events, func(e sink.Event) bool { return string(e.Key) == "poison" }) {
			return errors.New("500")
		}
		store()
		return nil
	}
	g.start()
	g.do("MSET a 1 b 1 poison 1 c 1")
	g.until("the key is named", func() bool {
		return strings.Contains(fmt.Sprint(g.relay.Status().Failure), `key "poison"`)
	})
	cured.Store(true)
	g.expect("change 0 SET a 1", "change 0 SET b 1", "change 0 SET poison 1", "change 0 SET c 1")
	if g.stop(); !slices.Equal(sizes[:3], []int{4, 4, 2}) {
		t.Errorf("the commits have the sizes %v", sizes)
	}
}

// TestQuietOutage: other keys push the position out of the window while the sink is down.
func TestQuietOutage(t *testing.T) {
	g := newRig(t, sink.Outbox, "--shards", "1", "--feed-retention", "window", "--feed-buffer-size", "64kb")
	g.cfg.Prefixes = []string{"outbox"}
	var down atomic.Bool
	failed, resume := make(chan bool), make(chan bool)
	g.sink.onCommit = func(_ []sink.Event, store func()) error {
		if !down.Load() {
			store()
			return nil
		}
		select {
		case failed <- true:
			<-resume
		case <-t.Context().Done():
		}
		return errors.New("down")
	}
	g.start()

	// Each try of the relay comes after less than a window.
	down.Store(true)
	for round := range 5 {
		<-failed
		g.do(slices.Repeat([]string{"SET other " + strings.Repeat("v", 100)}, 250)...)
		down.Store(round < 4)
		resume <- true
	}
	g.do("XADD outbox * value 1")
	g.expect(`message 0 outbox "1"`)
}

// TestQuietSpan: only a position inside the span moves.
func TestQuietSpan(t *testing.T) {
	at := func(offset uint64) []log.Cursor { return []log.Cursor{{Generation: 7, Offset: offset}} }
	span := quietSpan{from: at(10), to: feed.PositionAt(at(20))}
	for offset, want := range map[uint64]uint64{9: 9, 10: 20, 15: 20, 21: 21} {
		if s := span.skip(state{Feed: feed.PositionAt(at(offset))}); s.cursors()[0].Offset != want {
			t.Errorf("from %d: got %v, want %d", offset, s.cursors(), want)
		}
	}
}

// TestOversizedIsReadOnce: small changes of a key that is far too large do not read it again.
func TestOversizedIsReadOnce(t *testing.T) {
	g := newRig(t, sink.Documents)
	g.cfg.MaxValue, g.cfg.SkipRejected = 10_000, true
	var reads atomic.Int32
	var before atomic.Pointer[func()]
	var count func()
	count = func() { reads.Add(1); before.Store(&count) }
	before.Store(&count)
	g.cfg.Dial = func(ctx context.Context) (*client.Conn, error) {
		nc, err := client.DialTCP(ctx, g.server.Addr)
		return client.New(tap{nc, "HGETALL", &before}), err
	}
	g.must("HSET", "big", "f", strings.Repeat("v", 70_000))
	g.start()
	g.expect("rejected 0 big", "sweep *")
	for range 3 {
		g.do("HINCRBY big n 1")
		g.expect("rejected 0 big")
	}
	if reads.Load() != 1 {
		t.Errorf("the key was read %d times", reads.Load())
	}
	g.do("HDEL big f")
	g.expect(`put 0 big {"n":"3"}`)
}

// TestClusterConflict: a document conflicts with the first one that the sink has got, in whichever
// group that is. The relay sends both, and the sink ends up with the keys.
func TestClusterConflict(t *testing.T) {
	g := newClusterRig(t, 1, sink.Documents)
	g.grow()
	g.Write(30)
	var holder *sink.Key
	var conflicts atomic.Int32
	g.sink.onCommit = func(events []sink.Event, store func()) error {
		isHolder := func(e sink.Event) bool { return e.DB == holder.DB && string(e.Key) == holder.Name }
		switch {
		case len(events) == 0 || events[0].Op != sink.OpPut: // only documents can conflict
		case holder == nil:
			holder = &sink.Key{DB: events[0].DB, Name: string(events[0].Key)}
		case !slices.ContainsFunc(events, isHolder):
			conflicts.Add(1)
			return &sink.ConflictError{Err: sink.ErrRejected, Holders: []sink.Key{*holder}}
		}
		store()
		return nil
	}
	g.begin()
	g.Write(30)
	g.Await(g.lists)
	if conflicts.Load() == 0 {
		t.Error("no commit had a conflict")
	}
}
