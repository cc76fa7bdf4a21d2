package kevy_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy"
)

// TestBlocking lets each operation wait until another goroutine writes.
func TestBlocking(t *testing.T) {
	s := open(t, kevy.DefaultConfig().WithShards(2))
	if err := s.XGroupCreate("y", "g", "0"); err != nil {
		t.Fatal(err)
	}
	for _, x := range waits(t.Context(), s) {
		got := make(chan string)
		go func() { got <- x.wait() }()
		time.Sleep(5 * time.Millisecond) // on a busy machine it may not wait yet: the result is the same
		if err := x.write(); err != nil {
			t.Fatal(err)
		}
		select {
		case have := <-got:
			if have != x.want {
				t.Errorf("got %s, want %s", have, x.want)
			}
		case <-time.After(20 * time.Second):
			t.Fatalf("nothing came, want %s", x.want)
		}
	}
}

// blockedCall is an operation that waits, a write that ends the wait, and the result.
type blockedCall struct {
	wait  func() string
	write func() error
	want  string
}

func waits(ctx context.Context, s *kevy.Store) []blockedCall {
	return []blockedCall{
		{
			func() string { return show(s.BLPop(ctx, "none", "l")) },
			func() error { _, err := s.RPush("l", b("1")); return err }, "l 1 <nil>",
		},
		{
			func() string { return show(s.BRPop(ctx, "l", "l2")) },
			func() error { _, err := s.RPush("l2", b("1")); return err }, "l2 1 <nil>",
		},
		{
			func() string { return show(s.BLMove(ctx, "l", "done", kevy.Head, kevy.Tail)) },
			func() error { _, err := s.RPush("l", b("2")); return err }, "2 <nil>",
		},
		{
			func() string { return show(s.BZPopMin(ctx, "z")) },
			func() error { _, err := s.ZIncr("z", "a", 1.5); return err }, "z {a 1.5} <nil>",
		},
		{
			func() string { return show(s.BZPopMax(ctx, "z")) },
			func() error { _, err := s.ZIncr("z", "b", 1); return err }, "z {b 1} <nil>",
		},
		{
			func() string { return show(s.BXRead(ctx, "x", "0", 9)) },
			func() error { _, err := s.XAdd("x", "1-1", "k", "v"); return err }, "[{1-1 [k v]}] <nil>",
		},
		{
			func() string { return show(s.BXReadGroup(ctx, "y", "g", "ann", 9)) },
			func() error { _, err := s.XAdd("y", "1-2", "k", "w"); return err }, "[{1-2 [k w]}] <nil>",
		},
		{
			func() string { return show(s.DoContext(ctx, "BLPOP", "l", 0.001)) },
			func() error { return nil }, "<nil> <nil>",
		},
		{
			func() string { return show(s.DoContext(ctx, "GET", "none")) },
			func() error { return nil }, "<nil> <nil>",
		},
	}
}

// TestBlockingEnds checks what ends a wait besides a value.
func TestBlockingEnds(t *testing.T) {
	s, err := kevy.Open(kevy.DefaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	soon, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if _, _, err := s.BLPop(soon, "l"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}
	if _, err := s.RPush("l", b("1")); err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.BLPop(soon, "l"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("begun after the deadline: %v", err)
	}
	if _, _, err := s.BZPopMin(t.Context(), "l"); !errors.Is(err, kevy.ErrWrongType) {
		t.Errorf("wrong type: %v", err)
	}
	if n, err := s.LLen("l"); n != 1 || err != nil {
		t.Errorf("%d elements are left, %v", n, err)
	}

	end := make(chan error)
	go func() { _, _, err := s.BLPop(t.Context(), "none"); end <- err }()
	time.Sleep(5 * time.Millisecond)
	within(t, func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		if err := <-end; !errors.Is(err, kevy.ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}

// TestNoElementLost ends waits at the same time as elements arrive. Each element must come out
// exactly once.
func TestNoElementLost(t *testing.T) {
	s := open(t, kevy.DefaultConfig())
	const elements = 2000
	var got [elements]atomic.Int32
	var left atomic.Int32
	left.Store(elements)
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for i := 0; left.Load() > 0; i++ {
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(i%50)*time.Microsecond)
				_, e, err := s.BLPop(ctx, "l")
				cancel()
				if err != nil {
					continue
				}
				n := 0
				if _, err := fmt.Sscan(string(e), &n); err != nil {
					t.Error(err)
				}
				got[n].Add(1)
				left.Add(-1)
			}
		})
	}
	for i := range elements {
		if _, err := s.RPush("l", fmt.Append(nil, i)); err != nil {
			t.Fatal(err)
		}
	}
	within(t, all.Wait)
	for i := range got {
		if n := got[i].Load(); n != 1 {
			t.Errorf("element %d came %d times", i, n)
		}
	}
}
