package rules

import (
	"container/list"

	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// loggedList follows the elements of a logged list through its effects. An effect names elements by
// their position or text, and loggedList tells which pushed elements those are.
type loggedList struct {
	cells list.List // of cell
}

// element is one pushed element of a list. Two pushes of the same text are two elements.
type element struct {
	text       string
	inLogged   bool          // it is in the logged list
	mergedNode *list.Element // its place in the merged list; nil if it is not there
	pushedAt   int           // the index of the change that has pushed it; -1 if that is not known
	claimed    bool          // that change is a matching one, and is left out
}

// cell is an element in the logged list, where LSET may have given it another text.
type cell struct {
	*element
	text string
}

// fill gives the logged list its first elements: those of the key k, if that is a list. It calls
// added with each. Their pushedAt is -1, because the changes that pushed them are not known.
func (l *loggedList) fill(k Key, added func(*element)) {
	if k.Type() != state.TypeList {
		return
	}
	new(k.Keyspace.List(k.Entry)).Range(0, k.Len(), false, func(text []byte) bool {
		e := &element{text: string(text), inLogged: true, pushedAt: -1}
		l.cells.PushBack(cell{e, e.text})
		added(e)
		return true
	})
}

// apply applies a DEL or an effect on lists to the logged list, and so tells which pushed elements
// a pop or trim removes. It calls pushed to get the element for each new text, and removed with
// each element that goes. A cell is an element with its present text, which LSET may change. An
// element's inLogged says whether it is in this list.
func (l *loggedList) apply(e *effect.Effect, pushed func(text []byte) *element, removed func(*element)) {
	add := func(text []byte) cell {
		e := pushed(text)
		e.inLogged = true
		return cell{e, e.text}
	}
	drop := func(node *list.Element) {
		e := l.cells.Remove(node).(cell).element
		e.inLogged = false
		removed(e)
	}

	switch args := e.Args[1:]; e.Op {
	case effect.LPush:
		for _, text := range args {
			l.cells.PushFront(add(text))
		}
	case effect.RPush:
		for _, text := range args {
			l.cells.PushBack(add(text))
		}
	case effect.LSet:
		if node := l.at(integer(args[0])); node != nil {
			node.Value = cell{node.Value.(cell).element, string(args[1])}
		}
	case effect.LInsert:
		pivot := withText(l.cells.Front(), args[1], (*list.Element).Next)
		if pivot != nil && string(args[0]) == "BEFORE" {
			l.cells.InsertBefore(add(args[2]), pivot)
		} else if pivot != nil {
			l.cells.InsertAfter(add(args[2]), pivot)
		}
	case effect.LRem:
		l.removeText(integer(args[0]), args[1], drop)
	default: // LPOP, RPOP, LTRIM or DEL
		front, back := l.endsRemovedBy(e)
		for range min(front, l.cells.Len()) {
			drop(l.cells.Front())
		}
		for range min(back, l.cells.Len()) {
			drop(l.cells.Back())
		}
	}
}

// endsRemovedBy returns how many elements a pop, LTRIM or DEL removes at each end.
func (l *loggedList) endsRemovedBy(e *effect.Effect) (front, back int) {
	count, length := 1, l.cells.Len()
	if len(e.Args) > 1 {
		count = integer(e.Args[1])
	}
	switch op := e.Op; {
	case op == effect.LPop:
		return count, 0
	case op == effect.RPop:
		return 0, count
	case op == effect.LTrim:
		// LTRIM names the first and the last element that stay.
		return l.position(integer(e.Args[1])), length - 1 - l.position(integer(e.Args[2]))
	}
	return length, 0 // DEL
}

// removeText drops the elements that LREM with a count removes: so many with the text from the
// front, from the back if the count is negative, and all if it is 0.
func (l *loggedList) removeText(count int, text []byte, drop func(*list.Element)) {
	node, next := l.cells.Front(), (*list.Element).Next
	switch {
	case count < 0:
		node, next = l.cells.Back(), (*list.Element).Prev
		count = -count
	case count == 0:
		count = l.cells.Len()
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

// withText searches a logged list for the pivot of LINSERT or an element of LREM. It returns the
// first node from node on that has the text, or nil. next gives the direction.
func withText(node *list.Element, text []byte, next func(*list.Element) *list.Element) *list.Element {
	for node != nil && node.Value.(cell).text != string(text) {
		node = next(node)
	}
	return node
}

// position returns an index of the logged list as counted from its start. -1 is the last element.
func (l *loggedList) position(index int) int {
	if index < 0 {
		return index + l.cells.Len()
	}
	return index
}

// at returns the node of the logged list that LSET with an index changes, or nil if the list is
// empty. It walks from the nearer end. An index out of range gives the node at that end.
func (l *loggedList) at(index int) *list.Element {
	node, next := l.cells.Front(), (*list.Element).Next
	steps := l.position(index)
	if back := l.cells.Len() - 1 - steps; back < steps {
		node, next = l.cells.Back(), (*list.Element).Prev
		steps = back
	}
	for ; steps > 0 && node != nil; steps-- {
		node = next(node)
	}
	return node
}

// integer reads a number of an effect. The log has only valid ones.
func integer(text []byte) int {
	n, _ := decimal.Int(text)
	return int(n)
}
