package kevy_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/kevydb/kevy"
)

// TestWaitKeepsItsPosition ends the waits of consumers that have passed over the changes of other
// keys. Those changes are gone after the restart, and the consumers must not need them.
func TestWaitKeepsItsPosition(t *testing.T) {
	cfg := kevy.DefaultConfig().WithDir(t.TempDir()).WithFeed(0)
	s := open(t, cfg)
	outbox := kevy.EventOptions{Prefixes: []string{"outbox:"}}
	batch, _ := s.Events(t.Context(), kevy.Now, outbox)
	position := batch.Position
	cursor, _ := s.ChangesTail()
	for range 100 {
		s.Set("other", make([]byte, 1000))
	}

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	outbox.Wait = true
	batch, err := s.Events(ctx, position, outbox)
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Fatal(err)
	}
	for change := range s.Follow(ctx, cursor, b("outbox:")) {
		cursor.Offset = change.Offset + 1
	}

	if _, err := s.Forget(t.Context(), kevy.Point{}); err != nil {
		t.Fatal(err)
	}
	s.Close()
	s = open(t, cfg)
	s.Set("outbox:1", nil)
	if got, _ := s.Events(t.Context(), position, outbox); got.Events[0].Reason != kevy.ReasonGap {
		t.Fatal("the first position is still in the log")
	}
	if got, err := s.Events(t.Context(), batch.Position, outbox); err != nil || string(got.Events[0].Key) != "outbox:1" {
		t.Errorf("Events: %+v, %v", got, err)
	}
	if got, err := s.ChangesSince(cursor, 10); len(got.Changes) != 1 {
		t.Errorf("Follow: %+v, %v", got, err)
	}
}
