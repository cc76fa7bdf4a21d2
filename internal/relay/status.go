package relay

import (
	"sync"
	"time"

	"github.com/kevydb/kevy/log"
)

// Status says how far a relay is. The counters begin at the start of the process.
type Status struct {
	// Cursors has for each shard the cursor up to which the sink has everything. It is nil until
	// the relay knows its position. The slice is never changed.
	Cursors []log.Cursor
	// Groups takes the place of Cursors in a cluster. It has the groups that have slots.
	Groups map[string][]log.Cursor

	Copying    bool
	CopiedKeys uint64 // by the current copy, or the last one; it survives a restart

	LastCommit time.Time // zero before the first; an idle relay commits every few seconds
	Failure    error     // why the relay is waiting for the server or the sink; nil if it is not
	Hazard     error     // why the sink may lack data that was committed; see sink.Inspector

	Events, Commits, Retries, Rejections, Copies, Gaps, Rollbacks uint64
}

// tracker holds the status of a relay.
type tracker struct {
	mu     sync.Mutex
	status Status
}

// Status returns the status. Any goroutine may call it.
func (t *tracker) Status() Status {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.status
}

func (t *tracker) update(change func(s *Status)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change(&t.status)
}
