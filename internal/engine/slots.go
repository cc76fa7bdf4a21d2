package engine

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// markers shows the newest marker to those who hold no lock. It changes only while all shard locks
// are held.
type markers struct {
	newest atomic.Pointer[slot.Marker]
	// limit is the newest marker, unless the store serves every slot. So a store with all slots
	// computes no slot for its commands.
	limit atomic.Pointer[slot.Marker]
	// copying says that the log ends between the marks of a full copy.
	copying atomic.Bool
	// dropped says that the keyspaces are empty whatever the log has, and implies copying: see
	// dropKeys.
	dropped atomic.Bool
	counted atomic.Bool // see CountSlots

	mu      sync.Mutex
	changed chan struct{} // nil if nobody has asked
}

// set makes m the newest marker. m may be nil.
func (x *markers) set(m *slot.Marker) {
	if m == x.newest.Load() {
		return
	}
	if m != nil && !m.Moving() && m.Owned.Len() == slot.Count {
		x.limit.Store(nil)
	} else {
		x.limit.Store(m)
	}
	x.newest.Store(m)

	x.mu.Lock()
	defer x.mu.Unlock()
	if x.changed != nil {
		close(x.changed)
		x.changed = nil
	}
}

// Marker returns the newest marker in the log, or nil if there is none. The marker may not be
// committed yet. Marker takes no lock.
func (e *Engine) Marker() *slot.Marker { return e.markers.newest.Load() }

// MarkerChanged returns a channel that is closed when Marker next changes, also by a rewind or a
// full copy. Call MarkerChanged before Marker, so that no change is missed.
func (e *Engine) MarkerChanged() <-chan struct{} {
	x := &e.markers
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.changed == nil {
		x.changed = make(chan struct{})
	}
	return x.changed
}

// Marked describes a marker that Mark has logged.
type Marked struct {
	Marker  *slot.Marker // as Engine.Marker has returned it
	TimeMS  int64        // of the marker's frames
	Cursors []log.Cursor // of each shard, right after the marker
}

// Mark logs a marker on all shards, and returns when it is safe: committed in a replica group, and
// as durable as appendfsync promises. Its time is later than afterMS and than the marker before.
// No later frame is older than the marker.
//
// next makes the marker from the newest one, which may be nil. It is called with all shard locks
// held, and must not use the engine. If it returns an error or no marker, nothing is logged. After
// an error that matches ErrUncommitted the marker is in this node's log, and may survive.
func (e *Engine) Mark(next func(now *slot.Marker, timeMS int64) (*slot.Marker, error), afterMS int64) (Marked, error) {
	var t Ticket
	marked, err := e.mark(next, afterMS, &t)
	if err != nil {
		return Marked{}, err
	}
	return marked, e.Await(&t)
}

// mark is Mark without the wait: t has what to wait for.
func (e *Engine) mark(next func(*slot.Marker, int64) (*slot.Marker, error), afterMS int64, t *Ticket) (Marked, error) {
	e.lock(e.all())
	now := e.now()
	defer e.finish(e.all(), now)
	if e.isReplica.Load() {
		return Marked{}, ErrReplica
	}

	// No frame is older than the one before it, and all frames of a marker have one time.
	at := max(now, afterMS+1)
	for _, sh := range e.shards {
		at = max(at, sh.markedMS+1, sh.log().NewestMS())
	}

	m, err := next(e.Marker(), at)
	if err != nil {
		return Marked{}, err
	}
	if m != nil {
		if err := e.commitMarker(m, at, t); err != nil {
			return Marked{}, err
		}
	}
	e.noteRead(e.all(), t)
	return Marked{Marker: e.Marker(), TimeMS: at, Cursors: e.LogTails()}, nil
}

// commitMarker logs and folds m with the given time. A marker may use the disk's reserve, because
// the end of a move frees space. REQUIRES: all shard locks are held.
func (e *Engine) commitMarker(m *slot.Marker, timeMS int64, t *Ticket) error {
	var id string
	if e.RecordsCommands() {
		id = slot.GroupID(e.Seed())
	}
	planned := []command.Planned{{Shard: command.AllShards, Effect: effect.OfMarker(m.Logged(timeMS, id))}}
	_, size := e.extent(planned)
	if _, err := planned[0].Effect.Marker(); err != nil {
		return err
	}
	if err := errors.Join(e.room(e.all(), size), e.Dir().AllowMarkers()); err != nil {
		return err
	}
	e.appendGroup(planned, e.all(), origin{now: timeMS, cause: log.ByClient}, true, nil)
	e.noteWrite(e.all(), t)
	return nil
}

// showMarker passes on the marker of the shard's keyspaces. REQUIRES: all shard locks are held.
func (sh *shard) showMarker() {
	m := sh.dbs.First().Marker()
	if sh.markedMS = 0; m != nil {
		sh.markedMS = m.TimeMS
	}
	if sh.id == 0 {
		sh.markers.set(m)
	}
}

// marked is called when the shard has folded a marker. REQUIRES: all shard locks are held.
func (sh *shard) marked() {
	sh.showMarker()
	m := sh.dbs.First().Marker()
	if m.Event != slot.Ceded && m.Event != slot.Acquired {
		return
	}

	// The other group may have changed the keys of these slots, or may do so from now on.
	for key, list := range sh.watched {
		if m.Slots.HasKey([]byte(key.key)) {
			list.markDirty(false)
		}
	}
	for key, q := range sh.waits.queues {
		if m.Slots.HasKey([]byte(key.key)) {
			sh.markReady(q)
		}
	}
}
