// Package cadence makes periodic work of different goroutines happen at the same instants.
//
// Waking an idle process costs far more than a periodic check does: the Go runtime wakes several
// threads each time. So all such checks wait for a multiple of their period on the system's clock.
// Periods that divide each other then share their wake-ups.
package cadence

import (
	"context"
	"sync"
	"time"
)

// Until returns the time until the next multiple of period. A multiple that is only a moment away
// is left out, because the caller may have been woken for that one just now.
func Until(period time.Duration) time.Duration { return until(time.Now(), period) }

func until(now time.Time, period time.Duration) time.Duration {
	if period <= 0 {
		return 0
	}
	wait := period - time.Duration(now.UnixNano())%period
	if wait < period/50 {
		wait += period
	}
	return wait
}

// After is time.After for the next multiple of period.
func After(period time.Duration) <-chan time.Time { return time.After(Until(period)) }

// Every calls work on a goroutine at the multiples of period. stop ends the context of work, and
// waits for the goroutine.
func Every(period time.Duration, work func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-After(period):
				work(ctx)
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
