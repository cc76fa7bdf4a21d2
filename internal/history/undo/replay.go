package undo

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/former"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// replay follows the log of one shard from its first matching frame on.
type replay struct {
	*selection
	databases map[int]*database
	claimed   int64 // the number of claimed keys when the replay first reached the tail

	end *log.Cursor // where the keys have left for another group; nil if they are still here

	reader *reader
	next   uint64 // the number of the reader's next frame
	own    int    // the next so many frames are the undo's own
	more   bool   // the frame that is being replayed or a later one matches
	effect effect.Effect
}

// open builds the concerned keys as they were before the first matching frame, and opens the log
// there.
func (p *replay) open(src *source) (err error) {
	o := log.ReaderOptions{Limit: log.LimitWritten, Follow: true}
	if p.end != nil {
		o.Limit, o.End = log.LimitEnd, *p.end
	}
	p.reader, err = src.newReader(p.shard, p.from, o)
	if err != nil {
		return fmt.Errorf("shard %d: %w", p.shard, err)
	}
	keys, err := either(src, p.build)
	if err != nil {
		return fmt.Errorf("shard %d: %w", p.shard, err)
	}
	for db, ks := range keys.All() {
		p.databases[db] = newDatabase(db, ks, p.dir.HashSeed())
	}
	return nil
}

// build returns the concerned keys as they were at p.from.
func (p *replay) build(h *history.History) (*engine.Keyspaces, error) {
	if len(p.few) <= history.ManyKeys && len(p.flushed) == 0 && !p.swapped {
		keys, err := h.BuildShardKeys(p.shard, p.from, slices.Collect(maps.Keys(p.named)), p.few)
		if !errors.Is(err, history.ErrSwapped) {
			return keys, err
		}
		p.swapped = true
	}

	for {
		swapped, counted := p.swapped, int64(0)
		only := func(e *effect.Effect) bool {
			p.swapped = p.swapped || e.Op == effect.SwapDB
			return e.Op.Keys() != effect.Keyless && e.Restrict(func(key []byte) bool { return p.concerns(int(e.DB), key) })
		}
		keys, err := h.BuildShard(p.shard, p.from, p.req.Prefix, only, func(frames, bytes int64) error {
			p.advance(frames)
			p.copied.Add(bytes - counted)
			counted = bytes
			return p.spare(0)
		})
		if err != nil || p.swapped == swapped || p.flushed[history.AllDatabases] {
			return keys, err
		}

		// A SWAPDB has brought in keys that were left out.
		keys.Release()
		p.copied.Add(-counted)
	}
}

// release frees the replay. Calling it again does nothing.
func (p *replay) release() {
	if p.selection.release(); p.reader != nil {
		p.reader.Close()
	}
	for _, d := range p.databases {
		d.release()
	}
	p.databases = nil
}

// catchUp replays the frames that are in the log's files. It calls step after every progressStep
// frames.
func (p *replay) catchUp(step func() error) error {
	for {
		f, err := p.reader.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("shard %d: %w", p.shard, err)
		}
		if err := p.frame(f); errors.Is(err, former.ErrMoved) {
			return err
		} else if err != nil {
			return fmt.Errorf("shard %d: frame %s: %w", p.shard, f.Cursor, err)
		}
		if p.next++; p.next%progressStep == 0 {
			if err := step(); err != nil {
				return err
			}
		}
	}
}

// frame replays one frame.
func (p *replay) frame(f *log.Frame) error {
	if p.own > 0 {
		p.own--
		return nil
	}
	var matches bool
	matches, p.more = p.matching.from(p.next)
	if f.Op.Keys() == effect.Keyless || f.Single && !p.follows(int(f.DB), f.Key) {
		return nil
	}
	if f.Cause == log.ByMove { // such a frame has one key, which has left since the undo began
		return former.ErrMoved
	}
	e := &p.effect
	if err := f.Effect(e); err != nil {
		return err
	}

	// A FLUSHALL or SWAPDB matches only in the databases that the request covers.
	roleIn := func(db int) role {
		switch {
		case matches && p.req.hasDB(db):
			return matching
		case f.Cause == log.ByExpiry:
			return expiry
		}
		return other
	}
	switch e.Op {
	case effect.FlushAll:
		for db, d := range p.databases {
			if err := d.flush(roleIn(db)); err != nil {
				return err
			}
		}
		return nil
	case effect.FlushDB:
		return p.database(int(e.DB)).flush(roleIn(int(e.DB)))
	case effect.SwapDB:
		a, b := swappedBy(e)
		return p.swap(p.database(a), p.database(b), roleIn(a), roleIn(b))
	}
	return p.change(e, roleIn(int(e.DB)))
}

// follows reports whether the changes of a key must be replayed.
func (p *replay) follows(db int, key []byte) bool {
	if p.more && p.concerns(db, key) {
		return true
	}
	d := p.databases[db]
	return d != nil && d.isClaimed(key)
}

// change replays an effect on keys, one key at a time.
func (p *replay) change(e *effect.Effect, by role) error {
	db, one, step := int(e.DB), *e, len(e.Args)
	switch e.Op {
	case effect.Del:
		step = 1
	case effect.MSet:
		one.Op, step = effect.Set, 2
	}
	for one.Args = range slices.Chunk(e.Args, step) {
		key := one.Args[one.Op.KeyAt()]
		if !p.follows(db, key) {
			continue
		}
		d := p.database(db)
		if !p.more && p.end == nil && d.noteRecreated(key) {
			continue
		}
		if err := d.change(&one, by); err != nil {
			return err
		}
	}
	return nil
}

// database returns a database, which is made if it is missing.
func (p *replay) database(db int) *database {
	if p.databases[db] == nil {
		seed := p.dir.HashSeed()
		p.databases[db] = newDatabase(db, state.New(seed), seed)
	}
	return p.databases[db]
}

// swappedBy returns the databases of a SWAPDB. The log has only valid numbers.
func swappedBy(e *effect.Effect) (a, b int) {
	a, _ = strconv.Atoi(string(e.Args[0]))
	b, _ = strconv.Atoi(string(e.Args[1]))
	return a, b
}

// swap replays a SWAPDB, which has a role in each of its databases.
func (p *replay) swap(a, b *database, inA, inB role) error {
	if inA != matching && inB != matching {
		a.number, b.number = b.number, a.number
		p.databases[a.number], p.databases[b.number] = a, b
		return nil
	}

	// To undo it, each database must be emptied and given the other's keys.
	var effects [2][]effect.Effect
	for i, d := range []*database{b, a} {
		d.present.AscendFrom(nil, func(entry state.Entry) bool {
			d.present.Rebuild(entry, func(e effect.Effect) { effects[i] = append(effects[i], cloneEffect(&e)) })
			return true
		})
	}
	return errors.Join(a.replace(effects[0], inA), b.replace(effects[1], inB))
}
