package server

import (
	"context"
	"sync"

	"github.com/kevydb/kevy/internal/cluster/messages"
	"github.com/kevydb/kevy/internal/cluster/move"
	"github.com/kevydb/kevy/internal/cluster/overview"
	"github.com/kevydb/kevy/internal/history/predecessor"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/catchup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/server/sharedusers"
)

// JoinOptions are what a server needs from outside to take part in its replica group.
type JoinOptions struct {
	Store    replgroup.PrefixStore // etcd, which has the group's record by now
	Identity replgroup.Identity
	Replaced uint64 // see replgroup.Options
	Self     replgroup.Peer
	Network  replgroup.Network
}

// joined has the parts that a server gets by joining its replica group. It never changes once it is
// published. All fields are nil until then, and on a server outside a group.
type joined struct {
	node     *replgroup.Node
	messages *messages.Exchange // pub/sub and scripts between the nodes
	catchUp  *catchup.Service

	// These parts exist only with cluster-enabled.
	topology     topology.Source
	membership   *topology.Membership
	predecessors *predecessor.Groups
	survey       *overview.Survey
	mover        *move.Mover // a moment later than the others
}

var notJoined joined

// joined returns the parts that the server has got by joining. The result is never nil.
func (srv *Server) joined() *joined {
	if j := srv.group.joined.Load(); j != nil {
		return j
	}
	return &notJoined
}

// Join makes the server take part in its replica group, until stop is called. It does not wait.
// Call it at most once.
func (srv *Server) Join(o JoinOptions) (node *replgroup.Node, stop func()) {
	cfg := srv.config()
	node = replgroup.New(replgroup.Options{
		Name: cfg.ClusterGroup, Self: o.Self, Identity: o.Identity, Store: o.Store, Network: o.Network,
		Host: srv.hostOfNode(o.Network), Copies: int(cfg.ClusterCopies), FailoverTime: cfg.ClusterFailoverTime,
		Shards: srv.eng.Shards(), Seed: srv.eng.Seed(), Groups: srv.countGroups, Logger: srv.log,
		Founders: cfg.FounderAddrs(), ExternalStore: len(cfg.ClusterEtcd) > 0, Replaced: o.Replaced,
	})
	srv.role.Replicas().Leased = node.Leased
	j := joined{node: node, catchUp: catchup.New(o.Network, node, srv.eng.Dir)}

	var watcher *topology.Watcher
	if cfg.ClusterEnabled {
		watcher = topology.NewWatcher(topology.Options{Store: o.Store, Group: cfg.ClusterGroup, Node: node, Logger: srv.log})
		j.topology = watcher
		j.survey = overview.NewSurvey(cfg.ClusterGroup, srv.groupStatus, o.Network, cfg.ClusterFailoverTime)
		archiveURL := func() string { return srv.config().ArchiveURL }
		j.predecessors = source.SharePast(srv.eng, o.Network, watcher, archiveURL, srv.opt.ArchiveKey)
		j.membership = topology.NewMembership(watcher, clusterHost{j.predecessors, srv, o.Network})
	}
	j.messages = messages.New(messages.Options{
		Self: o.Self.ID, Network: o.Network, Node: node, Cluster: j.topology, Logger: srv.log,
		FailoverTime: cfg.ClusterFailoverTime,
		Receive:      srv.receive, Scripts: srv.scripts.rt.Loaded, Users: srv.access.shared.Unshared,
	})

	// A started node lets commands run, and commands expect all these parts. So they come first.
	srv.group.joined.Store(&j)
	srv.jobs.Go(func() { j.messages.Run(srv.ctx) })
	sharing := sharedusers.Group{Self: o.Self.ID, Node: node, Store: o.Store, Network: o.Network, Cluster: j.topology}
	srv.jobs.Go(func() { srv.access.shared.Run(srv.ctx, sharing) })
	stopNode := func() {
		node.Stop()
		srv.eng.SetCommitPatience(0) // no commit comes any more, so nothing may wait for one
	}
	if watcher == nil {
		node.Start()
		return node, stopNode
	}

	// The membership and the mover act for the node, so they run only while the node does.
	srv.jobs.Go(func() { j.survey.Run(srv.ctx, watcher) })
	stopWatcher := runUntilStop(watcher.Run)
	node.Start()
	stopMembership := runUntilStop(j.membership.Run)
	moving := j
	moving.mover = move.Start(move.Options{
		Group: cfg.ClusterGroup, Node: node, Engine: srv.eng, Topology: watcher, Review: j.membership.Review,
		Network:      o.Network,
		Code:         groupCode{srv.scripts.rt, srv},
		FailoverTime: cfg.ClusterFailoverTime, Logger: srv.log,
	})
	srv.group.joined.Store(&moving)
	return node, func() {
		moving.mover.Stop()
		stopMembership()
		stopNode()
		stopWatcher()
	}
}

// runUntilStop calls run on a goroutine. stop ends the context of run, and waits for run.
func runUntilStop(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}
