package messages

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

const service = "messages"

// Node is a replgroup.Node, as far as this package needs it.
type Node interface {
	Status() replgroup.Status
	Changed() <-chan struct{}
}

// Options configure an Exchange. The functions are called by any goroutine.
type Options struct {
	Self    string // this node's id
	Network replgroup.Network
	Node    Node
	Cluster topology.Source // nil without cluster-enabled
	Logger  *slog.Logger
	// FailoverTime scales how long a handover waits for messages, and how long they are kept.
	FailoverTime time.Duration

	// Receive carries out a message, and returns how many subscribers have got it. The message is
	// valid until Receive returns. Receive must not wait for a published message.
	Receive func(Message) int
	// Scripts returns the scripts that SCRIPT LOAD has loaded.
	Scripts func() []string
	// Users returns the rules of the ACL users, by name.
	Users func() map[string]string
}

// Exchange sends and receives the messages of one node. It is safe for concurrent use.
type Exchange struct {
	o       Options
	ctx     context.Context // ends with Run
	stop    context.CancelFunc
	senders atomic.Pointer[[]*sender]
	backlog backlog

	far   atomic.Pointer[farNodes]
	farMu sync.Mutex // one change of far at a time

	mu       sync.Mutex
	incoming map[string]*incoming // the newest connection of each node, by id
	users    map[string]userSums  // as each node has sent them last, by id
}

// New returns an Exchange, which begins to receive. Run makes it send.
func New(o Options) *Exchange {
	x := &Exchange{o: o, incoming: map[string]*incoming{}, users: map[string]userSums{}}
	x.backlog.init(o.Self)
	x.senders.Store(new([]*sender))
	x.far.Store(new(farNodes))
	x.ctx, x.stop = context.WithCancel(context.Background())
	o.Network.Handle(service, func(c net.Conn) { x.receive(c, false) })
	if o.Cluster != nil {
		o.Network.Handle(FarService, func(c net.Conn) { x.receive(c, true) })
	}
	return x
}

// Send queues a copy of a message about scripts for the other nodes of the group. It never waits.
func (x *Exchange) Send(m Message) {
	q := queued{encoded: m.encode()}
	for _, s := range *x.senders.Load() {
		s.add(q)
	}
}

// Publish delivers a message on this node, and returns the result of Options.Receive. It queues a
// copy for the other nodes of the group. A message of the kind Publish also goes to the nodes of
// all other groups. Publish never waits for the network.
func (x *Exchange) Publish(m Message) int {
	q := queued{encoded: m.encode()}
	var far []*sender
	if m.Kind == Publish {
		far = x.farSenders()
	}

	// The lock puts the messages into each queue in the order of their numbers.
	b := &x.backlog
	b.mu.Lock()
	defer b.mu.Unlock()
	receivers := x.deliver(b.own, m)
	q.number = b.own.last
	for _, senders := range [][]*sender{*x.senders.Load(), far} {
		for _, s := range senders {
			s.add(q)
		}
	}
	return receivers
}

// Flush returns when the connected nodes have carried out all that this node has sent. It waits for
// at most half a failover time, and not for nodes of an older version.
func (x *Exchange) Flush() {
	var awaited []<-chan struct{}
	for _, s := range slices.Concat(*x.senders.Load(), x.far.Load().senders) {
		if confirmed := s.confirmation(); confirmed != nil {
			awaited = append(awaited, confirmed)
		}
	}
	limit := time.After(x.o.FailoverTime / 2)
	for _, confirmed := range awaited {
		select {
		case <-confirmed:
		case <-limit:
			return
		}
	}
}

// UsersChanged makes the node send its users again. It never waits.
func (x *Exchange) UsersChanged() {
	for _, s := range *x.senders.Load() {
		s.usersChanged()
	}
}

// Run keeps a sender for each other node of the record, until ctx ends.
func (x *Exchange) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	defer x.stop()
	running.Go(func() { x.expire(ctx) })
	byAddr := map[string]*sender{}
	for {
		changed := x.o.Node.Changed()
		status := x.o.Node.Status()

		// Each new node of the record gets a sender, and the senders of nodes that have left are stopped.
		// Nothing is published meanwhile, so a new sender knows the number of its first message.
		x.backlog.mu.Lock()
		wanted := map[string]bool{}
		for _, p := range others(&status) {
			addr := p.ClusterAddr()
			wanted[addr] = true
			if byAddr[addr] == nil {
				s := newSender(ctx, &x.o, status.Self.ID, addr)
				s.last = x.backlog.own.last
				byAddr[addr] = s
				running.Go(s.run)
			}
		}
		for addr, s := range byAddr {
			if !wanted[addr] {
				s.stop()
				delete(byAddr, addr)
			}
		}

		// Send reads the list without a lock, so it is replaced as a whole.
		x.senders.Store(new(slices.Collect(maps.Values(byAddr))))
		x.backlog.mu.Unlock()

		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// others returns the other nodes of the record. A node that this one has replaced at the same
// address is not among them.
func others(status *replgroup.Status) []replgroup.Peer {
	if status.Record == nil {
		return nil
	}
	self, _ := status.Record.Node(status.Self.ID)
	return slices.DeleteFunc(slices.Clone(status.Record.Nodes), func(p replgroup.Peer) bool {
		return p.ClusterAddr() == self.ClusterAddr()
	})
}
