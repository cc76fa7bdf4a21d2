package primaryport

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"
)

// What keeps the commands of a client that has gone from running. See the package's documentation.

// ticksPerFailover is how often in a failover time the port notes that the process runs.
const ticksPerFailover = 10

var errStale = errors.New("the input is old, and its client may have gone")

// processStart is the zero of the times in stallClock.
var processStart = time.Now()

// stallClock notices when the process has stood still: it was paused, or got no CPU.
type stallClock struct {
	ticked atomic.Int64  // when the process was last seen to run
	count  atomic.Uint64 // of the stalls
	ended  atomic.Int64  // when the last stall ended
}

// staleTime is how long input may wait at one place before its client must still be there.
func (p *Port) staleTime() time.Duration { return p.opts.FailoverTime / 2 }

// tick notes that the process runs.
func (p *Port) tick() {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Since(processStart)
	gap := now - time.Duration(p.clock.ticked.Load())
	if gap > p.staleTime() {
		p.clock.ended.Store(int64(now))
		p.clock.count.Add(1)
	}

	// The group does not count this time as silence, but no relay has been heard in it.
	if gap > p.opts.FailoverTime {
		p.endLinks(func(string) bool { return true })
	}
	p.clock.ticked.Store(int64(now))
}

// stalls returns how often the process has stood still. That includes a stall that has only just
// ended, because any goroutine may be the first to run again.
func (p *Port) stalls() uint64 {
	if time.Since(processStart)-time.Duration(p.clock.ticked.Load()) > p.staleTime() {
		p.tick()
	}
	return p.clock.count.Load()
}

// justStalled reports whether a connection that is accepted now may have waited through a stall.
func (p *Port) justStalled() bool {
	return p.stalls() > 0 && time.Since(processStart)-time.Duration(p.clock.ended.Load()) < p.opts.FailoverTime
}

// stale reports whether what has just been read from nc must not run: the process has stood still
// since the last call, and the peer has hung up. seen is the result of stalls at that call.
func (p *Port) stale(nc net.Conn, seen *uint64) bool {
	before := *seen
	*seen = p.stalls()
	return *seen != before && hungUp(nc)
}

// contact is the time in which the primary hears one relay without a break.
type contact struct {
	ctx context.Context
	end func()
}

// contactWith returns a context that ends when this node no longer hears another one. It returns
// false if that is so already. A relay of an older version does not name itself: its id is "".
func (p *Port) contactWith(node string) (context.Context, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.view.hears(node) {
		return nil, false
	}
	c, ok := p.contacts[node]
	if !ok {
		c.ctx, c.end = context.WithCancel(context.Background())
		p.contacts[node] = c
	}
	return c.ctx, true
}

// endLinks ends the links of the relays for which lost returns true. REQUIRES: p.mu held.
func (p *Port) endLinks(lost func(node string) bool) {
	for node, c := range p.contacts {
		if lost(node) {
			c.end()
			delete(p.contacts, node)
		}
	}
}

// reset closes a link, and discards what the other side has not got yet. After a plain Close the
// kernel would still deliver that, minutes later if need be.
func (l *link) reset() {
	if tc, ok := socketOf(l.Conn); ok {
		_ = tc.SetLinger(0) // fails only on a closed socket
		_ = tc.Close()
	}
	l.Close()
}
