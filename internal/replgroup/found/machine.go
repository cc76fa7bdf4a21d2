package found

import (
	"context"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"
)

// Machine is what Locate knows of the machine and its network.
type Machine struct {
	Hostname string
	Addrs    []netip.Addr // of all interfaces
	// Resolve returns the addresses of a host name.
	Resolve func(ctx context.Context, name string) ([]netip.Addr, error)
	// Route returns the local address from which another address is reached.
	Route func(to netip.Addr) (from netip.Addr, ok bool)
	// Patience is how long to wait for a name that could be this node's.
	Patience time.Duration
}

// ThisMachine returns the machine on which the process runs.
func ThisMachine() Machine {
	m := Machine{Route: route, Patience: 10 * time.Second}
	m.Resolve = func(ctx context.Context, name string) ([]netip.Addr, error) {
		return net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	}

	// Each of these is one kind of evidence among several, so errors are ignored.
	m.Hostname, _ = os.Hostname()
	addrs, _ := net.InterfaceAddrs()
	for _, a := range addrs {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			m.Addrs = append(m.Addrs, prefix.Addr().Unmap())
		}
	}
	return m
}

// route asks the kernel's routing table. Connecting a UDP socket sends nothing.
func route(to netip.Addr) (from netip.Addr, ok bool) {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 9)))
	if err != nil {
		return from, false
	}
	defer func() { _ = conn.Close() }()
	local, err := netip.ParseAddrPort(conn.LocalAddr().String())
	return local.Addr().Unmap(), err == nil
}

// lookUp returns the addresses of a name or an IP address, or none.
func (m Machine) lookUp(ctx context.Context, host string) []netip.Addr {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip.Unmap()}
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	found, _ := m.Resolve(ctx, host)
	var addrs []netip.Addr
	for _, ip := range found {
		addrs = append(addrs, ip.Unmap())
	}
	return addrs
}

// lookUpAll looks several hosts up at once.
func (m Machine) lookUpAll(ctx context.Context, hosts []string) map[string][]netip.Addr {
	results := make([][]netip.Addr, len(hosts))
	var wg sync.WaitGroup
	for i, host := range hosts {
		wg.Go(func() { results[i] = m.lookUp(ctx, host) })
	}
	wg.Wait()

	addrs := make(map[string][]netip.Addr)
	for i, host := range hosts {
		addrs[host] = results[i]
	}
	return addrs
}
