package memory

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/engine"
)

// Options configure a Meter.
type Options struct {
	Engine  *engine.Engine
	Clients *Clients
	Logger  *slog.Logger
	// ProcessLimit is the limit of the control group in bytes, 0 for none.
	ProcessLimit int64
	// KeysOnly makes the limit count only the keys, as an embedded store does.
	KeysOnly bool
	// Scripts returns the memory of the cached scripts, without a lock. It may be nil.
	Scripts func() int64
	// Paused reports whether writes are paused. No key is evicted then, as in Redis.
	Paused func() bool
	// ScriptRuns reports whether a script holds the shard locks. Run does not wait for these.
	ScriptRuns func() bool
}

// Meter measures the memory in use, and evicts keys above maxmemory. It is safe for concurrent use.
type Meter struct {
	opt   Options
	eng   *engine.Engine
	total int64         // the memory of the machine, or the limit of the control group if that is less
	kick  chan struct{} // wakes Run

	limit   atomic.Int64 // maxmemory, 0 for none
	clients atomic.Int64 // memory of the clients at the last Check
	full    atomic.Bool  // the last try to make room failed
	over    atomic.Bool  // it failed or is not finished

	mu   sync.Mutex
	used int64 // at the last measurement
	peak int64
	// exceeded is when the memory in use went above the limit, zero if it is within the limit.
	// exceededFor is how long it was above before that.
	exceeded    time.Time
	exceededFor time.Duration

	process atomic.Pointer[processSample] // nil until Process is called
}

// startup is what an empty server counts as used, about as much as Redis does. The real heap is
// larger, and would leave nothing of the "maxmemory 2mb" in Kubernetes's tutorial. The manual's
// rule has a fixed amount for it.
const startup = 1 << 20

// NewMeter returns a meter without a limit.
func NewMeter(o Options) *Meter {
	m := &Meter{opt: o, eng: o.Engine, kick: make(chan struct{}, 1)}
	m.total = systemMemory()
	if o.ProcessLimit > 0 && (m.total == 0 || o.ProcessLimit < m.total) {
		m.total = o.ProcessLimit
	}
	m.Check()
	return m
}

// Usage is a measurement, in bytes.
type Usage struct {
	Used    int64 // what maxmemory limits
	Peak    int64
	Startup int64 // the part of Used that an empty server has
	Scripts int64 // the part of Used that cached scripts take
	Clients int64 // the part of Used that clients took at the last Check
}

// Measure returns the memory in use, given that of the keys, and updates the peak.
func (m *Meter) Measure(keys int64) Usage {
	clients, scripts := m.clients.Load(), m.scripts()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used = startup + scripts + keys + clients
	m.peak = max(m.peak, m.used)
	return Usage{m.used, m.peak, startup, scripts, clients}
}

func (m *Meter) scripts() int64 {
	if m.opt.Scripts == nil {
		return 0
	}
	return m.opt.Scripts()
}

// Last returns the last measurement.
func (m *Meter) Last() Usage {
	m.mu.Lock()
	defer m.mu.Unlock()
	return Usage{m.used, m.peak, startup, m.scripts(), m.clients.Load()}
}

// ResetPeak makes the last measurement the peak (CONFIG RESETSTAT).
func (m *Meter) ResetPeak() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.peak = m.used
}

// Check measures the memory in use, and wakes Run if there is too much. The server calls it
// periodically, because clients' buffers grow without any write. It takes the shard locks briefly.
func (m *Meter) Check() {
	m.clients.Store(m.opt.Clients.all.Load())
	m.Measure(m.eng.UsedBytes())
	if !m.hasRoom() {
		m.wake()
	}
}

// SetLimit changes maxmemory. 0 means no limit. REQUIRES: no shard lock is held.
func (m *Meter) SetLimit(n int64) {
	// The engine keeps an exact sum only while there is a limit, because that costs every write.
	// hasRoom must never see a limit without that sum.
	if n > 0 {
		m.eng.MeasureMemory(true)
	}
	m.limit.Store(n)
	if n == 0 {
		m.eng.MeasureMemory(false)
		m.record(engine.EvictDone)
	}
	m.wake()
}

// KeyLimit returns how much of maxmemory is left for the keys. ok is false without maxmemory.
func (m *Meter) KeyLimit() (bytes int64, ok bool) {
	limit := m.limit.Load()
	if m.opt.KeysOnly {
		return limit, limit > 0
	}
	return limit - startup - m.scripts() - m.clients.Load(), limit > 0
}

// Free returns how much more memory the machine and the control group allow the process. ok is
// false if that is not known.
func (m *Meter) Free() (bytes int64, ok bool) {
	resident := Resident()
	if m.total == 0 || resident == 0 {
		return 0, false
	}
	bytes = m.total - resident
	if available := availableMemory(); available > 0 {
		bytes = min(bytes, available)
	}
	return bytes, true
}

// Available returns how much memory a new process can get under a limit, which is 0 for none. It
// returns 0 if that is not known.
func Available(limit int64) int64 {
	available := availableMemory()
	return min(cmp.Or(limit, available), cmp.Or(available, limit))
}

// hasRoom reports whether the memory in use is within the limit.
func (m *Meter) hasRoom() bool {
	limit, limited := m.KeyLimit()
	return !limited || m.eng.UsedNow() <= limit
}

// MakeRoom evicts keys until the memory in use is within the limit. It spends no more time on that
// than one command may, and leaves the rest to Run. t collects the evictions' frames. MakeRoom
// returns false if there is no room and no key may be evicted. REQUIRES: no shard lock is held.
func (m *Meter) MakeRoom(t *engine.Ticket) bool {
	// A replica evicts nothing by itself: it copies the evictions of its primary.
	if m.hasRoom() || m.eng.IsReplica() {
		m.record(engine.EvictDone)
		return true
	}
	if m.opt.Paused() {
		return true
	}

	out := m.eng.Evict(t, func() bool { return !m.hasRoom() })
	m.record(out)
	if out == engine.EvictRunning {
		m.wake()
	}
	return out != engine.EvictFailed
}

// Full reports whether the last MakeRoom has failed. Scripts go by it, as they can't evict.
func (m *Meter) Full() bool { return m.full.Load() }

// Exhausted is Full, and false as soon as keys are deleted. It takes no lock.
func (m *Meter) Exhausted() bool { return m.Full() && !m.hasRoom() }

// record keeps the outcome of an eviction, for Full and Exceeded.
func (m *Meter) record(out engine.Outcome) {
	if out == engine.EvictDone && !m.over.Load() {
		return // nothing changes; this is the way of most commands
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.full.Store(out == engine.EvictFailed)
	m.over.Store(out != engine.EvictDone)
	switch {
	case out != engine.EvictDone && m.exceeded.IsZero():
		m.exceeded = time.Now()
	case out == engine.EvictDone && !m.exceeded.IsZero():
		m.exceededFor += time.Since(m.exceeded)
		m.exceeded = time.Time{}
	}
}

// Exceeded returns for how long maxmemory has been exceeded: in total, and without a break until
// now.
func (m *Meter) Exceeded() (total, current time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.exceeded.IsZero() {
		current = time.Since(m.exceeded)
	}
	return m.exceededFor + current, current
}

// wake makes Run look for keys to evict.
func (m *Meter) wake() {
	select {
	case m.kick <- struct{}{}:
	default:
	}
}

// Run evicts keys in the background until ctx ends. So the memory returns to its limit also when no
// command comes.
func (m *Meter) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.kick:
		}
		if m.hasRoom() || m.opt.ScriptRuns() { // after a script, the next Check wakes this again
			continue
		}

		// No reply waits for these evictions. Settle only hands their frames to the log.
		var t engine.Ticket
		m.MakeRoom(&t)
		if _, err := m.eng.Settle(&t); err != nil {
			m.opt.Logger.Warn("evicting keys failed", "error", err)
		}
	}
}
