package kevy

import (
	"cmp"
	"context"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
)

// Blocking are the operations of a Store that wait until there is something to return. When ctx
// ends first, they return ctx.Err() and have changed nothing. Whoever waits longest is served
// first.
//
// A Tx does not have them: while it runs, nobody else can write.
type Blocking struct {
	// run is Commands.run for commands that may wait.
	run func(ctx context.Context, args [][]byte, read func(reply []byte) error) error
}

// with returns Commands whose commands wait until ctx ends.
func (b Blocking) with(ctx context.Context) Commands {
	if b.run == nil { // the zero value
		return Commands{}
	}
	return Commands{run: func(args [][]byte, read func([]byte) error) error { return b.run(ctx, args, read) }}
}

// DoContext does what Do does, but a command such as BLPOP or XREAD with BLOCK waits. It waits as
// long as its own timeout says, at most until ctx ends.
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

// runWaiting executes one command as run does. If the command has to wait, runWaiting returns when
// there is a reply or ctx ends.
func (s *Store) runWaiting(ctx context.Context, db int, args [][]byte, read func(reply []byte) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	cmd, err := s.lookup(args)
	if err != nil {
		return err
	}
	if cmd.Flags&command.Blocking == 0 || cmd.Plan == nil {
		return s.run(db, args, read)
	}

	if err := s.begin(); err != nil {
		return err
	}
	defer s.mu.RUnlock()
	c := s.calls.Get().(*call)
	defer s.calls.Put(c)
	c.w.Buf = c.w.Buf[:0]
	c.ticket.Reset()
	if err := s.use(c, db); err != nil {
		return err
	}
	if err := s.makeRoom(cmd, &c.ticket); err != nil {
		return err
	}
	c.ctx.Cmd, c.ctx.Args, c.ctx.W = cmd, args, &c.w

	done := make(chan struct{})
	w := s.e.RunBlocking(c.ctx, &c.ticket, func() *engine.Waiter {
		return &engine.Waiter{Client: engine.Client{Done: func(*engine.Waiter) { close(done) }}}
	})
	if w == nil { // there was something
		return s.answer(&c.ticket, c.w.Buf, read)
	}

	select {
	case <-done:
	case <-ctx.Done():
	case <-s.closing.Done():
	}
	if w.Cancel() {
		return cmp.Or(ctx.Err(), ErrClosed)
	}
	<-done // the command was executed before it could be cancelled
	return s.answer(&w.Ticket, w.W.Buf, read)
}
