package topology

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
)

// askLimit bounds a question to etcd, or to another group.
const askLimit = 5 * time.Second

var errReplaced = errors.New("it was forgotten, and other nodes have founded a group of the same name. " +
	"This node serves no slots: stop it")

// allSlots is what a node closes before its first review.
var allSlots = slot.All()

// verdict is the result of a review. It is never changed in place.
type verdict struct {
	// record is the id of the group's record. Only a recovery can take committed markers back, and a
	// recovery changes that id.
	record string
	closed slot.Set
	from   agreement // what closed was derived from
}

// Closed returns the slots that the node must not serve although its log may have them, or nil if
// there are none. The call takes no lock. To wait until these slots change, use Watcher.Changed.
func (ms *Membership) Closed() *slot.Set {
	v, own := ms.verdict.Load(), ms.w.ownRecord()
	switch {
	case v == nil || own == nil || v.record != own.ID:
		return &allSlots
	case v.closed.Empty():
		return nil
	}
	return &v.closed
}

// Review compares the node's log with the topology, and sets what Closed returns. It asks etcd only
// for the first review, and before it closes further slots. So a group that is in order keeps
// serving while etcd is down.
func (ms *Membership) Review(ctx context.Context) error {
	ms.reviewing.Lock()
	defer ms.reviewing.Unlock()
	own, marker, last := ms.w.ownRecord(), ms.host.Marker(), ms.verdict.Load()
	if own == nil || marker == nil {
		return nil
	}
	if ms.w.replaced(own) {
		ms.publish(nil)
		return errReplaced
	}

	// The node's own map may be older than the marker. So it can open slots, but never close them.
	next := &verdict{record: own.ID, closed: allSlots}
	if last != nil && last.record == own.ID {
		next.from = agreement{ms.w.current(), marker}
		if next.from.topology == nil || next.from == last.from {
			return nil
		}
		next.closed = next.from.topology.closedTo(ms.w.o.Group, marker, last.closed)
		if next.closed.Without(last.closed).Empty() {
			ms.publish(next)
			return nil
		}
		next.closed = last.closed
	}

	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	m, err := ms.w.Read(ctx)
	if err != nil {
		return err
	}
	next.closed, next.from = m.Topology.closedTo(ms.w.o.Group, marker, next.closed), agreement{m.Topology, marker}
	ms.publish(next)
	return nil
}

// publish replaces the verdict, and reports a change of the closed slots. v may be nil.
func (ms *Membership) publish(v *verdict) {
	before := ms.Closed()
	ms.verdict.Store(v)
	if now := ms.Closed(); now != before && (now == nil || before == nil || *now != *before) {
		ms.w.mu.Lock()
		defer ms.w.mu.Unlock()
		ms.w.show()
	}
}

// closedTo returns the slots of a marker that its group must not serve. A slot without an owner
// stays as it was, which is closed if it is in before: the group must register it first.
func (t *Topology) closedTo(group string, m *slot.Marker, before slot.Set) slot.Set {
	// Released slots count too, because the group may keep them. Only their own move can explain why
	// another group has them.
	slots := m.Complete()
	if mv := t.Move(m.Move); mv != nil && !mv.Ended() {
		slots = m.Owned
	}
	if t.ID != m.Cluster || m.Group != group {
		return slots
	}
	return slots.Without(t.slotsOf(group)).Without(t.Unassigned().Without(before))
}

// replaced reports whether etcd has the record of another group under the node's group's name.
func (w *Watcher) replaced(own *replgroup.Record) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.records[w.o.Group]
	shared := func(p replgroup.Peer) bool { _, ok := own.Node(p.ID); return ok }
	return r != nil && !descends(r, own.ID) && !descends(own, r.ID) && !slices.ContainsFunc(r.Nodes, shared)
}

// descends reports whether a record has an id, or had it before a recovery.
func descends(r *replgroup.Record, id string) bool {
	return r.ID == id || slices.Contains(r.OldIDs, id)
}
