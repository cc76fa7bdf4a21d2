package retry_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
)

func TestPausesDoubleUpToTheLongest(t *testing.T) {
	b := retry.Backoff{Shortest: 3, Longest: 20, Exact: true}
	for range 2 {
		if b.Failing() {
			t.Error("Failing before a failure")
		}
		for i, want := range []time.Duration{3, 6, 12, 20, 20} {
			if got := b.Next(); got != want || !b.Failing() {
				t.Errorf("pause %d is %d, want %d; Failing: %t", i, got, want, b.Failing())
			}
		}
		b.Reset()
	}
}

func TestJitterCutsAtMostAHalf(t *testing.T) {
	var b retry.Backoff
	seen := map[time.Duration]bool{}
	for i, full := 0, 50*time.Millisecond; i < 100; i, full = i+1, min(2*full, 5*time.Second) {
		got := b.Next()
		if got < full/2 || got > full {
			t.Errorf("pause %d is %s, want %s to %s", i, got, full/2, full)
		}
		seen[got] = true
	}
	if len(seen) < 50 {
		t.Errorf("only %d of 100 pauses differ", len(seen))
	}
}

func TestWaitEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		b, began := retry.Backoff{Shortest: time.Second, Exact: true}, time.Now()
		if err := b.Wait(ctx); err != nil || time.Since(began) != time.Second {
			t.Errorf("the first pause: %v after %s", err, time.Since(began))
		}
		if err := b.Wait(ctx); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != 2*time.Second {
			t.Errorf("the second pause: %v after %s", err, time.Since(began))
		}
		if retry.Sleep(ctx, 0) == nil {
			t.Error("Sleep returns nil although its context has ended")
		}
	})
}
