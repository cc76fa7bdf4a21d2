package sentinel

import (
	"context"
	"crypto/tls"
	"log/slog"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/audit"
	"github.com/kevydb/kevy/internal/server/clientinfo"
	"github.com/kevydb/kevy/internal/server/pubsub"
	"github.com/kevydb/kevy/resp"
)

// bufferLimit limits a client's request, and the replies that it leaves unread, in bytes.
const bufferLimit = 1 << 20

// cutOffChecks is how often within Options.Patience a Sentinel checks whether its node is cut off.
const cutOffChecks = 3

// Group is this node's part in its replica group. *replgroup.Node implements it.
type Group interface {
	Status() replgroup.Status
	Changed() <-chan struct{}
	HandOver(ctx context.Context, to string) error
}

// Server is the server that this node runs. All methods are safe for concurrent use.
type Server interface {
	// Reserve counts a connection towards maxclients, until Unreserve. It returns false if there
	// are too many.
	Reserve() bool
	Unreserve()
	// Denied returns the error reply if protected mode refuses a new connection, and "" if not.
	Denied(local, remote string) string
	// Users returns the users who may log in.
	Users() *acl.Users
	// Audit returns the audit log.
	Audit() *audit.Log
	// NoteDenied adds a denial to ACL LOG. object is the command that was denied.
	NoteDenied(why acl.Reason, user, object string, client *clientinfo.Info)
	// AwaitHandOver returns when the server has finished with the clients that it had as the primary
	// before an epoch, or when ctx ends.
	AwaitHandOver(ctx context.Context, epoch uint64)
}

// Options configure a Sentinel.
type Options struct {
	Group        Group
	Network      replgroup.Network
	Server       Server
	RedisVersion string // for HELLO and INFO
	Logger       *slog.Logger
	// Patience is how long after the loss of the primary questions wait for a new one. 0 means 3
	// seconds, which is less than the usual timeout of clients.
	Patience time.Duration
}

// Sentinel answers clients in Sentinel mode. All methods are safe for concurrent use.
type Sentinel struct {
	opts    Options
	rs      *resp.Server
	hub     *pubsub.Hub
	started time.Time
	catalog catalog

	open     sync.Map      // has each *session as a key
	commands atomic.Uint64 // requests so far

	ctx    context.Context // ends with Close
	cancel func()
	jobs   sync.WaitGroup

	mu   sync.Mutex
	last view      // the newest view with a primary
	lost time.Time // since when the group does not serve; zero while it does
}

// New returns a Sentinel that does not listen yet. Every node has one, also with sentinel-port 0,
// because other nodes pass SENTINEL FAILOVER to it.
func New(o Options) (*Sentinel, error) {
	if o.Patience == 0 {
		o.Patience = 3 * time.Second
	}
	s := &Sentinel{opts: o, hub: pubsub.New(command.Match), started: time.Now(), catalog: newCatalog()}

	// Goroutines serve the few and mostly idle clients, so the port needs no thread of its own.
	output := &resp.OutputBounds{}
	output.Set(bufferLimit, 0, 0)
	var err error
	s.rs, err = resp.NewServer(handler{s}, resp.Config{
		Portable: true, MaxClients: math.MaxInt32, MaxBulk: bufferLimit, QueryBuffer: bufferLimit, Output: output,
		Logger: o.Logger,
	})
	if err != nil {
		return nil, err
	}

	s.ctx, s.cancel = context.WithCancel(context.Background())
	o.Network.Handle(failoverService, s.serveFailover)
	o.Network.Handle(handOverService, s.serveHandOver)
	o.Server.Users().OnEnd(s.closeClientsOf)
	changed := o.Group.Changed()
	first := s.look()
	s.jobs.Go(func() { s.watch(first, changed) })
	s.jobs.Go(s.closeWhileCutOff)
	s.jobs.Go(func() { _ = s.rs.Serve() }) // returns only ErrServerClosed, as goroutines accept
	return s, nil
}

// Listen accepts clients from l, until Close. They speak TLS if secure is not nil. Listen returns
// at once.
func (s *Sentinel) Listen(l net.Listener, secure *tls.Config) error {
	return s.rs.AdoptListener(l, secure)
}

// Close ends all connections. Questions that wait are answered first, unless ctx ends.
func (s *Sentinel) Close(ctx context.Context) {
	s.cancel()
	_ = s.rs.Shutdown(ctx) // the only error is that of ctx, and all connections are closed then too
	s.jobs.Wait()
}

// look returns the present view of the group.
func (s *Sentinel) look() view {
	s.mu.Lock()
	defer s.mu.Unlock()

	// A view that ends a wait for the old primary must have a status from after that wait.
	select {
	case <-s.last.settling:
		s.last.settling = nil
	default:
	}
	v := viewOf(s.opts.Group.Status())
	switch {
	case v.Serving:
		s.lost = time.Time{}
	case s.lost.IsZero():
		s.lost = time.Now()
	}
	if v.primary == nil {
		return v
	}

	// After a planned handover the successor stays a secret until the old primary has finished.
	if old := &s.last; old.primary != nil && old.Record.Epoch == v.Record.Epoch {
		v.settling = old.settling
	} else if old.primary != nil && v.Record.HandedOver {
		v.settling = s.awaitOldPrimary(old.primaryAt, v.Record.Epoch)
	}
	s.last = v

	switch {
	case !v.Serving:
		v.wait = s.opts.Patience - time.Since(s.lost)
	case v.settling != nil:
		v.wait = s.opts.Patience
	}
	return v
}

// awaitPrimary returns the view as soon as the group serves, or when patience is over.
func (s *Sentinel) awaitPrimary() view {
	for {
		changed := s.opts.Group.Changed()
		v := s.look()
		if v.wait <= 0 {
			return v
		}
		select {
		case <-changed:
		case <-v.settling:
		case <-time.After(v.wait):
		case <-s.ctx.Done():
			return v
		}
	}
}

// closeWhileCutOff closes all connections while the node is cut off. Subscribers would otherwise
// wait here for events that only the other nodes publish.
func (s *Sentinel) closeWhileCutOff() {
	tick := time.NewTicker(s.opts.Patience / cutOffChecks)
	defer tick.Stop()
	for was := false; ; {
		select {
		case <-tick.C:
		case <-s.ctx.Done():
			return
		}

		v := s.look()
		if v.cutOff() {
			if !was {
				s.opts.Logger.Warn("the Sentinel port closes all connections, so that clients ask another node", "why", v.unknown())
			}
			for _, c := range s.sessions() {
				c.conn.Close()
			}
		}
		was = v.cutOff()
	}
}
