package stats

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/process"
	"github.com/kevydb/kevy/internal/command"
)

// HotKeys finds the keys that take most of the CPU time or of the network traffic, in one
// measurement at a time. It is safe for concurrent use.
type HotKeys struct {
	running atomic.Pointer[measurement] // nil: none is running

	mu   sync.Mutex   // held while a measurement begins or ends
	last *measurement // the running one, or the last one until Reset
}

// HotOptions are the options of HOTKEYS START.
type HotOptions struct {
	CPU, Net bool          // what is measured
	Count    int           // keys to report
	Ratio    int64         // one command in Ratio is measured; at least 1
	Duration time.Duration // 0: until Stop
}

// HotReport is the result of a measurement, or its state so far.
type HotReport struct {
	HotOptions
	Running bool
	Began   time.Time
	Took    time.Duration

	User, System time.Duration // CPU time of the process
	AllTime      time.Duration // of all commands with keys
	AllBytes     int64         // of their requests and replies
	SampledBytes int64         // of the measured ones among them

	ByMicros, ByBytes []KeySum // the largest first
}

// measurement lasts from HOTKEYS START to HOTKEYS STOP.
type measurement struct {
	HotOptions
	begin, end usage       // end is set by stop; guarded by HotKeys.mu
	timer      *time.Timer // ends the measurement after Duration

	mu           sync.Mutex
	allTime      time.Duration
	allBytes     int64
	sampledBytes int64
	byNanos      heavyKeys
	byBytes      heavyKeys
	positions    []int // reused by note
}

// usage is the CPU time that the process had used at one moment.
type usage struct {
	at           time.Time
	user, system time.Duration
}

func usageNow() usage {
	used := process.CPU()
	return usage{time.Now(), used.User, used.System}
}

// Running reports whether a measurement is running.
func (h *HotKeys) Running() bool { return h.running.Load() != nil }

// Start begins a measurement. It returns false if one is running already.
func (h *HotKeys) Start(o HotOptions) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.Running() {
		return false
	}

	m := &measurement{HotOptions: o, begin: usageNow()}
	if o.Duration > 0 {
		m.timer = time.AfterFunc(o.Duration, func() {
			h.mu.Lock()
			defer h.mu.Unlock()
			if h.running.Load() == m { // the timer may fire while a client stops m and starts another
				h.stop()
			}
		})
	}
	h.last = m
	h.running.Store(m)
	return true
}

// Stop ends the running measurement, and reports whether there was one.
func (h *HotKeys) Stop() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.stop()
}

// stop is Stop. REQUIRES: h.mu held.
func (h *HotKeys) stop() bool {
	m := h.running.Swap(nil)
	if m == nil {
		return false
	}
	if m.timer != nil {
		m.timer.Stop()
	}
	m.end = usageNow()
	return true
}

// Reset drops the last result. It returns false if a measurement is running.
func (h *HotKeys) Reset() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.Running() {
		return false
	}
	h.last = nil
	return true
}

// Report returns the result of the running or last measurement, or nil if there is none.
func (h *HotKeys) Report() *HotReport {
	h.mu.Lock()
	defer h.mu.Unlock()
	m := h.last
	if m == nil {
		return nil
	}
	end := m.end
	if h.Running() {
		end = usageNow()
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	return &HotReport{
		HotOptions: m.HotOptions, Running: h.Running(), Began: m.begin.at, Took: end.at.Sub(m.begin.at),
		User: end.user - m.begin.user, System: end.system - m.begin.system,
		AllTime: m.allTime, AllBytes: m.allBytes, SampledBytes: m.sampledBytes,
		ByMicros: m.byNanos.top(m.Count, int64(time.Microsecond)), ByBytes: m.byBytes.top(m.Count, 1),
	}
}

// note counts a command that has run.
func (m *measurement) note(call *Call) {
	size := RequestBytes(call.Args) + int64(call.Reply)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.positions = command.KeyPositions(call.Cmd, call.Args, m.positions[:0])
	if len(m.positions) == 0 {
		return
	}

	// The totals cover every command. Only the sums by key, which cost more, are sampled.
	m.allTime += call.Took
	m.allBytes += size
	if rand.Int64N(m.Ratio) != 0 { //nolint:gosec // sampling
		return
	}

	// Nothing says which key has cost what, so each key gets an equal part.
	n := int64(len(m.positions))
	for _, at := range m.positions {
		if m.CPU {
			m.byNanos.add(call.Args[at], int64(call.Took)/n)
		}
		if m.Net {
			m.byBytes.add(call.Args[at], size/n)
			m.sampledBytes += size / n
		}
	}
}
