package lua

import (
	"iter"
)

// Table is a Lua table: an array part for the keys 1 to n, and a hash part for all other keys.
//
// The order in which next and pairs visit a table, and the border that # finds, depend on how large
// the two parts are and where a key lies in the hash part. Scripts depend on both, so this type
// makes the same choices as C Lua on a 64-bit little-endian machine: see table_place.go.
type Table struct {
	array []Value
	nodes []node // a power of two; noNodes if the hash part is empty
	free  int    // all nodes from here on are taken
	meta  *Table
	st    *State

	id       uint32
	seen     uint32 // the last walk over the memory that came here
	absent   uint8  // the metamethods that this table, as a metatable, is known to lack
	readonly bool
}

// node is one entry of a hash part. A key is on the chain that begins at its home node.
type node struct {
	val, key Value
	hash     uint32
	next     int32 // 1 + position of the next node of the chain; 0 at its end
}

// noNodes is the hash part of all tables without one. It is never written.
var noNodes = make([]node, 1)

const (
	maxTableBits = 26
	valueSize    = 16
	nodeSize     = 40
	tableSize    = 96
)

// NewTable returns an empty table with room for keys 1 to narray and for nhash other keys.
func (s *State) NewTable(narray, nhash int) *Table {
	s.alloc(tableSize)
	t := newSmallTable(narray, nhash)
	s.lastID++
	t.st, t.id = s, s.lastID
	switch {
	case nhash > 4:
		t.nodes = s.newNodes(nhash)
		t.free = len(t.nodes)
	case nhash > 0:
		s.alloc(len(t.nodes) * nodeSize)
		t.free = len(t.nodes)
	}
	switch {
	case len(t.array) > 0:
		s.alloc(narray * valueSize)
	case narray > 0:
		s.alloc(narray * valueSize)
		t.array = make([]Value, narray)
	}
	return t
}

// Renew returns an empty table with room for keys 1 to narray. It is t itself if that is small and
// has the form of a new table. Only a program that knows that no script can reach t any more may
// call it.
func (s *State) Renew(t *Table, narray int) *Table {
	const small = 32
	if t == nil || cap(t.array) < narray || cap(t.array) > small || !t.hashEmpty() || t.meta != nil {
		return s.NewTable(narray, 0)
	}
	clear(t.array)
	t.array, t.absent = t.array[:narray], 0
	return t
}

// newSmallTable returns a table with a hash part if that has up to four nodes, or with an array
// part if that has up to four values and is the only one. Most tables are that small, and one
// allocation is cheaper than two.
func newSmallTable(narray, nhash int) *Table {
	switch {
	case nhash == 1 || nhash == 2:
		x := new(struct {
			t     Table
			nodes [2]node
		})
		x.t.nodes = x.nodes[:nhash]
		return &x.t
	case nhash == 3 || nhash == 4:
		x := new(struct {
			t     Table
			nodes [4]node
		})
		x.t.nodes = x.nodes[:]
		return &x.t
	case nhash == 0 && narray > 0 && narray <= 4:
		x := new(struct {
			t     Table
			array [4]Value
		})
		x.t.nodes, x.t.array = noNodes, x.array[:narray]
		return &x.t
	}
	return &Table{nodes: noNodes}
}

// Value returns t as a value.
func (t *Table) Value() Value { return tableValue(t) }

// Metatable returns the metatable, or nil.
func (t *Table) Metatable() *Table { return t.meta }

// SetMetatable sets the metatable; nil removes it.
func (t *Table) SetMetatable(m *Table) {
	t.meta = m
	if m != nil && !t.st.weak && !m.GetString("__mode").IsNil() {
		t.st.weak = true
		t.st.next = min(t.st.next, t.st.used+weakInterval)
	}
}

// Readonly reports whether scripts cannot change t.
func (t *Table) Readonly() bool { return t.readonly }

// SetReadonly forbids scripts to change t, or allows it again. It concerns this table only, not the
// tables in it. Set and its kin ignore the mark: they serve the program that owns the table.
func (t *Table) SetReadonly(readonly bool) { t.readonly = readonly }

// Get returns t[key] without metamethods.
func (t *Table) Get(key Value) Value {
	if p := t.find(key); p != nil {
		return *p
	}
	return Nil
}

// GetInt returns t[i] without metamethods.
func (t *Table) GetInt(i int) Value {
	if uint(i-1) < uint(len(t.array)) {
		return t.array[i-1]
	}
	if p := t.findNumber(float64(i)); p != nil {
		return *p
	}
	return Nil
}

// appendElements appends count elements from t[first] on, without metamethods. Those of the array
// part are copied in one piece.
func (t *Table) appendElements(list []Value, first, count int) []Value {
	for i, end := first, first+count; i < end; {
		if i < 1 || i > len(t.array) {
			list = append(list, t.GetInt(i))
			i++
			continue
		}
		piece := t.array[i-1 : min(end-1, len(t.array))]
		list = append(list, piece...)
		i += len(piece)
	}
	return list
}

// GetString returns t[name] without metamethods.
func (t *Table) GetString(name string) Value {
	if p := t.findString(String(name), hashString(name)); p != nil {
		return *p
	}
	return Nil
}

// Set sets t[key] = v without metamethods. It raises an error if key is nil or not a number (NaN).
func (t *Table) Set(key, v Value) { *t.slot(key) = v.clean() }

// SetInt sets t[i] = v without metamethods.
func (t *Table) SetInt(i int, v Value) {
	if uint(i-1) < uint(len(t.array)) {
		t.array[i-1] = v.clean()
		return
	}
	*t.slot(number(float64(i))) = v.clean()
}

// SetString sets t[name] = v without metamethods.
func (t *Table) SetString(name string, v Value) { *t.slot(String(name)) = v.clean() }

// IsList reports whether t has no hash part: its keys are 1, 2 and so on, if it has any.
func (t *Table) IsList() bool { return t.hashEmpty() }

// Next returns the entry after key, in the order of the Lua function next; the one after nil is the
// first. ok is false at the end. It raises an error if key is not in the table.
func (t *Table) Next(key Value) (k, v Value, ok bool) {
	pos := t.position(key)
	if pos < 0 {
		t.st.runtimeError("invalid key to 'next'")
	}
	k, v, next := t.entry(pos)
	return k, v, next != 0
}

// All visits the entries in the order of the Lua function next. The loop may set existing keys.
func (t *Table) All() iter.Seq2[Value, Value] {
	return func(yield func(k, v Value) bool) {
		for pos := 0; ; {
			k, v, next := t.entry(pos)
			if next == 0 || !yield(k, v) {
				return
			}
			pos = next
		}
	}
}

// entry returns the first entry at position pos or later, and the position after it; 0 if there is
// none. Positions count through the array part, then through the hash part.
func (t *Table) entry(pos int) (k, v Value, next int) {
	for ; pos < len(t.array); pos++ {
		if v := t.array[pos]; !v.IsNil() {
			return number(float64(pos + 1)), v, pos + 1
		}
	}
	for i := pos - len(t.array); i < len(t.nodes); i++ {
		if n := &t.nodes[i]; !n.val.IsNil() {
			return n.key, n.val, len(t.array) + i + 1
		}
	}
	return Nil, Nil, 0
}

// position returns the position after key, or -1 if key is not in the table. A key whose value
// became nil is still found, so a loop may clear the entries that it visits.
func (t *Table) position(key Value) int {
	if key.IsNil() {
		return 0
	}
	if i := arrayIndex(key); i > 0 && i <= len(t.array) {
		return i
	}
	hash := hashValue(key)
	for i := t.place(key, hash); ; {
		n := &t.nodes[i]
		if RawEqual(n.key, key) {
			return len(t.array) + i + 1
		}
		if n.next == 0 {
			return -1
		}
		i = int(n.next) - 1
	}
}
