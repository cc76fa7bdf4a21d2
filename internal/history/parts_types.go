package history

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/kevydb/kevy/internal/history/named"
	"github.com/kevydb/kevy/state"
)

// value is a key at one of the two points of a diff.
type value struct {
	ks     *state.Keyspace
	entry  state.Entry
	exists bool
}

// present returns b, but never nil, which stands for a part that does not exist.
func present(b []byte) []byte {
	if b == nil {
		return []byte{}
	}
	return b
}

func (v *value) text() []byte {
	if !v.exists {
		return nil
	}
	return present(v.entry.Value())
}

// byName reads things that have names: the parts of a value, or the consumer groups of a stream.
type byName interface {
	Each(f func(name []byte))
	Get(name []byte) (value []byte, expiry int64) // nil: nothing has this name
}

// named returns the fields of a hash, or the members of a set or sorted set.
func (v *value) named() named.Parts {
	if !v.exists {
		return named.Parts{}
	}
	return named.PartsOf(v.ks, v.entry)
}

// consumerGroups reads the consumer groups of a stream, which need not exist.
type consumerGroups struct{ stream *value }

// Each calls f with the name of each group.
func (c consumerGroups) Each(f func(name []byte)) {
	if v := c.stream; v.exists {
		new(v.ks.Stream(v.entry)).EachGroup(func(g state.Group) bool { f(g.Name()); return true })
	}
}

// Get describes a group.
func (c consumerGroups) Get(name []byte) (text []byte, expiry int64) {
	v := c.stream
	if !v.exists {
		return nil, state.NoDeadline
	}
	g, ok := new(v.ks.Stream(v.entry)).Group(name)
	if !ok {
		return nil, state.NoDeadline
	}
	text = g.LastID().Append([]byte("at "))
	return fmt.Appendf(text, ", %d pending, %d consumers", g.Pending(), g.NumConsumers()), state.NoDeadline
}

// compareNamed adds the parts that differ, in the order of their names.
func (p *partList) compareNamed(kind PartKind, was, now byName) {
	from := len(p.First)
	was.Each(func(name []byte) {
		before, expired := was.Get(name)
		switch after, expires := now.Get(name); {
		case after == nil || !bytes.Equal(before, after):
			p.addByName(from, kind, name, before, after)
		case expired != expires:
			p.addByName(from, PartFieldTTL, name, expiryText(expired), expiryText(expires))
		}
	})
	now.Each(func(name []byte) {
		if before, _ := was.Get(name); before == nil {
			after, _ := now.Get(name)
			p.addByName(from, kind, name, nil, after)
		}
	})
}

func expiryText(ms int64) []byte {
	if ms == state.NoDeadline {
		return []byte("none")
	}
	return []byte(FormatMS(ms))
}

// list returns copies of the elements of a list.
func (v *value) list() (elements [][]byte) {
	if v.exists {
		l := v.ks.List(v.entry)
		l.Range(0, l.Len(), false, func(e []byte) bool {
			elements = append(elements, present(bytes.Clone(e)))
			return true
		})
	}
	return elements
}

// compareLists adds the elements between the equal starts and the equal ends of two lists. So a
// push, a pop or an insert shows as itself, although it shifts the indexes of other elements.
func (p *partList) compareLists(was, now [][]byte) {
	start := 0
	for start < min(len(was), len(now)) && bytes.Equal(was[start], now[start]) {
		start++
	}
	was, now = was[start:], now[start:]
	for len(was) > 0 && len(now) > 0 && bytes.Equal(was[len(was)-1], now[len(now)-1]) {
		was, now = was[:len(was)-1], now[:len(now)-1]
	}

	at := func(list [][]byte, i int) []byte {
		if i < len(list) {
			return list[i]
		}
		return nil
	}
	for i := range max(len(was), len(now)) {
		if before, after := at(was, i), at(now, i); before == nil || after == nil || !bytes.Equal(before, after) {
			p.add(PartElement, strconv.AppendInt(nil, int64(start+i), 10), before, after)
		}
	}
}

// entries reads the entries of a stream in order.
type entries struct {
	it   state.StreamIter
	text []byte // the fields of the current entry; nil after the last one
}

func (v *value) entries() *entries {
	x := new(entries)
	if v.exists {
		x.it.Seek(v.ks.Stream(v.entry), state.StreamID{}, state.MaxStreamID, false)
		x.next()
	}
	return x
}

func (x *entries) next() {
	if !x.it.Next() {
		x.text = nil
		return
	}
	x.text = present(x.text[:0])
	for i := range x.it.NumFields() {
		if i > 0 {
			x.text = append(x.text, ' ')
		}
		name, value := x.it.Field()
		x.text = append(append(append(x.text, name...), '='), value...)
	}
}

// compareEntries adds the entries of a stream that differ, in the order of their IDs.
func (p *partList) compareEntries(was, now *value) {
	for a, b := was.entries(), now.entries(); a.text != nil || b.text != nil; {
		switch {
		case b.text == nil || a.text != nil && a.it.ID().Less(b.it.ID()):
			p.add(PartEntry, a.it.ID().Append(nil), a.text, nil)
			a.next()
		case a.text == nil || b.it.ID().Less(a.it.ID()):
			p.add(PartEntry, b.it.ID().Append(nil), nil, b.text)
			b.next()
		default: // the same ID: the key was deleted and written again
			if !bytes.Equal(a.text, b.text) {
				p.add(PartEntry, a.it.ID().Append(nil), a.text, b.text)
			}
			a.next()
			b.next()
		}
	}
}
