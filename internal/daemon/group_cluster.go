package daemon

import (
	"context"
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/cluster/messages"
	"github.com/kevydb/kevy/internal/cluster/move"
	"github.com/kevydb/kevy/internal/cluster/overview"
	"github.com/kevydb/kevy/internal/history/remotedir"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/etcd"
	"github.com/kevydb/kevy/internal/replgroup/found"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// What a node has in addition with cluster-enabled.

// clusterServices are the services of the cluster port that nodes of other groups may use.
var clusterServices = []string{
	remotedir.Service, etcd.Service, found.Service, messages.FarService, move.Service, overview.Service,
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

// refuseForeignDirectory keeps a node out whose data directory belongs to another group. It waits
// for etcd if the marker has another name, or if the directory is new to the group. Otherwise it
// checks in the background, because a node of the group must also start while etcd is down.
func (g *groupNode) refuseForeignDirectory(ctx context.Context, store replgroup.PrefixStore) error {
	d := topology.Directory{
		Node: g.identity.Member().ID, Term: g.identity.Term(), Marker: g.eng.Marker(), Seed: g.eng.Seed(),
	}
	check := func() error {
		var backoff retry.Backoff
		for {
			err := topology.CheckDirectory(ctx, store, g.cfg.ClusterGroup, d)
			if _, foreign := errors.AsType[topology.ForeignError](err); foreign || err == nil || backoff.Wait(ctx) != nil {
				return err
			}
		}
	}

	switch wasNode := d.Term != (replgroup.Term{}); {
	case d.Marker != nil && d.Marker.Group != g.cfg.ClusterGroup:
		g.logger.Warn("the data directory has the name of another group: asking etcd", "name", d.Marker.Group)
		return check()
	case d.Marker != nil && !wasNode:
		return check()
	case wasNode:
		g.jobs.Go(func() {
			if err := check(); err != nil && ctx.Err() == nil {
				select {
				case g.refused <- err:
				case <-ctx.Done():
				}
			}
		})
	}
	return nil
}

// mustBeEmpty implements found.Options.MustBeEmpty.
func (g *groupNode) mustBeEmpty(ctx context.Context, store replgroup.Store) bool {
	return g.cfg.ClusterEnabled && topology.Complete(ctx, store, g.cfg.ClusterGroup)
}
