package topology

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/kevydb/kevy/internal/cluster"
)

var errChanged = errors.New("the cluster has changed meanwhile; try again")

// Knows reports whether name is that of a group with cluster-enabled, as far as the node has heard.
func (ms *Membership) Knows(name string) bool {
	ms.w.mu.Lock()
	defer ms.w.mu.Unlock()
	t, r := ms.w.topology, ms.w.records[name]
	return t != nil && t.Group(name) != nil || r != nil && anyEnabled(r)
}

// PlanForget says what Forget would do.
func (ms *Membership) PlanForget(ctx context.Context, group string) (cluster.Plan, error) {
	plan, _, err := ms.planForget(ctx, group)
	return plan, err
}

// Forget removes a group from the cluster and from etcd. The group must have no slots, and its
// nodes must be stopped. Forget acts only if the group's record still has the plan's revision.
func (ms *Membership) Forget(ctx context.Context, group string, revision int64) error {
	plan, nodes, err := ms.planForget(ctx, group)
	if err != nil {
		return err
	}
	if plan.Revision != revision {
		return errChanged
	}

	// The record goes last, so that the command can be repeated after a failure.
	_, err = ms.w.Update(ctx, func(t *Topology) error {
		err := t.dispensable(group)
		t.Groups = slices.DeleteFunc(t.Groups, func(g Group) bool { return g.Name == group })
		return err
	})
	if founders, ok := ms.w.o.Store.(cluster.Founders); ok {
		for i := 0; i < len(nodes) && err == nil; i++ {
			err = founders.Forget(ctx, nodes[i].ClusterAddr())
		}
	}
	for _, key := range []string{cluster.RollKey(group), cluster.StraysKey(group), cluster.RecordKey(group)} {
		if err == nil {
			err = ms.delete(ctx, key)
		}
	}
	if err == nil {
		ms.w.o.Logger.Info("removed a group from the cluster", "group", group)
	}
	return err
}

func (ms *Membership) delete(ctx context.Context, key string) error {
	stored, err := ms.w.o.Store.Read(ctx, key)
	if err != nil || stored.Revision == 0 {
		return err
	}
	if gone, err := ms.w.o.Store.Delete(ctx, key, stored.Revision); err != nil || gone {
		return err
	}
	return errChanged
}

// planForget also returns the nodes that etcd must lose if they are founders.
func (ms *Membership) planForget(ctx context.Context, group string) (plan cluster.Plan, _ []cluster.Peer, _ error) {
	m, err := ms.w.Read(ctx)
	if err != nil {
		return plan, nil, err
	}
	if err := m.Topology.dispensable(group); err != nil {
		return plan, nil, err
	}
	stored, err := ms.w.o.Store.Read(ctx, cluster.RecordKey(group))
	if err != nil {
		return plan, nil, err
	}
	record := new(cluster.Record)
	if stored.Revision != 0 {
		if record, err = cluster.DecodeRecord(stored.Value); err != nil {
			return plan, nil, err
		}
	}
	if addr := ms.running(ctx, record.Nodes); addr != "" {
		return plan, nil, fmt.Errorf("the node %s of the group %s is running; stop all nodes of the group first", addr, group)
	}

	plan = cluster.Plan{Revision: stored.Revision, Steps: []string{
		fmt.Sprintf("The group %s is removed from the cluster, and its record from etcd.", group),
		"Founders among its nodes are removed from the built-in etcd.",
		"A new group may then take the name. Its nodes need empty data directories.",
	}}

	// A node of another group may have taken an address over.
	return plan, slices.DeleteFunc(record.Nodes, func(p cluster.Peer) bool {
		for name, r := range m.Records {
			if name != group && slices.ContainsFunc(r.Nodes, func(o cluster.Peer) bool {
				return o.ClusterAddr() == p.ClusterAddr()
			}) {
				return true
			}
		}
		return false
	}), nil
}

// running returns the address of one of the nodes that answers, or "".
func (ms *Membership) running(ctx context.Context, nodes []cluster.Peer) string {
	runs := make([]bool, len(nodes))
	var asking sync.WaitGroup
	for i, p := range nodes {
		asking.Go(func() { runs[i] = ms.host.Runs(ctx, p) })
	}
	asking.Wait()
	if i := slices.Index(runs, true); i >= 0 {
		return nodes[i].Addr()
	}
	return ""
}

// dispensable returns nil if the cluster can do without a group.
func (t *Topology) dispensable(group string) error {
	if g := t.Group(group); g != nil && !g.Slots.Empty() {
		return fmt.Errorf("the group %s has %d slots; run kevy cluster drain %[1]s first", group, g.Slots.Len())
	}
	if slices.ContainsFunc(t.Moves, (&claim{group: group}).takesPart) {
		return fmt.Errorf("the group %s takes part in a move that has not ended; start its nodes, and let the move end",
			group)
	}
	return nil
}
