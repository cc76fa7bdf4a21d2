package spare

import (
	"context"
	"time"
)

// guardEvery is short enough that a load grows by less than lastMargin meanwhile.
const guardEvery = 10 * time.Millisecond

// Guard runs a load that can't report its growth to a Gauge, such as an import of commands and
// scripts. When no memory is spare it ends the load's context. If the load then fails, Guard
// returns a *ShortError instead of its error. The first megabytes are never refused.
func Guard(ctx context.Context, read func() Reading, load func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	before := read()
	ended := make(chan error)
	go func() { ended <- load(ctx) }()

	tick := time.NewTicker(guardEvery)
	defer tick.Stop()
	for {
		select {
		case err := <-ended:
			return err
		case <-tick.C:
		}
		if now := read(); now.Spare >= 0 || before.Spare-now.Spare < smallBytes {
			continue
		}
		if now := afterRelief(read); now.Spare < 0 {
			cancel()
			if <-ended == nil { // it was nearly done
				return nil
			}
			return &ShortError{Limit: now.Limit, Bytes: -now.Spare}
		}
	}
}
