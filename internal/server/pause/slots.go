package pause

import (
	"sync"
	"sync/atomic"
	"time"
)

// Slots delays requests while a node of a cluster can neither serve their slot nor name the node
// that does. It is safe for concurrent use.
type Slots struct {
	changes atomic.Uint64

	mu      sync.Mutex
	timer   *time.Timer
	waiting queue
}

// SlotPatience is what a connection remembers of its held requests. They share one time limit, or
// each request of a pipeline would wait for the whole time.
type SlotPatience struct {
	move        uint64
	until, last time.Time
}

const (
	// slotStep is how often the waiting requests are tried again without a change.
	slotStep = 50 * time.Millisecond
	// slotCalm is the time without a held request after which a connection gets a new time limit.
	slotCalm = time.Second
)

// Changes returns a number for Postpone. Call it before deciding that a request must wait.
func (h *Slots) Changes() uint64 { return h.changes.Load() }

// Changed tries all waiting requests again.
func (h *Slots) Changed() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.changes.Add(1)
	h.waiting.retryAll()
}

// Postpone parks a request until the next change. seen is the result of Changes. move is the number
// of the newest move: each move has the whole limit.
func (h *Slots) Postpone(r Request, seen, move uint64, p *SlotPatience, limit time.Duration) Verdict {
	h.mu.Lock()
	defer h.mu.Unlock()
	if seen != h.changes.Load() {
		return Over
	}
	now := time.Now()
	if p.move != move || now.Sub(p.last) > slotCalm {
		p.move, p.until = move, now.Add(limit)
	}
	if p.last = now; !now.Before(p.until) {
		return TooLong
	}

	h.waiting.add(r)
	if h.timer == nil {
		h.timer = time.AfterFunc(slotStep, h.retry)
	}
	return Parked
}

func (h *Slots) retry() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.timer = nil
	h.waiting.retryAll()
}

// Forget drops the waiting request of a connection that has closed.
func (h *Slots) Forget(client uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.waiting.drop(client)
}
