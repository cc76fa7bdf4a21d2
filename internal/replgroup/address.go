package replgroup

import (
	"net"
	"slices"
	"strconv"
)

// proposeAddress keeps this node's entry in the record up to date. It also removes the entry of a
// node that had the same address, once that node is not in sync.
func (n *Node) proposeAddress() *proposal {
	self := n.opts.Self
	if n.leaving || n.twin() != nil {
		return nil
	}
	if p := n.peers[self.ID]; p != nil && !p.answered && !n.passed(silenceTime, p.heard) {
		return nil // a twin may still answer
	}

	// The entry is missing for a new node. It differs after a restart with another address, version or
	// setting.
	i := slices.IndexFunc(n.record.Nodes, func(p Peer) bool { return p.ID == self.ID })
	if i < 0 || n.record.Nodes[i] != self {
		next := n.record.next()
		if i < 0 {
			next.Nodes = append(next.Nodes, self)
		} else {
			next.Nodes[i] = self
		}
		return &proposal{next: next, what: "registered this node", why: "the record did not describe it"}
	}

	// Each node is removed only once. Else two that announce one address would never stop writing.
	for i := range n.record.Nodes {
		old := &n.record.Nodes[i] // a copy would be allocated at each heartbeat
		if old.ID != self.ID && !n.record.inSync(old.ID) && !n.replaced[old.ID] && old.ClusterAddr() == self.ClusterAddr() {
			next := n.record.next()
			next.Nodes = slices.Delete(next.Nodes, i, i+1)
			return &proposal{
				next: next, what: "removed the node " + old.ID, why: "this node has its address",
				won: func() { n.replaced[old.ID] = true },
			}
		}
	}
	return nil
}

// twin returns the running node that has this node's id at another address, or nil. That happens
// when a data directory is copied. The node that is not in the record then takes no part.
func (n *Node) twin() *Peer {
	if p := n.peers[n.opts.Self.ID]; p != nil && p.answered && p.report.Peer.ClusterAddr() == p.addr {
		return &p.report.Peer
	}
	return nil
}

// Route says how a node reaches the ordinary port of another one, which the record has at addr.
// secure is the node's tls-replication. While a group gets TLS, the nodes differ in that setting,
// and use TLS if either of them has it. r may be nil.
func (r *Record) Route(addr string, secure bool) (to string, withTLS bool) {
	if r == nil {
		return addr, secure
	}
	for _, p := range r.Nodes {
		if p.Addr() == addr && p.TLSPort != 0 && (secure || p.TLSPort == p.Port) {
			return net.JoinHostPort(p.Host, strconv.Itoa(p.TLSPort)), true
		}
	}
	return addr, secure
}
