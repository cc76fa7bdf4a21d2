package main

import (
	"context"
	"sync"

	"github.com/kevydb/kevy/internal/cluster"
	"github.com/kevydb/kevy/internal/cluster/etcd"
	"github.com/kevydb/kevy/internal/cluster/found"
	"github.com/kevydb/kevy/internal/cluster/topology"
)

// What a node has in addition with cluster-enabled.

// clusterServices are the services of the cluster port that nodes of other groups may use.
var clusterServices = []string{etcd.Service, found.Service, "move"}

// watchTopology gives the server its map of the cluster. It returns nil without cluster-enabled.
func (g *groupNode) watchTopology(store cluster.PrefixStore, node *cluster.Node) *topology.Watcher {
	if !g.cfg.ClusterEnabled {
		return nil
	}
	w := topology.NewWatcher(topology.Options{Store: store, Group: g.cfg.ClusterGroup, Node: node, Logger: g.logger})
	g.srv.SetTopology(w)
	g.runUntilStop(w.Run)
	return w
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
func (g *groupNode) mustBeEmpty(ctx context.Context, store cluster.Store) bool {
	return g.cfg.ClusterEnabled && topology.Complete(ctx, store, g.cfg.ClusterGroup)
}
