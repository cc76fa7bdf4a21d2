package pause

import (
	"time"

	"github.com/kevydb/kevy/internal/base/lockorder"
)

// Clients is CLIENT PAUSE, and the pause of writes during a failover. It is safe for concurrent
// use.
type Clients struct {
	// OnChange reports which requests must wait from now on. all implies writes. OnChange is called
	// under the lock, so its calls are in order. It must be set before the first use.
	OnChange func(writes, all bool)

	mu      lockorder.Mutex[lockorder.Pause]
	until   time.Time // no write runs before this time
	all     bool      // no other command does either
	held    bool      // no write runs during a failover, whatever clients say
	forStop bool      // nor while a stop waits for replicas
	timer   *time.Timer
	waiting queue
}

// Begin pauses writes, or all commands, until the given time (CLIENT PAUSE). As in Redis, a running
// pause never becomes shorter or weaker.
func (p *Clients) Begin(until time.Time, all bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = all || p.all && time.Now().Before(p.until)
	if until.After(p.until) {
		p.until = until
	}
	p.update()
}

// End ends the pause of Begin (CLIENT UNPAUSE).
func (p *Clients) End() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.until = time.Time{}
	p.update()
}

// Hold begins or ends the pause of writes for a failover. It is independent of Begin and End.
func (p *Clients) Hold(on bool) { p.set(&p.held, on) }

// HoldForStop is Hold for a stop, and independent of it.
func (p *Clients) HoldForStop(on bool) { p.set(&p.forStop, on) }

func (p *Clients) set(reason *bool, on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if *reason != on {
		*reason = on
		p.update()
	}
}

// update reports the current state, and sets the timer for the end of the pause.
// REQUIRES: p.mu held.
func (p *Clients) update() {
	if p.timer != nil {
		p.timer.Stop()
		p.timer = nil
	}
	if left := time.Until(p.until); left > 0 {
		p.timer = time.AfterFunc(left, p.expired)
		p.OnChange(true, p.all)
		return
	}

	// Reads may run again even if a failover still holds writes. So all requests are retried, and
	// the writes among them come back.
	p.until, p.all = time.Time{}, false
	p.OnChange(p.held || p.forStop, false)
	p.waiting.retryAll()
}

func (p *Clients) expired() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.update()
}

// Postpone parks a request until the pause ends. It returns false if the pause has ended since the
// caller looked: the request must run now.
func (p *Clients) Postpone(r Request) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.held && !p.forStop && !time.Now().Before(p.until) {
		return false
	}
	p.waiting.add(r)
	return true
}

// Forget drops the waiting request of a connection that has closed.
func (p *Clients) Forget(client uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting.drop(client)
}
