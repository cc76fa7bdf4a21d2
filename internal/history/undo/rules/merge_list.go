package rules

import (
	"container/list"

	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// listMerge follows the elements of a list in the log and in the merged key. An effect names
// elements by their position or value in the logged list. A merge removes the same elements from
// the merged list, wherever they are there.
type listMerge struct {
	logged list.List // of cell
	merged list.List // of *element

	consumed map[int]bool              // the matching changes whose elements others have removed
	removed  map[log.Cursor][]*element // by changes that are left out

	// An undo writes a list anew. These are the elements that its pushes stand for, by their text.
	known   map[string][]*element
	knownTo log.Cursor // the id of that undo's changes
}

// element is one pushed element, whatever its value.
type element struct {
	text   string
	node   *list.Element // in the merged list; nil if it is not there
	logged bool          // it is in the logged list

	// These are set if a change that is left out has pushed the element.
	pushedBy log.Cursor
	claim    int // the index of that change plus 1, if it matches
}

// cell is an element in the logged list, where LSET may have given it another text.
type cell struct {
	*element
	text string
}

// hasList reports whether the merged key or the logged one may be a list.
func (t *trial) hasList() bool {
	return t.list != nil || t.mergedKey().Type() == state.TypeList
}

// openList returns the listMerge, and begins it if the two lists have been the same so far. From
// then on, the list in the keyspace only stands for the type and the TTL of the merged key.
func (t *trial) openList() *listMerge {
	if t.list != nil {
		return t.list
	}
	t.list = &listMerge{consumed: map[int]bool{}, removed: map[log.Cursor][]*element{}}
	if k := t.mergedKey(); k.Type() == state.TypeList {
		l := k.Keyspace.List(k.Entry)
		l.Range(0, l.Len(), false, func(text []byte) bool {
			e := &element{text: string(text), logged: true}
			e.node = t.list.merged.PushBack(e)
			t.list.logged.PushBack(cell{e, e.text})
			return true
		})
	}
	return t.list
}

// repeatOnList applies somebody else's change to the merged list.
func (t *trial) repeatOnList(c *Change) error {
	m, op := t.list, c.Effect.Op
	if m == nil {
		return Fold(t.merged, &c.Effect)
	}
	if op == effect.LSet || op == effect.LInsert { // their positions mean nothing in the merged list
		t.obstruct(CauseCommand)
	}

	push := func(text []byte) *element {
		e := &element{text: string(text)}
		if op == effect.LPush {
			e.node = m.merged.PushFront(e)
		} else {
			e.node = m.merged.PushBack(e)
		}
		return e
	}
	m.change(&c.Effect, push, func(e *element) {
		if e.node != nil {
			m.merged.Remove(e.node)
			e.node = nil
		}
		if e.claim == 0 {
			return
		}
		m.consumed[e.claim-1] = true
		if c.movesElement() {
			t.obstruct(CauseMoved)
		}
	})

	// The keyspace has a list exactly if the merged list has elements.
	switch exists := t.mergedKey().Exists; {
	case m.merged.Len() == 0:
		return t.fold(effect.Del)
	case !exists:
		return t.fold(effect.RPush, nil)
	}
	return nil
}

// leaveOut applies the change with an index to the logged list only.
func (m *listMerge) leaveOut(c *Change, index int, matches bool) {
	push := func(text []byte) *element {
		if e := m.returnedBy(c, text); e != nil {
			return e
		}
		e := &element{text: string(text), pushedBy: c.ID}
		if matches {
			e.claim = index + 1
		}
		return e
	}
	m.change(&c.Effect, push, func(e *element) { m.removed[c.ID] = append(m.removed[c.ID], e) })
}

// returnedBy returns the known element that a push by an earlier undo stands for, or nil. That undo
// has written the elements that it found, without those that the changes it took back had pushed,
// and with those that these changes had removed.
func (m *listMerge) returnedBy(c *Change, text []byte) *element {
	if !c.ByUndo() {
		return nil
	}
	if m.knownTo != c.ID {
		m.known, m.knownTo = map[string][]*element{}, c.ID
		candidates, taken := m.removed[c.ID], map[log.Cursor]bool{}
		for _, t := range c.tookBack {
			taken[t.id] = true
		}
		for _, t := range c.tookBack {
			candidates = append(candidates, m.removed[t.id]...)
		}
		for _, e := range candidates {
			if !taken[e.pushedBy] {
				m.known[e.text] = append(m.known[e.text], e)
			}
		}
	}

	for same := m.known[string(text)]; len(same) > 0; same = same[1:] {
		if !same[0].logged {
			m.known[string(text)] = same[1:]
			return same[0]
		}
	}
	return nil
}

// change applies an effect to the logged list. It calls push for each new element, and removed for
// each one that goes.
func (m *listMerge) change(e *effect.Effect, push func(text []byte) *element, removed func(*element)) {
	add := func(text []byte) cell {
		s := cell{push(text), string(text)}
		s.logged = true
		return s
	}
	drop := func(node *list.Element) {
		s := m.logged.Remove(node).(cell)
		s.logged = false
		removed(s.element)
	}

	switch op, args := e.Op, e.Args[1:]; {
	case op == effect.LPush:
		for _, text := range args {
			m.logged.PushFront(add(text))
		}
	case op == effect.RPush:
		for _, text := range args {
			m.logged.PushBack(add(text))
		}
	case op == effect.LSet:
		if node := m.at(integer(args[0])); node != nil {
			node.Value = cell{node.Value.(cell).element, string(args[1])}
		}
	case op == effect.LInsert:
		pivot := withText(m.logged.Front(), args[1], (*list.Element).Next)
		if pivot != nil && string(args[0]) == "BEFORE" {
			m.logged.InsertBefore(add(args[2]), pivot)
		} else if pivot != nil {
			m.logged.InsertAfter(add(args[2]), pivot)
		}
	case op == effect.LRem:
		m.removeText(integer(args[0]), args[1], drop)
	default:
		front, back := m.endsRemovedBy(e)
		for ; front > 0 && m.logged.Len() > 0; front-- {
			drop(m.logged.Front())
		}
		for ; back > 0 && m.logged.Len() > 0; back-- {
			drop(m.logged.Back())
		}
	}
}

// endsRemovedBy returns how many elements a pop, LTRIM or DEL removes at each end.
func (m *listMerge) endsRemovedBy(e *effect.Effect) (front, back int) {
	count, length := 1, m.logged.Len()
	if len(e.Args) > 1 {
		count = integer(e.Args[1])
	}
	switch op := e.Op; {
	case op == effect.LPop:
		return count, 0
	case op == effect.RPop:
		return 0, count
	case op == effect.LTrim:
		return m.position(integer(e.Args[1])), length - 1 - m.position(integer(e.Args[2]))
	}
	return length, 0
}

// removeText drops the elements that LREM with a count removes.
func (m *listMerge) removeText(count int, text []byte, drop func(*list.Element)) {
	node, next := m.logged.Front(), (*list.Element).Next
	switch {
	case count < 0:
		node, next = m.logged.Back(), (*list.Element).Prev
		count = -count
	case count == 0:
		count = m.logged.Len()
	}
	for ; count != 0; count-- {
		found := withText(node, text, next)
		if found == nil {
			return
		}
		node = next(found)
		drop(found)
	}
}

// withText returns the first cell from node on that has a text, or nil.
func withText(node *list.Element, text []byte, next func(*list.Element) *list.Element) *list.Element {
	for node != nil && node.Value.(cell).text != string(text) {
		node = next(node)
	}
	return node
}

// position returns an index of the logged list as counted from its start.
func (m *listMerge) position(index int) int {
	if index < 0 {
		return index + m.logged.Len()
	}
	return index
}

// at returns the cell at an index of the logged list, or nil. It walks from the nearer end.
func (m *listMerge) at(index int) *list.Element {
	node, next := m.logged.Front(), (*list.Element).Next
	steps := m.position(index)
	if back := m.logged.Len() - 1 - steps; back < steps {
		node, next = m.logged.Back(), (*list.Element).Prev
		steps = back
	}
	for ; steps > 0 && node != nil; steps-- {
		node = next(node)
	}
	return node
}

// clearMerged removes all elements of the merged list.
func (m *listMerge) clearMerged() {
	for m.merged.Len() > 0 {
		m.merged.Remove(m.merged.Front()).(*element).node = nil
	}
}

// mergedValue returns the merged list, which has elements.
func (m *listMerge) mergedValue(key []byte) Value {
	w := keyWriter{key: key}
	var sum listSum
	for node := m.merged.Front(); node != nil; node = node.Next() {
		text := []byte(node.Value.(*element).text)
		w.element(effect.RPush, text)
		sum.add(text)
	}
	w.flush()
	v := sum.value()
	v.Collection.effects = w.effects
	return v
}

// integer reads a number of an effect. The log has only valid ones.
func integer(text []byte) int {
	n, _ := decimal.Int(text)
	return int(n)
}
