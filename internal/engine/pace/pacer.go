package pace

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/spare"
)

const (
	// The next look comes before writers at fastestGrowth have used their credit, within these bounds.
	shortestLook  = 4 * time.Millisecond
	longestLook   = 100 * time.Millisecond
	fastestGrowth = 1000 // bytes in a microsecond

	// No write waits for a client that has taken nothing for doubtfulAfter. If the credit is used up,
	// it is disconnected after stalledAfter, or as soon as no memory is spare.
	doubtfulAfter = 200 * time.Millisecond
	stalledAfter  = time.Second

	// overdrawnPause is added to a writer's longest pause while it takes from the reserve.
	overdrawnPause = time.Second

	warnEvery = time.Minute
)

// Pacer watches the readers of one store. It paces nobody unless Run runs. It is safe for
// concurrent use.
type Pacer struct {
	measure func() []Shard
	logger  *slog.Logger
	changed chan struct{} // a reader has begun or ended

	mu      sync.Mutex
	readers []*Reader

	opens                 atomic.Pointer[chan struct{}] // nil unless writes wait; closed when they go on
	overdrawn             atomic.Bool                   // see balance.overdrawn
	waits, waited, needed atomic.Int64                  // see Status

	running  sync.Mutex // held by Run, which owns the rest
	lastLook time.Time
	warned   time.Time
	heldFrom int64 // waits when writes were last told to wait
	cause    cause
}

// cause says why writes wait, as of the last look.
type cause struct {
	what          string
	limit, needed int64
}

// New returns a pacer. measure returns the memory of each shard, and may take their locks.
func New(measure func() []Shard, logger *slog.Logger) *Pacer {
	return &Pacer{measure: measure, logger: logger, changed: make(chan struct{}, 1)}
}

// Status says what writes have waited since the start.
type Status struct {
	Waits  int64         // commands, and batches of a replica's link
	Waited time.Duration // the time in which any were waiting
	Needed int64         // the memory limit that would have avoided all waits, or 0 without any
}

// Status takes no lock.
func (p *Pacer) Status() Status {
	return Status{p.waits.Load(), time.Duration(p.waited.Load()), p.needed.Load()}
}

// Paces reports whether the views of a reader may keep more than is spare. The pacer can't look
// while a writer holds the shards' locks, so a writer should then take short steps.
func (p *Pacer) Paces() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.readers, func(r *Reader) bool { return !r.fits.Load() })
}

// CountWait counts a write that the host has postponed.
func (p *Pacer) CountWait() { p.waits.Add(1) }

// Pause returns when writes may go on, or after the longest wait. If such waits have not sufficed,
// it takes up to a second more. It is for a writer with a goroutine of its own.
//
// REQUIRES: no shard lock is held.
func (p *Pacer) Pause(longest time.Duration) {
	opens := p.opens.Load()
	if opens == nil {
		return
	}
	p.CountWait()
	wait := func(d time.Duration) {
		select {
		case <-*opens:
		case <-time.After(d):
		}
	}
	wait(longest)
	if p.overdrawn.Load() {
		wait(overdrawnPause)
	}
}

// Host is what Run needs of a server.
type Host struct {
	Read func() spare.Reading
	// HoldWrites is called when writes must begin to wait, and when they may go on.
	HoldWrites func(hold bool)
}

// Run paces the writers until ctx ends. It sleeps while there is no reader.
func (p *Pacer) Run(ctx context.Context, h Host) {
	p.running.Lock()
	defer p.running.Unlock()
	defer p.hold(h, false)
	for {
		var due <-chan time.Time
		if next := p.look(h, time.Now()); next > 0 {
			due = time.After(next)
		}
		select {
		case <-ctx.Done():
			return
		case <-p.changed:
		case <-due:
		}
	}
}

func (p *Pacer) wake() {
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

// look decides whether writes wait. It returns the time until the next look, or 0 without readers.
func (p *Pacer) look(h Host, now time.Time) time.Duration {
	p.mu.Lock()
	readers := slices.Clone(p.readers)
	p.mu.Unlock()
	p.report(now)
	if len(readers) == 0 {
		p.hold(h, false)
		return 0
	}

	shards, m := p.measure(), h.Read()
	credit, overdrawn := int64(math.MaxInt64), false
	p.cause = cause{limit: m.Limit}
	for _, r := range readers {
		b := r.settle(shards, m)
		credit = min(credit, b.credit)
		if p.awaits(r, b, m, now) {
			p.cause.what, p.cause.needed = r.job.What, max(p.cause.needed, b.needed)
			overdrawn = overdrawn || b.overdrawn(m)
		}
	}
	p.overdrawn.Store(overdrawn)
	p.hold(h, p.cause.needed > 0)
	return max(time.Duration(min(credit/fastestGrowth, longestLook.Microseconds()))*time.Microsecond, shortestLook)
}

// awaits reports whether writes must wait for a reader. It first tries the other remedies.
func (p *Pacer) awaits(r *Reader, b balance, m spare.Reading, now time.Time) bool {
	if b.low {
		r.hurried.Store(true)
	}

	// A snapshot that was given up keeps its views until it notices, which a slow disk can delay.
	if b.credit >= 0 || (r.GivenUp() && !r.job.Optional) {
		return false
	}

	if stalled := r.stalled(now); stalled >= doubtfulAfter {
		if stalled >= stalledAfter || m.Spare < 0 {
			p.logger.Warn("memory is short: disconnecting a client that has stopped reading its copy of the keys",
				"client", r.job.Client, "limit_mb", m.Limit>>20)
			r.givenUp.Store(true)
			r.job.Disconnect()
		}
		return false
	}

	if r.job.Optional && b.overdrawn(m) {
		r.givenUp.Store(true)
	}
	return true
}

// hold makes writes wait, or lets them go on.
func (p *Pacer) hold(h Host, hold bool) {
	switch opens := p.opens.Load(); {
	case hold && opens == nil:
		p.heldFrom = p.waits.Load()
		p.opens.Store(new(make(chan struct{})))
		h.HoldWrites(true)
	case !hold && opens != nil:
		p.opens.Store(nil)
		close(*opens)
		h.HoldWrites(false)
	}
}

// report counts and logs the wait since the last look, if any write has come to wait.
func (p *Pacer) report(now time.Time) {
	since := now.Sub(p.lastLook)
	p.lastLook = now
	if p.opens.Load() == nil || p.waits.Load() == p.heldFrom {
		return
	}
	neededMB := p.cause.needed>>20 + 1
	p.needed.Store(max(p.needed.Load(), neededMB<<20))
	p.waited.Add(int64(since))
	if now.Sub(p.warned) >= warnEvery {
		p.warned = now
		p.logger.Warn("memory is short: writes wait until more keys are saved or sent. A higher memory limit avoids that",
			"for", p.cause.what, "limit_mb", p.cause.limit>>20, "needed_mb", neededMB)
	}
}
