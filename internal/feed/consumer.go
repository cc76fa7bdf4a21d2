package feed

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// A request pauses for frames that are about to arrive, also without BLOCK. It gives up after
// pauseTimeout. An idle replica needs two pulls of a second each to know that it lacks nothing.
const (
	pauseTimeout = 2500 * time.Millisecond
	firstPause   = 200 * time.Microsecond
	lastPause    = 50 * time.Millisecond
)

// consumer is a FEED.READ or FEED.FOLLOW under way: how far it has come, and its waiting. While it
// sleeps it belongs to the tailer, and others may only call expire.
type consumer struct {
	f       *Feed
	by      Caller
	filter  *Filter
	follows bool  // FEED.FOLLOW
	sieve   sieve // of its prefixes; empty for FEED.READ

	namesOnly bool // its events have nothing of a frame but the key

	// The request has found nothing before at. For FEED.READ, at has only the shard firstShard.
	at         position
	firstShard int
	dir        *log.Dir // that it has read; nil before the first read
	validIn    *log.Dir // where the position is known to belong to the history, or nil
	searched   bool     // it has looked for its prefixes in many frames

	block   time.Duration // as in Request
	began   time.Time
	timeout *time.Timer // nil before the first sleep
	pauses  retry.Backoff

	wake     func() // must not block or call into the feed
	sleepsIn atomic.Pointer[tailer]
	expired  atomic.Bool // it shall wait no longer
}

// begin starts a request, which must be ended.
func (c *consumer) begin(f *Feed, by *Caller, filter *Filter, block time.Duration) {
	c.f, c.by = f, *by
	c.filter, c.block = filter, block
	filter.keys = ranges(filter.Prefixes)
	if !by.MayBlock {
		c.block = -1
	}
	c.began = time.Now()
	c.pauses = retry.Backoff{Shortest: firstPause, Longest: lastPause, Exact: true}
	f.consumers.Add(1)
}

func (c *consumer) end() {
	if c.timeout != nil {
		c.timeout.Stop()
	}
	c.f.consumers.Add(-1)
}

// unflushed returns the shards to flush before a read. A request that waits needs no flush: the
// writer flushes at the end of its turn, and that wakes the request.
func (c *consumer) unflushed(dir *log.Dir) log.ShardSet {
	switch {
	case c.block >= 0:
		return 0
	case c.follows:
		return 1<<dir.Shards() - 1
	}
	return log.OneShard(c.firstShard)
}

// concerns reports whether the request may get something of a frame. It ignores permissions, which
// can change while the request sleeps.
func (c *consumer) concerns(shard int, f *log.Frame) bool {
	if f.Cursor.Less(c.at.shards[shard-c.firstShard].next.Cursor) {
		return false
	}
	if f.Op == effect.SwapDB || f.Op == effect.Function || f.Op == effect.Marker {
		return true
	}
	unrestricted := *c.filter
	unrestricted.Usable = nil
	return unrestricted.wants(f)
}

func (c *consumer) concernsAny(shard int, r run) bool {
	rest := r.frames[c.sieve.skip(r.frames):]
	return slices.ContainsFunc(rest, func(f keptFrame) bool { return c.concerns(shard, f.Frame) })
}

// skipTo moves the request to the ends of v, where it is not beyond them. Neither its position nor
// these ends split a transaction, so the result does not.
func (c *consumer) skipTo(v *recent) {
	for i := range c.at.shards {
		if end, at := v.shards[c.firstShard+i].end, &c.at.shards[i]; !end.Less(at.next.Cursor) {
			*at = shardPosition{next: end}
		}
	}
}

// waits reports whether the request goes on after a read that has found nothing.
func (c *consumer) waits() bool { return c.block >= 0 && !c.expired.Load() }

// expire ends the request's waiting. Any goroutine may call it.
func (c *consumer) expire() {
	c.expired.Store(true)
	if t := c.sleepsIn.Load(); t != nil {
		t.dismiss(c)
	}
}

// fallAsleep is tailer.admit, with the timeout of BLOCK.
func (c *consumer) fallAsleep(t *tailer, wake func()) bool {
	if c.block > 0 && c.timeout == nil {
		c.timeout = time.AfterFunc(c.block-time.Since(c.began), c.expire)
	}
	c.wake = wake
	c.pauses.Reset()
	return t.admit(c)
}

// sleep waits until the request should read again.
func (c *consumer) sleep(ctx context.Context) error {
	if err := c.dir.Err(); err != nil {
		return err
	}
	woken := make(chan struct{})
	if c.fallAsleep(c.f.tailerOf(c.dir), func() { close(woken) }) {
		select {
		case <-woken:
			return nil
		case <-ctx.Done():
			c.expire()
			<-woken
		}
	}
	if ctx.Err() == nil {
		return nil
	}
	c.expire()
	if errors.Is(context.Cause(ctx), ErrStopping) {
		return nil
	}
	return ended(ctx)
}

// pause sleeps for a moment, each time longer, where no single watermark says when the wait is
// over. It returns false when the time is up.
func (c *consumer) pause(ctx context.Context) (bool, error) {
	if !c.by.MayBlock || (c.block != 0 && time.Since(c.began) >= max(c.block, pauseTimeout)) {
		return false, nil
	}
	if c.pauses.Wait(ctx) != nil {
		return false, ended(ctx)
	}
	return true, c.dir.Err()
}

// ErrTimeUp is the cause to cancel a read's context with if the read shall end as if its BLOCK time
// were over.
var ErrTimeUp = errors.New("feed: the time is up")

// ErrStopping is the cause for a server that stops. A request that sleeps ends as with ErrTimeUp,
// so its consumer gets the newest position. One that still searches gets ErrStoreClosed.
var ErrStopping = errors.New("server: shutting down")

// ended returns the error of a read whose context has ended. It is nil for ErrTimeUp.
func ended(ctx context.Context) error {
	if errors.Is(context.Cause(ctx), ErrTimeUp) {
		return nil
	}
	return ErrStoreClosed
}
