package replica

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/log"
)

// Node makes a Replica a node of a replica group, which gets rounds.
type Node struct {
	replgroup.Following
	Network replgroup.Network
	// OnState is called when the state of the log changes, on the goroutine that applies frames.
	OnState func(LogState)
	// ReadsEnded waits a short time for the reads that began before the state Torn, and reports
	// whether all have ended.
	ReadsEnded func() bool
}

// LogState says what a node knows of the end of its log.
type LogState int

// The states, in the order in which a log reaches them.
const (
	Torn      LogState = iota // it may end inside a round
	Whole                     // it ends with a round
	Confirmed                 // a round in it is committed, so most keys can be read without a wait
)

const (
	// nodePause is the pause between two connections of a node. Commits wait meanwhile.
	nodePause = 20 * time.Millisecond
	// nodeDial limits the time for connecting. After a partition a new attempt is faster than TCP's
	// own retries.
	nodeDial = time.Second
	// A node takes a round of smallRound bytes however short its memory is. Otherwise it might never
	// get near enough to a busy primary.
	smallRound = 16 << 20
)

// errNear ends the catching up of a node, which then connects again for rounds.
var errNear = errors.New("the log is near the primary's")

// errLargeRound makes a node connect again, and catch up with REPL.PULL.
var errLargeRound = errors.New("the round does not fit the memory")

// receiver applies the rounds of one connection. It belongs to one goroutine.
type receiver struct {
	r       *Replica
	conn    net.Conn
	in      *client.Conn
	chunks  *messageReader // nil if the primary sends RESP
	applier *engine.Applier
	kick    chan struct{} // makes the link send a REPL.ACK

	at      []log.Cursor           // after the frames that have arrived
	parts   []engine.PrimaryFrames // of a round that is not whole yet
	applied []appliedRound         // not committed yet, oldest first
	state   LogState

	steppedAt time.Time // when the last round began that was applied in steps

	tellsRoom bool   // the primary takes reports of room
	room      room   // as last reported
	acked     uint64 // the newest round that was acknowledged on this connection
	compress  bool   // the link is the limit
	lastWord  uint64 // acked and compress, as they were last sent

	wanted   bool      // a WAIT at the primary needs a REPL.ACK
	reported time.Time // when the status was last updated; zero if never
	counted  uint64    // frames in the status
}

// appliedRound has the number of a round at the primary, and in this node's engine.
type appliedRound struct{ theirs, own uint64 }

// followRounds applies and acknowledges rounds until something fails. It returns errBehind if the
// node must catch up first. c is the link, and acks its connection for REPL.ACK. h is the
// primary's reply to REPL.HELLO.
func (r *Replica) followRounds(ctx context.Context, c, acks *client.Conn, h *Hello) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	x := &receiver{r: r, at: r.o.Engine.LogTails(), kick: make(chan struct{}, 1), tellsRoom: h.DataBytes != nil}
	if err := x.greet(ctx, h.Push); err != nil {
		return err
	}

	// INFO, WAITAOF and PAST.FORGET use the acknowledgements of the link, as for any replica.
	acked := make(chan struct{})
	go func() {
		defer close(acked)
		cancel(r.acknowledge(ctx, acks, x.kick))
	}()

	x.applier = r.o.Engine.NewApplier()
	x.applier.Needed = r.o.Node.InSync
	x.applier.Pause = func() { x.pauseInRound(ctx) }
	err := x.acknowledge(0)
	for err == nil {
		if err = x.receive(ctx); err == nil {
			err = x.report(c)
		}
	}
	cancel(err)
	acks.Close()
	x.applier.Close(fmt.Errorf("ERR the link to the source has ended: %w", err))
	<-acked
	return context.Cause(ctx)
}

// greet connects to the primary's cluster port and asks for rounds. The connection closes when ctx
// ends.
func (x *receiver) greet(ctx context.Context, chunks bool) (err error) {
	node := x.r.o.Node
	limited, cancel := context.WithTimeout(ctx, roundsSilence)
	defer cancel()
	if x.conn, err = node.Network.Dial(limited, node.Primary.ClusterAddr(), RoundsService); err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = x.conn.Close() })

	x.in = client.New(x.conn)
	if chunks {
		x.chunks = &messageReader{conn: x.in, arrived: x.arrived}
	}
	text, err := json.Marshal(greeting{
		Term: node.Term, Member: node.Self(), Link: x.r.o.ID, Tails: x.at, TellsRoom: x.tellsRoom, Chunks: chunks,
	})
	if err == nil {
		err = x.in.Listen(roundsSilence)
	}
	if err == nil {
		_, err = x.conn.Write(text)
	}
	if err == nil {
		_, err = x.in.Line()
	}
	if replied(err, "BEHIND ") {
		return errBehind
	}
	return err
}

// arrived is chunkReader.arrived. A sign of life is an empty chunk, and no message.
func (x *receiver) arrived(now time.Time, compress bool) error {
	if now.Sub(x.reported) > roundsSilence/4 {
		x.r.note(func(s *Status) { s.LastIO = now })
	}
	if compress == x.compress {
		return nil
	}
	x.compress = compress
	return x.acknowledge(x.acked)
}

// read reads a message, and adds its frames to x.parts. doc.go has the layout. Rounds that have
// arrived together count as one, so a node with a slow disk does not sync for each.
func (x *receiver) read() (number, committed, news uint64, err error) {
	if in := x.chunks; in != nil {
		for more := true; more; more = number != 0 && in.hasMessage() {
			number = max(number, in.uint())
			committed, news = in.uint(), in.uint()
			x.parts = in.parts(x.at, x.applier.Spare, x.parts)
		}
		return number, committed, news, in.err
	}

	in := reader{c: x.in, err: x.in.Tuple(4)}
	number = in.uint()
	committed, news = in.uint(), in.uint()
	if in.err == nil {
		x.parts, in.err = readParts(x.in, x.at, x.applier, x.parts)
	}
	return number, committed, news, in.err
}

// receive handles one message.
func (x *receiver) receive(ctx context.Context) error {
	number, committed, news, err := x.read()
	if err != nil {
		return err
	}
	x.wanted = news&1 != 0

	x.commit(committed)
	if number == 0 {
		if x.outgrowsMemory() {
			return errLargeRound
		}
		x.noteTime(int64(news>>1), committed)
		return x.acknowledge(x.acked) // the room changes on an idle node too
	}
	// A node that was told to stop leaves the round alone, or its successor would have to rewind it.
	if err := context.Cause(ctx); err != nil {
		return err
	}
	if err := x.apply(number); err != nil {
		return fmt.Errorf("applying round %d: %w", number, err)
	}
	x.commit(committed)
	x.r.o.Engine.Disk().Throttle()
	x.r.awaitMemory(ctx)
	return nil
}

// outgrowsMemory reports whether the node should give up a round that is not whole yet, because
// that has taken half of the spare memory. The first round after an absence has all that the node
// has missed. A member of the in-sync set has no choice. Commits may already wait for a node that
// is only joining, but not for longer than for any late one.
func (x *receiver) outgrowsMemory() bool {
	size := x.size()
	return size > smallRound && !x.r.o.Node.isNeeded() && int64(size) > x.r.o.Engine.SpareMemory()
}

// size returns the bytes of the frames that are not applied yet.
func (x *receiver) size() (bytes int) {
	for i := range x.parts {
		bytes += len(x.parts[i].Raw)
	}
	return bytes
}

// apply applies a whole round, and acknowledges it when it is as safe as appendfsync says.
func (x *receiver) apply(number uint64) error {
	eng := x.r.o.Engine

	// Readers must not see half a round. Locks keep them from an ordinary one. A large one would
	// stop the event loops, so the server delays reads instead.
	apply, size := x.applier.ApplyAtOnce, x.size()
	if size >= threshold.LargeRound || (size >= pacedRound && eng.Pacer().Paces()) {
		x.setState(Torn)
		if x.r.o.Node.ReadsEnded() {
			apply, x.steppedAt = x.applier.Apply, time.Now()
		}
	}
	if err := apply(x.parts); err != nil {
		x.setState(Torn)
		return err
	}
	clear(x.parts)
	x.parts = x.parts[:0]

	own, ends, err := eng.EndRound()
	if err == nil && !slices.Equal(ends, x.at) {
		x.setState(Torn)
		err = fmt.Errorf("the round ends at %v, the log at %v", x.at, ends)
	}
	if err == nil {
		err = eng.SecureRound(ends)
	}
	if err != nil {
		return err
	}

	x.applied = append(x.applied, appliedRound{number, own})
	x.setState(max(x.state, Whole))
	return x.acknowledge(number)
}

// noteTime records up to when the node has everything, after a message without a round. ms is the
// time in that message, or 0. An older primary sends none, so its silence has to do.
func (x *receiver) noteTime(ms int64, committed uint64) {
	if !x.tellsRoom && committed != 0 {
		ms = x.r.o.Engine.Now() - reportTick.Milliseconds()
	}
	if ms != 0 && x.state == Confirmed && len(x.parts) == 0 && len(x.applied) == 0 {
		x.r.o.Engine.SetReached(ms)
	}
}

// commit passes the primary's commit point on to the engine.
func (x *receiver) commit(theirs uint64) {
	n := 0
	for n < len(x.applied) && x.applied[n].theirs <= theirs {
		n++
	}
	if n > 0 {
		x.r.o.Engine.Commit(x.applied[n-1].own)
		x.applied = slices.Delete(x.applied, 0, n)
		x.setState(Confirmed)
	}
}

func (x *receiver) setState(s LogState) {
	if x.state != s || s == Torn {
		x.state = s
		x.r.o.Node.OnState(s)
	}
}

// report does what need not be done for each round: it updates the status and the recorded point,
// and takes a request for a digest. c is the link.
func (x *receiver) report(c *client.Conn) error {
	now := time.Now()
	if x.state == Torn || len(x.parts) > 0 || !x.wanted && now.Sub(x.reported) < reportTick*4/5 {
		return nil
	}
	r := x.r
	if _, err := r.o.Engine.RecordPrimaryPoint(slices.Clone(x.at)); err != nil {
		return fmt.Errorf("recording the primary's point: %w", err)
	}
	r.progress(&pulled{asked: now.Add(-reportTick), tails: x.at}, x.applier.Frames()-x.counted, x.reported.IsZero())
	x.reported, x.counted = now, x.applier.Frames()
	signal(x.kick)

	q, err := r.freeze(c)
	if q != nil {
		x.applier.FreezeAt(q.at, q.answer)
		return x.applier.Apply(nil) // the log may be at these cursors already
	}
	return err
}

// tear tells a node that its log is about to change outside of a round.
func (r *Replica) tear() {
	if node := r.o.Node; node != nil {
		node.OnState(Torn)
	}
}

// catchingUp is called after a node has applied a reply of REPL.PULL. It returns errNear when the
// logs have reached goal, the primary's tails at the first reply.
func (r *Replica) catchingUp(goal []log.Cursor) error {
	eng := r.o.Engine
	eng.SkipRound() // no commit comes for a long time, and notifications would pile up
	for i, tail := range eng.LogTails() {
		if !eng.Dir().Log(i).Before(goal[i], tail) {
			return nil
		}
	}
	return errNear
}
