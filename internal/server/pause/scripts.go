package pause

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Scripts is the gate that a script closes before it takes the locks of all shards. It is safe for
// concurrent use.
//
// A script may hold these locks for ever. The loops must not wait for them, because they have to
// serve SCRIPT KILL. So a script first closes the gate, and waits until no loop is inside a
// command. Then it takes the locks. While the gate is closed, a loop runs only commands that take
// no shard lock, and postpones the others.
//
// A loop calls Loop.Enter before it looks at the gate, and a script closes the gate before it looks
// at the loops. So at least one of the two sees the other.
type Scripts struct {
	// OnChange reports that the gate closes or opens. It is called under the lock, so its calls are
	// in order. It must be set before the first use.
	OnChange func(closed bool)

	mu      sync.Mutex
	holders int     // scripts that run or are about to run
	loops   []*Loop // replaced and never changed, so Begin reads it without the lock
	waiting queue
	timer   *time.Timer // retries the waiting requests when the script becomes busy
}

// Loop records whether an event loop is inside a command that may take shard locks.
type Loop struct{ inside atomic.Bool }

// Enter says that the loop begins to run commands.
func (l *Loop) Enter() { l.inside.Store(true) }

// Leave undoes Enter.
func (l *Loop) Leave() { l.inside.Store(false) }

// await waits until the loop is not inside a command, or until end unless that is zero. The wait
// usually takes microseconds, so await spins at first. It polls because a wake-up would cost the
// loop more than Leave's one store.
func (l *Loop) await(end time.Time) {
	for i := 0; l.inside.Load() && (end.IsZero() || time.Now().Before(end)); i++ {
		if i < 200 {
			runtime.Gosched()
		} else {
			time.Sleep(20 * time.Microsecond)
		}
	}
}

// AddLoop makes scripts wait for a loop. It must be called before the loop's first Enter.
func (g *Scripts) AddLoop(l *Loop) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.loops = append(slices.Clip(g.loops), l)
}

// RemoveLoop undoes AddLoop.
func (g *Scripts) RemoveLoop(l *Loop) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.loops = slices.DeleteFunc(slices.Clone(g.loops), func(o *Loop) bool { return o == l })
}

// Begin closes the gate. After it returns, no loop takes a shard lock until End is called. If
// another script has closed the gate already, Begin first calls giveWay, which may be nil. The
// caller can then leave its loop, because the other script may hold the locks for a long time.
func (g *Scripts) Begin(giveWay func()) {
	loops, others := g.close()
	if others && giveWay != nil {
		giveWay()
	}
	for _, l := range loops {
		l.await(time.Time{})
	}
}

// BeginWithin is Begin, but waits for the loops no longer than limit. So a loop may still take a
// shard lock afterwards, and the caller must not hold the locks for long.
func (g *Scripts) BeginWithin(limit time.Duration) {
	loops, _ := g.close()
	awaitAll(loops, limit)
}

// LetPass waits until each loop has ended the commands that it is running, but no longer than
// limit. It does not close the gate. Work that locks shards again and again calls it in between.
// Otherwise a loop would wait once for each of its commands.
func (g *Scripts) LetPass(limit time.Duration) {
	g.mu.Lock()
	loops := g.loops
	g.mu.Unlock()
	awaitAll(loops, limit)
}

func awaitAll(loops []*Loop, limit time.Duration) {
	end := time.Now().Add(limit)
	for _, l := range loops {
		l.await(end)
	}
}

// close closes the gate. It returns the loops that may still be inside a command, and whether the
// gate was closed already.
func (g *Scripts) close() (loops []*Loop, others bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.holders++
	if others = g.holders > 1; !others {
		g.OnChange(true)
	}
	return g.loops, others
}

// End opens the gate if no other script runs.
func (g *Scripts) End() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.holders--
	if g.holders == 0 {
		g.OnChange(false)
		g.retry()
	}
}

// retry lets the waiting requests try again. REQUIRES: g.mu held.
func (g *Scripts) retry() {
	if g.timer != nil {
		g.timer.Stop()
		g.timer = nil
	}
	g.waiting.retryAll()
}

// Postpone parks a request until the gate opens. With busyIn above 0, the waiting requests are also
// retried after that time, so that the server can refuse them with BUSY. Postpone returns false if
// the gate has opened since the caller looked: the request must run now.
func (g *Scripts) Postpone(r Request, busyIn time.Duration) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.holders == 0 {
		return false
	}
	g.waiting.add(r)

	// The script becomes busy at the same moment for all requests, so one timer serves them all.
	if g.timer == nil && busyIn > 0 {
		g.timer = time.AfterFunc(busyIn, func() {
			g.mu.Lock()
			defer g.mu.Unlock()
			g.retry()
		})
	}
	return true
}

// Forget drops the waiting request of a connection that has closed.
func (g *Scripts) Forget(client uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting.drop(client)
}
