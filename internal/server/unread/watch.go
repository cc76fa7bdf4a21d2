package unread

import (
	"cmp"
	"context"
	"maps"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/cadence"
	"github.com/kevydb/kevy/internal/spare"
)

const (
	// A client that has taken nothing for stoppedAfter has stopped reading. While its backlog
	// grows, there is no time to make sure, and doubtfulAfter is enough.
	stoppedAfter  = time.Second
	doubtfulAfter = 100 * time.Millisecond

	// Keys and jobs take memory too, so there are also checks by time.
	busyPeriod  = 100 * time.Millisecond // while clients hold more than they always may
	quietPeriod = time.Second
)

// alwaysAllowed returns what all clients together may hold, however short memory is.
func alwaysAllowed(limit int64) int64 { return max(limit/32, 8<<20) }

// Watch observes what the clients of a server leave unread. It is safe for concurrent use.
type Watch struct {
	read   func(sockets int64) spare.Reading
	clock  func() time.Duration
	socket func(fd int) socketQueue

	allowance atomic.Int64  // bytes that may be replied before the next check
	garbage   atomic.Int64  // the queues of evicted clients, until the collector has freed them
	collect   chan struct{} // garbage has grown
	busy      atomic.Bool   // see busyPeriod

	mu     sync.Mutex
	listed map[*Client]struct{} // the clients that may have unread replies

	checking sync.Mutex // one check at a time; taken before mu
}

// socketQueue is what a socket has not delivered.
type socketQueue struct {
	bytes int64
	idle  time.Duration // since it has last sent any data
	timed bool          // idle is known
}

// New returns a watch. read measures the memory, given the bytes in all sockets.
func New(read func(sockets int64) spare.Reading) *Watch {
	began := time.Now()
	return &Watch{
		read: read, clock: func() time.Duration { return time.Since(began) }, socket: queueOf,
		collect: make(chan struct{}, 1), listed: map[*Client]struct{}{},
	}
}

// Run checks periodically, and returns the memory of evicted clients to the system, until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	for {
		period := quietPeriod
		if w.busy.Load() {
			period = busyPeriod
		}
		select {
		case <-ctx.Done():
			return
		case <-w.collect:
			if bytes := w.garbage.Load(); bytes > 0 {
				debug.FreeOSMemory()
				w.garbage.Add(-bytes)
			}
		case <-cadence.After(period):
			w.checkIfListed()
		}
	}
}

func (w *Watch) checkIfListed() {
	w.checking.Lock()
	defer w.checking.Unlock()
	w.mu.Lock()
	some := len(w.listed) > 0
	w.mu.Unlock()
	if some {
		w.check()
	} else {
		w.busy.Store(false)
	}
}

// backlog is what a client has left unread.
type backlog struct {
	client *Client
	bytes  int64
	idle   time.Duration // since the client has last taken any, up to stoppedAfter
	grows  bool
	begins bool // the last check has found no backlog
}

// weight orders the clients. Among those that have stopped reading, only the size counts.
func (b backlog) weight() int64 { return b.bytes * (b.idle.Milliseconds() + 1) }

// mayGo reports whether the client reads so badly that it may be disconnected.
func (b backlog) mayGo(critical bool) bool {
	doubtful := b.idle >= doubtfulAfter
	if critical {
		return doubtful || b.grows
	}
	return b.idle >= stoppedAfter || (doubtful && b.grows)
}

// check measures, and disconnects clients if no memory is spare. REQUIRES: w.checking.
func (w *Watch) check() {
	backlogs, sockets := w.measure()
	m := w.read(sockets)
	w.allowance.Store(max(m.Spare/4, alwaysAllowed(m.Limit)/4))

	// Clients that are being disconnected have as good as given their memory back. Critical memory
	// can't wait for the collector, though.
	var held, coming int64
	for _, b := range backlogs {
		if b.client.Evicted() {
			coming += b.bytes
		} else {
			held += b.bytes
		}
	}
	critical := m.Critical()
	if !critical {
		coming += w.garbage.Load()
	}
	w.busy.Store(held > alwaysAllowed(m.Limit))
	if m.Spare+coming >= 0 {
		return
	}

	// Free somewhat more than is lacking, or each check would cost a client and a collection.
	keep := max(held+m.Spare+coming-m.Limit/32, alwaysAllowed(m.Limit))
	slices.SortFunc(backlogs, func(a, b backlog) int { return cmp.Compare(b.weight(), a.weight()) })
	for _, b := range backlogs {
		// One large reply does not show that its client falls behind. Many of them can't wait for proof.
		if b.begins && held-b.bytes <= alwaysAllowed(m.Limit) {
			b.grows = false
		}
		if c := b.client; held > keep && b.mayGo(critical) && !c.Evicted() && c.Conn.Evictable() {
			c.evicted.Store(true)
			c.Conn.Evict(b.bytes)
			held -= b.bytes
		}
	}
}

// measure returns the backlogs of the listed clients, and how much of them is in sockets.
func (w *Watch) measure() (backlogs []backlog, sockets int64) {
	w.mu.Lock()
	clients := slices.Collect(maps.Keys(w.listed))
	w.mu.Unlock()

	now := w.clock()
	for _, c := range clients {
		q := w.socket(c.FD)
		if !q.timed {
			q.idle = now - time.Duration(c.moved.Load())
		}
		bytes := q.bytes + c.queued.Load()
		if sockets += q.bytes; bytes >= step {
			idle := min(max(q.idle, 0), stoppedAfter)
			backlogs = append(backlogs, backlog{c, bytes, idle, bytes > c.before, c.before < step})
		} else {
			w.unlist(c, now)
		}
		c.before = bytes
	}
	return backlogs, sockets
}

// unlist saves the checks a client without a backlog. Replies are reported before they are sent, so
// a client with a recent report stays.
func (w *Watch) unlist(c *Client, now time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now-c.replied > 2*busyPeriod {
		delete(w.listed, c)
	}
}
