package undo

import (
	"cmp"
	"context"
	"slices"

	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/state"
)

// undoInRoom runs the undo within maxmemory, and adds to the result what was evicted for it.
func (r *run) undoInRoom(ctx context.Context) error {
	r.room = r.NewRoom(r.req.Evict, cmp.Or(r.req.Count, DefaultCount), r.ticket)
	err := r.Memory.Run(ctx, spare.Undo, r.undo)
	if !r.req.Evict {
		return err
	}
	err = r.room.Close(ctx, past.Own{Wrote: func(f *log.Frame) bool { return undoOf(f) == r.result.ID }}, err)
	if r.result.Evict = true; err == nil {
		r.result.Evicted, r.result.Evictions = r.room.Evicted, r.room.Evictions
	}
	return err
}

// replacedBy returns the memory of a key that the undo changes, if the policy may evict that key.
func (r *run) replacedBy(k *keyPlan) int64 {
	found := k.Found()
	if !found.Exists || !k.ChangesKey() || !r.room.MayEvict(found.TTL() != state.NoDeadline) {
		return 0
	}
	return found.Keyspace.UsedBy(found.Entry)
}

// noteEvicted tells the room of a key that the undo leaves out because it was evicted before its
// turn. The log shows only those that were evicted after it.
func (r *run) noteEvicted(k *keyPlan) {
	if !r.req.Evict || k.ChangesKey() {
		return
	}
	for i := range slices.Backward(k.Changes) {
		if c := &k.Changes[i]; c.Role == rules.Eviction {
			r.room.NoteEvicted(k.d.number, k.key, c.TimeMS)
			return
		}
	}
}
