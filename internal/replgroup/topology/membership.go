package topology

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
)

// retryTime is the time between two attempts to register a group. An attempt that has nothing to do
// does not ask etcd.
const retryTime = 500 * time.Millisecond

var errNotPrimary = errors.New("this node is not the primary")

// Host is the server that a node runs in.
type Host interface {
	// Leads reports whether the server is its group's primary, and has a lease.
	Leads() bool
	// Marker returns the newest marker of the log, or nil.
	Marker() *slot.Marker
	// MarkerChanged returns a channel that is closed when Marker next changes.
	MarkerChanged() <-chan struct{}
	// Mark logs next if the newest marker still is previous. It waits for the commit.
	Mark(previous, next *slot.Marker) error
	// Keys returns the number of keys in all databases.
	Keys() int
	// Runs reports whether a node of any group answers.
	Runs(ctx context.Context, node replgroup.Peer) bool
	// MarkerOf returns the newest marker of another group's primary, or nil if its log has none.
	MarkerOf(ctx context.Context, group string) (*slot.Marker, error)
	// CheckArchived returns nil if the archive has the whole past of a group that has no slots left.
	CheckArchived(ctx context.Context, name, id string) error
}

// Membership is a node's part in adding groups to the cluster and removing them. Its methods are
// safe for concurrent use.
type Membership struct {
	w       *Watcher
	host    Host
	refusal atomic.Pointer[string] // why the last attempt has failed, or nil
	agreed  atomic.Pointer[agreement]

	reviewing sync.Mutex
	verdict   atomic.Pointer[verdict] // nil until the first review
}

// agreement is a topology and a marker that agree. Comparing them reads the slots of all groups.
type agreement struct {
	topology *Topology
	marker   *slot.Marker
}

// NewMembership returns the Membership of the Watcher's node. It does nothing until Run.
func NewMembership(w *Watcher, host Host) *Membership { return &Membership{w: w, host: host} }

// Run keeps Closed up to date, and the node's group registered while the node is its primary, until
// ctx ends.
func (ms *Membership) Run(ctx context.Context) {
	for ctx.Err() == nil {
		// The channels are taken first, so that no change during the attempt is missed.
		var led <-chan struct{}
		if node := ms.w.o.Node; node != nil {
			led = node.Changed()
		}
		changed, marked := ms.w.Changed(), ms.host.MarkerChanged()
		err := ms.Review(ctx)
		if !errors.Is(err, errReplaced) {
			err = ms.Register(ctx)
			_ = ms.Review(ctx) // after an error the slots stay closed, and the next turn tries again
		}
		if ctx.Err() == nil {
			ms.note(err)
		}

		// A reason for a refusal can end without any signal, as when the group's keys are flushed.
		select {
		case <-changed:
		case <-led:
		case <-marked:
		case <-time.After(retryTime):
		case <-ctx.Done():
		}
	}
}

// note records the result of an attempt, and logs a new reason for a failure.
func (ms *Membership) note(err error) {
	if err == nil || errors.Is(err, errNotPrimary) {
		ms.refusal.Store(nil)
		return
	}
	why := err.Error()
	if old := ms.refusal.Swap(&why); old == nil || *old != why {
		ms.w.o.Logger.Error("the group can't join the cluster", "group", ms.w.o.Group, "reason", why)
	}
}

// Joined reports whether the node's log has a marker.
func (ms *Membership) Joined() bool { return ms.host.Marker() != nil }

// Problems returns what is wrong with the node's map and its group's entry.
func (ms *Membership) Problems() []health.Problem {
	group := ms.w.o.Group
	if why := ms.refusal.Load(); why != nil {
		return []health.Problem{health.Problemf(health.CannotJoin, "The group %s can't join the cluster: %s.", group, *why)}
	}
	problems := ms.w.Problems()
	if !ms.Joined() {
		problems = append(problems, health.Problemf(health.NotJoined, "The group %s has not joined the cluster yet: "+
			"its primary needs cluster-enabled yes, and kevy cluster status on that node says what else is missing.", group))
	}
	return problems
}

// Register makes one attempt to bring the topology and the log in step.
func (ms *Membership) Register(ctx context.Context) error {
	if !ms.host.Leads() {
		return errNotPrimary
	}
	if ms.registered() {
		return nil
	}

	// The log is read after the topology, and the lease after the log. So the claim is not older than
	// the topology that the compare-and-swap replaces.
	var c claim
	var refused error
	var had slot.Set
	t, err := ms.w.replace(ctx, func(old *Topology) (next *Topology, _ error) {
		if c = ms.claim(ctx, old); old != nil {
			had = old.slotsOf(c.group)
		}
		if !ms.host.Leads() {
			return nil, errNotPrimary
		}
		if next, refused = c.register(old); next == nil {
			return nil, refused
		}
		return next, nil
	})
	if err == nil && !had.Without(t.slotsOf(c.group)).Empty() {
		ms.w.o.Logger.Error("the group's log lacks slots that the topology gave to it: they have no owner now",
			"group", c.group, "slots", had.Without(t.slotsOf(c.group)).String())
	}
	if conflict, ok := errors.AsType[conflictError](refused); ok {
		return ms.settle(ctx, c.marker, conflict)
	}
	if err := cmp.Or(err, refused); err != nil {
		return err
	}

	// The marker comes after the entry in etcd. After a crash in between, the next attempt finds the
	// entry and logs the marker.
	if next := c.joined(t); next != nil {
		if err := ms.host.Mark(c.marker, next); err != nil {
			return fmt.Errorf("logging its slots: %w", err)
		}
		ms.w.o.Logger.Info("the group has joined the cluster", "group", c.group, "cluster", t.ID, "slots", next.Owned.Len())
	}
	return nil
}

// registered reports whether the node's map agrees with the log.
func (ms *Membership) registered() bool {
	c, t := claim{group: ms.w.o.Group, marker: ms.host.Marker()}, ms.w.current()
	if c.marker == nil || c.marker.Group != c.group || t == nil {
		return false
	}

	// Neither a topology nor a marker changes in place, so the same pointers still agree.
	now := agreement{t, c.marker}
	if last := ms.agreed.Load(); last != nil && *last == now {
		return true
	}

	// They agree if registering the group would change nothing.
	if next, err := c.register(t); next != t || err != nil {
		return false
	}
	ms.agreed.Store(&now)
	return true
}

// claim describes the group. old is the topology in etcd, or nil.
func (ms *Membership) claim(ctx context.Context, old *Topology) claim {
	c := claim{group: ms.w.o.Group, marker: ms.host.Marker()}
	if c.marker != nil {
		return c
	}

	// Without a marker the group is new to the cluster. It may join as the first group or as a later
	// one, and each way has its conditions.
	c.keys = ms.host.Keys()
	if own := ms.w.ownRecord(); own != nil {
		c.notLater = allEnabled(c.group, own)
	}
	if old == nil {
		c.notFirst = ms.mayFound(ctx, c.keys)
	}
	return c
}

// mayFound returns nil if a group without a marker may found the cluster, and take all slots.
func (ms *Membership) mayFound(ctx context.Context, keys int) error {
	// The node has seen a topology, so the cluster exists and other groups have the slots.
	if ms.w.Map() != nil {
		return errors.New("etcd has lost the topology, and the groups that have slots must register first")
	}

	// A group with keys can join only as the first one.
	if keys > 0 {
		return nil
	}

	// An empty group leaves the first place to one that is being restarted into cluster mode.
	stored, err := ms.w.o.Store.List(ctx, replgroup.RecordKey(""))
	for _, key := range slices.Sorted(maps.Keys(stored)) {
		name := strings.TrimPrefix(key, replgroup.RecordKey(""))
		r, err := replgroup.DecodeRecord(stored[key].Value)
		if err == nil && name != ms.w.o.Group && anyEnabled(r) && allEnabled(name, r) != nil {
			return fmt.Errorf("the group %s comes first, and %w", name, allEnabled(name, r))
		}
	}
	return err
}

func anyEnabled(r *replgroup.Record) bool {
	return slices.ContainsFunc(r.Nodes, func(p replgroup.Peer) bool { return p.ClusterEnabled })
}

// Complete reports whether etcd has a cluster in which other groups have all slots. A new group of
// that name can then only be an empty one.
func Complete(ctx context.Context, store replgroup.Store, group string) bool {
	stored, err := store.Read(ctx, Key)
	if err != nil {
		return false
	}
	t, err := topologyOf(stored)
	if err != nil {
		return false
	}
	taken, _ := t.conflicts(group, slot.All()) // here the conflict is the answer
	return taken == slot.All()
}
