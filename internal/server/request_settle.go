package server

import (
	"slices"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// maxSpans is the number of spans for which a session keeps memory between turns.
const maxSpans = 256

// span is the place in the reply buffer of a reply that depends on frames that are not safe yet.
type span struct {
	start, end int
	wrote      bool // the command has logged something, and did not only read
}

// guardReply gives the reply from start on a span, if its command has added anything to the
// session's ticket since the count before. Every reply that shows data passes through here, so that
// unacknowledge can replace it.
func (s *session) guardReply(start int, before engine.Count) {
	if now := s.turnTicket.Count(); now != before && len(s.conn.W.Buf) > start {
		s.spans = append(s.spans, span{start, len(s.conn.W.Buf), now.Writes != before.Writes})
	}
}

// adoptReply is guardReply for a command that ran off the loop, with a ticket of its own.
func (s *session) adoptReply(start int, own *engine.Ticket) {
	if own.Empty() {
		return
	}
	t := s.ticket()
	before := t.Count()
	t.Merge(own)
	s.guardReply(start, before)
}

// EndTurn implements resp.Handler. After it, the replies of the turn leave, except those that it
// withholds because their writes are not safe yet.
func (h handler) EndTurn(touched []*resp.Conn) {
	l := touched[0].Data.(*session).loop
	l.share()
	l.tally.AddTo(h.srv.stats)
	l.markedBy, l.boundTo = nil, nil
	l.ctx.ClockRead, l.feedWork = false, 0
	l.turn.Reset()
	l.turn.Sharers = 0
	if h.srv.group.on && l.used > 0 {
		h.srv.checkLease(touched)
	}

	// Collect what the replies of all sessions wait for.
	for _, c := range touched {
		s := c.Data.(*session)
		s.publish()
		if s.outbox.ready != nil {
			s.sendOutbox()
		}
		h.srv.unread.Replied(&s.unread, len(c.W.Buf))
		if s.delay.hold {
			s.delay.hold, s.delay.held = false, true
			c.Hold()
		}
		if s.turnTicket != nil && !s.turnTicket.Empty() {
			l.turn.Merge(s.turnTicket)
			l.turn.Sharers += bit(h.srv.loops.Several())
		}
	}

	h.srv.evictClients()
	if !l.turn.Empty() {
		h.srv.feed.Flushing(func() { h.settle(l, touched) })
	}

	// The tickets go back to the loop. Withheld replies keep their spans, as the log may still
	// fail.
	for _, c := range touched {
		s := c.Data.(*session)
		s.turnTicket, s.underway = nil, false
		if !c.Held() {
			s.forgetSpans()
			if s.leaving.Load() {
				s.leave()
			}
		}
	}
	l.used = 0
}

// ShortTurns implements resp.ShortTurner. Under always a turn may end with an fsync, so turns must
// stay long.
func (h handler) ShortTurns() bool { return h.srv.eng.Policy() != log.Always }

// settle makes the writes of the turn as safe as appendfsync promises. If that takes a wait for the
// disk, it withholds the replies until then. If the log fails, it replaces them with an error.
func (h handler) settle(l *loop, touched []*resp.Conn) {
	messagesWaited := h.srv.eng.RepliesWait()
	done, err := h.srv.eng.TrySettle(&l.turn)
	switch {
	case err != nil:
		for _, s := range waiting(touched) {
			s.unacknowledge(err)
		}
	case !done:
		// Only the sessions that depend on the log wait. The callback runs on another goroutine, so
		// Release hands the rest to each connection's loop.
		held := waiting(touched)
		for _, s := range held {
			s.conn.Hold()
		}
		if h.srv.eng.DiskIsSlow() {
			h.srv.setGate(gateDisk, true) // cron would be late
		}
		if !messagesWaited {
			l.holdSubscribers()
		}
		unwatch := h.srv.watchHangUp(held...)
		h.srv.eng.OnSafe(&l.turn, func(err error) {
			unwatch()
			for _, s := range held {
				s.conn.Release(func() {
					if err != nil {
						s.unacknowledge(err)
					}
				})
			}
		})
	}
}

// holdSubscribers is for a turn that is the first to meet a stall. Its messages did not wait for
// its writes, and are on their way. Those for the subscribers of this loop can still be held.
func (l *loop) holdSubscribers() {
	for _, s := range l.srv.clients.all() {
		if s.loop != l || !s.mayHaveMessages() {
			continue
		}
		s.conn.Hold()
		s.inbox.holds++
		l.srv.eng.OnSafe(&l.turn, func(error) {
			s.conn.Release(func() {
				s.inbox.holds--
				s.drainUnlessHeld()
			})
		})
	}
}

// mayHaveMessages reports whether messages may be about to leave. It runs on the loop.
func (s *session) mayHaveMessages() bool {
	if s.offLoop { // a goroutine owns the session, and may be changing its subscriptions
		return !s.inbox.empty()
	}
	return s.subs.Any() && (len(s.conn.W.Buf) > 0 || !s.inbox.empty())
}

// waiting returns the sessions whose replies depend on the log.
func waiting(touched []*resp.Conn) []*session {
	var out []*session
	for _, c := range touched {
		if s := c.Data.(*session); s.turnTicket != nil && !s.turnTicket.Empty() {
			out = append(out, s)
		}
	}
	return out
}

func (s *session) forgetSpans() {
	s.spans = s.spans[:0]
	if cap(s.spans) > maxSpans {
		s.spans = nil
	}
}

// unacknowledge replaces the replies that depend on unsafe frames with an error, because the log
// has not taken these frames. If a write may still take effect, an error would invite the client to
// repeat it, so the connection is closed instead. In a replica group another node may have the
// frames. A full disk only delays them, and reads then keep their replies.
func (s *session) unacknowledge(cause error) {
	if s.srv.group.on {
		s.abandon()
		return
	}
	if !engine.Lost(cause) {
		if i := slices.IndexFunc(s.spans, func(p span) bool { return p.wrote }); i >= 0 {
			s.dropReply(s.spans[i].start)
			s.conn.CloseAfterReply()
		}
		return
	}
	if len(s.spans) == 0 {
		return
	}

	// The errors have other lengths than the replies, so the output is built again. The replies
	// between the spans depend on nothing unsafe, and stay.
	w := &s.conn.W
	old := w.Buf
	text := engine.Misconf(cause)
	w.Buf = make([]byte, 0, len(old)+len(s.spans)*(len(text)+3))

	at := 0
	for _, p := range s.spans {
		w.Raw(old[at:p.start])
		w.Error(text)
		s.srv.stats.ErrorReply(text)
		at = p.end
	}
	w.Raw(old[at:])
	s.forgetSpans() // all are replaced
}
