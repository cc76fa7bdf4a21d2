package server

import (
	"bytes"

	"github.com/kevydb/kevy/internal/cluster/messages"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/script"
	"github.com/kevydb/kevy/internal/server/pubsub"
	"github.com/kevydb/kevy/resp"
)

// receive carries out a message on this node, and returns how many subscribers have got it.
func (srv *Server) receive(m messages.Message) int {
	switch m.Kind {
	case messages.Publish:
		return srv.hub.Publish(m.Name, m.Body)
	case messages.PublishShard:
		return srv.hub.PublishShard(m.Name, m.Body)
	case messages.LoadScript:
		srv.scripts.rt.Load(new(resp.Writer), m.Body)
	case messages.FlushScripts:
		srv.scripts.rt.Flush(new(resp.Writer), nil)
	default: // of a newer version
	}
	return 0
}

// publishMessage delivers a message on this node, and sends it to the other nodes if there are any.
// It returns how many subscribers of this node have got the message.
func (srv *Server) publishMessage(m messages.Message) int {
	if exchange := srv.joined().messages; exchange != nil {
		return exchange.Publish(m)
	}
	return srv.receive(m)
}

// publishEvent delivers a keyspace notification, which stays on this node.
func (srv *Server) publishEvent(channel, body []byte) {
	if exchange := srv.joined().messages; exchange == nil || !exchange.Notify(channel, body) {
		srv.hub.Publish(channel, body)
	}
}

// outbox has the messages that a session has published after a write or a read that is not
// committed yet. Subscribers would act on that state, so the messages wait for the commit.
type outbox struct {
	staged  []messages.Message // of the running transaction or script, which owns this field
	ready   []messages.Message
	ticket  *engine.Ticket // what ready waits for; nil until the end of the turn
	waiting bool           // earlier messages wait in the engine
}

// publishCommand returns the handler of PUBLISH or SPUBLISH. The reply counts the subscribers of
// this node, as in Redis Cluster.
func publishCommand(kind messages.Kind, audience pubsub.Kind) handlerFunc {
	return func(s *session, args [][]byte) {
		m := messages.Message{Kind: kind, Name: args[1], Body: args[2]}
		if !s.srv.group.on || !s.mustHoldMessage() {
			s.w.Int(int64(s.srv.publishMessage(m)))
			return
		}

		s.w.Int(int64(s.srv.hub.Receivers(audience, m.Name)))
		m.Name, m.Body = bytes.Clone(m.Name), bytes.Clone(m.Body)
		o := &s.outbox
		if o.staged = append(o.staged, m); len(o.staged) == 1 {
			s.onLoop(func() { o.ready, o.staged = append(o.ready, o.staged...), nil })
		}
	}
}

// mustHoldMessage reports whether a message can't be delivered at once. The frames of a transaction
// or script are appended only at its end.
func (s *session) mustHoldMessage() bool {
	return s.multi.running || s.outbox.waiting || s.outbox.ready != nil || s.turnTicket != nil && !s.turnTicket.Empty()
}

// sendOutbox runs at the end of a turn. It delivers the session's messages when everything is
// committed that the session has seen before them, and drops them if that fails.
func (s *session) sendOutbox() {
	o := &s.outbox
	if o.ticket == nil {
		o.ticket = new(engine.Ticket)
	}
	if s.turnTicket != nil {
		o.ticket.Merge(s.turnTicket)
	}
	if o.waiting { // the end of that wait begins another turn
		return
	}

	ready, ticket := o.ready, o.ticket
	o.ready, o.ticket, o.waiting = nil, nil, true
	s.srv.eng.OnSafe(ticket, func(err error) {
		for i := 0; i < len(ready) && err == nil; i++ {
			s.srv.publishMessage(ready[i])
		}
		s.conn.Post(func() { o.waiting = false })
	})
}

// groupCode implements move.Code.
type groupCode struct {
	*script.Runtime
	srv *Server
}

// AddScript loads a script on all nodes of the group.
func (c groupCode) AddScript(text []byte) {
	m := messages.Message{Kind: messages.LoadScript, Body: text}
	c.srv.receive(m)
	c.srv.joined().messages.Send(m)
}

// shareScripts wraps a handler that changes the script cache. After a success it sends the change
// to the other nodes, so that EVALSHA works on a successor.
func shareScripts(kind messages.Kind, handler handlerFunc) handlerFunc {
	return func(s *session, args [][]byte) {
		start := len(s.w.Buf)
		handler(s, args)
		if exchange := s.srv.joined().messages; exchange != nil && s.w.Buf[start] != '-' {
			exchange.Send(messages.Message{Kind: kind, Body: args[len(args)-1]})
		}
	}
}
