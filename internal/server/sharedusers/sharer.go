package sharedusers

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/server/acl"
)

// Options are what a Sharer needs from its server.
type Options struct {
	Config func() *config.Config
	Users  *acl.Users
	Logger *slog.Logger
	// Changed applies changes of Users to the connections.
	Changed func([]acl.Change)
	// Hold makes commands wait. It must return at once.
	Hold func(replgroup.Hold)
}

// Node is a replgroup.Node, as far as this package needs it.
type Node interface {
	Record() *replgroup.Record
	Changed() <-chan struct{}
}

// Group is what a Sharer needs once its node has joined the replica group.
type Group struct {
	Self    string // the node's id
	Node    Node
	Store   replgroup.PrefixStore
	Network replgroup.Network
	Cluster topology.Source // nil without cluster-enabled
}

// Sharer keeps a node's users equal to those of the other nodes. A server that shares no users has
// one too, which tells the other nodes so. It is safe for concurrent use.
type Sharer struct {
	o      Options
	on     bool
	joined atomic.Pointer[Group]
	ready  chan struct{} // closed when joined is set
	kick   chan struct{} // makes Run refresh now

	changing sync.Mutex // one change of this node at a time

	// applying is held while the users change. The server is called under it.
	applying  sync.Mutex
	set       atomic.Pointer[set]       // in force; nil if nothing is shared
	unsaved   bool                      // the file lacks set
	fault     string                    // see report.Fault
	overruled atomic.Pointer[overruled] // nil until a set is in force

	mu       sync.Mutex
	hold     replgroup.Hold   // what the node has asked for
	doubts   uint64           // counts the reasons to hold commands until the users are confirmed
	settled  uint64           // doubts at the beginning of the last refresh that counts
	reached  bool             // the last refresh has reached etcd or the primary
	troubles []health.Problem // see runChecks
}

// New returns a Sharer. It replaces the users by those that the node has stored.
func New(o Options) (*Sharer, error) {
	cfg := o.Config()
	s := &Sharer{o: o, ready: make(chan struct{}), kick: make(chan struct{}, 1)}
	s.on = cfg.InGroup() && cfg.ClusterShareUsers

	// A node that changes its users alone must not come back with the set that it once had.
	if !s.on {
		if cfg.InGroup() {
			if err := os.Remove(pathOf(cfg)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
		}
		return s, nil
	}

	configured := o.Users.Copy()
	stored, err := restore(o.Users, cfg)
	if sumOf(o.Users) != sumOf(configured) {
		o.Logger.Warn("the shared users differ from those of the configuration or the ACL file, and replace them: " +
			"change them with ACL SETUSER, DELUSER or LOAD")
	}
	if stored != nil {
		s.overruled.Store(compare(configured, o.Users, cfg))
	}
	s.set.Store(stored)
	s.doubts = 1
	return s, err
}

// On reports whether the server is a node with cluster-share-users.
func (s *Sharer) On() bool { return s.on }

// Sharing reports whether the node has the shared users.
func (s *Sharer) Sharing() bool { return s.current() != nil }

// Unshared returns the rules of the users that belong to this node alone, by name. The nodes
// compare these, and warn of differences.
func (s *Sharer) Unshared() map[string]string {
	if s.Sharing() {
		return nil
	}
	return s.o.Users.Rules()
}

func (s *Sharer) current() *set { return s.set.Load() }

// patience bounds one request to etcd or to a node.
func (s *Sharer) patience() time.Duration {
	return min(3*max(s.o.Config().ClusterFailoverTime, time.Second), 5*time.Second)
}

// Hold passes on which commands the node wants to wait. A node that begins to serve again may have
// missed a change, so all commands wait until it has asked.
func (s *Sharer) Hold(what replgroup.Hold) {
	s.update(func() {
		if what == replgroup.HoldNothing && s.hold != what {
			s.doubt()
		}
		s.hold = what
	})
}

// doubt makes commands wait for the next refresh. REQUIRES: called by update.
func (s *Sharer) doubt() {
	if s.on {
		s.doubts++
		s.wake()
	}
}

func (s *Sharer) wake() {
	select {
	case s.kick <- struct{}{}:
	default: // a refresh is due already
	}
}

// update calls change under the lock, and tells the server which commands wait now.
func (s *Sharer) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	if s.settled < s.doubts {
		s.o.Hold(replgroup.HoldAll)
	} else {
		s.o.Hold(s.hold)
	}
}

// behind reports whether the node may have been without news of the users for some time.
func (s *Sharer) behind() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.settled < s.doubts || !s.reached || s.hold != replgroup.HoldNothing
}

// ToPrimary returns the network for the node's replication. What comes over a new connection is
// shown only to users that the node has confirmed since.
func (s *Sharer) ToPrimary(n replgroup.Network) replgroup.Network { return toPrimary{n, s} }

type toPrimary struct {
	replgroup.Network
	s *Sharer
}

// Dial implements replgroup.Network.
func (n toPrimary) Dial(ctx context.Context, addr, service string) (net.Conn, error) {
	c, err := n.Network.Dial(ctx, addr, service)
	if err == nil {
		n.s.update(n.s.doubt)
	}
	return c, err
}
