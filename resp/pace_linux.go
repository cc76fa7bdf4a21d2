package resp

import (
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// Times in nanoseconds.
const (
	longPause       = int64(7 * time.Millisecond)  // a loop that has waited so long is lightly loaded
	pauseHorizon    = int64(25 * time.Millisecond) // the usual pause is averaged over about this time
	localYieldEvery = int64(time.Millisecond)

	// How often a loop yields to all goroutines, without and with a P that no loop needs.
	yieldEvery     = int64(7 * time.Millisecond)
	rareYieldEvery = int64(50 * time.Millisecond)
)

// anchorWaitMS is the longest wait of the anchor. It is shorter than longPause, so the anchor's own
// timeouts don't count as traffic.
const anchorWaitMS = 6

// pace decides how a loop yields and waits, so that the runtime's monitor (sysmon) stays calm.
//
// A calm monitor looks at the Ps every 10 ms. It looks every 20 µs after it has taken a P from a
// system call, and after all Ps were idle. That can cost more than a light load's requests. So:
//
//   - A loop with frequent turns keeps its P while it waits. It yields often, because the monitor
//     takes the P from a goroutine that has had it for 10 ms.
//   - A loop with long pauses gives its P back before it waits.
//   - If each loop has long pauses but the server has none, one loop is the anchor. It keeps its P,
//     and wakes in time to yield.
type pace struct {
	all    *sharedPace
	spareP bool // there are more Ps than loops
	anchor bool
	pause  int64 // the usual time between two turns; each one is weighted by its length

	// Unix nanoseconds.
	now            int64 // when the turn began
	yielded        int64
	yieldedLocally int64
}

// sharedPace is what the loops know of each other. Busy loops don't write it.
type sharedPace struct {
	pauseEnded atomic.Int64 // when a loop has last ended a long pause
	anchored   atomic.Bool
}

// beginTurn notes that a wait has ended.
func (p *pace) beginTurn(now int64) {
	pause := min(now-p.now, pauseHorizon)
	p.now = now
	if pause < 0 { // the clock was set back
		p.yielded, p.yieldedLocally = 0, 0
		p.all.pauseEnded.Store(0)
		return
	}
	p.pause += (pause - p.pause) * pause / pauseHorizon

	// Long pauses that end close together are those of several loops.
	switch {
	case pause > longPause:
		if now-p.all.pauseEnded.Swap(now) < longPause && p.spareP && p.all.anchored.CompareAndSwap(false, true) {
			p.anchor = true
		}
	case p.anchor && now-p.all.pauseEnded.Load() > 2*longPause:
		p.anchor, p.pause = false, pauseHorizon
		p.all.anchored.Store(false)
	}
}

// quiet reports whether the loop gives its P back for the next wait.
func (p *pace) quiet() bool { return p.pause > longPause && !p.anchor }

// yield lets other goroutines run, if that is due. Gosched wakes another thread, so it is rare
// while a spare P can run them.
func (p *pace) yield() {
	switch since := p.now - p.yielded; {
	case p.quiet():
	case since > rareYieldEvery, since > yieldEvery && !p.spareP:
		p.yielded, p.yieldedLocally = p.now, p.now
		runtime.Gosched()
	case p.spareP && p.now-p.yieldedLocally > localYieldEvery:
		p.yieldedLocally = p.now
		goyield()
	}
}

// wait is epollWait, but may return early without events.
func (p *pace) wait(ep int, events []unix.EpollEvent, timeout int) int {
	switch {
	case p.anchor:
		return epollWait(ep, events, anchorWaitMS)
	case p.quiet():
		return epollSleep(ep, events, timeout)
	}
	return epollWait(ep, events, timeout)
}
