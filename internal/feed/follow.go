package feed

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// FollowRequest is a parsed FEED.FOLLOW.
type FollowRequest struct {
	Filter

	Position  string        // Now, AtTime, or the position of an earlier reply
	Block     time.Duration // as in Request
	KeysOnly  bool
	WithMeta  bool
	ShortMeta bool // with WithMeta: no checksums, and no metadata that the previous event has
	WithOld   bool // adds the old values that the log has
	Functions bool // adds the changes of function libraries
}

// parseFollow parses the arguments of FEED.FOLLOW. args[0] is the name of the command. The request
// aliases args. REQUIRES: len(args) >= 2.
func parseFollow(args [][]byte) (r FollowRequest, err error) {
	r = FollowRequest{Filter: Filter{Count: defaultCount}, Position: string(args[1]), Block: -1}
	for rest := args[2:]; len(rest) > 0 && err == nil; {
		switch name := strings.ToUpper(string(rest[0])); name {
		case "KEYSONLY":
			r.KeysOnly, rest = true, rest[1:]
		case "WITHMETA":
			r.WithMeta, rest = true, rest[1:]
		case "SHORTMETA":
			r.WithMeta, r.ShortMeta, rest = true, true, rest[1:]
		case "WITHOLD":
			r.WithOld, rest = true, rest[1:]
		case "WITHFUNCTIONS":
			r.Functions, rest = true, rest[1:]
		case "BLOCK":
			r.Block, rest, err = parseBlock(rest)
		default:
			rest, err = r.option(name, rest)
		}
	}
	return r, err
}

// Follow answers FEED.FOLLOW. With BLOCK it waits no longer than until ctx ends. REQUIRES:
// len(args) >= 2.
func (f *Feed) Follow(ctx context.Context, args [][]byte, w *resp.Writer, by Caller) {
	req, err := parseFollow(args)
	if err != nil {
		w.Error(f.reply(err))
		return
	}
	reply := newEventReply(w, &req)
	position, err := f.Events(ctx, &req, by, reply)
	if err != nil {
		w.Buf = w.Buf[:reply.start]
		w.Error(f.reply(err))
		return
	}
	reply.finish(position)
}

// Events passes the events after req.Position to sink, and returns the position after them. If
// there are none, it waits for some as long as req.Block allows. After an error the sink has got
// nothing. If ctx or the store has ended the wait, the position that was reached comes with the
// error.
func (f *Feed) Events(ctx context.Context, req *FollowRequest, by Caller, sink EventSink) (string, error) {
	if !f.enabled {
		return "", ErrDisabled
	}
	f.consumers.Add(1)
	defer f.consumers.Add(-1)
	by.limit(&req.Filter)
	if !by.MayBlock {
		req.Block = -1
	}
	if req.Position == Now && req.Block < 0 {
		by.AwaitCommit = nil // the reply itself waits for the commit
	}
	if req.Position == Now && req.Markers {
		return f.nowWithMarker(&by, sink)
	}

	// A consumer of markers must know where it begins, so a time is only turned into a position.
	onlyStart := req.Position == Now && req.Block < 0 || req.Markers && strings.HasPrefix(req.Position, "@")

	// A second attempt begins where the first one began. That one may have skipped frames of other
	// keys which the group has not committed.
	var from, at position
	err := f.caughtUp(ctx, &by, &req.Filter, func() (err error) {
		if from.shards == nil {
			from, err = f.start(req.Position, &by)
		}
		if at = from; err == nil && !onlyStart {
			at, err = f.await(ctx, req, &by, from, sink)
		}
		return err
	})

	// The consumer reads the keys again after this reply, so it needs the changes from now on.
	if isLost(err) {
		f.resyncs.Add(1)
		sink.Add(&Event{Op: OpReset, Reason: ReasonGap, DB: NoDB})
		at, err = f.positionOf(f.tails(&by)), nil
	}
	interrupted := errors.Is(err, errStoreClosed) || errors.Is(err, log.ErrClosed)
	if err != nil && (!interrupted || at.shards == nil) {
		return "", err
	}
	return at.String(), err
}

// await merges the shards from a position on, again and again, until the sink has events or the
// time is over. It returns the position to continue from.
func (f *Feed) await(
	ctx context.Context, req *FollowRequest, by *Caller, at position, sink EventSink,
) (position, error) {
	w := newWaiter(ctx, f, req.Block, by.MayBlock)
	defer w.stop()
	for dir := f.dir(); ; {
		// Ask before reading: a replica that catches up in between must not seem to have another history.
		lagging := by.MayLack != nil && by.MayLack(w.began)
		m := merge{f: f, dir: dir, req: req, by: by, sink: sink, from: at}
		err := m.run()
		if at = m.position(); m.events > 0 {
			// The events are right whatever came after them. The next request meets the error.
			f.frames.Add(uint64(m.events))
			return at, nil
		}

		again, idle := false, time.Now()
		switch {
		case errors.Is(err, errNotYet), errors.Is(err, log.ErrAhead) && lagging:
			again, err = w.pause(dir)
		case err == nil && req.Block >= 0:
			again, err = w.advance(dir, &at)
		}
		err = cmp.Or(by.waited(idle, &req.Filter), err)

		// A full copy from the primary or a rewind may have replaced the directory.
		if errors.Is(err, log.ErrClosed) && by.Tails != nil {
			if now := f.dirNow(dir); now != dir {
				dir = now
				continue
			}
		}
		if err != nil || !again {
			return at, err
		}
	}
}

// A request pauses for frames that are about to arrive, also without BLOCK. It gives up after
// patience. An idle replica needs two pulls of a second each to know that it lacks nothing.
const (
	patience   = 2500 * time.Millisecond
	firstPause = 200 * time.Microsecond
	lastPause  = 50 * time.Millisecond
)

// waiter does the waiting of one FEED.FOLLOW. Its methods return false when the time is over.
type waiter struct {
	ctx     context.Context
	f       *Feed
	block   time.Duration
	mayWait bool
	began   time.Time
	timeout *time.Timer // of BLOCK; nil if there is no limit
	pauses  retry.Backoff
}

func newWaiter(ctx context.Context, f *Feed, block time.Duration, mayWait bool) *waiter {
	w := &waiter{ctx: ctx, f: f, block: block, mayWait: mayWait, began: time.Now()}
	w.pauses = retry.Backoff{Shortest: firstPause, Longest: lastPause, Exact: true}
	if block > 0 {
		w.timeout = time.NewTimer(block)
	}
	return w
}

func (w *waiter) stop() {
	if w.timeout != nil {
		w.timeout.Stop()
	}
}

// advance waits until a shard may have a visible frame after the position.
func (w *waiter) advance(dir *log.Dir, at *position) (bool, error) {
	logs, cursors := make([]*log.Log, len(at.shards)), make([]log.Cursor, len(at.shards))
	for i := range at.shards {
		logs[i], cursors[i] = dir.Log(i), at.shards[i].next.Cursor
	}
	var timeout <-chan time.Time
	if w.timeout != nil {
		timeout = w.timeout.C
	}
	w.pauses.Reset()
	return w.f.wait(w.ctx, logs, cursors, timeout)
}

// pause sleeps for a moment, each time longer. No single watermark says when the wait is over.
func (w *waiter) pause(dir *log.Dir) (bool, error) {
	if !w.mayWait || w.block != 0 && time.Since(w.began) >= max(w.block, patience) {
		return false, nil
	}
	if w.pauses.Wait(w.ctx) != nil {
		return false, ended(w.ctx)
	}
	return true, dir.Err()
}
