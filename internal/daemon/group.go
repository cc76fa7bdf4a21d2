package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/etcd"
	"github.com/kevydb/kevy/internal/replgroup/found"
	"github.com/kevydb/kevy/internal/replgroup/identity"
	"github.com/kevydb/kevy/internal/server"
	"github.com/kevydb/kevy/internal/server/listen"
	"github.com/kevydb/kevy/internal/server/nodeport"
)

// groupNode is what a server has in addition as a node of a replica group. The parts start in this
// order, and stop in the opposite one:
//
//	locate   the node's address                    group_place.go
//	claim    its identity, once the log is open    group_dir.go
//	open     its ports, once the server listens
//	join     in the background: the founders, etcd, the record, server.Join
//
// The server answers PING and INFO while the node joins, and holds data commands. A server outside
// a group has a nil *groupNode, on which the methods that serve.go and stop.go call do nothing.
type groupNode struct {
	cfg    *config.Config
	logger *slog.Logger
	place  found.Place
	shards int // for a new data directory; 0 if no other node has told

	emptied bool // this process has removed the log

	eng      *engine.Engine
	keys     int // at the start
	identity *identity.File

	srv     *server.Server
	network *nodeport.Port
	joiner  *found.Joiner
	node    atomic.Pointer[replgroup.Node] // nil until the node has joined
	ports   clientPorts

	handedOver bool // before the stop

	cancel  context.CancelFunc // ends jobs
	jobs    sync.WaitGroup
	refused chan error // gets the reason why the node can't join
	stops   []func()   // see onStop
}

// onStop registers a function that stops a part. The last one registered runs first. Only open and
// join may call onStop.
func (g *groupNode) onStop(stop func()) { g.stops = append(g.stops, stop) }

// open opens the node's ports, and begins to join the group. After an error, call stop.
func (g *groupNode) open(srv *server.Server) error {
	if g == nil {
		return nil
	}
	g.srv = srv
	if err := srv.CheckNodeLogin(g.place.Remote); errors.Is(err, server.ErrProtected) {
		return fmt.Errorf("the other nodes of the replica group could not connect to this one: %w", err)
	} else if err != nil {
		g.logger.Warn("a node with these settings can't log in to this one", "error", err)
	}

	// All ports open now, so that a port in use is an error of the start.
	ports := g.cfg.Ports()
	listeners, err := listen.TCP(g.cfg.Bind, ports.Cluster, "--cluster-port", g.logger)
	if err != nil {
		return err
	}
	g.network = srv.NodePort()
	g.network.Share(clusterServices...)
	g.joiner = found.New(found.Options{
		Name: g.cfg.ClusterGroup, Self: g.self(), Founders: g.cfg.FounderAddrs(), Identity: g.identity,
		Network: g.network, Later: g.place.Founder < 0, Listed: etcdFounders(g.cfg), MustBeEmpty: g.mustBeEmpty,
		Log:    func() found.Log { return found.Describe(g.eng.Dir(), g.keys) },
		Copies: int(g.cfg.ClusterCopies), FailoverTime: g.cfg.ClusterFailoverTime, Logger: g.logger,
	})
	g.network.Serve(listeners...)
	g.onStop(g.network.Close)
	if err := g.openClientPorts(); err != nil {
		return err
	}

	etcdOptions, err := g.etcdOptions()
	if err != nil {
		return err
	}

	ctx, cancel := context.WithCancel(context.Background())
	g.cancel = cancel
	g.logger.Info("this server is a node of a replica group", "group", g.cfg.ClusterGroup, "id", g.self().ID,
		"address", net.JoinHostPort(g.place.Host, strconv.Itoa(ports.Port)), "founder", g.place.Founder >= 0,
		"cluster-port", ports.Cluster)
	g.jobs.Go(func() { g.watchLog(ctx) })
	g.jobs.Go(func() {
		if err := g.join(ctx, etcdOptions); err != nil && ctx.Err() == nil {
			g.refused <- err
		}
	})
	return nil
}

// join waits for the other nodes and for etcd, and starts the node.
func (g *groupNode) join(ctx context.Context, etcdOptions etcd.Options) error {
	if err := g.joiner.Meet(ctx); err != nil {
		return err
	}
	store, err := etcd.Open(etcdOptions)
	if err != nil {
		return err
	}
	g.onStop(store.Close)
	if err := g.refuseForeignDirectory(ctx, store); err != nil {
		return err
	}
	if err := g.joiner.Join(ctx, store); err != nil {
		return err
	}

	node, stop := g.srv.Join(server.JoinOptions{
		Store: store, Identity: g.identity, Replaced: g.identity.Replaced(), Self: g.self(), Network: g.network,
	})
	g.onStop(stop)
	g.node.Store(node)
	close(g.ports.attached)
	if !g.cfg.ClusterEnabled {
		g.jobs.Go(func() { g.refuseFewerSlots(ctx) })
	}
	return nil
}

// etcdClient returns the options of a node that only uses etcd.
func (g *groupNode) etcdClient(network replgroup.Network) etcd.Options {
	cfg := g.cfg
	return etcd.Options{Founders: cfg.FounderAddrs(), Network: network, Logger: g.logger, External: etcd.External{
		URLs: cfg.ClusterEtcd, User: cfg.ClusterEtcdUser, Password: cfg.ClusterEtcdPassword,
		CAFile: cfg.ClusterEtcdCACert, CertFile: cfg.ClusterEtcdCert, KeyFile: cfg.ClusterEtcdKey,
	}}
}

// etcdOptions returns the options of etcd. On a founder it opens the port of the built-in etcd.
func (g *groupNode) etcdOptions() (o etcd.Options, err error) {
	cfg := g.cfg
	o = g.etcdClient(g.network)
	o.FailoverTime = cfg.ClusterFailoverTime
	if g.place.Founder < 0 || len(cfg.ClusterEtcd) > 0 {
		return o, nil
	}

	self, port := cfg.Founders()[g.place.Founder], cfg.Ports().Etcd
	announced := cmp.Or(int(cfg.ClusterAnnounceEtcdPort), port)
	o.Self, o.PeerAddr = self.ClusterAddr(), net.JoinHostPort(self.Host, strconv.Itoa(announced))
	o.Addr = net.JoinHostPort(g.place.Host, strconv.Itoa(self.Port))
	o.Dir = filepath.Join(cfg.Dir, etcd.DirName)
	o.Listeners, err = listen.TCP(cfg.Bind, port, "--cluster-etcd-port", g.logger)
	g.onStop(func() { // for a node that stops before etcd has started
		for _, l := range o.Listeners {
			_ = l.Close()
		}
	})
	return o, err
}

// self returns what the record says of this node.
func (g *groupNode) self() replgroup.Peer {
	p := g.cfg.Ports()
	self := replgroup.Peer{
		ID: g.identity.Member().ID, Host: g.place.Host, Port: p.Port, ClusterPort: p.Cluster, PrimaryPort: p.Primary,
		SentinelPort: p.Sentinel, Priority: g.cfg.ReplicaPriority, Version: thisBuild().version,
		Format: dataformat.Newest(), ClusterEnabled: g.cfg.ClusterEnabled,
	}
	if g.cfg.TLSPort != 0 {
		self.PlainPort, self.TLSPort = int(g.cfg.Port), int(g.cfg.TLSPort)
	}
	found.Announce(&self, g.cfg)
	return self
}

// joining implements server.Options.Joining. The server asks only on a node, and only after open.
func (g *groupNode) joining() string { return g.joiner.Waiting() }

// refusal returns the channel that gets the reason why the node can't join its group.
func (g *groupNode) refusal() <-chan error {
	if g == nil {
		return nil
	}
	return g.refused
}

// handOverTimes limits a handover before a stop, in failover times. A failover after the stop would
// not take longer.
const handOverTimes = 3

// handOver makes another node the primary, if this one is. Without a successor the node just stops,
// so an error is only logged.
func (g *groupNode) handOver() {
	if g == nil {
		return
	}
	node := g.node.Load()
	if node == nil || !node.Status().Leading {
		return
	}
	limit := min(handOverTimes*g.cfg.ClusterFailoverTime, max(g.srv.ShutdownTimeout()/2, stopGrace/2))
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	err := node.HandOver(ctx, "")
	if g.handedOver = err == nil; err != nil {
		g.logger.Warn("no other node takes over as the primary: stopping anyway", "reason", err)
	}
}

// stop ends the node's part in the group. It comes before the end of the server, so that a node
// that is stopping can't become the primary. Further calls do nothing.
func (g *groupNode) stop() {
	if g == nil {
		return
	}
	if g.cancel != nil {
		g.cancel()
	}
	g.jobs.Wait()
	g.closeClientPorts()
	for _, stop := range slices.Backward(g.stops) {
		stop()
	}
	g.stops = nil
}
