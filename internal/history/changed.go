package history

import (
	"bytes"
	"errors"
	"slices"

	"github.com/google/btree"

	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/snapshot"
)

// mostCandidates is the number of keys up to which two points are compared key by key. For more,
// building both points completely costs less.
const mostCandidates = 50_000

// BuildBoth builds two points with at least those keys with prefix of a database that differ
// between them. With count > 0, it may leave out all but the first count of these, in key order.
// The caller releases both points.
func (h *History) BuildBoth(from, to Point, db int, prefix []byte, count int, m *Meter) (a, b *Built, err error) {
	if db == AllDatabases {
		return both(from, to, func(p Point) (*Built, error) { return h.Build(p, prefix, m) })
	}

	// Finding a point can take a search of the log, so each is found only once.
	var plans [2]*Plan
	for i, p := range []*Point{&from, &to} {
		if p.kind == empty {
			continue
		}
		if plans[i], err = h.plan(*p, nil, m); err != nil {
			return nil, nil, err
		}
		*p = At(plans[i].cursors()...)
	}

	// A candidate may turn out to be equal at both points. Then more candidates are needed.
	most := mostCandidates
	if count > 0 {
		most = min(2*count, most)
	}
	for ; most <= mostCandidates; most *= 16 {
		c := newCandidates(prefix, most, count == 0)
		c.has = h.hasKey
		if h.findCandidates(c, plans, db) != nil {
			break // a complete build gets past a damaged snapshot set, or says what is wrong
		}
		keys := c.list()
		a, b, err = both(from, to, func(p Point) (*Built, error) { return h.BuildKeys(p, db, keys, m) })
		if err != nil || !c.dropped || len(DiffIn(db, a, b, prefix)) >= count {
			return a, b, err
		}
		a.Release()
		b.Release()
	}
	if err := h.stopped(0); err != nil {
		return nil, nil, err
	}
	return both(from, to, func(p Point) (*Built, error) { return h.Build(p, prefix, m) })
}

// both builds two points, or none.
func both(from, to Point, build func(Point) (*Built, error)) (a, b *Built, err error) {
	if a, err = build(from); err != nil {
		return nil, nil, err
	}
	if b, err = build(to); err != nil {
		a.Release()
		return nil, nil, err
	}
	return a, b, nil
}

// cursors returns the cursors that the plan leads to.
func (pl *Plan) cursors() (list []log.Cursor) {
	for _, s := range pl.Shards {
		list = append(list, s.To)
	}
	return list
}

// DiffIn is Diff for the keys of one database, or of AllDatabases.
func DiffIn(db int, a, b *Built, prefix []byte) []Change {
	return slices.DeleteFunc(Diff(a, b, prefix), func(c Change) bool {
		return c.DB != db && db != AllDatabases || c.Library()
	})
}

// candidates are the first keys with a prefix that may differ between two points.
type candidates struct {
	prefix  []byte
	has     func(key []byte) bool // see History.hasKey
	most    int
	needAll bool // the candidates are of no use if one is dropped
	keys    *btree.BTreeG[string]
	last    string // the greatest key, once there are most of them
	dropped bool   // there are more candidates after last
}

func newCandidates(prefix []byte, most int, needAll bool) *candidates {
	const degree = 16
	return &candidates{prefix: prefix, most: most, needAll: needAll, keys: btree.NewOrderedG[string](degree)}
}

// add adds a key if it has the prefix, and drops the greatest key if there are too many.
func (c *candidates) add(key []byte) {
	switch {
	case !bytes.HasPrefix(key, c.prefix), !c.has(key):
	case c.beyond(key):
		c.dropped = true
	default:
		c.keys.ReplaceOrInsert(string(key))
		if c.keys.Len() > c.most {
			c.keys.DeleteMax()
			c.dropped = true
		}
		c.last, _ = c.keys.Max()
	}
}

// beyond reports whether neither a key nor any greater one can be added.
func (c *candidates) beyond(key []byte) bool { return c.keys.Len() == c.most && string(key) > c.last }

func (c *candidates) list() (keys [][]byte) {
	c.keys.Ascend(func(key string) bool {
		keys = append(keys, []byte(key))
		return true
	})
	return keys
}

var (
	errTooMany = errors.New("history: too many keys have changed")
	errEnough  = errors.New("history: no further key is wanted")
)

// findCandidates collects the keys of a database that may differ between the states of two plans. A
// nil plan stands for the empty point.
func (h *History) findCandidates(c *candidates, plans [2]*Plan, db int) error {
	// Mostly these are the keys that the frames between the points name.
	wide := plans[0] == nil || plans[1] == nil
	for i := 0; i < h.Shards() && !wide; i++ {
		x, y := plans[0].Shards[i].To, plans[1].Shards[i].To
		if y.Less(x) {
			x, y = y, x
		}
		flushed, swaps, err := h.addFrames(c, i, db, x, y)
		if err != nil {
			return err
		}
		wide = flushed || len(swaps) > 0
	}

	// A flush or a SWAPDB names no keys. Then every key of either point is a candidate.
	for _, pl := range plans {
		for i := 0; i < h.Shards() && wide && pl != nil; i++ {
			if err := h.addState(c, pl, i, db); err != nil {
				return err
			}
		}
	}
	return nil
}

// addState adds the keys that a database of a shard may have in the state of a plan.
func (h *History) addState(c *candidates, pl *Plan, shard, db int) error {
	s := &pl.Shards[shard]
	_, swaps, err := h.addFrames(c, shard, db, s.From, s.To)
	if len(swaps) > 0 && err == nil { // the keys have come from other databases
		_, swaps, err = h.addFrames(c, shard, AllDatabases, s.From, s.To)
	}
	if err != nil || pl.base.set == nil || !h.touches(shard) {
		return err
	}

	// The snapshot has the keys in the database where they were before the SWAPDBs.
	origin := uint16(db)
	for _, e := range slices.Backward(swaps) {
		if other, ok := keyspaces.SwappedWith(&e, origin); ok {
			origin = other
		}
	}
	return h.addSnapshot(c, h.shardFile(pl.base.set, shard), origin)
}

// addSnapshot adds the keys of a database in a shard's snapshot file. The file is in key order, so
// mostly a small part of it is read.
func (h *History) addSnapshot(c *candidates, file string, db uint16) error {
	n := uint64(0)
	visit := func(key []byte) (more bool, err error) {
		if !bytes.HasPrefix(key, c.prefix) {
			return false, nil
		}
		more = !c.beyond(key)
		c.add(key)
		n++
		return more, h.checkSearch(c, n)
	}
	if err := snapshot.KeysFrom(h.fs, file, db, c.prefix, visit); !errors.Is(err, snapshot.ErrNoIndex) {
		return err
	}

	// Older versions write no index, and a copy of the set may lack it.
	_, _, err := snapshot.Load(h.fs, file, func(e *effect.Effect) error {
		key, ok := e.SingleKey()
		if !ok || e.DB != db || bytes.Compare(key, c.prefix) < 0 {
			n++
			return h.stopped(n)
		}
		more, err := visit(key)
		if !more && err == nil {
			return errEnough
		}
		return err
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// checkSearch returns an error if the search for candidates is to end. n counts the calls.
func (h *History) checkSearch(c *candidates, n uint64) error {
	if c.dropped && c.needAll {
		return errTooMany
	}
	return h.stopped(n)
}

// addFrames adds the keys of a database, or of AllDatabases, that the frames of a shard between two
// cursors name. It reports whether one of the frames has flushed the database, and returns the
// SWAPDBs of the database.
func (h *History) addFrames(
	c *candidates, shard, db int, from, to log.Cursor,
) (flushed bool, swaps []effect.Effect, err error) {
	if !h.touches(shard) {
		return false, nil, nil
	}
	q := new(Query)
	if len(c.prefix) > 0 {
		q.Prefixes = [][]byte{c.prefix}
	}
	var e effect.Effect
	_, err = h.Scan(shard, from, to, q, func(f *log.Frame, n uint64) error {
		// Most frames show their key without being decoded.
		if !f.Single {
			if err := f.Effect(&e); err != nil {
				return err
			}
		}
		switch {
		case f.Single && (db == AllDatabases || int(f.DB) == db):
			c.add(f.Key)
		case f.Single, db != AllDatabases && !keyspaces.Concerns(&e, uint16(db)):
		case e.Op == effect.SwapDB:
			swaps = append(swaps, effect.Effect{Op: e.Op, Args: [][]byte{bytes.Clone(e.Args[0]), bytes.Clone(e.Args[1])}})
		case e.Op.Keys() == effect.NoKeys:
			flushed = true
		default:
			e.EachKey(c.add)
		}
		return h.checkSearch(c, n)
	})
	return flushed, swaps, err
}
