package activity

import (
	"bytes"

	"github.com/kevydb/kevy/internal/base/keyshape"
	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/internal/engine/summary"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// change is what one frame has done to one key, or to whole databases.
type change struct {
	ms      int64
	cause   log.FrameCause
	command log.Command
	op      effect.Op
	db      int // or history.AllDatabases
	by      history.Sender

	key, shape []byte // valid only during the visit; of a sum, key is what all keys begin with
	// changes is 0 if only the time counts, as with the second shard's frame of a flush.
	changes, weight int64
	renews          bool    // it moves a TTL later
	grouped         bool    // it is not all of its command, transaction or script
	txn             groupID // of a grouped change

	event  Reason     // "" for an ordinary change
	copyID uint64     // the same for all changes of one full copy
	copied *harm.Copy // of an end mark

	// A sum stands for all changes in a row of a summary, from the time ms on. Otherwise row is nil.
	slice *summary.Slice
	row   *summary.Row
}

// groupID names a command, transaction or script: by its id if it has several shards, and otherwise
// by its place.
type groupID struct {
	txn   uint64
	shard int
	start log.Cursor
}

// source calls visit with the changes of a span, in any order. It may pass a sum in place of
// changes, unless needsFrames is true of that sum.
type source func(s span, needsFrames func(sum *change) bool, visit func(*change)) error

var anyShape = []byte(keyshape.Any)

// logReader is the source that reads the log. It leaves out what the query does not cover.
type logReader struct {
	*Query
	history *history.History

	shard      int
	copyID     uint64 // of the full copy that has begun in this shard; 0 if none has
	change     change
	key, shape []byte // memory for those of change
	effect     effect.Effect
}

func (r *logReader) read(s span, needsFrames func(*change) bool, visit func(*change)) error {
	q := r.query(needsFrames, visit)
	q.Meter = r.Meter
	r.Meter.Begin("reading", r.history.FramesAround(s.first, s.last))
	for shard := range r.history.Shards() {
		r.shard, r.copyID = shard, 0
		err := r.history.ScanTimes(shard, s.first, s.last, q, func(f *log.Frame) error { return r.frame(f, visit) })
		if err != nil {
			return err
		}
	}
	return nil
}

// frame calls visit with the changes of a frame.
func (r *logReader) frame(f *log.Frame, visit func(*change)) error {
	// An undo must span both marks of a copy, because a time between them means the state before.
	if mark := f.CopyMark(); mark != log.NoCopyMark {
		if r.copyID == 0 && mark == log.CopyBegins {
			r.copyID = max(f.Txn, 1)
			if r.history.Shards() == 1 { // its groups need no ids
				r.copyID = uint64(f.TimeMS)
			}
		}
		c := r.describe(f, history.SenderOf(f))
		c.changes, c.weight = 0, 0
		c.copied = harm.CopyIn(f.Undo)
		visit(c)
		if mark == log.CopyEnds {
			r.copyID = 0
		}
		return nil
	}
	if f.Cause == log.ByMove || f.Op.Keys() == effect.Keyless || !r.maySee(f) {
		return nil
	}

	c := r.describe(f, history.SenderOf(f))
	c.grouped = !f.GroupFirst || !f.GroupLast || f.Continues || (c.event == "" && (!f.Single || f.Txn != 0))
	if c.txn.txn = f.Txn; c.grouped && f.Txn == 0 {
		c.txn = groupID{shard: r.shard, start: log.Cursor{Generation: f.Cursor.Generation, Offset: f.Group}}
	}
	byShape := c.shape == nil
	if byShape && r.OnlyEvents {
		return nil
	}

	visitKey := func(key []byte, weight int64) {
		if !bytes.HasPrefix(key, r.Prefix) {
			return
		}
		if byShape {
			r.shape = keyshape.Append(r.shape[:0], key)
			c.key, c.shape = key, r.shape
		}
		c.weight = weight
		visit(c)
	}
	switch {
	case f.Single:
		visitKey(f.Key, harm.Weight(f))
	case f.Op.Keys() == effect.NoKeys:
		if r.shard > 0 {
			c.changes, c.weight = 0, 0
		}
		visit(c)
	default:
		if err := f.Effect(&r.effect); err != nil {
			return err
		}

		// MaySee removes the keys that the viewer may not read. The note then counts other keys.
		note, keys := f.Undo, r.effect.NumKeys()
		if r.Viewer.MaySee(f, &r.effect); r.effect.NumKeys() < keys {
			note = nil
		}
		harm.EachKey(&r.effect, note, visitKey)
	}
	return nil
}

func (r *logReader) maySee(f *log.Frame) bool {
	mayUseDB := r.MayUseDB == nil || f.Op == effect.FlushAll || r.MayUseDB(int(f.DB))
	return mayUseDB && r.Viewer.MaySee(f, &r.effect)
}

// describe returns what all changes of a frame have in common. The shape is nil if it depends on
// the key.
func (r *logReader) describe(f *log.Frame, by history.Sender) *change {
	c := &r.change
	*c = change{ms: f.TimeMS, cause: f.Cause, command: f.Command, op: f.Op, db: int(f.DB), by: by, changes: 1, weight: 1}
	c.renews = harm.TagOf(f.Undo) == harm.Renewed
	if c.command == log.NoCommand && (f.Cause == log.ByClient || f.Cause == log.ByScript) {
		c.command = log.CommandNamed(f.Op.String()) // an older format has only the effect
	}

	switch {
	case harm.TagOf(f.Undo) == harm.Expired:
		c.cause, c.command = log.ByExpiry, log.NoCommand
		return c
	case f.Cause == log.ByCopy:
		c.event, c.copyID = Copy, r.copyID
		c.command = log.NoCommand
	case f.Cause == log.ByEviction:
		c.event, c.by = Evictions, history.Sender{}
	case f.Cause == log.ByRestore:
		// An undo is one row, whatever keys it has changed.
	case f.Op == effect.SwapDB:
		c.event = Swap
	case f.Op.Keys() == effect.NoKeys:
		c.event = Flush
	default:
		return c
	}
	c.shape = anyShape
	if c.command != flushDB {
		c.db = history.AllDatabases
	}
	return c
}

var (
	flushDB = log.CommandNamed("FLUSHDB")
	del     = log.CommandNamed("DEL")
	expire  = log.CommandNamed("EXPIRE")
	mset    = log.CommandNamed("MSET")
)
