package past

import (
	"context"
	"fmt"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/history"
)

const (
	// reachPatience is how long a replica waits to reach a time. An idle primary tells its replicas
	// the time at least once a second.
	reachPatience = 3 * time.Second
	reachPoll     = 10 * time.Millisecond
)

// AwaitTimes returns when the store has all changes up to those points that are times. On a replica
// that takes a moment, and fails if it is cut off: the answer would be another one later.
func (p *Past) AwaitTimes(ctx context.Context, points ...history.Point) error {
	end := time.Now().Add(reachPatience)
	for _, point := range points {
		ms, isTime := point.Time()
		for isTime && p.Engine.ReachedMS() <= ms {
			if time.Now().After(end) {
				return fmt.Errorf("TRYAGAIN this replica has not reached %s: it has its primary's changes before %s. "+
					"Ask the primary, or name an earlier time", history.FormatMS(ms), history.FormatMS(p.Engine.ReachedMS()))
			}
			if retry.Sleep(ctx, reachPoll) != nil {
				return context.Cause(ctx)
			}
		}
	}
	return nil
}
