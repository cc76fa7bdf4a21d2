// Package distance puts distance between programs on one machine: a TCP proxy that delays, limits
// and freezes its connections, and counts their bytes and round trips. The proxy's kernel
// acknowledges data and answers keepalives, as a load balancer's does.
package distance

import (
	"context"
	"net"
	"sync"
	"time"
)

// Link describes the way between the clients and the server. The zero value passes all at once.
type Link struct {
	RTT  time.Duration // each direction takes half of it
	Mbit float64       // in each direction, for all connections together; 0: no limit
	Idle time.Duration // a connection without a byte for so long is closed; 0: never
}

// Counts is what has passed a proxy.
type Counts struct {
	Up, Down int // bytes to the server, and from it
	Conns    int

	// Trips is the longest chain of round trips, over all connections: bytes that a side sends follow
	// all that it has got before. So requests that are under way together count once. A busy machine
	// can only add to the number if it delays a program by more than the RTT.
	Trips int
}

// The directions.
const (
	up = iota
	down
)

// Proxy passes connections on to one server. Its methods are safe for concurrent use.
type Proxy struct {
	Addr  string
	Port  int
	Close func() // ends the proxy and its connections

	mu     sync.Mutex
	link   Link
	flows  map[*flow]bool
	thawed chan struct{} // nil unless the proxy is frozen
	loseAt string
	free   [2]time.Time // when each direction has sent what it has
	bytes  [2]int
	hops   [2]int // the longest chain that has arrived in each direction
	conns  int
}

// Start starts a proxy on a free port of the loopback address.
func Start(server string, link Link) (*Proxy, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p := &Proxy{Addr: l.Addr().String(), Port: l.Addr().(*net.TCPAddr).Port, link: link, flows: map[*flow]bool{}}

	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	p.Close = func() {
		_ = l.Close()
		cancel()
		running.Wait()
	}
	running.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() { p.serve(ctx, client, server) })
		}
	})
	return p, nil
}

func (p *Proxy) locked(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

// Set changes the link, for the bytes that are sent from now on.
func (p *Proxy) Set(link Link) { p.locked(func() { p.link = link }) }

// Counts returns what has passed since the start.
func (p *Proxy) Counts() (c Counts) {
	p.locked(func() { c = Counts{Up: p.bytes[up], Down: p.bytes[down], Conns: p.conns, Trips: p.hops[down] / 2} })
	return c
}

// Since returns what has passed since an earlier call of Counts.
func (p *Proxy) Since(then Counts) Counts {
	c := p.Counts()
	return Counts{Up: c.Up - then.Up, Down: c.Down - then.Down, Conns: c.Conns - then.Conns, Trips: c.Trips - then.Trips}
}

// Freeze holds all bytes back until Thaw, also those of new connections. Senders soon block.
func (p *Proxy) Freeze() {
	p.locked(func() {
		if p.thawed == nil {
			p.thawed = make(chan struct{})
		}
	})
}

// Thaw ends a Freeze. No byte is lost.
func (p *Proxy) Thaw() {
	p.locked(func() {
		if p.thawed != nil {
			close(p.thawed)
			p.thawed = nil
		}
	})
}

// Cut closes all connections.
func (p *Proxy) Cut() {
	p.locked(func() {
		for f := range p.flows {
			f.end()
		}
	})
}

// Lose turns all connections into black holes, as a NAT does that has forgotten them. Neither side
// gets a FIN or RST. New connections are not affected.
func (p *Proxy) Lose() {
	p.locked(func() {
		for f := range p.flows {
			f.lost = true
		}
	})
}

// LoseAt loses the first connection whose client sends a text. The text does not arrive.
func (p *Proxy) LoseAt(text string) { p.locked(func() { p.loseAt = text }) }
