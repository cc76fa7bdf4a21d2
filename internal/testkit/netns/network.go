package netns

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"sync"
	"time"
)

// ErrUnavailable says why there can be no namespaces here.
var ErrUnavailable = errors.New("netns: not available here")

// Host is a network namespace. Its methods are safe for concurrent use.
type Host struct {
	Name string
	addr netip.Addr
	ns   *os.File
	tun  *os.File
}

// IP returns the address at which the other hosts reach it.
func (h *Host) IP() string { return h.addr.String() }

// Do runs f on the host: the sockets that it opens and the processes that it starts itself, not by
// other goroutines, are there for good. f runs on a goroutine of its own.
func (h *Host) Do(f func() error) error {
	return onThread(func() error {
		if err := h.enter(); err != nil {
			return fmt.Errorf("netns: entering %s: %w", h.Name, err)
		}
		return f()
	})
}

// Fault is what becomes of the packets from one host to another. The zero value passes them all on,
// at once.
type Fault struct {
	Down   bool          // all are lost
	Loss   float64       // this part of them is lost
	Delay  time.Duration // they come later
	Jitter time.Duration // and up to so much later again, so some overtake others
	// CutAfter, if it is not 0, is how many bytes pass before Down is true.
	CutAfter int
	// Stall, if it is not empty, loses the packets that contain this text. A TCP connection stops
	// before the text, and all others continue.
	Stall string
	// Port, if it is not 0, loses the TCP packets to this port, as a firewall does.
	Port int
	// Above, if it is not 0, loses the packets of more bytes, as a link with a wrong MTU does.
	Above int
}

type direction struct{ from, to netip.Addr }

// Network is hosts and the wire between them. Its methods are safe for concurrent use.
type Network struct {
	hosts map[netip.Addr]*Host
	done  sync.WaitGroup

	mu     sync.Mutex
	faults map[direction]*Fault
	delays map[direction]time.Duration // see Distance
	rng    *rand.Rand
}

// New makes a network of hosts with the given names. seed decides which packets are lost.
func New(seed uint64, names ...string) (*Network, []*Host, error) {
	n := &Network{
		hosts: make(map[netip.Addr]*Host), faults: make(map[direction]*Fault), rng: rand.New(rand.NewPCG(seed, 0)),
	}
	var hosts []*Host
	for i, name := range names {
		h := &Host{Name: name, addr: netip.AddrFrom4([4]byte{10, 77, 0, byte(i + 1)})}
		n.hosts[h.addr] = h
		hosts = append(hosts, h)
		if err := makeHost(h); err != nil {
			n.Close()
			return nil, nil, err
		}
	}
	for _, h := range hosts {
		n.done.Go(func() { n.serve(h) })
	}
	return n, hosts, nil
}

// Close ends the network. What runs on its hosts loses all connections.
func (n *Network) Close() {
	for _, h := range n.hosts {
		for _, f := range []*os.File{h.tun, h.ns} {
			if f != nil {
				_ = f.Close()
			}
		}
	}
	n.done.Wait()
}

// Set makes f the fault of the packets from one host to another.
func (n *Network) Set(from, to *Host, f Fault) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults[direction{from.addr, to.addr}] = &f
}

// Distance puts a round trip between each two of the hosts. It is no fault, so Heal leaves it.
func (n *Network) Distance(rtt time.Duration, hosts ...*Host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delays = map[direction]time.Duration{}
	for _, from := range hosts {
		for _, to := range hosts {
			n.delays[direction{from.addr, to.addr}] = rtt / 2
		}
	}
}

// Both is Set for both directions.
func (n *Network) Both(a, b *Host, f Fault) {
	n.Set(a, b, f)
	n.Set(b, a, f)
}

// Fault returns the fault of the packets from one host to another.
func (n *Network) Fault(from, to *Host) Fault {
	n.mu.Lock()
	defer n.mu.Unlock()
	if f := n.faults[direction{from.addr, to.addr}]; f != nil {
		return *f
	}
	return Fault{}
}

// Down reports whether all packets from one host to another are lost.
func (n *Network) Down(from, to *Host) bool { return n.Fault(from, to).Down }

// Heal ends all faults.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.faults)
}

// Part cuts the hosts off all others.
func (n *Network) Part(hosts ...*Host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	inside := make(map[netip.Addr]bool)
	for _, h := range hosts {
		inside[h.addr] = true
	}
	for a := range n.hosts {
		for b := range n.hosts {
			if inside[a] != inside[b] {
				n.faults[direction{a, b}] = &Fault{Down: true}
			}
		}
	}
}

// serve passes on what h sends, until the network is closed.
func (n *Network) serve(h *Host) {
	buf := make([]byte, 64<<10)
	for {
		size, err := h.tun.Read(buf)
		if err != nil {
			return
		}
		p := buf[:size]
		if size < 20 || p[0]>>4 != 4 {
			continue // the kernel's own, of IPv6
		}
		to, ok := n.hosts[netip.AddrFrom4([4]byte(p[16:20]))]
		if !ok {
			continue
		}
		switch later, passes := n.decide(direction{h.addr, to.addr}, p); {
		case !passes:
		case later > 0:
			late := append([]byte(nil), p...)
			time.AfterFunc(later, func() { _, _ = to.tun.Write(late) }) // a full queue, or the end of the network, loses it
		default:
			_, _ = to.tun.Write(p)
		}
	}
}

// decide says what becomes of a packet.
func (n *Network) decide(d direction, packet []byte) (later time.Duration, passes bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f := n.faults[d]
	switch {
	case f == nil:
		return n.delays[d], true
	case f.Down || f.Loss > 0 && n.rng.Float64() < f.Loss:
		return 0, false
	case f.Stall != "" && bytes.Contains(packet, []byte(f.Stall)):
		return 0, false
	case f.Port != 0 && tcpPort(packet) == f.Port, f.Above != 0 && len(packet) > f.Above:
		return 0, false
	case f.CutAfter > 0:
		if f.CutAfter -= len(packet); f.CutAfter <= 0 {
			f.Down = true
		}
	}
	later = f.Delay + n.delays[d]
	if f.Jitter > 0 {
		later += time.Duration(n.rng.Int64N(int64(f.Jitter)))
	}
	return later, true
}

// tcpPort returns the port to which an IPv4 packet goes, or 0 if the packet is not one of TCP.
func tcpPort(packet []byte) int {
	const tcp = 6
	header := 4 * int(packet[0]&0x0f)
	if packet[9] != tcp || len(packet) < header+4 {
		return 0
	}
	return int(binary.BigEndian.Uint16(packet[header+2:]))
}
