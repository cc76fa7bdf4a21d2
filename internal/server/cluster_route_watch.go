package server

import (
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/server/pubsub"
)

// routePoll is how often the server looks for something that announces no change.
const routePoll = 10 * time.Millisecond

// initRouting turns cluster mode on, if the configuration says so.
func (srv *Server) initRouting() {
	if srv.routing.on = srv.config().ClusterEnabled; !srv.routing.on {
		return
	}
	srv.eng.CountSlots()
	srv.setGate(gateCluster, true)
	srv.setGate(gateNoMarker, srv.group.on)
}

// watchRoutes acts on changes of the marker, the map and the replica group, until the server stops.
func (srv *Server) watchRoutes() {
	var marker *slot.Marker
	for {
		// The channels are taken first, so that no change is missed.
		var mapChanged, groupChanged <-chan struct{}
		var poll <-chan time.Time
		markerChanged := srv.eng.MarkerChanged()
		source, node := srv.topology(), srv.node()
		if source != nil {
			mapChanged = source.Changed()
		}
		if node != nil {
			groupChanged = node.Changed()
			srv.routing.primary.Store(servingPrimary(node.Status()))
		}
		if source == nil || node == nil {
			poll = time.After(routePoll)
		}

		srv.setGate(gateNoMarker, srv.group.on && (srv.eng.Marker() == nil || srv.closedSlots() != nil))
		if m := srv.eng.Marker(); m != marker {
			if marker = m; m != nil && m.Event != slot.Released {
				for _, s := range srv.clients.all() {
					s.whenOnLoop(s.endShardSubscriptions)
				}
			}
		}
		srv.routing.held.Changed()

		select {
		case <-markerChanged:
		case <-mapChanged:
		case <-groupChanged:
		case <-poll:
		case <-srv.ctx.Done():
			return
		}
	}
}

// servingPrimary returns the primary of a node's group, if that is another node and serves. A new
// primary serves only after it has taken its role, so it sends no client back to the previous one.
func servingPrimary(status replgroup.Status) *replgroup.Peer {
	if !status.Serving || status.Record == nil || status.Record.Primary == status.Self.ID {
		return nil
	}
	if p, ok := status.Record.Node(status.Record.Primary); ok {
		return &p
	}
	return nil
}

// endShardSubscriptions ends the subscriptions to shard channels whose slots the group has given
// up. The client gets sunsubscribe, and subscribes again at the new owner. It runs on the loop.
func (s *session) endShardSubscriptions() {
	m := s.srv.eng.Marker()
	if m == nil {
		return
	}
	var lost [][]byte
	for _, name := range s.subs.Names(pubsub.Shard) {
		if at := slot.Of([]byte(name)); !m.Owned.Has(at) && !m.Holds(at) {
			lost = append(lost, []byte(name))
		}
	}
	if lost != nil {
		s.unsubscribe(pubsub.Shard, lost)
	}
}

// stayAfterHandover keeps the session of a cluster client on a node that has handed over its lead.
// The client learns of the successor by MOVED. Any goroutine may call it.
func (s *session) stayAfterHandover() {
	// A blocked command is routed again, before the change of the role can end it with an error.
	// Other waits end as by their timeouts.
	if w := s.work.waiting(); w != nil && w.Cancel() {
		s.conn.Resume(func() {
			s.endWait()
			s.srv.stats.Uncount(s.cmd.ID)
			s.again(s.cmd, w.Request())
		})
	}
	s.work.interrupt(errUnblockTimeout)

	// Replicas and clients that cache keys leave, as without cluster mode.
	s.whenOnLoop(func() {
		if s.replica || s.track.On() {
			s.askToLeave()
		}
	})
}

// whenOnLoop runs fn on the session's loop, when no command of the session runs elsewhere. Any
// goroutine may call it.
func (s *session) whenOnLoop(fn func()) {
	s.conn.Post(func() {
		switch {
		case s.conn.IsClosed():
		case s.offLoop || s.jobRuns || s.claimed.Load():
			time.AfterFunc(routePoll, func() { s.whenOnLoop(fn) })
		default:
			fn()
		}
	})
}
