package messages

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// FarService is the service on which the nodes of other groups send. It takes only PUBLISH.
const FarService = "publish"

const (
	// idleTime is how long a connection to another group stays open without a message.
	idleTime = time.Minute
	// farBuffer is small, because a node may have thousands of these connections.
	farBuffer = 8 << 10
)

var errIdle = errors.New("no message to send")

// farNodes are the senders for the nodes of other groups, as of one map.
type farNodes struct {
	m       *topology.Map
	senders []*sender
}

// farSenders returns a sender for each node of the other groups. Only a node that publishes pays
// for following the map.
func (x *Exchange) farSenders() []*sender {
	if x.o.Cluster == nil {
		return nil
	}

	// A map never changes in place, so the same pointer means the same nodes. That needs no lock.
	if far := x.far.Load(); far.m == x.o.Cluster.Map() {
		return far.senders
	}

	// Another publisher may have followed the new map while this one waited for the lock.
	x.farMu.Lock()
	defer x.farMu.Unlock()
	old, m := x.far.Load(), x.o.Cluster.Map()
	if old.m == m {
		return old.senders
	}

	// A node that stays keeps its sender, and so the order of its messages. A new sender connects only
	// when it gets a message.
	wanted, self := x.farAddrs(m)
	byAddr := map[string]*sender{}
	for _, s := range old.senders {
		if wanted[s.addr] {
			byAddr[s.addr] = s
		} else {
			s.stop()
		}
	}
	for addr := range wanted {
		if byAddr[addr] == nil {
			byAddr[addr] = newSender(x.ctx, &x.o, self, addr)
			byAddr[addr].far = true
		}
	}
	senders := slices.Collect(maps.Values(byAddr))
	x.far.Store(&farNodes{m, senders})
	return senders
}

// farAddrs returns the cluster ports of the other groups, and this node's id. A node that has taken
// over the address of another one must not get a message twice.
func (x *Exchange) farAddrs(m *topology.Map) (addrs map[string]bool, self string) {
	status := x.o.Node.Status()
	addrs = map[string]bool{}
	for name, r := range m.Records {
		for i := 0; i < len(r.Nodes) && name != status.Name; i++ {
			addrs[r.Nodes[i].ClusterAddr()] = true
		}
	}
	for i := 0; status.Record != nil && i < len(status.Record.Nodes); i++ {
		delete(addrs, status.Record.Nodes[i].ClusterAddr())
	}
	return addrs, status.Self.ID
}

// runFar sends to a node of another group for as long as there are messages. add starts it.
func (s *sender) runFar() {
	for busy := true; busy; {
		if err := s.connect(); !errors.Is(err, errIdle) && !s.backOff(err) {
			return // the sender stays busy, so that nothing starts it again
		}

		// A message may have come since the connection ended. The lock makes sure that either this
		// goroutine sends it, or add starts a new one.
		s.mu.Lock()
		s.busy = len(s.queue) > 0
		busy = s.busy
		s.mu.Unlock()
	}
}
