package nodeport

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/config"
)

// names remembers at which IP address the host name of each node has last answered. A failover
// needs new connections, and DNS may have run on the machine that has failed.
type names struct {
	lookUp func(ctx context.Context, network, host string) ([]netip.Addr, error)

	mu   sync.Mutex
	last map[string]netip.Addr
}

var nodeNames = names{lookUp: net.DefaultResolver.LookupNetIP, last: map[string]netip.Addr{}}

// Resolve returns the address to dial for any port of a node. While DNS fails or is slow, that has
// the IP address at which the node has last accepted this one.
func Resolve(cfg *config.Config, addr string) string {
	return nodeNames.resolve(addr, min(cfg.ClusterFailoverTime/10, 100*time.Millisecond))
}

// note records that the node at addr has accepted a connection to remote.
func (n *names) note(addr string, remote net.Addr) {
	host, _, _ := net.SplitHostPort(addr) // it has just been dialed
	tcp, ok := remote.(*net.TCPAddr)
	if _, err := netip.ParseAddr(host); err == nil || !ok {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.last[host] = tcp.AddrPort().Addr().Unmap()
}

// resolve is Resolve. It waits no longer than patience for DNS.
func (n *names) resolve(addr string, patience time.Duration) string {
	host, port, _ := net.SplitHostPort(addr) // the dial reports a malformed address
	n.mu.Lock()
	last, known := n.last[host]
	n.mu.Unlock()
	if !known {
		return addr
	}

	// A slow lookup goes on, so that the next dial knows of a new address.
	best := make(chan string, 1)
	go func() { best <- n.review(host, last) }()
	select {
	case to := <-best:
		return net.JoinHostPort(to, port)
	case <-time.After(patience):
		return net.JoinHostPort(last.String(), port)
	}
}

// review asks DNS for a host, and returns the name or the IP address to dial.
func (n *names) review(host string, last netip.Addr) string {
	ctx, cancel := context.WithTimeout(context.Background(), handshakeLimit)
	defer cancel()
	found, err := n.lookUp(ctx, "ip", host)

	// "No such host" is an answer: a deleted pod's address may belong to a stranger by now, who must
	// not get the password.
	if failure, ok := errors.AsType[*net.DNSError](err); err != nil && (!ok || !failure.IsNotFound) {
		return last.String()
	}
	if !slices.ContainsFunc(found, func(ip netip.Addr) bool { return ip.Unmap() == last }) {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.last, host)
	}

	// Package net tries all addresses of a name.
	if len(found) != 1 {
		return host
	}
	return found[0].Unmap().String()
}
