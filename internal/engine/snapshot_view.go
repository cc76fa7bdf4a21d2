package engine

import (
	"errors"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Frozen is a database of one shard as it is at a cursor: its view shows exactly what the frames
// before the cursor produce. These frames may not be safe yet, so nothing of the view may leave
// before Close has returned nil. A Frozen belongs to one goroutine.
type Frozen struct {
	*state.View

	libs    *state.Libraries
	next    int
	cursor  log.Cursor
	release func() error

	consistency *consistency
	shard, db   int
}

// Check does what Views.Check does. Its error is a reply.
func (f *Frozen) Check() error { return misconf(f.consistency.check(f.shard, f.db, f.View)) }

// RebuildLibraries calls f with the effects that rebuild the libraries of functions, whatever the
// database is.
func (f *Frozen) RebuildLibraries(fn func(*effect.Effect) bool) bool {
	return f.libs.RebuildLibraries(fn)
}

// Cursor returns the cursor of the frozen state: the first frame that is not part of it.
func (f *Frozen) Cursor() log.Cursor { return f.cursor }

// NextDatabase returns the next database that has keys on the shard, or 0 if there is none.
func (f *Frozen) NextDatabase() int { return f.next }

// Close ends the view and returns when everything it showed is as safe as the policy promises. An
// error means that this will never happen.
func (f *Frozen) Close() error { return f.release() }

// errFlushed is the error of FEED.SCAN after a FLUSHALL in the same transaction: the present keys
// have no cursor yet.
var errFlushed = errors.New("ERR FEED.SCAN after FLUSHALL in the same transaction or script: the new generation has " +
	"not begun")

// Freeze freezes a database of a shard, in constant time under the shard's lock. c is the context
// if this happens within a transaction or a script. Then the locks are held already, and what the
// group has planned so far counts, as for FEED.TAIL.
func (e *Engine) Freeze(c *command.Ctx, db, shard int) (*Frozen, error) {
	if err := e.brokenErr(); err != nil {
		// The state may be ahead of the log until it is repaired.
		return nil, errors.New(Misconf(err))
	}

	sh := e.shards[shard]
	if c != nil && c.Flushed {
		return nil, errFlushed
	}
	if c != nil && c.Pending != nil {
		if e.markers.dropped.Load() {
			return nil, keyspaces.ErrCopying
		}
		f := sh.freeze(db, &e.consistency)
		f.cursor.Offset += c.Pending(shard)
		f.release = func() error {
			f.View.Close()
			// The reply of the group waits for the group itself and for an fsync.
			return misconf(e.Flush(shard))
		}
		return f, nil
	}

	var t Ticket
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if e.markers.dropped.Load() { // the keys are not those of the cursor
		return nil, keyspaces.ErrCopying
	}
	f := sh.freeze(db, &e.consistency)
	t.note(sh)
	f.release = func() error {
		sh.close(f.View)
		return misconf(e.Await(&t))
	}
	return f, nil
}

// Freeze does what Engine.Freeze did at the Reader's instant. The view stays open until the Reader
// closes. REQUIRES: the shard's lock is held, as it is within Run.
func (r *Reader) Freeze(db, shard int) (*Frozen, error) {
	if err := r.e.brokenErr(); err != nil {
		return nil, errors.New(Misconf(err))
	}

	then := &r.shards[shard]
	f := &Frozen{
		View: r.keyspace(shard, db).view, libs: then.libs, cursor: then.tail,
		consistency: &r.e.consistency, shard: shard, db: db,
	}
	f.release = func() error { return misconf(r.e.Flush(shard)) }
	for _, v := range then.views {
		if v.DB > db && v.Len() > 0 {
			f.next = v.DB
			break
		}
	}
	return f, nil
}

// freeze returns a database of the shard as it is now. REQUIRES: sh.mu held.
func (sh *shard) freeze(db int, c *consistency) *Frozen {
	f := &Frozen{
		View: sh.dbs.In(db).View(), libs: sh.dbs.First().Libraries(), cursor: sh.log().Tail(),
		consistency: c, shard: sh.id, db: db,
	}
	for next, ks := range sh.dbs.All() {
		if next > db && ks.Len() > 0 {
			f.next = next
			break
		}
	}
	return f
}

func misconf(err error) error {
	if err == nil || errors.Is(err, ErrSlotGone) {
		return err
	}
	return errors.New(Misconf(err))
}
