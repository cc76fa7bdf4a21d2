package engine

import (
	"slices"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/state"
)

// Views are all shards as they are at one instant between groups. They show exactly what the frames
// before the cursors produce. Views belong to one goroutine.
type Views struct {
	e       *Engine
	shards  []keyspaces.Views
	cursors []log.Cursor
	safe    Ticket
	now     int64
}

// FreezeAll freezes all shards, in constant time under their locks. The caller must close the
// result.
func (e *Engine) FreezeAll() (*Views, error) {
	e.lock(e.all())
	defer e.unlock(e.all())
	return e.freezeAllLocked()
}

// FreezeKeys is FreezeAll for a reader of only keys and deadlines: see state.View.DropValues.
func (e *Engine) FreezeKeys() (*Views, error) {
	e.lock(e.all())
	defer e.unlock(e.all())
	v, err := e.freezeAllLocked()
	if err != nil {
		return nil, err
	}
	for _, view := range slices.Concat(v.shards...) {
		view.DropValues()
	}
	return v, nil
}

// freezeAllLocked is FreezeAll. REQUIRES: all shard locks are held.
func (e *Engine) freezeAllLocked() (*Views, error) {
	if err := e.brokenErr(); err != nil {
		// The state may be ahead of the log until it is repaired.
		return nil, misconf(err)
	}
	if e.Copying() {
		return nil, keyspaces.ErrCopying
	}
	v := &Views{e: e, now: e.viewClock()}
	for _, sh := range e.shards {
		v.shards = append(v.shards, sh.dbs.View())
		v.cursors = append(v.cursors, sh.log().Tail())
		v.safe.note(sh)
	}
	return v, nil
}

// Now returns the time, in unix ms, by which a reply hides the keys whose TTL has passed.
func (v *Views) Now() int64 { return v.now }

// Cursors returns the cursor of each shard: the first frame that the views do not show. Read-only.
func (v *Views) Cursors() []log.Cursor { return v.cursors }

// Digest returns how many keys start with prefix, in all databases, and their digest. Keys past
// their deadline count until a frame deletes them. So at the same cursors all stores with this
// history have the same digest, whatever their clocks say.
func (v *Views) Digest(prefix []byte) (keys int, digest string) {
	var sum uint64
	for _, sh := range v.shards {
		n, d := sh.Digest(prefix)
		keys += n
		sum += d
	}
	return keys, command.FormatDigest(sum)
}

// Keys returns the number of keys in all databases.
func (v *Views) Keys() (n int) {
	for _, sh := range v.shards {
		n += sh.Keys()
	}
	return n
}

// Database returns the views of a database, in the order of the shards. Shards where it has no keys
// may be left out, but never for database 0. Each view belongs to one goroutine at a time.
func (v *Views) Database(db int) (list []*state.View) {
	for _, sh := range v.shards {
		for i := range sh {
			if sh[i].DB == db {
				list = append(list, sh[i].View)
			}
		}
	}
	return list
}

// Databases returns the numbers of the databases that have keys, and always 0.
func (v *Views) Databases() (list []int) {
	for _, sh := range v.shards {
		for i := range sh {
			list = append(list, sh[i].DB)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// Await returns when everything that the views show is as safe as the policy promises. An error
// means that this will never happen.
func (v *Views) Await() error { return misconf(v.e.Await(&v.safe)) }

// Close ends the views and returns when everything they showed is as safe as the policy promises.
// An error means that this will never happen.
func (v *Views) Close() error {
	var t Ticket
	v.Release(&t)
	return misconf(v.e.Await(&t))
}

// Release ends the views without waiting. It adds to t what must be safe before a reply that was
// read from them may leave.
func (v *Views) Release(t *Ticket) {
	for i, sh := range v.shards {
		v.e.shards[i].close(sh)
	}
	t.Merge(&v.safe)
}

// freezePoint is a point at which an Applier pauses for an instant.
type freezePoint struct {
	at   []log.Cursor
	then func(*Views, error)
}

// FreezeAt makes the Applier call then with the state at the cursors, before it applies any frame
// after them. Stops are reached in the order of the calls. then owns the views and must not block.
// REQUIRES: the cursors are a consistent point, and none is before the end of its log.
func (a *Applier) FreezeAt(at []log.Cursor, then func(*Views, error)) {
	a.freezePoints = append(a.freezePoints, freezePoint{at, then})
}

// Close calls then with err for each stop that was not reached. The Applier is of no use
// afterwards.
func (a *Applier) Close(err error) {
	for _, s := range a.freezePoints {
		s.then(nil, err)
	}
	a.freezePoints = nil
}

// atFreezePoint reports whether a shard has reached the next stop and must wait there for the
// others.
func (a *Applier) atFreezePoint(shard int) bool {
	return a.stopsAt(shard, a.e.shards[shard].log().Tail())
}

// stopsAt reports whether a shard must wait at the cursor c.
func (a *Applier) stopsAt(shard int, c log.Cursor) bool {
	return len(a.freezePoints) > 0 && c == a.freezePoints[0].at[shard]
}

// freeze serves the next stop if all shards have reached it, and reports whether it did.
func (a *Applier) freeze() bool {
	for i := range a.shards {
		if !a.atFreezePoint(i) {
			return false
		}
	}
	s := a.freezePoints[0]
	a.freezePoints = slices.Delete(a.freezePoints, 0, 1)
	if a.atOnce {
		s.then(a.e.freezeAllLocked())
	} else {
		s.then(a.e.FreezeAll())
	}
	return true
}
