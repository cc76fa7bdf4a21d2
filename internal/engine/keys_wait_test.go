package engine_test

import (
	"fmt"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// TestWaiterAfterLongGroup: time stands still inside a group. A waiter is served after the group,
// so the waiter gets nothing from a key whose deadline has passed meanwhile.
func TestWaiterAfterLongGroup(t *testing.T) {
	for took, want := range map[int64]string{99: "*2\r\n$1\r\nk\r\n$1\r\nv\r\n", 101: ""} {
		clock := &gate.Clock{MS: 1_800_000_000_000}
		s := &panicStore{Store: openDatabases(t, crashfs.New(), 1, clock)}
		w := s.E.RunBlocking(s.ctx("blpop k 0", nil), new(engine.Ticket), func() *engine.Waiter {
			return &engine.Waiter{Done: func(*engine.Waiter) {}}
		})
		var queue []engine.Queued
		for _, line := range []string{"rpush k v", "pexpire k 100", "debug sleep 0"} {
			c := s.ctx(line, nil)
			queue = append(queue, engine.Queued{Cmd: c.Cmd, Args: c.Args})
		}
		s.E.Exec(s.ctx("exec", nil), queue, nil, new(engine.Ticket), func(*command.Ctx) { clock.Advance(took) })
		if got := string(w.W.Buf); got != want {
			t.Errorf("after a transaction of %d ms the waiter has %q, want %q", took, got, want)
		}
		w.Cancel()
		s.Close()
	}
}

// With a comparison of all pairs of keys this test would take many minutes.
func TestWaiterOnVeryManyKeysWithRepeats(t *testing.T) {
	tier.Long(t)
	s := &panicStore{Store: openDatabases(t, crashfs.New(), 2, &gate.Clock{MS: 1_800_000_000_000})}
	defer s.Close()
	var keys []byte
	for i := range 300_000 {
		keys = fmt.Appendf(keys, "key:%06d key:000007 ", i)
	}
	w := s.E.RunBlocking(s.ctx("blpop "+string(keys)+"0", nil), new(engine.Ticket), func() *engine.Waiter {
		return &engine.Waiter{Done: func(*engine.Waiter) {}}
	})
	s.E.Run(s.ctx("rpush key:000007 a b", nil), new(engine.Ticket))
	left := s.ctx("llen key:000007", nil)
	s.E.Run(left, new(engine.Ticket))
	if got := string(w.W.Buf) + string(left.W.Buf); got != "*2\r\n$10\r\nkey:000007\r\n$1\r\na\r\n:1\r\n" {
		t.Errorf("the waiter's reply, and the length of the list: %q", got)
	}
}

// TestWaiterIsNotReusedAfterItsTimer: a timer that has fired may still be on its way to the waiter.
// It would end the next wait.
func TestWaiterIsNotReusedAfterItsTimer(t *testing.T) {
	s := &panicStore{Store: openDatabases(t, crashfs.New(), 1, &gate.Clock{MS: 1_800_000_000_000})}
	defer s.Close()
	done := make(chan struct{}, 1)
	w := &engine.Waiter{Done: func(*engine.Waiter) { done <- struct{}{} }}
	wait := func(line string) {
		s.E.RunBlocking(s.ctx(line, nil), new(engine.Ticket), func() *engine.Waiter { return w })
	}

	wait("blpop k 1000")
	s.E.Run(s.ctx("rpush k v", nil), new(engine.Ticket))
	if <-done; !w.Reusable() {
		t.Fatal("a waiter that was served in time is not reusable")
	}
	wait("blpop k 0.001")
	if <-done; w.Reusable() {
		t.Error("a waiter is reusable although its timer has fired")
	}
}
