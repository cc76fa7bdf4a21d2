package kevy

import (
	"context"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/script"
)

// Blocking are the operations of a Store that wait until there is something to return. When ctx
// ends first, they return ctx.Err() and have changed nothing. Whoever waits longest is served
// first.
//
// A Tx does not have them: while it runs, nobody else can write.
type Blocking struct {
	store *Store // nil in the zero value
	scope scope
}

// with returns Commands whose commands wait until ctx ends.
func (b Blocking) with(ctx context.Context) Commands {
	if b.store == nil {
		return Commands{}
	}
	return Commands{waiting{b.store, ctx}, b.scope}
}

// DoContext does what Do does, but a command such as BLPOP or XREAD with BLOCK waits. It waits as
// long as its own timeout says, at most until ctx ends.
//
// ctx also ends the wait for another goroutine's Update, and it ends and undoes a running script. A
// command that has written waits for the disk as Config.Fsync says, whatever ctx does.
func (b Blocking) DoContext(ctx context.Context, args ...any) (reply any, err error) {
	return b.with(ctx).Do(args...)
}

// BLPop waits until one of the lists has an element, and removes and returns its first element. If
// several lists have elements, the list that is named first counts.
func (b Blocking) BLPop(ctx context.Context, keys ...string) (key string, element []byte, err error) {
	return popped(b.with(ctx).texts("BLPOP", keys, 0))
}

// BRPop does what BLPop does with the last element of a list.
func (b Blocking) BRPop(ctx context.Context, keys ...string) (key string, element []byte, err error) {
	return popped(b.with(ctx).texts("BRPOP", keys, 0))
}

func popped(reply []string, err error) (key string, element []byte, _ error) {
	if err == nil && len(reply) != 2 {
		err = errReply
	}
	if err != nil {
		return "", nil, err
	}
	return reply[0], []byte(reply[1]), nil
}

// BLMove does what LMove does, but waits until src has an element.
func (b Blocking) BLMove(ctx context.Context, src, dst string, from, to End) (element []byte, err error) {
	element, _, err = b.with(ctx).value("BLMOVE", src, dst, string(from), string(to), 0)
	return element, err
}

// BZPopMin waits until one of the sorted sets has a member, and removes and returns the one with
// the lowest score.
func (b Blocking) BZPopMin(ctx context.Context, keys ...string) (key string, m Scored, err error) {
	return poppedScored(b.with(ctx).list("BZPOPMIN", keys, 0))
}

// BZPopMax does what BZPopMin does with the highest score.
func (b Blocking) BZPopMax(ctx context.Context, keys ...string) (key string, m Scored, err error) {
	return poppedScored(b.with(ctx).list("BZPOPMAX", keys, 0))
}

func poppedScored(reply []any, err error) (key string, m Scored, _ error) {
	if err == nil && len(reply) != 3 {
		err = errReply
	}
	if err != nil {
		return "", m, err
	}
	key, _ = reply[0].(string)
	m, err = scoredOf(reply[1:])
	return key, m, err
}

// BXRead waits until a stream has entries after the ID after, and returns up to count of them. "$"
// is the last entry at the time of the call.
func (b Blocking) BXRead(ctx context.Context, key, after string, count int64) ([]Entry, error) {
	return entries(ofStream(b.with(ctx).list("XREAD", "COUNT", count, "BLOCK", 0, "STREAMS", key, after)))
}

// BXReadGroup does what XReadGroup does, but waits until there is an entry.
func (b Blocking) BXReadGroup(ctx context.Context, key, group, consumer string, count int64) ([]Entry, error) {
	return entries(ofStream(b.with(ctx).list(
		"XREADGROUP", "GROUP", group, consumer, "COUNT", count, "BLOCK", 0, "STREAMS", key, ">")))
}

// waiting is a runner whose commands may wait, until ctx ends.
type waiting struct {
	*Store
	ctx context.Context
}

// run implements runner.
func (w waiting) run(c *call, in scope) error {
	s, ctx := w.Store, w.ctx
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := s.begin(); err != nil {
		return err
	}
	defer s.mu.RUnlock()

	// Eviction and the FEED commands take their own locks.
	if s.overLimit() {
		if err := s.e.AwaitLocks(ctx); err != nil {
			return err
		}
	}
	cmd, err := s.admit(c, in)
	if err != nil {
		return err
	}
	if cmd.Name == "feed.scan" || cmd.Name == "feed.follow" {
		if err := s.e.AwaitLocks(ctx); err != nil {
			return err
		}
	}
	if cmd.Plan == nil && !runsScript(cmd) {
		return s.local(c.ctx)
	}

	if err := s.e.LockFor(ctx, c.ctx); err != nil {
		return err
	}
	switch {
	case cmd.Plan == nil:
		host := &script.Host{Began: time.Now(), Local: s.local, Abort: ctx.Err}
		err = s.e.Script(c.ctx, &c.ticket, func() error { return s.scripts.Run(c.ctx, host) })
	case cmd.Flags&command.Blocking != 0:
		err = w.block(c)
	default:
		if deferred := s.e.RunOrDefer(c.ctx, &c.ticket); deferred != nil {
			deferred.Write(&c.w, &c.ticket)
		}
	}
	if err != nil {
		return err
	}
	return s.safe(&c.ticket)
}

// block runs a command such as BLPOP, and returns when there is a reply or the wait is over.
func (w waiting) block(c *call) error {
	// Whoever fills claim decides: the engine serves the command, or the caller leaves. So no element
	// is taken for a caller who has left.
	var claim, done chan struct{}
	waiter := w.e.RunBlocking(c.ctx, &c.ticket, func() *engine.Waiter {
		claim, done = make(chan struct{}, 1), make(chan struct{})
		return &engine.Waiter{
			Ticket:  engine.Ticket{Author: c.ticket.Author},
			Claim:   func() bool { return tryFill(claim) },
			Unclaim: func() { <-claim },
			Done:    func(*engine.Waiter) { close(done) },
		}
	})
	if waiter == nil { // there was something
		return nil
	}

	select {
	case <-done:
	case <-w.ctx.Done():
		select {
		case claim <- struct{}{}:
			go waiter.Cancel() // it needs locks, which an Update may hold
			return w.ctx.Err()
		case <-done:
		}
	case <-w.closing.Done():
		if waiter.Cancel() {
			return ErrClosed
		}
		<-done
	}
	c.w.Buf = waiter.W.Buf
	c.ticket.Merge(&waiter.Ticket)
	return nil
}

// tryFill sends to a channel if that has room.
func tryFill(ch chan<- struct{}) bool {
	select {
	case ch <- struct{}{}:
		return true
	default:
		return false
	}
}
