package history

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Change says how a key, or a library of functions, differs between two points.
type Change struct {
	DB   int    // the key's database
	Key  []byte // or the library's name
	Old  *Value // nil: the key was added
	New  *Value // nil: the key was removed
	Same bool   // the values are equal: only the deadline differs
	// Parts are the differences within the value. They are empty unless the caller of Diff has set
	// them with AddParts.
	Parts Parts
}

// LibraryType is the Type of a library of functions, which is not a key.
const LibraryType = "library"

// Library reports whether the change concerns a library of functions.
func (c *Change) Library() bool { return cmp.Or(c.Old, c.New).Type == LibraryType }

// Kind returns the word for the change: added, removed, changed or deadline.
func (c *Change) Kind() string {
	switch {
	case c.Old == nil:
		return "added"
	case c.New == nil:
		return "removed"
	case c.Same:
		return "deadline"
	}
	return "changed"
}

// Value describes a key at a point.
type Value struct {
	Type       string
	DeadlineMS int64  // unix ms, 0: none
	Text       []byte // of a string of at most ShortValue bytes; nil otherwise
	Len        int    // of a string, or a library's code, in bytes
	digest     uint64
	code       string // of a library
}

// String describes the value in one line.
func (v *Value) String() string {
	s := v.Type
	switch {
	case v.Text != nil:
		s += " " + strconv.Quote(string(v.Text))
	case v.Len > 0:
		s += fmt.Sprintf(" of %d bytes", v.Len)
	}
	if v.DeadlineMS != 0 {
		s += " until " + FormatMS(v.DeadlineMS)
	}
	return s
}

// ShortValue is the length up to which a string is part of a Value.
const ShortValue = 64

// Diff returns the keys with prefix that differ between two points, by database and then in key
// order. If prefix is empty, the libraries of functions that differ follow. The points may be of
// different directories with different numbers of shards.
func Diff(a, b *Built, prefix []byte) []Change {
	var out []Change
	for db, ks := range a.keyspaces() {
		ks.AscendPrefix(prefix, func(e state.Entry) bool {
			was := valueOf(e)
			now, ok := b.lookup(db, e.Key())
			switch {
			case !ok:
				out = append(out, Change{DB: db, Key: bytes.Clone(e.Key()), Old: was})
			case was.digest != now.digest || was.DeadlineMS != now.DeadlineMS:
				out = append(out, Change{DB: db, Key: bytes.Clone(e.Key()), Old: was, New: now, Same: was.digest == now.digest})
			}
			return true
		})
	}

	// Keys that only b has.
	for db, ks := range b.keyspaces() {
		ks.AscendPrefix(prefix, func(e state.Entry) bool {
			if _, ok := a.lookup(db, e.Key()); !ok {
				out = append(out, Change{DB: db, Key: bytes.Clone(e.Key()), New: valueOf(e)})
			}
			return true
		})
	}

	slices.SortFunc(out, func(x, y Change) int { return cmp.Or(cmp.Compare(x.DB, y.DB), bytes.Compare(x.Key, y.Key)) })
	if len(prefix) > 0 {
		return out
	}
	return append(out, diffLibraries(a.Libraries(), b.Libraries())...)
}

// keyspaces yields the keyspaces of all shards, each with the number of its database.
func (b *Built) keyspaces() iter.Seq2[int, *state.Keyspace] {
	return func(yield func(int, *state.Keyspace) bool) {
		for _, shard := range b.Shards {
			for db, ks := range shard.All() {
				if !yield(db, ks) {
					return
				}
			}
		}
	}
}

// diffLibraries compares two lists of libraries. Both are in the order of their names.
func diffLibraries(a, b []state.Library) (out []Change) {
	for len(a) > 0 || len(b) > 0 {
		var c Change
		switch {
		case len(b) == 0 || len(a) > 0 && a[0].Name < b[0].Name:
			c, a = Change{Key: []byte(a[0].Name), Old: libraryOf(a[0])}, a[1:]
		case len(a) == 0 || b[0].Name < a[0].Name:
			c, b = Change{Key: []byte(b[0].Name), New: libraryOf(b[0])}, b[1:]
		case a[0] == b[0]:
			a, b = a[1:], b[1:]
			continue
		default:
			c, a, b = Change{Key: []byte(a[0].Name), Old: libraryOf(a[0]), New: libraryOf(b[0])}, a[1:], b[1:]
		}
		out = append(out, c)
	}
	return out
}

func libraryOf(l state.Library) *Value {
	return &Value{Type: LibraryType, Len: len(l.Code), code: l.Code}
}

// find looks a key up in its shard.
func (b *Built) find(db int, key []byte) (*state.Keyspace, state.Entry, bool) {
	h := state.Hash(b.seed, key)
	ks := b.Shards[command.ShardOfHash(h, len(b.Shards))].In(db)
	e, ok := ks.LookupHash(h, key)
	return ks, e, ok
}

func (b *Built) lookup(db int, key []byte) (*Value, bool) {
	_, e, ok := b.find(db, key)
	if !ok {
		return nil, false
	}
	return valueOf(e), true
}

// valueOf describes a key.
func valueOf(e state.Entry) *Value {
	v := &Value{Type: e.Type().String(), digest: e.Digest()}
	if ms, ok := e.Deadline(); ok {
		v.DeadlineMS = ms
	}
	if e.Type() == state.TypeString {
		s := e.Value()
		if v.Len = len(s); v.Len <= ShortValue {
			v.Text = bytes.Clone(s)
		}
	}
	return v
}

// Patch calls emit with effects that lead from the first point of a Diff to the second one. They
// are commands of Redis too. changes is the result of Diff, and b is the second point. The effects
// only touch the keys and libraries in changes. An effect is valid until emit returns.
func Patch(b *Built, changes []Change, emit func(e *effect.Effect) error) (err error) {
	for i := range changes {
		c := &changes[i]
		send := func(e effect.Effect) {
			if e.DB = uint16(c.DB); err == nil {
				err = emit(&e)
			}
		}
		switch {
		case c.Library() && c.New == nil:
			send(effect.Effect{Op: effect.Function, Args: [][]byte{[]byte("DELETE"), c.Key}})
			continue
		case c.Library():
			send(effect.Effect{Op: effect.Function, Args: [][]byte{[]byte("LOAD"), []byte("REPLACE"), []byte(c.New.code)}})
			continue
		case c.New != nil && c.Same && c.New.DeadlineMS == 0:
			send(effect.Effect{Op: effect.Persist, Args: [][]byte{c.Key}})
			continue
		case c.New != nil && c.Same:
			send(effect.Effect{Op: effect.PExpireAt, Args: [][]byte{c.Key, strconv.AppendInt(nil, c.New.DeadlineMS, 10)}})
			continue
		case c.Old == nil && b.Plan != nil && b.Plan.usual != nil:
			// The server has lost the key, and would log nothing for a DEL. The next fold from the log
			// would then have the elements of a list twice.
			send(effect.Effect{Op: effect.Set, Args: [][]byte{c.Key, {}}})
			fallthrough
		case c.Old != nil:
			send(effect.Effect{Op: effect.Del, Args: [][]byte{c.Key}})
		}

		// Build the new value.
		if c.New != nil {
			b.Rebuild(c.DB, c.Key, send)
		}
		if err != nil {
			return err
		}
	}
	return err
}
