package spare

import (
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/arena"
)

// Gauge watches a load that can neither be divided nor wait for a place. It is safe for concurrent
// use, and takes a lock, so its callers report in batches. A nil Gauge allows everything.
type Gauge struct {
	read func() Reading
	low  atomic.Bool // of the last reading

	mu     sync.Mutex
	unread int64 // so many more bytes need no reading
	short  error // the first refusal, which also stops the other goroutines of the load
}

// NewGauge returns a gauge that measures with read, or nil if read is nil.
func NewGauge(read func() Reading) *Gauge {
	if read == nil {
		return nil
	}
	return &Gauge{read: read, unread: smallBytes}
}

// Expect returns a *ShortError unless about so many more bytes fit. Readings correct the figure,
// so it may be several times too low. The first megabytes are never refused.
func (g *Gauge) Expect(bytes int64) error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.unread -= bytes; g.unread >= 0 || g.short != nil {
		return g.short
	}

	r := g.read()
	if r.Spare < bytes {
		r = afterRelief(g.read)
	}
	if r.Spare < bytes {
		g.short = &ShortError{Limit: r.Limit, Bytes: bytes - r.Spare}
	}
	g.low.Store(r.Low())
	g.unread = min((r.Spare-bytes)/8, mostStep)
	return g.short
}

// Low returns Reading.Low of the last reading. It takes no lock.
func (g *Gauge) Low() bool { return g != nil && g.low.Load() }

// afterRelief returns garbage to the system, and takes a reading.
func afterRelief(read func() Reading) Reading {
	// What relief brings must last for some steps, or each step would cost a collection.
	const leastRelief = 2 << 20
	debug.FreeOSMemory()
	arena.AwaitRetired()
	r := read()
	r.Spare -= leastRelief
	return r
}
