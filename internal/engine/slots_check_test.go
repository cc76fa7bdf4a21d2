package engine_test

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// TestUnservedSlots: no way to run a command reads or changes a key of a slot that is not served.
func TestUnservedSlots(t *testing.T) {
	s := openSource(t)
	s.Do("MSET {m}a 1 b 2")
	s.mark(slot.Released)
	before := s.Cursors()

	gone, moving := "-"+engine.MsgSlotGone, "-"+engine.MsgMoving
	s.wants("GET b", "$1 2", "GET {m}a", gone, "SET {m}new 1", gone, "MGET b {m}a", gone, "OBJECT ENCODING {m}a", gone,
		"SORT b STORE {m}a", gone, "MULTI ; SET b 3 ; GET {m}a", gone, "EVAL 'return 1' 1 {m}a", gone,
		"FLUSHALL", moving, "FLUSHDB", moving, "SWAPDB 0 1", moving, "MULTI ; SET b 3 ; FLUSHALL", moving)
	for call, want := range map[string]string{`"del", "{m}a"`: "non local key", `"flushall"`: engine.MsgMoving} {
		if got := s.Do("EVAL 'return redis.call(" + call + ")' 0"); !strings.Contains(got, want) {
			t.Errorf("a script that calls %s: %q", call, got)
		}
	}

	set := effect.Effect{Op: effect.Set, Args: words("{m}a 2")}
	var b engine.Batch
	batch := s.E.Write(3, log.ByRestore, new(engine.Ticket), &b, func() error { b.Add(&set); return nil })
	g := s.E.NewLargeGroup(log.ByRestore, new(engine.Ticket))
	g.Add(&set)
	if large := g.Commit(); !errors.Is(batch, engine.ErrSlotGone) || !errors.Is(large, engine.ErrSlotGone) {
		t.Errorf("a batch: %v; a large group: %v", batch, large)
	}
	if !slices.Equal(s.Cursors(), before) {
		t.Errorf("the logs have grown from %v to %v", before, s.Cursors())
	}

	s.mark(slot.Kept)
	s.wants("MGET b {m}a", "*2 $1 2 $1 1", "FLUSHALL", "+OK")
	s.check()
}

// TestReleaseDuringLargeCommand: a large command changes nothing if its slot is released before it
// is planned again, or right before its commit.
func TestReleaseDuringLargeCommand(t *testing.T) {
	s := openSource(t)
	var members strings.Builder
	for i := range 10_001 {
		members.WriteString(" " + strconv.Itoa(i))
	}
	s.Do("SADD {m}a" + members.String())
	digest := s.Digest()

	for _, early := range []bool{true, false} {
		c := s.ctx("copy {m}a {m}b", nil)
		d := s.E.RunOrDefer(c, new(engine.Ticket))
		if early {
			s.mark(slot.Released)
		} else {
			s.E.SetHost(engine.Host{Admit: func() error { s.mark(slot.Released); return nil }})
		}
		d.Write(c.W, new(engine.Ticket))
		if got := string(c.W.Buf); got != "-"+engine.MsgSlotGone+"\r\n" || s.Digest() != digest {
			t.Errorf("early %v: %q", early, got)
		}
		s.mark(slot.Kept)
	}
	s.check()
}

// TestWaitersDuringMove: waiters stay while their slot is released, and end when it is ceded.
func TestWaitersDuringMove(t *testing.T) {
	s := openSource(t)
	var done []string
	wait := func(line string) *engine.Waiter {
		return s.E.RunBlocking(s.ctx(line, nil), new(engine.Ticket), func() *engine.Waiter {
			return &engine.Waiter{Done: func(w *engine.Waiter) { done = append(done, string(w.W.Buf)) }}
		})
	}
	wait("blpop {m}a 0")
	wait("blpop {m}a {m}b {m}c 0")
	wait("xread block 0 streams {m}s $")
	defer wait("blpop b 0").Cancel()

	s.mark(slot.Released, slot.Kept)
	s.Do("RPUSH {m}a x")
	s.mark(slot.Released)
	if w := wait("blpop {m}a 0"); w != nil || len(done) != 1 || !strings.HasSuffix(done[0], "x\r\n") {
		t.Fatalf("before ceded: %q", done)
	}

	s.mark(slot.Ceded)
	gone := "-" + engine.MsgSlotGone + "\r\n"
	if !slices.Equal(done[1:], []string{gone, gone}) || s.E.Stats().WaitedKeys != 1 {
		t.Errorf("after ceded: %q", done)
	}
}

// TestWatchDuringMove: EXEC fails if another group may have changed a watched key.
func TestWatchDuringMove(t *testing.T) {
	for _, c := range []struct {
		events []slot.Event
		runs   bool
	}{
		{[]slot.Event{slot.Released, slot.Kept}, true},
		{[]slot.Event{slot.Released}, false},
		{[]slot.Event{slot.Released, slot.Ceded, slot.Cleaned, slot.Importing, slot.Acquired}, false},
	} {
		s := openSource(t)
		w := s.E.NewWatch()
		w.Add(0, []byte("{m}absent"))
		s.mark(c.events...)
		queue := []engine.Queued{{Cmd: command.Lookup([]byte("set")), Args: words("set b 1")}}
		if ran := s.E.Exec(s.ctx("exec", nil), queue, w, new(engine.Ticket), nil); ran != c.runs {
			t.Errorf("after %v EXEC has run: %v", c.events, ran)
		}
	}
}
