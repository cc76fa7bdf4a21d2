package search

import (
	"cmp"
	"slices"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// AllDBs stands for the number of a database where all are meant.
const AllDBs = -1

// Table has a value for each database and prefix. It finds those of a key with one look-up for each
// length that the prefixes have. Every waiting request enters and leaves such a table, which must
// not take longer when prefixes begin each other. The zero value is empty.
type Table[V any] struct {
	byDB []*prefixTable[V] // AllDBs first
}

type prefixTable[V any] struct {
	values  map[string]V
	lengths []prefixLength // ascending
}

// prefixLength counts the prefixes of one length.
type prefixLength struct{ bytes, prefixes int }

func (t *Table[V]) in(db int) *prefixTable[V] {
	if db+1 < len(t.byDB) {
		return t.byDB[db+1]
	}
	return nil
}

// Get returns the value of a prefix, or the zero value.
func (t *Table[V]) Get(db int, prefix []byte) (v V) {
	if p := t.in(db); p != nil {
		v = p.values[string(prefix)]
	}
	return v
}

// Add adds a prefix that the table lacks.
func (t *Table[V]) Add(db int, prefix []byte, v V) {
	if t.in(db) == nil {
		t.byDB = append(t.byDB, make([]*prefixTable[V], max(0, db+2-len(t.byDB)))...)
		t.byDB[db+1] = &prefixTable[V]{values: map[string]V{}}
	}
	t.in(db).values[string(prefix)] = v
	t.in(db).count(len(prefix), 1)
}

// Remove removes a prefix that the table has. It may be called during Match and Each.
func (t *Table[V]) Remove(db int, prefix []byte) {
	delete(t.in(db).values, string(prefix))
	t.in(db).count(len(prefix), -1)
}

// count changes the number of prefixes of a length. A length leaves in a copy of the list, which
// Match may be walking.
func (p *prefixTable[V]) count(length, change int) {
	i, found := slices.BinarySearchFunc(p.lengths, length, func(l prefixLength, n int) int {
		return cmp.Compare(l.bytes, n)
	})
	if !found {
		p.lengths = slices.Insert(p.lengths, i, prefixLength{bytes: length})
	}
	if p.lengths[i].prefixes += change; p.lengths[i].prefixes == 0 {
		p.lengths = slices.Concat(p.lengths[:i], p.lengths[i+1:])
	}
}

// Match calls fn with the values of the prefixes of a key.
func (t *Table[V]) Match(db int, key []byte, fn func(V)) {
	for _, p := range [...]*prefixTable[V]{t.in(AllDBs), t.in(db)} {
		if p == nil {
			continue
		}
		for _, l := range p.lengths {
			if l.bytes > len(key) {
				break
			}
			if v, ok := p.values[string(key[:l.bytes])]; ok {
				fn(v)
			}
		}
	}
}

// Each calls fn with the values that a key of a database could match. With AllDBs these are all.
func (t *Table[V]) Each(db int, fn func(V)) {
	for i, p := range t.byDB {
		if p != nil && (db == AllDBs || i == 0 || i == db+1) {
			for _, v := range p.values {
				fn(v)
			}
		}
	}
}

// EachKey calls fn with the keys of a frame, which it may decode into e. It returns false if the
// frame names none, as a flush does, and so concerns everybody.
func EachKey(f *log.Frame, e *effect.Effect, fn func(key []byte)) (named bool) {
	if f.Single {
		fn(f.Key)
		return true
	}
	if named = f.Effect(e) == nil && e.NumKeys() > 0; named {
		e.EachKey(fn)
	}
	clear(e.Args) // the frame may be huge
	return named
}
