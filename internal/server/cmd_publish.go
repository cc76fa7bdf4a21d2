package server

import (
	"bytes"
	"cmp"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/base/lockorder"
	"github.com/kevydb/kevy/internal/cluster/messages"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/server/pubsub"
)

// outgoing orders what this server publishes. The messages of a transaction or script leave
// together, at its end. Messages that follow a write or a read wait as its reply does, because
// subscribers would act on that state.
type outgoing struct {
	mu   lockorder.Mutex[lockorder.Outgoing] // held while messages or keyspace notifications are delivered
	held []*parcel                           // in the order of their commands
}

// parcel has the messages of one command, transaction or script that have to wait.
type parcel struct {
	from     *session
	messages []messages.Message // guarded by outgoing.mu
	last     bool               // of its turn
	settled  bool
	ticket   *engine.Ticket // of a transaction or script that ran off the loop, for abandonOutbox
}

// outbox is a session's part of outgoing.
type outbox struct {
	staged  []messages.Message // of the running command, which owns this field
	made    []*parcel          // likewise; the loop moves them to ready
	ready   []*parcel          // of this turn
	waiting atomic.Int32       // parcels that are not delivered
}

// publishCommand returns the handler of PUBLISH or SPUBLISH. The reply counts the subscribers of
// this node, as in Redis Cluster.
func publishCommand(kind messages.Kind, audience pubsub.Kind) handlerFunc {
	return func(s *session, args [][]byte) {
		m := messages.Message{Kind: kind, Name: args[1], Body: args[2]}
		if !s.multi.running && !s.mustHoldMessage(s.turnTicket) {
			s.w.Int(int64(s.srv.publishTogether(m)))
			return
		}

		receivers := s.srv.hub.Receivers(audience, m.Name)
		s.w.Int(int64(receivers))
		if receivers > 0 || s.srv.group.on {
			m.Name, m.Body = bytes.Clone(m.Name), bytes.Clone(m.Body)
			s.outbox.staged = append(s.outbox.staged, m)
		}
		if !s.multi.running {
			s.holdMessages(nil)
		}
	}
}

// mustHoldMessage reports whether a message has to wait for earlier ones of the session, or for the
// frames of t, which may be nil.
func (s *session) mustHoldMessage(t *engine.Ticket) bool {
	return s.outbox.waiting.Load() > 0 || (t != nil && !t.Empty() && s.srv.eng.RepliesWait())
}

// publishTogether delivers messages without others between them, and returns the number of
// deliveries.
func (srv *Server) publishTogether(all ...messages.Message) (receivers int) {
	srv.outgoing.mu.Lock()
	defer srv.outgoing.mu.Unlock()
	for _, m := range all {
		receivers += srv.publishMessage(m)
	}
	return receivers
}

// releaseMessages passes on the messages of a transaction or script with the ticket t. It is called
// while that is still alone, so its messages come before those of the next one. In a replica group
// they always wait, for the proof that this node is still the primary.
func (s *session) releaseMessages(t *engine.Ticket) {
	switch o := &s.outbox; {
	case o.staged == nil: // nothing was published
	case s.srv.group.on || s.mustHoldMessage(t):
		s.holdMessages(t)
	default:
		s.srv.publishTogether(o.staged...)
		o.staged = nil
	}
}

// holdMessages makes a parcel of the staged messages. It takes its place at once, because a
// transaction that runs off the loop gets back there after later ones have run.
func (s *session) holdMessages(t *engine.Ticket) {
	o, out := &s.outbox, &s.srv.outgoing
	if o.staged == nil {
		return
	}
	p := &parcel{from: s, messages: o.staged}
	if t != nil && s.offLoop {
		p.ticket = new(engine.Ticket)
		p.ticket.Merge(t)
	}
	o.staged, o.made = nil, append(o.made, p)
	o.waiting.Add(1)

	out.mu.Lock()
	out.held = append(out.held, p)
	out.mu.Unlock()
	s.onLoop(func() { o.ready, o.made = append(o.ready, o.made...), nil })
}

// abandonOutbox sends the messages of a transaction or script whose connection has closed while it
// ran. A replica group drops them, because no turn proves that this node is still the primary.
func (s *session) abandonOutbox() {
	srv := s.srv
	for _, p := range s.outbox.made {
		if srv.group.on {
			srv.outgoing.mu.Lock()
			p.messages = nil
			srv.outgoing.mu.Unlock()
		}
		srv.eng.OnSafe(cmp.Or(p.ticket, new(engine.Ticket)), func(err error) { srv.settleParcels([]*parcel{p}, err) })
	}
	s.outbox.made = nil
}

// beforeSubscriptionChange delivers what the session has published so far. In PUBLISH c m;
// UNSUBSCRIBE c, the reply has counted the client as a receiver.
func (s *session) beforeSubscriptionChange() {
	srv := s.srv
	if srv.group.on {
		return
	}
	if !s.offLoop {
		srv.outgoing.mu.Lock()
		for _, p := range s.outbox.ready {
			for _, m := range p.messages {
				srv.publishMessage(m)
			}
			p.messages = nil
		}
		srv.outgoing.mu.Unlock()
	}
	if s.outbox.staged != nil {
		srv.publishTogether(s.outbox.staged...)
		s.outbox.staged = nil
	}
}

// sendOutbox runs at the end of a turn. It delivers the session's messages when everything is safe
// that the session has seen before them, and drops them if that is lost. The replies leave after
// that, so what the client does next can't overtake its messages.
func (s *session) sendOutbox() {
	ready, ticket := s.outbox.ready, s.turnTicket
	s.outbox.ready = nil
	if ticket == nil {
		ticket = new(engine.Ticket)
	}
	s.conn.Hold()
	ready[len(ready)-1].last = true
	s.srv.eng.OnSafe(ticket, func(err error) { s.srv.settleParcels(ready, err) })
}

// settleParcels records the end of a wait, and delivers the parcels that have none before them.
func (srv *Server) settleParcels(parcels []*parcel, err error) {
	out := &srv.outgoing
	out.mu.Lock()
	defer out.mu.Unlock()
	for _, p := range parcels {
		p.settled = true
		if engine.Lost(err) {
			p.messages = nil
		}
	}

	for len(out.held) > 0 && out.held[0].settled {
		p := out.held[0]
		out.held[0], out.held = nil, out.held[1:]
		for _, m := range p.messages {
			srv.publishMessage(m)
		}
		p.from.outbox.waiting.Add(-1)
		if p.last {
			p.from.conn.Release(nil)
		}
	}
}
