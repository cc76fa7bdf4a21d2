package relay

import (
	"cmp"
	"time"
)

const (
	// slowCommit is the time above which a commit is not made larger. It would gain little, and come
	// near the timeouts of the sinks.
	slowCommit = 5 * time.Second
	// maxPatience is the most commits that must succeed before a larger one is tried.
	maxPatience = 64
)

// commitSize limits the events of a commit. A failure does not say whether the commit was too
// large, as for a timeout. So each failure halves the limit, and successes double it again. That
// also isolates an event at which the sink fails. The zero value has no limit.
type commitSize struct {
	limit    int
	grown    bool // no commit has succeeded since the limit was doubled
	patience int  // how many full commits must succeed before the limit is doubled
	streak   int  // how many have
}

// most returns the limit.
func (c *commitSize) most() int { return cmp.Or(c.limit, batchEvents) }

// failed records that a commit of n events has failed for a reason that may pass.
func (c *commitSize) failed(n int) {
	if n == 0 {
		return
	}

	// A sink that fails at each doubling has a fixed limit, and is tried less and less often.
	if c.grown {
		c.patience = min(8*max(c.patience, 1), maxPatience)
	}
	c.limit, c.grown, c.streak = max(n/2, 1), false, 0
}

// succeeded records a commit of n events. Only a full commit tells something about the limit.
func (c *commitSize) succeeded(n int, took time.Duration) {
	if n < c.most() {
		return
	}
	if c.grown {
		c.grown, c.patience = false, 0
	}
	if c.streak++; c.streak >= c.patience && took < slowCommit && c.most() < batchEvents {
		c.limit, c.grown, c.streak = min(2*c.limit, batchEvents), true, 0
	}
}
