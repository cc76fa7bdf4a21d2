package upkeep

import (
	"sync"

	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/log"
)

// repairs has the cursors from which running undos and restores need the history. It is safe for
// concurrent use.
type repairs struct {
	mu   sync.Mutex
	from map[*[]log.Cursor]bool
}

func (r *repairs) set(from *[]log.Cursor, running bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.from == nil {
		r.from = map[*[]log.Cursor]bool{}
	}
	if r.from[from] = true; !running {
		delete(r.from, from)
	}
}

func (r *repairs) holds(sets retention.Sets) (holds []retention.Hold) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for from := range r.from {
		holds = append(holds, retention.HoldRepair(sets, *from))
	}
	return holds
}

// HoldForRepair is HoldForAudit for an undo or a restore, until end is called. With nil cursors it
// keeps all of the history. It also holds the history of a store in memory.
func (pr *Pruner) HoldForRepair(from []log.Cursor) (end func()) {
	set := func(running bool) {
		pr.pruning.Lock() // an older plan must not move the pin afterwards
		defer pr.pruning.Unlock()
		pr.repairs.set(&from, running)
		pr.pinWindow()
	}
	set(true)
	return func() { set(false) }
}
