package history

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/snapshot"
)

// ManyKeys is the number of keys up to which a reader of the log compares frames with each one.
const ManyKeys = 100

// IndexedKeys is the number of keys up to which the log's key index rules out half of its runs.
// Only that index helps in segments that are not compressed yet.
const IndexedKeys = 500

// mostSwaps is through how many SWAPDBs a key is followed. Each one costs another search.
const mostSwaps = 32

// ErrSwapped ends the search for the changes of a key that too many SWAPDBs have moved.
var ErrSwapped = errors.New("history: a SWAPDB has moved the keys")

// BuildKeys builds a point with only the named keys. Those of other databases may be missing.
// It reads back from the point to the last change that says all about a key, such as SET or DEL.
// Only for keys without such a change does it look into a snapshot set. So the cost follows what
// has happened to the keys, not the size of the store.
func (h *History) BuildKeys(p Point, db int, keys [][]byte, m *Meter) (*Built, error) {
	if p.kind == empty {
		return h.emptyState(), nil
	}
	p, err := h.inOneShard(p, keys)
	if err != nil {
		return nil, err
	}
	if db == AllDatabases {
		return h.buildNamed(p, keys, m)
	}

	// Each shard looks only for its own keys, and most shards have none.
	b, err := h.attempt(p, m, nil, func(pl *Plan) (*Built, error) {
		b := h.emptyState()
		b.Plan = pl
		err := h.eachShard(func(i int) error {
			of := keysOf{
				h: h, shard: i, db: uint16(db), from: pl.Shards[i].From, to: pl.Shards[i].To, begins: h.keysIn(i, keys),
			}
			if len(of.begins) == 0 {
				return nil
			}
			return of.build(pl.base, b.Shards[i])
		})
		if err != nil {
			b.Release()
			return nil, err
		}
		return b, nil
	})
	if errors.Is(err, ErrSwapped) {
		return h.buildNamed(p, keys, m)
	}
	return b, err
}

// buildNamed builds the named keys in all databases. It reads as much as a complete restore, and
// needs memory only for these keys.
func (h *History) buildNamed(p Point, keys [][]byte, m *Meter) (*Built, error) {
	named := make(map[string]bool, len(keys))
	for _, key := range keys {
		named[string(key)] = true
	}
	return h.attempt(p, m, nil, func(pl *Plan) (*Built, error) {
		if err := h.checkMixed(pl, m); err != nil {
			return nil, err
		}
		return h.executeOnly(pl, nil, func(key []byte) bool { return named[string(key)] }, m)
	})
}

// inOneShard completes a point that is a single cursor: it is one of the keys' shard.
func (h *History) inOneShard(p Point, keys [][]byte) (Point, error) {
	if p.kind != atCursors || len(p.cursors) != 1 || h.Shards() == 1 {
		return p, nil
	}
	var all []log.Cursor
	for _, c := range h.chains {
		all = append(all, c.tail())
	}
	for _, k := range keys {
		if h.ShardOf(k) != h.ShardOf(keys[0]) {
			return p, noPointf("cursor %s: the keys are in several shards: name one cursor for each of the %d shards",
				p.cursors[0], h.Shards())
		}
		all[h.ShardOf(k)] = p.cursors[0]
	}
	return At(all...), nil
}

// TimeOf returns the time of a state that BuildKeys has built for keys. This is the time of the
// point, or of the newest change. The latest state has the time nowMS. Keys whose deadline is
// earlier did not exist then.
func (h *History) TimeOf(p Point, b *Built, keys [][]byte, nowMS int64) (ms int64) {
	if p.kind == atTime {
		return p.timeMS
	}
	if p.kind == latest {
		return nowMS
	}
	for i, s := range b.Plan.Shards {
		if len(p.cursors) == 1 && len(keys) > 0 && i != h.ShardOf(keys[0]) {
			continue // inOneShard has added this cursor
		}
		if t, ok := h.timeBefore(i, s.To); ok {
			ms = max(ms, t)
		}
	}
	return ms
}

// keysIn returns the keys that belong to a shard, each with the position 0.
func (h *History) keysIn(shard int, keys [][]byte) map[string]uint64 {
	in := make(map[string]uint64)
	for _, k := range keys {
		if h.ShardOf(k) == shard && h.hasKey(k) {
			in[string(k)] = 0
		}
	}
	return in
}

// keysOf rebuilds some keys of a shard and a database from the frames between two cursors.
type keysOf struct {
	h        *History
	shard    int
	db       uint16
	from, to log.Cursor
	// begins has the keys, each with the position of the last frame that says all about it. 0: there
	// is no such frame.
	begins map[string]uint64
	seen   seen               // what findBegins has read
	filter *log.ReaderOptions // nil until each needs it

	swap  *swap // the newest SWAPDB of the database that findBegins has met, or nil
	depth int   // through how many later SWAPDBs the keys were followed to here
}

// swap is a SWAPDB that has given a database its keys.
type swap struct {
	at    log.Cursor
	pos   uint64
	other uint16 // the database that had the keys before
}

// build folds the frames of the keys into ks. It starts with what base has of them, if frames do
// not say all.
func (k *keysOf) build(base *base, ks *keyspaces.Shard) error {
	start, err := k.findBegins()
	if err != nil {
		return err
	}
	if k.swap != nil {
		err = k.fromOtherDatabase(base, ks)
	} else if base.set != nil {
		err = k.fromSet(base.set, ks)
	}
	if err != nil {
		return err
	}

	// Each key needs only the frames from its own beginning on. Folding the SWAPDB itself moves the
	// keys that the other database had.
	fold := func(at uint64, e *effect.Effect) error {
		if k.swap != nil && at < k.swap.pos || !e.Restrict(func(key []byte) bool { return k.begins[string(key)] <= at+1 }) {
			return nil
		}
		if err := k.h.foldWithin(ks, e); err != nil {
			return fmt.Errorf("frame at %d: %w", at, err)
		}
		return nil
	}

	// findBegins has kept the effects, unless they were too large.
	if k.seen.bytes <= maxSeen {
		return k.seen.each(fold)
	}
	return k.each(start, k.to, func(f *log.Frame, e *effect.Effect) error {
		at, err := k.h.chains[k.shard].pos(f.Cursor)
		if err != nil {
			return err
		}
		return fold(at, e)
	})
}

// fromOtherDatabase builds the keys that begin with k.swap as they were right before it, in the
// database that had them then.
func (k *keysOf) fromOtherDatabase(base *base, ks *keyspaces.Shard) error {
	before := keysOf{
		h: k.h, shard: k.shard, db: k.swap.other, from: k.from, to: k.swap.at, depth: k.depth + 1,
		begins: map[string]uint64{},
	}
	for key, at := range k.begins {
		if at == k.swap.pos+1 {
			before.begins[key] = 0
		}
	}
	switch {
	case len(before.begins) == 0:
		return nil
	case before.depth > mostSwaps:
		return ErrSwapped
	}
	return before.build(base, ks)
}

// fromSet folds what a snapshot set has of the keys that begin there.
func (k *keysOf) fromSet(set *snapshot.Set, ks *keyspaces.Shard) error {
	var wanted [][]byte
	for key, at := range k.begins {
		if at == 0 {
			wanted = append(wanted, []byte(key))
		}
	}

	if len(wanted) == 0 {
		return nil
	}

	f := folder{h: k.h, ks: ks, only: func(e *effect.Effect) bool {
		return e.DB == k.db && e.Op != effect.Function && e.Restrict(func(key []byte) bool {
			at, mine := k.begins[string(key)]
			return mine && at == 0
		})
	}}
	return k.h.foldKeys(set, k.shard, []int{int(k.db)}, wanted, &f)
}

// findBegins sets k.begins. It reads the segments from the newest back until every key has its
// frame. It returns the cursor from which the frames have to be folded.
func (k *keysOf) findBegins() (start log.Cursor, err error) {
	h, missing := k.h, len(k.begins)
	start = k.to
	parts, err := h.parts(k.shard, k.from, k.to)
	if err != nil {
		return start, err
	}
	for _, part := range slices.Backward(parts) {
		start = part.from
		k.seen.parts = append(k.seen.parts, nil)
		err := k.each(part.from, part.to, func(f *log.Frame, e *effect.Effect) error {
			at, err := h.chains[k.shard].pos(f.Cursor)
			if k.seen.add(at, e); !e.Op.Traits().WholeKey() {
				return err
			}
			if other, ok := keyspaces.SwappedWith(e, k.db); ok {
				k.swap = &swap{f.Cursor, at, other}
			}

			// A part is read forward, so a later frame replaces an earlier beginning. Positions are
			// stored plus one, because 0 stands for none.
			note := func(key []byte) {
				was, mine := k.begins[string(key)]
				if mine && was == 0 {
					missing--
				}
				if mine && was < at+1 {
					k.begins[string(key)] = at + 1
				}
			}
			if e.Op.Keys() != effect.NoKeys {
				e.EachKey(note)
				return err
			}
			for key := range k.begins {
				note([]byte(key))
			}
			return err
		})
		if err != nil || missing == 0 {
			return start, err
		}
	}
	return start, nil
}

// part is a run of frames in one segment.
type part struct {
	from, to    log.Cursor
	segment     log.Cursor // where the segment begins
	endsSegment bool       // no frame will follow in the segment
}

// wholeOf returns all frames of a segment.
func wholeOf(s *log.SegmentInfo) part {
	return part{s.Start, log.Cursor{Generation: s.Start.Generation, Offset: s.End}, s.Start, s.Ended}
}

// parts returns the parts of segments that lie between two cursors of a shard, oldest first. It
// fails if frames between them are missing.
func (h *History) parts(shard int, from, to log.Cursor) (list []part, err error) {
	chain := h.chains[shard]
	start, err := chain.pos(from)
	if err != nil {
		return nil, err
	}
	end, err := chain.pos(to)
	if err != nil {
		return nil, err
	}
	next := start // position after the parts found so far
	for _, s := range h.segments(shard) {
		p := wholeOf(&s)
		first, err := chain.pos(p.from)
		last, err2 := chain.pos(p.to)
		if err != nil || err2 != nil || last <= start || first >= end {
			continue
		}
		if first > next {
			break
		}
		p.from.Offset += max(start, first) - first
		p.to.Offset -= last - min(end, last)
		p.endsSegment = p.endsSegment && last <= end
		list, next = append(list, p), min(end, last)
	}
	if next < end {
		return nil, fmt.Errorf("shard %d: frames before %s are missing: %w", shard, to, ErrDamaged)
	}
	return list, nil
}

// has reports whether a key is one of those to build.
func (k *keysOf) has(key []byte) bool {
	_, ok := k.begins[string(key)]
	return ok
}

// readerOptions lets a reader skip what its indexes rule out. It compares frames with each prefix,
// so many keys give it only what they have in common.
func (k *keysOf) readerOptions() log.ReaderOptions {
	o := log.ReaderOptions{Limit: log.LimitEnd, Follow: true, WholeKeys: len(k.begins) <= ManyKeys}
	var cover Cover
	for key := range k.begins {
		if o.WholeKeys {
			o.Prefixes = append(o.Prefixes, []byte(key))
		} else {
			cover.Add([]byte(key))
		}
	}
	o.Prefixes = append(o.Prefixes, cover.Prefixes()...)
	return o
}

// each calls f with the frames between two cursors that concern one of the keys, and with their
// effects. Both are valid during the call.
func (k *keysOf) each(from, to log.Cursor, f func(*log.Frame, *effect.Effect) error) error {
	if from == to {
		return nil
	}

	if k.filter == nil {
		k.filter = new(k.readerOptions())
	}
	o := *k.filter
	o.End = to
	r, err := k.h.dir.Log(k.shard).NewReader(from, o)
	if err != nil {
		return err
	}
	defer r.Close()

	var e effect.Effect
	for n := uint64(0); ; n++ {
		if err := k.h.stopped(n); err != nil {
			return err
		}
		fr, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		// The reader may return any frame. Most show their key without being decoded.
		if fr.Single && (fr.DB != k.db || !k.has(fr.Key)) {
			continue
		}
		if err := fr.Effect(&e); err != nil {
			return fmt.Errorf("frame %s: %w", fr.Cursor, err)
		}
		if !keyspaces.Concerns(&e, k.db) || !e.Restrict(k.has) {
			continue
		}
		if err := f(fr, &e); err != nil {
			return err
		}
	}
}
