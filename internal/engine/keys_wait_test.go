package engine_test

import (
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
)

// TestWaiterAfterLongGroup: time stands still inside a group. A waiter is served after the group,
// so the waiter gets nothing from a key whose deadline has passed meanwhile.
func TestWaiterAfterLongGroup(t *testing.T) {
	for took, want := range map[int64]string{99: "*2\r\n$1\r\nk\r\n$1\r\nv\r\n", 101: ""} {
		clock := &gate.Clock{MS: 1_800_000_000_000}
		s := &panicStore{Store: openDatabases(t, crashfs.New(), 1, clock)}
		w := s.E.RunBlocking(s.ctx("blpop k 0", nil), new(engine.Ticket), func() *engine.Waiter {
			return &engine.Waiter{Client: engine.Client{Done: func(*engine.Waiter) {}}}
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
