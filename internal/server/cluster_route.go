package server

import (
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/cluster/route"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/server/pause"
)

// In cluster mode a request is checked twice. misrouted checks it before it runs, without locks.
// The engine checks it again under the shard locks, because a marker may be logged in between. If
// the engine refuses the request, reroute begins again. A data command with one key skips the first
// check on a primary, so its slot is computed at most once.

// routing is the server's state in cluster mode.
type routing struct {
	on      bool // cluster-enabled; never changes
	held    pause.Slots
	primary atomic.Pointer[replgroup.Peer] // see route.Node.Primary
}

// routed is a session's state in cluster mode.
type routed struct {
	readsReplica bool // the client has sent READONLY
	slotPatience pause.SlotPatience
}

// routeNode returns what the server knows now.
func (srv *Server) routeNode() route.Node {
	n := route.Node{
		Marker: srv.eng.Marker(), Closed: srv.closedSlots(), Alone: !srv.group.on,
		Replica: srv.eng.IsReplica(), Primary: srv.routing.primary.Load(),
	}
	if source := srv.topology(); source != nil {
		n.Map, n.Alone = source.Map(), false
	}
	return n
}

// misrouted redirects, holds or refuses a request whose keys this node does not serve.
func (s *session) misrouted(cmd *command.Command, args [][]byte) bool {
	at := route.SlotOf(cmd, args)
	if cmd.Name == "exec" {
		for i := range s.multi.queue {
			at = route.Join(at, route.SlotOf(s.multi.queue[i].Cmd, s.multi.queue[i].Args))
		}
	}

	// Slots change hands at once, so no client is ever told to ASK. ASKING only lets a question about
	// the past reach a previous owner of the slot.
	asking := s.gate&gateAsking != 0 && (cmd.Name == "past.at" || cmd.Name == "past.log")
	s.gate &^= gateAsking

	switch {
	case at == route.CrossSlot:
		s.refuseRoute(cmd, route.MsgCrossSlot)
		return true
	case (at != route.NoSlot && !asking || s.gate&gateSlotGone != 0) && s.notServed(cmd, args, at):
		return true
	}

	if bad := route.Forbidden(cmd, args); bad != "" && !s.multi.on {
		s.srv.stats.Count(cmd.ID)
		start := len(s.w.Buf)
		s.w.Error(bad)
		s.srv.stats.Failed(cmd.ID, s.w.Buf[start:])
		return true
	}
	return false
}

// notServed deals with a request for a slot, unless the request can run here.
func (s *session) notServed(cmd *command.Command, args [][]byte, at int) bool {
	held := &s.srv.routing.held
	for {
		seen, n := held.Changes(), s.srv.routeNode()
		var d route.Decision
		if at != route.NoSlot {
			d = n.Decide(at, n.Replica && s.replicaMay(cmd, args))
		}

		// The engine has just refused what could run now. A short wait rules out a busy loop.
		if d.Action == route.Run && s.gate&gateSlotGone != 0 {
			d = route.Decision{Action: route.Hold, Error: route.MsgMoving}
		}

		switch d.Action {
		case route.Run:
			return false
		case route.Redirect:
			to := d.To.ForClients(s.usesIPv6())
			d.Error = "MOVED " + strconv.Itoa(at) + " " + to.Host + ":" + strconv.Itoa(to.PortFor(s.portKind()))
		case route.Hold:
			if s.srv.ctx.Err() != nil {
				break // a server that stops learns of no owner, and the stop would wait for this request
			}
			var move uint64
			if n.Marker != nil {
				move = n.Marker.Move
			}
			limit := outagePatience * s.srv.config().ClusterFailoverTime
			switch held.Postpone(&postponed{s: s, cmd: cmd, args: args, brief: true}, seen, move, &s.slotPatience, limit) {
			case pause.Parked:
				return true
			case pause.Over:
				s.gate &^= gateSlotGone
				continue
			case pause.TooLong:
			}
		case route.Refuse:
		}
		s.refuseRoute(cmd, d.Error)
		return true
	}
}

// replicaMay reports whether a replica may run a request: a read after READONLY, or sharded
// pub/sub.
func (s *session) replicaMay(cmd *command.Command, args [][]byte) bool {
	sharded := cmd.Group == "pubsub" || cmd.Name == "exec" && s.multi.flags&command.PubSub != 0
	return (s.readsReplica || sharded) && !s.writes(cmd, args)
}

// refuseRoute is refuse for errors that a cluster client acts on. EXEC gets them as they are.
func (s *session) refuseRoute(cmd *command.Command, text string) {
	if cmd.Name == "exec" {
		s.discard()
	}
	s.srv.stats.Rejected(cmd.ID)
	s.reject(text)
}

// isSlotGone reports whether a reply is the engine's refusal of a slot that is not served.
func isSlotGone(reply []byte) bool {
	const whole = "-" + engine.MsgSlotGone + "\r\n"
	return string(reply) == whole
}

// reroute begins again with a request that the engine has refused. The request has had no effect
// and no reply. REQUIRES: the loop is inside its gate.
func (s *session) reroute(cmd *command.Command, args [][]byte) {
	s.loop.tally.AddTo(s.srv.stats)
	s.srv.stats.Uncount(cmd.ID)
	if !s.srv.routing.on { // a plain replica of a replica group knows no other group
		s.refuseRoute(cmd, "ERR the key is in another replica group of the cluster than this server's data")
		return
	}
	s.gate |= gateSlotGone
	s.slowPath(cmd, args, "")
	s.gate &^= gateSlotGone
}

// rerouteLate is reroute for a request that has waited, or has run on a goroutine. muted is the
// result of session.muted when the request began.
func (s *session) rerouteLate(cmd *command.Command, args [][]byte, muted bool) {
	if muted && s.reply == replyOn {
		s.setReplyMode(replySkipNext)
	}
	s.loop.gate.Enter()
	defer s.loop.gate.Leave()
	s.reroute(cmd, args)
}

// queuedInCluster is queuedPermitted in cluster mode.
func (s *session) queuedInCluster(cmd *command.Command, args [][]byte) string {
	if bad := route.Forbidden(cmd, args); bad != "" || !s.srv.access.users.Restricted() {
		return bad
	}
	return s.queuedPermitted(cmd, args)
}

// scriptSlot implements script.Host.Slot. A script holds all shard locks, so the marker stays as it
// is.
func (s *session) scriptSlot(cmd *command.Command, args [][]byte) (at int, bad string) {
	at = route.SlotOf(cmd, args)
	n := route.Node{Marker: s.srv.eng.Marker(), Closed: s.srv.closedSlots(), Alone: !s.srv.group.on}
	switch {
	case at == route.CrossSlot:
		return at, "Command '" + cmd.Name + "' in script attempted to access keys that don't hash to the same slot"
	case at == route.NoSlot:
	case !n.Owns(at) || s.srv.eng.IsReplica() && !s.replicaMay(cmd, args):
		return at, "Script attempted to access a non local key in a cluster node"
	}
	return at, strings.TrimPrefix(route.Forbidden(cmd, args), "ERR ")
}
