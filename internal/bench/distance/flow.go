package distance

import (
	"bytes"
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
)

const (
	// queueTime is how much a limited link buffers, before it makes the sender wait.
	queueTime = 20 * time.Millisecond
	// mostPieces bounds what is under way in one direction of a connection.
	mostPieces = 4096
)

// flow is one connection through a proxy.
type flow struct {
	p   *Proxy
	ctx context.Context
	end func()

	// These are guarded by the proxy's lock.
	lost bool
	idle *time.Timer // nil without a limit
}

// piece is bytes on their way. Without any, it is the end of its direction.
type piece struct {
	data []byte
	due  time.Time
	hops int
}

// serve carries a connection until both directions have ended.
func (p *Proxy) serve(ctx context.Context, client net.Conn, addr string) {
	f := &flow{p: p}
	f.ctx, f.end = context.WithCancel(ctx)
	defer f.end()
	context.AfterFunc(f.ctx, func() { _ = client.Close() })
	p.locked(func() {
		p.flows[f] = true
		p.conns++
	})
	defer p.locked(func() { delete(p.flows, f) })

	server, err := new(net.Dialer).DialContext(f.ctx, "tcp", addr)
	if err != nil {
		return
	}
	context.AfterFunc(f.ctx, func() { _ = server.Close() })

	var all sync.WaitGroup
	sides := [2]net.Conn{up: client, down: server}
	for way, from := range sides {
		wire := make(chan piece, mostPieces)
		all.Go(func() { f.receive(way, from, wire) })
		all.Go(func() { f.deliver(way, wire, sides[1-way]) })
	}
	all.Wait()
}

// receive puts what a side sends on the wire.
func (f *flow) receive(way int, from net.Conn, wire chan<- piece) {
	defer close(wire)
	buf := make([]byte, 256<<10)
	for f.awaitThaw() {
		// On a limited link a large piece would be a long silence.
		size := len(buf)
		f.p.locked(func() {
			if mbit := f.p.link.Mbit; mbit > 0 {
				size = min(size, 1500+int(mbit*500))
			}
		})

		n, err := from.Read(buf[:size])
		next, left, lost := f.send(way, buf[:n])
		if !lost {
			wire <- next
		}
		if err != nil {
			return
		}
		f.sleepUntil(left.Add(-queueTime))
	}
}

// send books the link for some bytes. left is when the last one has left.
func (f *flow) send(way int, data []byte) (next piece, left time.Time, lost bool) {
	p := f.p
	p.mu.Lock()
	defer p.mu.Unlock()
	if way == up && p.loseAt != "" && bytes.Contains(data, []byte(p.loseAt)) {
		p.loseAt, f.lost = "", true
	}
	if f.lost {
		return next, left, true
	}

	if f.idle != nil {
		f.idle.Stop()
	}
	if p.link.Idle > 0 {
		f.idle = time.AfterFunc(p.link.Idle, f.end)
	}

	left = time.Now()
	if p.link.Mbit > 0 {
		busy := max(p.free[way].Sub(left), 0)
		left = left.Add(busy + time.Duration(float64(len(data))*8e3/p.link.Mbit))
		p.free[way] = left
	}
	p.bytes[way] += len(data)
	return piece{slices.Clone(data), left.Add(p.link.RTT / 2), p.hops[1-way] + 1}, left, false
}

// deliver passes the pieces of a wire on when they are due. It always empties the wire.
func (f *flow) deliver(way int, wire <-chan piece, to net.Conn) {
	for next := range wire {
		f.sleepUntil(next.due)
		if !f.awaitThaw() {
			continue
		}
		if len(next.data) == 0 {
			_ = to.(*net.TCPConn).CloseWrite()
			continue
		}

		f.p.locked(func() { f.p.hops[way] = max(f.p.hops[way], next.hops) })
		if _, err := to.Write(next.data); err != nil {
			f.end()
		}
	}
}

func (f *flow) sleepUntil(t time.Time) {
	if d := time.Until(t); d > 0 {
		_ = retry.Sleep(f.ctx, d) // awaitThaw notices the end
	}
}

// awaitThaw waits while the proxy is frozen, and reports whether the flow goes on.
func (f *flow) awaitThaw() bool {
	var thawed chan struct{}
	f.p.locked(func() { thawed = f.p.thawed })
	if thawed != nil {
		select {
		case <-thawed:
		case <-f.ctx.Done():
		}
	}
	return f.ctx.Err() == nil
}
