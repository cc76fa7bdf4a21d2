package daemon

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/cluster/messages"
	"github.com/kevydb/kevy/internal/cluster/move"
	"github.com/kevydb/kevy/internal/history/remotedir"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/etcd"
	"github.com/kevydb/kevy/internal/replgroup/found"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// What a node has in addition with cluster-enabled.

// clusterServices are the services of the cluster port that nodes of other groups may use.
var clusterServices = []string{remotedir.Service, etcd.Service, found.Service, messages.FarService, move.Service}

// watchTopology gives the server its map of the cluster. It returns nil without cluster-enabled.
func (g *groupNode) watchTopology(store replgroup.PrefixStore, node *replgroup.Node) *topology.Watcher {
	if !g.cfg.ClusterEnabled {
		return nil
	}
	w := topology.NewWatcher(topology.Options{Store: store, Group: g.cfg.ClusterGroup, Node: node, Logger: g.logger})
	g.srv.SetTopology(w)
	g.srv.SharePast(g.network)
	g.runUntilStop(w.Run)
	return w
}

// countGroups returns the number of groups in the node's map. w is nil without cluster-enabled.
func countGroups(w *topology.Watcher) int {
	if w == nil || w.Map() == nil {
		return 1
	}
	return len(w.Map().Topology.Groups)
}

// joinCluster makes the node register its group whenever it is the primary. w is nil without
// cluster-enabled.
func (g *groupNode) joinCluster(w *topology.Watcher) {
	if w == nil {
		g.runUntilStop(g.refuseFewerSlots)
		return
	}
	membership := topology.NewMembership(w, clusterHost{g})
	g.srv.SetMembership(membership)
	g.runUntilStop(membership.Run)
}

// refuseFewerSlots stops a node without cluster-enabled when its group no longer has all slots. The
// node could not redirect clients.
func (g *groupNode) refuseFewerSlots(ctx context.Context) {
	for ctx.Err() == nil {
		changed := g.eng.MarkerChanged()
		if m := g.eng.Marker(); m != nil && m.Owned != slot.All() {
			g.refused <- fmt.Errorf("the replica group %s is part of a cluster, and has %d of the %d slots: start this "+
				"node with --cluster-enabled yes", g.cfg.ClusterGroup, m.Owned.Len(), slot.Count)
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// clusterHost implements topology.Host.
type clusterHost struct{ g *groupNode }

func (h clusterHost) Leads() bool          { return h.g.srv.Leads() }
func (h clusterHost) Marker() *slot.Marker { return h.g.eng.Marker() }
func (h clusterHost) Keys() int            { return h.g.eng.Stats().Keys }

func (h clusterHost) Mark(previous, next *slot.Marker) error {
	_, err := h.g.eng.Mark(func(now *slot.Marker, _ int64) (*slot.Marker, error) {
		if now != previous {
			return nil, errors.New("the log has got another marker")
		}
		return next, nil
	}, 0)
	return err
}

func (h clusterHost) Runs(ctx context.Context, node replgroup.Peer) bool {
	return found.Runs(ctx, h.g.network, node.ID, node.ClusterAddr())
}

// runUntilStop runs a part of the node on a goroutine. Only open and join may call it.
func (g *groupNode) runUntilStop(run func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	g.onStop(func() {
		cancel()
		running.Wait()
	})
}

// mustBeEmpty implements found.Options.MustBeEmpty.
func (g *groupNode) mustBeEmpty(ctx context.Context, store replgroup.Store) bool {
	return g.cfg.ClusterEnabled && topology.Complete(ctx, store, g.cfg.ClusterGroup)
}
