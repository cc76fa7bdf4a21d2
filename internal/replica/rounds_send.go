package replica

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/log"
)

// RoundsService is the name of the service on the cluster port that sends rounds.
const RoundsService = "rounds"

const (
	// roundsSilence is how long a connection for rounds may stall before either side closes it.
	roundsSilence = 3 * time.Second
	// commitDelay is how long the news of a commit waits for the next round, to travel with it.
	commitDelay = time.Millisecond
	// While rounds follow each other within steadyGap, the news waits so long. A message of its own
	// would wake threads on all nodes a second time for each round.
	steadyGap = 5 * time.Millisecond
	// A node holds a round in memory until it is whole. So a node that is not awaited gets rounds
	// only while it lacks less than this, and else catches up with REPL.PULL.
	farFrames = 200_000
	farBytes  = 128 << 20
	farTime   = 2 * time.Second
	// maxGreeting bounds the JSON of a greeting.
	maxGreeting = 16 << 10
)

// errBehind tells a node to catch up with REPL.PULL before it asks for rounds.
var errBehind = errors.New("BEHIND catch up first")

// greeting is what a node says first on a connection for rounds.
type greeting struct {
	Term   replgroup.Term   `json:"term"`
	Member replgroup.Member `json:"member"`
	Link   string           `json:"link"` // the id in its REPL.HELLO
	Tails  []log.Cursor     `json:"tails"`
	// TellsRoom says that the node reports its room, also before its first acknowledgement.
	// Such a node also takes the primary's time.
	TellsRoom bool `json:"tells_room,omitzero"`
	// Chunks asks for messages in chunks. The primary has offered that with Hello.Push.
	Chunks bool `json:"chunks,omitzero"`
}

// roundSender sends rounds to one node. It belongs to the goroutine of its connection, except for
// wake, conn, the atomic fields and what sender shares.
type roundSender struct {
	sender

	rounds *Rounds
	to     *follower
	conn   net.Conn
	wake   chan struct{} // has an element when there may be something to send

	tellsTime bool // the node takes the time in the messages of an idle primary

	first uint64        // the node's log may be ahead of earlier rounds
	sent  atomic.Uint64 // newest round that was sent
	told  uint64        // commit point in the last message
	asked atomic.Bool   // a WAIT has begun since the last message

	sentAt time.Time   // of the newest round
	steady atomic.Bool // run wakes within steadyGap, so a commit need not wake it
}

// ServeRounds serves a connection to RoundsService until it fails or the term ends.
func (p *Primary) ServeRounds(conn net.Conn) {
	var g greeting
	_ = conn.SetDeadline(time.Now().Add(roundsSilence)) // a closed connection fails the read too
	if json.NewDecoder(io.LimitReader(conn, maxGreeting)).Decode(&g) != nil {
		return
	}

	s := &roundSender{rounds: p.rounds.Load(), conn: conn, wake: make(chan struct{}, 1), tellsTime: g.TellsRoom}
	s.write = s.writeConn
	defer s.frames.closeReaders()
	if err := s.admit(&g); err != nil {
		s.w.Error(err.Error())
		_ = s.flush(0) // the connection ends either way
		return
	}
	defer s.leave()

	// The link of the node is idle now. It ends with this connection, or INFO would list a dead node.
	p.mu.Lock()
	link := p.links[g.Link]
	p.mu.Unlock()
	if link != nil {
		defer link.closeConn()
	}

	ctx, cancel := context.WithCancel(s.rounds.ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	go func() {
		defer cancel()
		s.readAcks()
	}()
	s.w.OK()
	if s.flush(0) != nil {
		return
	}
	if g.Chunks {
		s.known = make([]shardState, len(g.Tails))
	}
	go s.keepAlive(ctx)
	s.run(ctx)
}

// admit makes s the sender of the node that has sent g, or returns the error to reply.
func (s *roundSender) admit(g *greeting) error {
	r := s.rounds
	switch {
	case r == nil || r.term != g.Term:
		return fmt.Errorf("ERR this node is not the primary of epoch %d", g.Term.Epoch)
	case len(g.Tails) != r.eng.Shards():
		return fmt.Errorf("ERR %d cursors for %d shards", len(g.Tails), r.eng.Shards())
	}

	dir := r.eng.Dir()
	s.frames = Link{primary: r.primary, dir: dir, inRounds: true}
	for i, at := range g.Tails {
		reader, err := dir.Log(i).NewReader(at, log.ReaderOptions{Limit: log.LimitEnd, End: at, Follow: true})
		if err != nil {
			return errBehind // REPL.PULL knows what to do about missing frames
		}
		s.frames.readers = append(s.frames.readers, reader)
	}
	far := isFar(dir, g.Tails)

	r.mu.Lock()
	defer r.mu.Unlock()
	if far && !r.awaitsLocked(g.Member) {
		return errBehind
	}
	s.to = r.followerLocked(g.Member)
	if old := s.to.sender; old != nil {
		_ = old.conn.Close() // the node has given up that connection
	}
	s.to.sender, s.first = s, r.eng.OpenRound()
	s.to.link, s.to.underWay = g.Link, nil
	if !g.TellsRoom {
		s.to.room = ample // the node may have been downgraded
	}
	signal(r.wanted)
	signal(r.changed)
	return nil
}

// isFar reports whether a log that ends at the cursors lacks too much for one round.
func isFar(dir *log.Dir, at []log.Cursor) bool {
	frames, bytes := uint64(0), int64(0)
	for i, c := range at {
		l := dir.Log(i)
		tail := l.Tail()
		lineage := l.Lineage()
		n, _ := l.BytesFrom(c)
		frames, bytes = frames+Position(lineage, tail)-Position(lineage, c), bytes+n
	}
	return frames > farFrames || bytes > farBytes
}

// awaitsLocked reports whether commits wait for a member. REQUIRES: r.mu held.
func (r *Rounds) awaitsLocked(m replgroup.Member) bool {
	for _, f := range r.awaited {
		if f.member == m {
			return true
		}
	}
	return false
}

// leave records that the node is not connected, unless it has connected again.
func (s *roundSender) leave() {
	r := s.rounds
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.to.sender == s {
		s.to.sender = nil
		r.forgetLocked()
		r.limitLocked()
		signal(r.changed)
	}
}

// readAcks reads the numbers of acknowledged rounds, until the connection fails.
func (s *roundSender) readAcks() {
	if s.conn.SetReadDeadline(time.Time{}) != nil {
		return
	}
	in := bufio.NewReaderSize(s.conn, 64)
	for {
		number, changed, err := readAck(in)
		s.compress.Store(number&compressBit != 0)
		number &^= compressBit
		if err != nil || number > s.sent.Load() {
			return
		}
		_, wasBusy := s.window.acknowledge(number, time.Now())
		s.rounds.acknowledged(s.to, number, changed)
		if wasBusy {
			signal(s.wake)
		}
	}
}

// run sends rounds and commits until ctx ends or the connection fails.
func (s *roundSender) run(ctx context.Context) {
	r := s.rounds
	timer := time.NewTimer(idleTick)
	defer timer.Stop()
	for soon := false; ; {
		due := false
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		case <-timer.C:
			due = true
		}
		steady := s.steady.Swap(false) // before the commit point is read, so that no commit is missed

		r.mu.Lock()
		next, committed := r.newest, r.committed
		slow := !r.awaitsLocked(s.to.member) && r.behindLocked(s.to) > farTime
		r.mu.Unlock()

		// Rounds that wait for the window share a message.
		delay, open := s.window.delay(time.Now())
		ready := open && next.number >= max(s.first, s.sent.Load()+1)
		var err error
		pause := reportTick
		switch {
		case slow:
			return
		case ready && delay > 0:
			timer.Reset(delay)
			continue
		case ready:
			if time.Since(s.sentAt) < steadyGap {
				pause = steadyGap
				s.steady.Store(true)
			}
			s.sentAt = time.Now()
			err = s.sendRound(next, committed)
		case steady && committed == s.told && !s.asked.Load():
			timer.Reset(reportTick) // the round is still under way
			continue
		case due || s.asked.Load():
			if committed == s.told {
				pause = idleTick
			}
			s.frames.parts = s.frames.parts[:0]
			err = s.send(0, committed)
		default:
			if committed > s.told && !soon {
				soon = true
				timer.Reset(commitDelay)
			}
			continue
		}
		if err != nil {
			return
		}
		soon = false
		timer.Reset(pause)
	}
}

// sendRound sends all frames up to the end of a round. If these are many, they take several
// messages of about pullBytes, and only the last one names the round.
func (s *roundSender) sendRound(next round, committed uint64) error {
	l := &s.frames
	for i, reader := range l.readers {
		reader.MoveEnd(next.ends[i])
	}

	// A node joins the parts of a shard by copying them. So the parts stay large, and a message has
	// only some of the shards.
	l.parts = l.parts[:0]
	size, unsent := 0, 0
	for whole := false; !whole; {
		whole = true
		moved := false
		for i, reader := range l.readers {
			if unsent >= min(pullBytes, longPart) { // a long part must leave before its reader moves
				if err := s.send(0, committed); err != nil {
					return err
				}
				l.parts, unsent = l.parts[:0], 0
			}
			before := len(l.parts)
			n, err := l.gather(i, reader.Cursor().Generation, pullBytes)
			if err != nil {
				return err
			}
			size, unsent = size+n, unsent+n
			whole, moved = whole && reader.Cursor() == next.ends[i], moved || len(l.parts) > before
		}
		if !whole && !moved {
			return fmt.Errorf("the log ends before round %d", next.number)
		}
	}

	s.rounds.mu.Lock()
	s.to.underWay = append(s.to.underWay, next)
	s.rounds.mu.Unlock()
	s.sent.Store(next.number)
	s.window.add(sentMessage{number: next.number, at: time.Now(), bytes: size})
	return s.send(next.number, committed)
}

// send sends a message with the gathered parts. number is the round that they complete, or 0.
func (s *roundSender) send(number, committed uint64) error {
	s.asked.Store(false)
	news := uint64(0)
	if number == 0 && len(s.frames.parts) == 0 && s.tellsTime {
		news = uint64(s.completeMS(committed)) << 1
	}
	if s.rounds.primary.awaited.Load() {
		news |= 1
	}
	s.told = committed
	return s.sendParts([3]uint64{number, committed, news}, nil)
}

// completeMS returns the time now if the node has been sent all that the group has written, and 0
// otherwise. committed is the commit point that the primary sends to the node.
func (s *roundSender) completeMS(committed uint64) int64 {
	r := s.rounds
	now := r.eng.Now()
	idle := r.eng.Committed()
	r.mu.Lock()
	idle = idle && r.committed == committed && s.sent.Load() >= committed
	r.mu.Unlock()

	// Without a lease a successor may have written meanwhile.
	if leased := r.primary.Leased; !idle || leased != nil && !leased() || r.ctx.Err() != nil {
		return 0
	}
	return now
}

// writeConn is sender.write. Each piece has its own time limit, so a slow network works.
func (s *roundSender) writeConn(b []byte) error {
	const piece = 256 << 10
	for len(b) > 0 {
		if err := s.conn.SetWriteDeadline(time.Now().Add(stalledWrite)); err != nil {
			return err
		}
		n, err := s.conn.Write(b[:min(len(b), piece)])
		if err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

// stalledWrite is how long a node may read nothing, for instance while it applies a large round.
const stalledWrite = time.Minute
