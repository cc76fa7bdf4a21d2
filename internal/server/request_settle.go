package server

import (
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// maxSpans is the number of spans for which a session keeps memory between turns.
const maxSpans = 256

// EndTurn implements resp.Handler. After it, the replies of the turn leave, except those that it
// withholds because their writes are not safe yet.
func (h handler) EndTurn(touched []*resp.Conn) {
	l := touched[0].Data.(*session).loop
	l.tally.addTo(h.srv.stats)
	l.ctx.Turn, l.markedBy, l.boundTo = 0, nil, nil
	l.turn.Reset()

	// Collect what the replies of all sessions wait for.
	for _, c := range touched {
		s := c.Data.(*session)
		s.publish()
		if s.tick != nil && !s.tick.Empty() {
			l.turn.Merge(s.tick)
		}
	}

	h.srv.evictor.check(h.srv)
	if !l.turn.Empty() {
		h.settle(l, touched)
	}

	// The tickets go back to the loop. Withheld replies keep their spans, as the log may still
	// fail.
	for _, c := range touched {
		s := c.Data.(*session)
		s.tick = nil
		if !c.Held() {
			s.forgetSpans()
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
	done, err := h.srv.eng.Settle(&l.turn)
	switch {
	case err != nil:
		for _, s := range waiting(touched) {
			s.unacknowledge(err)
		}
	case !done:
		held := waiting(touched)
		for _, s := range held {
			s.conn.Hold()
		}
		h.srv.eng.OnSafe(&l.turn, func(err error) {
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

// waiting returns the sessions whose replies depend on the log.
func waiting(touched []*resp.Conn) []*session {
	var out []*session
	for _, c := range touched {
		if s := c.Data.(*session); s.tick != nil && !s.tick.Empty() {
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

// unacknowledge replaces the replies of commands that have logged something with an error: the log
// has failed, so none of their writes is safe.
func (s *session) unacknowledge(cause error) {
	if len(s.spans) == 0 {
		return
	}
	w := &s.conn.W
	old := w.Buf
	text := engine.Misconf(cause)
	w.Buf = make([]byte, 0, len(old)+len(s.spans)*(len(text)+3))

	at := 0
	for _, p := range s.spans {
		w.Raw(old[at:p.start])
		w.Error(text)
		s.srv.stats.errorReply(text)
		at = p.end
	}
	w.Raw(old[at:])
	s.forgetSpans() // all are replaced
}
