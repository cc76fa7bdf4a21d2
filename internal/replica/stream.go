package replica

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/log"
)

// pulled is one reply of REPL.PULL, or some pushed messages.
type pulled struct {
	asked time.Time // the primary has read its tails after this time, by this machine's clock
	nowMS int64
	tails []log.Cursor
	point []log.Cursor // the primary's consistent point
	parts []engine.PrimaryFrames
	stop  *digestRequest // a request for the state at or shortly after these frames; nil if none

	number       uint64 // of the last pushed message
	wantsDurable bool   // see Primary.wantsDurable
}

// frameSource brings the frames of one connection. Each method has its own goroutine.
type frameSource interface {
	next(ctx context.Context) (*pulled, error)
	// applied acknowledges a result of next.
	applied(reply *pulled) error
}

// puller is the frameSource for a primary that does not push.
type puller struct {
	r       *Replica
	conn    *client.Conn
	applier *engine.Applier
	kick    chan<- struct{}
	at      []log.Cursor
	wait    time.Duration // 0 at first, because the first reply shows that the connection works
}

func (r *Replica) beginPull(c *client.Conn, a *engine.Applier, kick chan<- struct{}) (frameSource, error) {
	return &puller{r: r, conn: c, applier: a, kick: kick, at: r.o.Engine.LogTails()}, nil
}

// stream applies the frames after the end of the logs until something fails. While it applies a
// reply, it already receives the next one.
func (r *Replica) stream(ctx context.Context, c, acks *client.Conn, h *Hello) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r.tear()

	begin := r.beginPull
	if h.Push {
		begin = r.beginPush
	}
	a, kick := r.o.Engine.NewApplier(), make(chan struct{}, 1)
	a.Pause = func() { r.pauseInReply(ctx, kick) }
	from, err := begin(c, a, kick)
	if err != nil {
		return err
	}

	// One goroutine receives frames, so that the network and the applying overlap.
	replies := make(chan *pulled, 1)
	go func() {
		defer close(replies)
		for ctx.Err() == nil {
			reply, err := from.next(ctx)
			if err != nil {
				cancel(err)
				return
			}
			select {
			case replies <- reply:
			case <-ctx.Done():
				reply.drop(context.Cause(ctx))
			}
		}
	}()

	// A second goroutine acknowledges them on the other connection, so that applying never waits for
	// the primary.
	acked := make(chan struct{})
	go func() {
		defer close(acked)
		if err := r.acknowledge(ctx, acks, kick); err != nil {
			cancel(err)
		}
	}()

	// This goroutine applies them. Closing the connections ends the other two at once. After NOFRAMES
	// they stay open, because the caller continues on them with a full copy.
	err = r.applyAll(ctx, a, replies, from)
	cancel(err)
	if ctx.Err() != nil && !isNoFrames(context.Cause(ctx)) {
		c.Close()
		acks.Close()
	}

	// Every request for a digest must get its answer. Once the receiver has ended, c is free again.
	for reply := range replies {
		reply.drop(err)
	}
	a.Close(fmt.Errorf("ERR the link to the source has ended: %w", err))
	<-acked
	return context.Cause(ctx)
}

// applyAll applies replies as they arrive.
func (r *Replica) applyAll(ctx context.Context, a *engine.Applier, replies <-chan *pulled, from frameSource) error {
	begun, counted := false, uint64(0)
	var points pendingPoints
	var goal []log.Cursor // of a node that catches up
	for {
		var reply *pulled
		var ok bool
		select {
		case reply, ok = <-replies:
		case <-ctx.Done():
		}
		if !ok {
			return context.Cause(ctx)
		}

		// The Applier must know where to freeze before it gets the frames that lead beyond that point.
		if q := reply.stop; q != nil {
			a.FreezeAt(q.at, q.answer)
		}

		// Apply may keep frames back until the other parts of their group arrive. So the logs may
		// reach this reply's point only later.
		if err := a.Apply(reply.parts); err != nil {
			return fmt.Errorf("applying: %w", err)
		}
		if err := points.add(r.o.Engine, reply.point); err != nil {
			return fmt.Errorf("recording the primary's point: %w", err)
		}

		r.progress(reply, a.Frames()-counted, !begun)
		wrote := a.Frames() > counted
		begun, counted = true, a.Frames()
		if err := from.applied(reply); err != nil {
			return err
		}
		if wrote {
			r.awaitMemory(ctx)
		}

		if r.o.Node != nil {
			if goal == nil {
				goal = reply.tails
			}
			if err := r.catchingUp(goal); err != nil {
				return err
			}
		}
	}
}

// pendingPoints are consistent points of the primary that the logs have not reached yet, oldest
// first.
type pendingPoints [][]log.Cursor

// maxPending is how many points may be pending. When the list is full, a new point replaces the
// newest one.
const maxPending = 64

// add adds a point. Then it tells the engine the newest of the points that the logs have reached.
func (p *pendingPoints) add(eng *engine.Engine, point []log.Cursor) error {
	if n := len(*p); n == maxPending {
		(*p)[n-1] = point
	} else {
		*p = append(*p, point)
	}

	// Points are ordered, so the newest one that is reached makes the older ones needless.
	for i, c := range slices.Backward(*p) {
		held, err := eng.RecordPrimaryPoint(c)
		if err != nil {
			return err
		}
		if held {
			*p = slices.Delete(*p, 0, i+1)
			break
		}
	}
	return nil
}

// progress updates the status after frames have been applied.
func (r *Replica) progress(reply *pulled, frames uint64, first bool) {
	dir := r.o.Engine.Dir()

	// Offsets of different generations cannot be subtracted. The newer generation alone gives a lower
	// bound, and its beginning counts as one.
	behind := uint64(0)
	for i, t := range reply.tails {
		have := dir.Log(i).Tail()
		switch {
		case have.Generation != t.Generation:
			behind += t.Offset + 1
		case have.Offset < t.Offset:
			behind += t.Offset - have.Offset
		}
	}

	// A node learns the time with its rounds, because the frames of a pull may not be committed.
	if behind == 0 && r.o.Node == nil {
		r.o.Engine.SetReached(reply.nowMS)
	}

	// The lag counts from the first reply that left frames missing.
	now := time.Now()
	r.note(func(s *Status) {
		if first {
			s.Connects++
		}
		s.Frames += frames
		s.Up, s.Err, s.LastIO, s.DownSince, s.Behind = true, "", now, time.Time{}, behind
		switch {
		case behind == 0:
			s.BehindSince, s.CompleteAt = time.Time{}, reply.asked
		case s.BehindSince.IsZero():
			s.BehindSince = now
		}
	})
}

// drop answers the request that belongs to a reply that is not applied.
func (p *pulled) drop(err error) {
	if p.stop != nil {
		p.stop.answer(nil, fmt.Errorf("ERR the link to the source has ended: %w", err))
	}
}

// next implements frameSource. If somebody wants a digest, it first requests the cursors for it.
func (p *puller) next(context.Context) (*pulled, error) {
	asked := time.Now()
	q, err := p.r.freeze(p.conn)
	if err != nil {
		return nil, err
	}
	if q != nil { // the state may already be at these cursors, and somebody waits for the answer
		p.wait = 0
	}
	reply, err := p.r.pull(p.conn, p.at, p.applier, p.wait)
	if err != nil {
		reply = &pulled{stop: q}
		reply.drop(err)
		return nil, err
	}
	reply.stop, reply.asked = q, asked
	p.wait = pullWait
	return reply, nil
}

// applied implements frameSource. One pending kick is enough: an acknowledgement reads the logs as
// they are then.
func (p *puller) applied(*pulled) error {
	signal(p.kick)
	return nil
}

// sendPull sends REPL.PULL.
func (r *Replica) sendPull(c *client.Conn, at []log.Cursor, wait time.Duration) error {
	args := [][]byte{
		[]byte("REPL.PULL"), strconv.AppendInt(nil, pullBytes, 10), strconv.AppendInt(nil, wait.Milliseconds(), 10),
	}
	for _, cur := range at {
		args = append(args, strconv.AppendUint(nil, cur.Generation, 10), strconv.AppendUint(nil, cur.Offset, 10))
	}
	return c.Send(wait+r.o.Timeout(), args...)
}

// pull requests the frames after the cursors in at, and moves these cursors. It leaves out shards
// whose queue is full.
func (r *Replica) pull(c *client.Conn, at []log.Cursor, a *engine.Applier, wait time.Duration) (*pulled, error) {
	// A shard's queue fills while its next group waits for parts on other shards. Only those can help,
	// and the memory stays bounded.
	ask := slices.Clone(at)
	for i := range ask {
		if a.Full(i) {
			ask[i], wait = log.Cursor{}, min(wait, fullWait)
		}
	}
	if err := r.sendPull(c, ask, wait); err != nil {
		return nil, err
	}

	// The reply is read piece by piece, so that the frames go straight into the Applier's buffers.
	// doc.go has its layout.
	if err := c.Tuple(2); err != nil {
		return nil, err
	}
	if err := c.Tuple(1 + 4*len(at)); err != nil {
		return nil, err
	}

	reply := &pulled{tails: make([]log.Cursor, len(at)), point: make([]log.Cursor, len(at))}
	numbers := reader{c: c}
	reply.nowMS = int64(numbers.uint())
	for _, to := range [][]log.Cursor{reply.tails, reply.point} {
		for i := range to {
			to[i] = log.Cursor{Generation: numbers.uint(), Offset: numbers.uint()}
		}
	}
	if numbers.err != nil {
		return nil, numbers.err
	}

	// The next request continues after what has arrived, not after what is applied.
	var err error
	reply.parts, err = readParts(c, at, a, nil)
	return reply, err
}

// readParts reads an array of parts, appends them to parts, and moves the cursors in at past them.
func readParts(
	c *client.Conn, at []log.Cursor, a *engine.Applier, parts []engine.PrimaryFrames,
) ([]engine.PrimaryFrames, error) {
	n, err := c.Array()
	if err != nil {
		return nil, err
	}
	for range n {
		part, next, err := readPart(c, len(at), a.Spare())
		if err != nil {
			return nil, err
		}
		at[part.Shard] = log.Cursor{Generation: part.Generation.Generation, Offset: next}
		parts = append(parts, part)
	}
	return parts, nil
}

// reader reads numbers until one cannot be read. Then it keeps the error.
type reader struct {
	c   *client.Conn
	err error
}

func (r *reader) uint() (n uint64) {
	if r.err == nil {
		n, r.err = r.c.Uint()
	}
	return n
}

// readPart reads a part. It reads the frames into the memory of raw, if there is enough.
func readPart(c *client.Conn, shards int, raw []byte) (p engine.PrimaryFrames, next uint64, err error) {
	if err := c.Tuple(9); err != nil {
		return p, 0, err
	}
	r := reader{c: c}
	shard := r.uint()
	p.Generation = readLineage(r.uint)
	p.Offset, next = r.uint(), r.uint()
	if r.err != nil {
		return p, 0, r.err
	}

	if shard >= uint64(shards) {
		return p, 0, fmt.Errorf("a part of shard %d of %d", shard, shards)
	}
	p.Shard = int(shard)
	p.Raw, err = c.BulkInto(raw)
	return p, next, err
}

// acknowledge tells the primary how far the logs are: after each kick, and when more of the logs
// has become durable.
func (r *Replica) acknowledge(ctx context.Context, c *client.Conn, kick chan struct{}) error {
	eng := r.o.Engine
	armed := make([]chan struct{}, eng.Shards()) // for shards that will report their next sync
	var forgotten []byte                         // the point to confirm, which the last reply has named
	var aged bool                                // the last reply has named an age limit, and the directory is within it
	for {
		select {
		case <-kick:
		case <-ctx.Done():
			return nil
		}

		// The primary refuses durable > applied, and a point beyond applied. All three grow meanwhile,
		// so the smaller one is read first.
		args := [][]byte{[]byte("REPL.ACK"), []byte(r.o.ID)}
		dir := eng.Dir()
		held, _ := eng.PrimaryPoint()
		if held == nil {
			held = make([]log.Cursor, eng.Shards())
		}
		for i := range armed {
			l := dir.Log(i)
			durable := l.DurableTail()
			applied := l.WrittenTail()
			if durable.Generation != applied.Generation || eng.InMemory() {
				durable.Offset = 0
			}
			for _, n := range [ackNumbers]uint64{
				applied.Generation, applied.Offset, durable.Offset, held[i].Generation, held[i].Offset,
			} {
				args = append(args, strconv.AppendUint(nil, n, 10))
			}

			// WAITAOF at the primary waits for the fsync here, even if no more frames come.
			if durable != applied && !eng.InMemory() {
				armed[i] = notifyDurable(l, applied, armed[i], kick)
			}
		}

		if forgotten != nil {
			args = append(args, forgotten)
		}
		if aged {
			args = append(args, []byte(agedWord))
		}
		if wish := r.wish(); wish < min(dataformat.Newest(), int(r.primaryFormat.Load())) {
			_, word := wishWords(wish)
			args = append(args, []byte(word))
		}

		// An error reply means that the primary has lost the link or has another history. Both need a
		// new connection.
		if err := c.Send(r.o.Timeout(), args...); err != nil {
			return err
		}
		v, err := c.Skip()
		if err != nil {
			return err
		}
		if e, bad := v.(client.Error); bad {
			return fmt.Errorf("acknowledging: %w", e)
		}
		reply, _ := v.(string)
		reply = r.followFormat(reply)
		forgotten, aged = r.followForget(reply), r.followMaxAge(reply)
	}
}

// notifyDurable makes the log send a kick when everything before the cursor to is durable. If an
// earlier such request is still waiting, notifyDurable returns that one.
func notifyDurable(l *log.Log, to log.Cursor, before chan struct{}, kick chan<- struct{}) chan struct{} {
	if before != nil {
		select {
		case <-before:
		default:
			return before
		}
	}
	done := make(chan struct{})
	l.OnDurableTo(to, func() {
		close(done)
		signal(kick)
	})
	return done
}
