package primaryport

import (
	"context"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/base/cadence"
	"github.com/kevydb/kevy/internal/replgroup"
)

// view is what the port needs to know of the group. Thousands of connections ask at once when the
// primary changes, so it is made once for each change.
type view struct {
	changed <-chan struct{} // closed when the view is out of date
	serves  bool            // this node is the primary, and takes writes
	primary string          // the cluster port of the primary, if that is another node
	silent  bool            // this node does not hear the primary
	self    string          // this node's id
	nodes   []replgroup.NodeStatus

	// The reign is the time in which the links to one primary may stay open.
	term     replgroup.Term
	reign    context.Context
	endReign func()
}

// hears reports whether a relay is reachable. One without an id always counts as reachable.
func (v *view) hears(node string) bool {
	return node == "" ||
		slices.ContainsFunc(v.nodes, func(n replgroup.NodeStatus) bool { return n.ID == node && n.Reachable })
}

// look returns the present view.
func (p *Port) look() view {
	p.mu.Lock()
	defer p.mu.Unlock()
	v := &p.view
	if v.changed != nil {
		select {
		case <-v.changed:
		default:
			return *v
		}
	}

	v.changed = p.opts.Group.Changed()
	status := p.opts.Group.Status()
	v.serves, v.primary = status.Leading && status.Serving, ""
	v.silent = slices.ContainsFunc(status.Nodes, func(n replgroup.NodeStatus) bool { return n.Primary && !n.Reachable })
	v.self, v.nodes = status.Self.ID, status.Nodes
	p.endLinks(func(node string) bool { return !v.hears(node) })
	r := status.Record
	if r == nil {
		return *v
	}
	if peer, ok := r.Node(r.Primary); ok && peer.ID != status.Self.ID {
		v.primary = peer.ClusterAddr()
	}

	// A primary that has handed over is alive, and returns the sessions. Any other may be dead.
	if r.Term() != v.term {
		var grace time.Duration
		if r.HandedOver && r.Epoch == v.term.Epoch+1 {
			grace = p.opts.Patience
		}
		v.term = r.Term()
		p.nextReign(grace)
	}
	return *v
}

// nextReign begins a reign, and ends the previous one after grace. REQUIRES: p.mu held.
func (p *Port) nextReign(grace time.Duration) {
	v := &p.view
	if v.endReign != nil {
		time.AfterFunc(grace, v.endReign)
	}
	v.reign, v.endReign = context.WithCancel(p.closed)
}

// watch ends the reign of each primary that the record replaces. A node that is cut off may not
// learn of that, so watch also ends the reign of a primary that has been silent for too long. It
// also keeps the view and the clock of stalls up to date.
func (p *Port) watch() {
	period := p.opts.FailoverTime / ticksPerFailover
	tick := cadence.After(period)
	var overdue <-chan time.Time
	for {
		v := p.look()
		if !v.silent {
			overdue = nil
		} else if overdue == nil {
			overdue = time.After(p.opts.Patience)
		}

		select {
		case <-v.changed:
		case <-tick:
			tick = cadence.After(period)
			p.tick()
		case <-overdue:
			overdue = nil
			p.mu.Lock()
			p.nextReign(0)
			p.mu.Unlock()
		case <-p.closed.Done():
			return
		}
	}
}
