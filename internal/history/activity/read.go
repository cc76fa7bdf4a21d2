package activity

import (
	"bytes"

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
	db      int    // or history.AllDatabases
	prefix  []byte // valid only during the visit
	by      history.Sender

	event     Reason // "" for an ordinary change
	copyID    uint64 // the same for all changes of one full copy
	deletes   bool   // it deletes a key
	uncounted bool   // only its time counts, as with the second shard's frame of a flush

	// A sum stands for all changes in a row of a summary, from the time ms on. Otherwise row is nil.
	slice *summary.Slice
	row   *summary.Row
}

// source calls visit with the changes of a span, in any order.
type source func(s span, visit func(*change)) error

var anyPrefix = []byte(AnyPrefix)

// logReader is the source that reads the log. It leaves out what the query does not cover.
type logReader struct {
	*Query
	history     *history.History
	needsFrames func(sum *change) bool

	shard  int
	copyID uint64 // of the full copy that has begun in this shard; 0 if none has
	change change
	prefix []byte
	effect effect.Effect
}

func (r *logReader) read(s span, visit func(*change)) error {
	q := r.query(visit)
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
		c.uncounted = true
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
	byPrefix := c.prefix == nil
	visitKey := func(key []byte) {
		if !bytes.HasPrefix(key, r.Prefix) {
			return
		}
		if byPrefix {
			c.prefix = summary.FirstPart(key)
		}
		visit(c)
	}
	switch {
	case f.Single:
		visitKey(f.Key)
	case f.Op.Keys() == effect.NoKeys:
		c.uncounted = r.shard > 0
		visit(c)
	default:
		if err := f.Effect(&r.effect); err != nil {
			return err
		}
		r.Viewer.MaySee(f, &r.effect) // removes the keys that the viewer may not read
		r.effect.EachKey(visitKey)
	}
	return nil
}

func (r *logReader) maySee(f *log.Frame) bool {
	mayUseDB := r.MayUseDB == nil || f.Op == effect.FlushAll || r.MayUseDB(int(f.DB))
	return mayUseDB && r.Viewer.MaySee(f, &r.effect)
}

// describe returns what all changes of a frame have in common. The prefix is nil if it depends on
// the key.
func (r *logReader) describe(f *log.Frame, by history.Sender) *change {
	c := &r.change
	*c = change{ms: f.TimeMS, cause: f.Cause, command: f.Command, db: int(f.DB), by: by}
	if c.command == log.NoCommand && (f.Cause == log.ByClient || f.Cause == log.ByScript) {
		c.command = log.CommandNamed(f.Op.String()) // an older format has only the effect
	}

	switch {
	case f.Cause == log.ByCopy:
		c.event, c.copyID = Copy, r.copyID
		c.command = log.NoCommand
		c.deletes = f.Op == effect.Del || f.Op.Keys() == effect.NoKeys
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
	c.prefix = anyPrefix
	if c.command != flushDB {
		c.db = history.AllDatabases
	}
	return c
}

var (
	flushDB = log.CommandNamed("FLUSHDB")
	del     = log.CommandNamed("DEL")
	expire  = log.CommandNamed("EXPIRE")
)
