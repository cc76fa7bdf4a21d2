package feed

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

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
	Status    bool // adds the Status to the reply
}

// parseFollow parses the options of FEED.FOLLOW. The request aliases them.
func parseFollow(position string, options [][]byte) (r FollowRequest, err error) {
	r = FollowRequest{Count: defaultCount, Position: position, Block: -1}
	err = parseOptions(options, r.option)
	return r, err
}

// option parses the first option of rest and returns what follows it.
func (r *FollowRequest) option(name string, rest [][]byte) (_ [][]byte, err error) {
	switch name {
	case "KEYSONLY":
		r.KeysOnly = true
	case "WITHMETA":
		r.WithMeta = true
	case "SHORTMETA":
		r.WithMeta, r.ShortMeta = true, true
	case "WITHOLD":
		r.WithOld = true
	case "WITHFUNCTIONS":
		r.Functions = true
	case "WITHSTATUS":
		r.Status = true
	case "BLOCK":
		r.Block, rest, err = parseBlock(rest)
		return rest, err
	default:
		return r.Filter.option(name, rest)
	}
	return rest[1:], nil
}

// follower is a read of all shards' events.
type follower struct {
	consumer

	req     FollowRequest
	passing log.ShardSet // the shards in which cost has last seen frames pass the sieve
}

// newFollower begins a request. If its position is Now or a time, at stays empty.
func (f *Feed) newFollower(req *FollowRequest, by *Caller, known knownPosition) *follower {
	r := &follower{req: *req}
	by.limit(&r.req.Filter)
	r.begin(f, by, &r.req.Filter, req.Block)
	r.follows, r.sieve = true, newSieve(r.req.Prefixes)
	r.namesOnly = req.KeysOnly && !req.WithMeta && !req.WithOld
	r.at, r.validIn = known.at, known.dir
	if known.dir == nil {
		r.at, _ = parsePosition(req.Position) // start reports the error
	}
	if len(r.at.shards) == f.dir().Shards() {
		by.Client.note(&r.consumer, false)
	}
	return r
}

// NewFollow begins a FEED.FOLLOW. The call aliases args. REQUIRES: len(args) >= 2.
func (f *Feed) NewFollow(args [][]byte, by Caller) Call {
	known := by.Client.recall(args[1])
	if known.dir == nil {
		known.text = string(args[1])
	}
	req, err := parseFollow(known.text, args[2:])
	if err == nil && !f.enabled {
		err = ErrDisabled
	}
	r := f.newFollower(&req, &by, known)
	call := Call{consumer: &r.consumer, command: r, err: err}
	if req.Status {
		call.goal = f.goalNow(&r.by)
	}
	return call
}

// Follow answers FEED.FOLLOW. With BLOCK it waits no longer than until ctx ends. REQUIRES:
// len(args) >= 2.
func (f *Feed) Follow(ctx context.Context, args [][]byte, w *resp.Writer, by Caller) {
	call := f.NewFollow(args, by)
	call.Run(ctx, w)
}

// Events passes the events after req.Position to sink, and returns the position after them. If
// there are none, it waits for some as long as req.Block allows. After an error the sink has got
// nothing. If ctx or the store has ended the wait, the position that was reached comes with the
// error.
func (f *Feed) Events(ctx context.Context, req *FollowRequest, by Caller, sink EventSink) (string, error) {
	if !f.enabled {
		return "", ErrDisabled
	}
	r := f.newFollower(req, &by, knownPosition{})
	defer r.end()
	return r.events(ctx, sink)
}

// reply implements command.
func (r *follower) reply(ctx context.Context, w *resp.Writer) error {
	reply := newEventReply(w, &r.req)
	position, err := r.events(ctx, reply)
	if err == nil {
		reply.finish(position)
	}
	return err
}

// cost implements command. Unless the position is known to be valid, its checksums are compared.
func (r *follower) cost(v *recent) (bytes int64, ok bool) {
	if r.at.open != 0 || len(r.at.shards) != len(v.shards) {
		return 0, false
	}
	r.passing = 0
	for i := range r.at.shards {
		at := r.at.shards[i].next
		if at == v.shards[i].end {
			continue
		}
		rest, ok := v.after(i, at.Cursor)
		if !ok || (r.validIn != v.dir && !v.shards[i].hasEndedAt(at) && !at.fits(v.dir, rest.sum)) {
			return 0, false
		}
		cost, none := r.sieve.cost(&rest)
		bytes += cost
		if !none {
			r.passing |= log.OneShard(i)
		}
	}
	return bytes, true
}

// fits implements command.
func (r *follower) fits(dir *log.Dir, n int, sum uint32) bool {
	return r.at.shards[n].next.fits(dir, sum)
}

// replyFrom implements command.
func (r *follower) replyFrom(v *recent, w *resp.Writer) (done bool, err error) {
	r.dir, r.validIn = v.dir, v.dir
	var reply *eventReply
	if !r.skipsAll(v) {
		reply = newEventReply(w, &r.req)
		m := merge{follower: r, sink: reply, recent: v}
		done, err = m.advance()
	}
	if err != nil || (!done && r.waits()) {
		return false, err
	}

	text := v.textOf(&r.at)
	if reply != nil {
		reply.finish(text)
	} else {
		writeEventsHeader(w, text, 0)
	}
	if r.by.Client != nil {
		r.by.Client.replied = knownPosition{text, r.at, v.dir}
	}
	return true, nil
}

// events is Feed.Events.
func (r *follower) events(ctx context.Context, sink EventSink) (string, error) {
	f, by := r.f, &r.by
	atOnce := r.req.Position == Now && r.block < 0
	if atOnce {
		by.AwaitCommit = nil // the reply itself waits for the commit
	}
	if r.req.Position == Now && r.req.Markers {
		return f.nowWithMarker(by, sink)
	}

	// A consumer of markers must know where it begins, so a time is only turned into a position.
	onlyStart := atOnce || (r.req.Markers && strings.HasPrefix(r.req.Position, "@"))

	from := r.req.Position
	err := f.caughtUp(ctx, by, r.filter, func() (err error) {
		if r.at.shards == nil {
			if r.at, err = f.start(from, by); err != nil || onlyStart {
				return err
			}
			from = r.at.String()
		}

		// A second attempt begins where the first one began. That one may have skipped frames of other
		// keys which the group has not committed.
		if err = r.await(ctx, sink); isLost(err) {
			r.at, r.validIn = position{}, nil
		}
		return err
	})

	// The consumer reads the keys again after this reply, so it needs the changes from now on.
	if isLost(err) {
		f.resyncs.Add(1)
		sink.Add(&Event{Op: OpReset, Reason: ReasonGap, DB: NoDB})
		r.at, err = f.positionOf(f.tails(by)), nil
	}
	interrupted := errors.Is(err, ErrStoreClosed) || errors.Is(err, log.ErrClosed)
	if err != nil && (!interrupted || r.at.shards == nil) {
		return "", err
	}
	return r.at.String(), err
}

// await merges the shards again and again, until the sink has events or the time is over.
func (r *follower) await(ctx context.Context, sink EventSink) error {
	for r.dir = r.f.dir(); ; {
		// Ask before reading: a replica that catches up in between must not seem to have another history.
		lagging := r.by.MayLack != nil && r.by.MayLack(r.began)
		found, err := r.once(ctx, sink)
		if found {
			return nil
		}

		again, idle := false, time.Now()
		switch {
		case errors.Is(err, errNotYet), errors.Is(err, log.ErrAhead) && lagging:
			again, err = r.pause(ctx)
		case err == nil && r.waits():
			again, err = true, r.sleep(ctx)
		}
		err = cmp.Or(r.by.waited(idle, r.filter), err)

		// A full copy from the primary or a rewind may have replaced the directory.
		if errors.Is(err, log.ErrClosed) && r.by.Tails != nil {
			if now := r.f.dirNow(r.dir); now != r.dir {
				r.dir = now
				continue
			}
		}
		if err != nil || !again {
			return err
		}
	}
}

// once passes the visible events to the sink, and reports whether there were any.
func (r *follower) once(ctx context.Context, sink EventSink) (found bool, err error) {
	if v := r.f.newest(r.dir, r.unflushed(r.dir), r.f.flush); v != nil && r.prefersMemory(r, v) {
		m := merge{follower: r, sink: sink, recent: v}
		return m.advance()
	}

	for i := range r.unflushed(r.dir).Each() {
		r.f.flush(i)
	}
	m := merge{follower: r, sink: sink, slot: r.slotFor(ctx)}
	defer func() { m.slot.end(m.events) }()
	if err := m.slot.take(); err != nil {
		return false, err
	}
	return m.advance()
}

// skipsAll moves the request to the end of v if nothing there concerns it. So most polls, and most
// requests before they sleep, need no merge. REQUIRES: cost or skipByIndex has accepted v.
func (r *follower) skipsAll(v *recent) bool {
	for i := range r.passing.Each() {
		if r.concernsAny(i, v.shards[i].from(r.at.shards[i].next.Offset)) {
			return false
		}
	}
	r.skipTo(v)
	return true
}
