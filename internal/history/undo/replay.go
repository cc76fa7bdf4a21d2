package undo

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/predecessor"
	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// replay follows the log of one shard from its first matching frame on.
type replay struct {
	*selection
	databases map[int]*database
	firstMS   int64 // the time of the first matching frame
	lastMS    int64 // and of the last one

	end *log.Cursor // where the keys have left for another group; nil if they are still here

	reader *log.Reader // of the frames after those that scan replays
	next   uint64      // the number of the reader's next frame
	own    bool        // the next group is the undo's own, on keys that are done
	more   bool        // the frame that is being replayed or a later one matches
	effect effect.Effect
}

// open builds the concerned keys as they were before the first matching frame, and opens the log
// at its present end.
func (p *replay) open(src *source) (err error) {
	o := log.ReaderOptions{Limit: log.LimitWritten, Follow: true}
	end := src.live.Tail(p.shard)
	if p.end != nil {
		o.Limit, o.End = log.LimitEnd, *p.end
		end = earlier(end, *p.end)
	}
	if end.Less(p.from) { // the archive was opened later, and reaches further
		end = p.from
	}
	p.reader, err = src.live.NewReader(p.shard, end, o)
	if err != nil {
		return fmt.Errorf("shard %d: %w", p.shard, err)
	}
	keys, err := either(src, p.build)
	if err != nil {
		return fmt.Errorf("shard %d: %w", p.shard, err)
	}
	keys.HandOver(p.addDatabase)
	return nil
}

// build returns the concerned keys as they were at p.from.
func (p *replay) build(h *history.History) (*keyspaces.Shard, error) {
	// A few keys are found by their names, without reading a whole snapshot.
	if len(p.few) <= history.ManyKeys && len(p.flushed) == 0 && !p.swapped {
		keys, err := h.BuildShardKeys(p.shard, p.from, slices.Collect(maps.Keys(p.named)), p.few)
		if !errors.Is(err, history.ErrSwapped) {
			return keys, err
		}
		p.swapped = true
	}

	// Without a SWAPDB, only the databases of the matching frames are needed. One may turn up on the
	// way, and bring in keys that have been left out. Then the keys are built again, in all databases.
	complete := p.swapped || p.flushed[history.AllDatabases]
	keys, err := p.buildConcerned(h)
	if err != nil || complete || !p.swapped {
		return keys, err
	}
	keys.Release()
	return p.buildConcerned(h)
}

// buildConcerned builds the shard at p.from, without the keys that no matching frame concerns. It
// sets p.swapped if it meets a SWAPDB.
func (p *replay) buildConcerned(h *history.History) (*keyspaces.Shard, error) {
	only := func(e *effect.Effect) bool {
		p.swapped = p.swapped || e.Op == effect.SwapDB
		return e.Op.Keys() != effect.Keyless && e.Restrict(func(key []byte) bool { return p.concerns(int(e.DB), key) })
	}
	wanted := history.Wanted{Prefixes: p.keyQuery().Prefixes}
	if len(p.few) <= mostNamed && len(p.flushed) == 0 && !p.swapped {
		wanted.Keys, wanted.DBs = p.few, slices.Sorted(maps.Keys(p.named))
	}
	return h.BuildShard(p.shard, p.from, wanted, only, p.countFrames)
}

// release frees the replay. Calling it again does nothing.
func (p *replay) release() {
	p.selection.release()
	if p.reader != nil {
		p.reader.Close()
	}
	for _, d := range p.databases {
		d.release()
	}
	p.databases = nil
}

// scan replays the frames up to the reader, and skips those of other keys.
func (p *replay) scan(src *source) (err error) {
	count := 0
	p.next, err = src.scan(p.shard, p.from, p.reader.Cursor(), p.keyQuery(), func(f *log.Frame, n uint64) error {
		p.next = n
		if err := p.frame(f); err != nil {
			return p.failedAt(f, err)
		}
		count++
		if count%progressStep == 0 {
			return p.step()
		}
		return nil
	})
	return err
}

// failedAt adds the place of a frame to the error of its replay.
func (p *replay) failedAt(f *log.Frame, err error) error {
	if errors.Is(err, predecessor.ErrMoved) {
		return err
	}
	return fmt.Errorf("shard %d: frame %s: %w", p.shard, f.Cursor, err)
}

// catchUp replays the frames that are in the log's files. It calls step after every progressStep
// frames.
func (p *replay) catchUp(step func() error) error {
	for {
		f, err := p.nextFrame()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("shard %d: %w", p.shard, err)
		}
		if err := p.frame(f); err != nil {
			return p.failedAt(f, err)
		}
		p.next++
		if p.next%progressStep == 0 {
			if err := step(); err != nil {
				return err
			}
		}
	}
}

// nextFrame returns the next frame that has to be replayed. It passes the undo's own group without
// decoding it.
func (p *replay) nextFrame() (*log.Frame, error) {
	for p.own {
		_, first, groupEnded, err := p.reader.NextRaw(1)
		if err != nil {
			return nil, err
		}
		p.next += p.reader.Cursor().Offset - first.Offset
		p.own = !groupEnded
	}
	return p.reader.Next()
}

// frame replays one frame.
func (p *replay) frame(f *log.Frame) error {
	var matches bool
	matches, p.more = p.matching.from(p.next)
	if matches {
		p.firstMS, p.lastMS = cmp.Or(p.firstMS, f.TimeMS), f.TimeMS
	}
	if d := p.databases[int(f.DB)]; d != nil && f.Single {
		d.prefetch(f.Key)
	}
	if f.Op.Keys() == effect.Keyless || f.Single && !p.follows(int(f.DB), f.Key) {
		return nil
	}
	if f.Cause == log.ByMove { // such a frame has one key, which has left since the undo began
		return predecessor.ErrMoved
	}
	e := &p.effect
	if err := f.Effect(e); err != nil {
		return err
	}

	// A FLUSHALL or SWAPDB matches only in the databases that the request covers.
	changeIn := func(db int) rules.Change { return p.changeOf(f, matches && p.req.hasDB(db)) }
	switch e.Op {
	case effect.FlushAll:
		for db, d := range p.databases {
			c := changeIn(db)
			if err := d.noteFlush(c, p.tracksFrom(&c)); err != nil {
				return err
			}
		}
		return nil
	case effect.FlushDB:
		c := changeIn(int(e.DB))
		return p.database(int(e.DB)).noteFlush(c, p.tracksFrom(&c))
	case effect.SwapDB:
		a, b := swappedBy(e)
		return p.swap(p.database(a), p.database(b), changeIn(a), changeIn(b))
	}
	return p.change(e, changeIn(int(e.DB)))
}

// changeOf returns what all changes of the frame that is being replayed have in common.
func (p *replay) changeOf(f *log.Frame, matches bool) rules.Change {
	c := rules.Change{
		ID: f.Cursor, TimeMS: f.TimeMS, Command: f.Command, Condition: f.Condition, Record: f.Undo,
		Swapped: f.Op == effect.SwapDB, Copied: f.Cause == log.ByCopy, AheadMS: p.ClockAheadMS,
	}
	if tag := harm.TagOf(f.Undo); tag != 0 {
		c.SetBack, c.LaterWrite = tag == harm.SetBack, tag == harm.LaterWrite
		c.Record = nil
	}
	alone := f.Txn == 0 && f.Single && f.GroupFirst && f.GroupLast
	c.InTransaction = !alone && f.Cause != log.ByRestore && !c.Copied
	if c.ByUndo() {
		c.ID.Offset = f.Group
	}
	switch {
	case matches:
		c.Role, c.Transaction = rules.Matching, p.transactionOfFrame()
	case f.Cause == log.ByExpiry:
		c.Role = rules.Expiry
	case f.Cause == log.ByEviction:
		c.Role = rules.Eviction
	}
	return c
}

// transactionOfFrame returns the number of the transaction that has the matching frame that is
// being replayed, or 0.
func (p *replay) transactionOfFrame() int {
	for len(p.spans) > 0 && p.spans[0].last < p.next {
		p.spans = p.spans[1:]
	}
	if len(p.spans) > 0 && p.spans[0].first <= p.next {
		return p.spans[0].number
	}
	return 0
}

// tracksFrom reports whether the keys of a change are tracked from that change on. A rewound replay
// does not wait for their first matching change, because earlier undos have taken back older ones.
func (p *replay) tracksFrom(c *rules.Change) bool {
	return c.Role == rules.Matching || (p.rewindMS != 0 && p.more)
}

// follows reports whether the changes of a key must be replayed.
func (p *replay) follows(db int, key []byte) bool {
	if p.more && p.concerns(db, key) {
		return true
	}
	d := p.databases[db]
	return d != nil && d.tracks(key)
}

// change replays an effect on keys, one key at a time. c has what the changes have in common.
func (p *replay) change(e *effect.Effect, c rules.Change) error {
	db := int(e.DB)
	for i := range e.NumKeys() {
		_, c.Effect = e.OnKey(i)
		if !p.follows(db, c.Key()) {
			continue
		}
		d := p.database(db)
		if err := cmp.Or(d.note(c, p.tracksFrom(&c)), p.limitTimeline(d, &c)); err != nil {
			return err
		}
	}
	return nil
}

// limitTimeline keeps the timeline of a busy key small after a change, or refuses the undo. It does
// nothing once plans read the timelines.
func (p *replay) limitTimeline(d *database, c *rules.Change) error {
	if d.planning {
		return nil
	}

	// A rewound replay is there to find the changes that earlier undos took back, so it drops none.
	if op := c.Effect.Op; p.rewindMS == 0 && (op == effect.LPush || op == effect.RPush) {
		d.timelines.condenseList(c.Key(), d.Former)
	}
	return d.timelines.checkSize(c.Key())
}

// inOrder returns the databases by their numbers, so that the same request gives the same plan.
func (p *replay) inOrder() []*database {
	return slices.SortedFunc(maps.Values(p.databases), func(a, b *database) int { return a.number - b.number })
}

// database returns a database, which is made if it is missing.
func (p *replay) database(db int) *database {
	if p.databases[db] == nil {
		p.addDatabase(db, state.New(p.dir.HashSeed()))
	}
	return p.databases[db]
}

// addDatabase adds a database with its logged keys.
func (p *replay) addDatabase(db int, logged *state.Keyspace) {
	p.databases[db] = newDatabase(db, logged, p.dir.HashSeed())
	d := p.databases[db]
	d.timelines.byField = p.req.ByField
	d.claim, d.counted = p.claim, d.size()
}

// swappedBy returns the databases of a SWAPDB. The log has only valid numbers.
func swappedBy(e *effect.Effect) (a, b int) {
	a, _ = strconv.Atoi(string(e.Args[0]))
	b, _ = strconv.Atoi(string(e.Args[1]))
	return a, b
}

// swap replays a SWAPDB, which is a change in each of its databases.
func (p *replay) swap(a, b *database, inA, inB rules.Change) error {
	// Somebody else's SWAPDB takes the tracked keys along.
	if inA.Role != rules.Matching && inB.Role != rules.Matching {
		a.number, b.number = b.number, a.number
		p.databases[a.number], p.databases[b.number] = a, b
		return nil
	}

	// To undo it, each database must be emptied and given the other's keys.
	if err := a.expect(nil, 2*(a.Logged.UsedBytes()+b.Logged.UsedBytes())); err != nil {
		return err
	}
	var effects [2][]effect.Effect
	for i, d := range []*database{b, a} {
		d.Logged.AscendFrom(nil, func(entry state.Entry) bool {
			d.Logged.Rebuild(entry, func(e effect.Effect) { effects[i] = append(effects[i], rules.CloneEffect(&e)) })
			return true
		})
	}
	return errors.Join(a.replace(effects[0], inA, p.tracksFrom(&inA)), b.replace(effects[1], inB, p.tracksFrom(&inB)))
}
