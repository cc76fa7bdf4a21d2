package kevy_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

func TestDeadlinesEndTheWaitForAnUpdate(t *testing.T) {
	s, err := kevy.Open(kevy.DefaultConfig().WithDir(t.TempDir()).WithFeed(0))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.Set("k", []byte("v"))
	tail, _ := s.ChangesTail()
	open, end := make(chan struct{}), make(chan struct{})
	defer close(end)
	go s.Update(func(*kevy.Tx) error { close(open); <-end; return nil })
	<-open

	var now kevy.Point
	for name, call := range map[string]func(context.Context) (any, error){
		"Undo":      func(ctx context.Context) (any, error) { return s.Undo(ctx, kevy.Undo{Command: "SET"}) },
		"Activity":  func(ctx context.Context) (any, error) { return s.Activity(ctx, now, now) },
		"Forget":    func(ctx context.Context) (any, error) { return s.Forget(ctx, now) },
		"Events":    func(ctx context.Context) (any, error) { return s.Events(ctx, kevy.Now, kevy.EventOptions{}) },
		"DoContext": func(ctx context.Context) (any, error) { return s.DoContext(ctx, "BLPOP", "jobs", 0) },
		"Follow": func(ctx context.Context) (any, error) {
			for change, err := range s.Follow(ctx, tail) {
				return change, err
			}
			return nil, ctx.Err()
		},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		result := make(chan error, 1)
		go func() { _, err := call(ctx); result <- err }()
		wait.For(t, name+" to return", func() bool { return len(result) > 0 })
		if err := <-result; !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: %v", name, err)
		}
		cancel()
	}
}
