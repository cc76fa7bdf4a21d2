package replica

import (
	"context"
	"errors"
	"net"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/tidwall/redcon"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/log"
)

// pushReceiver is the frameSource for a primary that pushes.
type pushReceiver struct {
	r       *Replica
	applier *engine.Applier
	kick    chan<- struct{} // makes the link send a whole REPL.ACK
	began   time.Time

	// These belong to the goroutine that reads.
	in       messageReader
	at       []log.Cursor
	received uint64
	heard    time.Time

	mu       sync.Mutex
	out      net.Conn
	buf      []byte
	number   uint64 // of the last applied message
	reached  bool   // the logs have its point
	compress bool
	nextKick time.Time // in the future if a timer will kick then
}

// beginPush asks for all frames after the end of the logs.
func (r *Replica) beginPush(c *client.Conn, a *engine.Applier, kick chan<- struct{}) (frameSource, error) {
	x := &pushReceiver{r: r, applier: a, kick: kick, at: r.o.Engine.LogTails(), began: time.Now(), out: c.Socket()}
	x.in.conn, x.in.arrived = c, x.arrived
	x.heard = x.began
	return x, r.sendPull(c, x.at, pullWait)
}

// next implements frameSource. Messages that have arrived together are applied together.
func (x *pushReceiver) next(ctx context.Context) (*pulled, error) {
	in, reply := &x.in, &pulled{stop: x.r.freezeAside(ctx)}
	in.conn.SetLimit(pullWait + x.r.o.Timeout())
	for more := true; more; more = in.hasMessage() {
		reply.nowMS = int64(in.uint())
		reply.asked = x.began.Add(time.Duration(in.uint()) * time.Microsecond)
		reply.wantsDurable = in.uint() != 0
		reply.parts = in.parts(x.at, x.applier.Spare, reply.parts)
		reply.tails = in.cursors(x.at)
		reply.point = in.cursors(x.at)
		x.received++
	}
	if in.err != nil {
		reply.drop(in.err)
		return nil, in.err
	}
	reply.number, x.heard = x.received, time.Now()
	return reply, nil
}

// arrived is chunkReader.arrived. During a long message it shows both sides that the link works.
func (x *pushReceiver) arrived(now time.Time, compress bool) error {
	if now.Sub(x.heard) > pullWait*5/4 {
		x.heard = now
		x.r.note(func(s *Status) { s.LastIO = now })
		signal(x.kick)
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	if compress == x.compress {
		return nil
	}
	x.compress = compress
	return x.acknowledge()
}

// applied implements frameSource. The short acknowledgement is all that WAIT needs. The whole one
// has five numbers a shard, so it follows only every reportTick, unless it has urgent news.
func (x *pushReceiver) applied(reply *pulled) error {
	held, _ := x.r.o.Engine.PrimaryPoint()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.number, x.reached = reply.number, log.AtOrAfter(held, reply.point)

	switch now := time.Now(); {
	case reply.wantsDurable || !x.reached || now.Sub(x.nextKick) > reportTick:
		x.nextKick = now
		signal(x.kick)
	case !now.Before(x.nextKick):
		x.nextKick = now.Add(reportTick)
		time.AfterFunc(reportTick, func() { signal(x.kick) })
	}
	return x.acknowledge()
}

// acknowledge sends REPL.ACK PUSHED. REQUIRES: x.mu held.
func (x *pushReceiver) acknowledge() error {
	var full log.ShardSet
	for i := range x.r.o.Engine.Shards() {
		if x.applier.Full(i) {
			full.Add(i)
		}
	}
	now := time.Now()
	stamp := uint64(now.Sub(x.began).Microseconds())
	numbers := [...]uint64{x.number, bit(x.reached), stamp, bit(x.compress), uint64(full)}

	var digits [20]byte
	x.buf = redcon.AppendArray(x.buf[:0], 2+len(numbers))
	x.buf = redcon.AppendBulkString(redcon.AppendBulkString(x.buf, "REPL.ACK"), PushedWord)
	for _, n := range numbers {
		x.buf = redcon.AppendBulk(x.buf, strconv.AppendUint(digits[:0], n, 10))
	}

	// After a failure the messages that have arrived are still applied, and the last may say why.
	_ = x.out.SetWriteDeadline(now.Add(x.r.o.Timeout()))
	if _, err := x.out.Write(x.buf); errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return nil
}
