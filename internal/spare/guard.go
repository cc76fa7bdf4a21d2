package spare

import (
	"context"
	"sync"
	"time"
)

// A guard reads again before a load at fastestGrowth has taken what is spare, within these bounds.
// In the shortest time a load grows by less than lastMargin.
const (
	guardSoonest  = time.Millisecond
	guardEvery    = 10 * time.Millisecond
	fastestGrowth = 2 // bytes in a nanosecond
)

// Guard runs a load that can't report its growth to a Gauge, such as an import of commands and
// scripts. When no memory is spare it ends the load's context. If the load then fails, Guard
// returns a *ShortError instead of its error. The first megabytes are never refused.
//
// The load should call Err of its context often. That call takes a reading when one is due, so the
// load can't run ahead of the readings on a busy machine.
func Guard(ctx context.Context, read func() Reading, load func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g := &guard{Context: ctx, cancel: cancel, read: read, before: read()}
	ended := make(chan error)
	go func() { ended <- load(g) }()

	tick := time.NewTicker(guardEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			g.look()
		case err := <-ended:
			g.mu.Lock()
			defer g.mu.Unlock()
			if err != nil && g.short != nil { // a load that was nearly done may succeed all the same
				return g.short
			}
			return err
		}
	}
}

// guard is the context of a guarded load.
type guard struct {
	context.Context

	cancel context.CancelFunc
	read   func() Reading
	before Reading

	mu    sync.Mutex // holds the load up during a reading
	due   time.Time
	short *ShortError
}

func (g *guard) Err() error {
	g.look()
	return g.Context.Err()
}

// look takes a reading if one is due, and ends the context if no memory is spare.
func (g *guard) look() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.short != nil || time.Until(g.due) > 0 {
		return
	}
	now := g.read()
	if now.Spare < 0 && g.before.Spare-now.Spare >= smallBytes {
		if now = afterRelief(g.read); now.Spare < 0 {
			g.short = &ShortError{Limit: now.Limit, Bytes: -now.Spare}
			g.cancel()
		}
	}
	g.due = time.Now().Add(min(max(time.Duration(now.Spare/fastestGrowth), guardSoonest), guardEvery))
}
