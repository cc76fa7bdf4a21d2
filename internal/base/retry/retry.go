// Package retry makes the pauses between attempts.
package retry

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"
)

// The pauses of a Backoff whose fields are zero.
const (
	defaultShortest = 50 * time.Millisecond
	defaultLongest  = 5 * time.Second
)

// Backoff doubles the pause after each failure. The zero value suits a client that has lost its
// server. A Backoff is not safe for concurrent use.
type Backoff struct {
	Shortest time.Duration // the first pause; 0 means 50 ms
	Longest  time.Duration // pauses grow up to this length; 0 means 5 s
	// Exact turns the jitter off. With jitter, each pause is cut by a random part of up to a half,
	// so that many clients do not return at the same moment.
	Exact bool

	last time.Duration // the last pause, without jitter; 0 after Reset
}

// Next counts a failure, and returns the pause before the next attempt.
func (b *Backoff) Next() time.Duration {
	b.last = min(max(2*b.last, cmp.Or(b.Shortest, defaultShortest)), cmp.Or(b.Longest, defaultLongest))
	if b.Exact {
		return b.last
	}
	return b.last - rand.N(b.last/2+1)
}

// Wait counts a failure, and sleeps until the next attempt. It returns what Sleep returns.
func (b *Backoff) Wait(ctx context.Context) error { return Sleep(ctx, b.Next()) }

// Reset makes the next pause the shortest one. Call it after a success.
func (b *Backoff) Reset() { b.last = 0 }

// Failing reports whether a failure has been counted since the last Reset.
func (b *Backoff) Failing() bool { return b.last > 0 }

// Sleep waits for d, or until ctx ends. It returns ctx.Err(), so nil means that the caller may go
// on.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}
