package rules

import (
	"cmp"
	"container/list"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// listMerge has the elements of the logged list and of the merged list, once the two differ. When
// somebody pops an element of the logged list, a merge removes that same element from the merged
// list, wherever it is there.
type listMerge struct {
	logged loggedList
	merged list.List // of *element

	consumed map[int]bool              // the matching changes whose elements others have removed
	removed  map[log.Cursor][]*element // what each change that is left out has removed

	// An undo or a full copy deletes a list and pushes all its elements again. These pushes are
	// mostly no new elements.
	known    map[string][]*element // by text: the elements that the pushes may stand for
	knownFor log.Cursor            // the ID of the change that known was made for
	unplaced []*element            // a copy's new elements since its last known one
}

// hasList reports whether the merged key or the logged one may be a list, so that a DEL has to be
// followed element by element. t.list has the elements of both lists once they differ. After
// "bad RPUSH q x" on a new key, there is no merged key, and only t.list shows the logged list.
func (t *trial) hasList() bool { return t.list != nil || t.mergedKey().Type() == state.TypeList }

// openList returns t.list, which follows the logged and the merged list element by element. After a
// bad LPUSH, that tells whether somebody's LPOP has taken the bad element or a good one. The first
// call fills both lists from the merged key, since they have been the same so far. From then on,
// the list in the keyspace is a stand-in.
func (t *trial) openList() *listMerge {
	if t.list == nil {
		t.list = &listMerge{consumed: map[int]bool{}, removed: map[log.Cursor][]*element{}}
		t.list.logged.fill(t.mergedKey(), func(e *element) { e.mergedNode = t.list.merged.PushBack(e) })
	}
	return t.list
}

// repeatOnList applies somebody else's change to the merged list. New elements join it at the same
// end, and the elements that the change has removed from the logged list leave it.
//
// An element's mergedNode is its place in the merged list, or nil. m.consumed marks the matching
// pushes of which others have removed an element, as in "bad RPUSH q job, LPOP q". Such a push
// counts as overwritten, which can make its transaction stay.
func (t *trial) repeatOnList(c *Change) error {
	m, op := t.list, c.Effect.Op
	// Without a listMerge, the logged list and the merged one are the same.
	if m == nil {
		return t.apply(&c.Effect)
	}
	if op == effect.LSet || op == effect.LInsert { // their positions mean nothing in the merged list
		t.obstruct(CauseCommand)
	}

	pushed := func(text []byte) *element {
		e := &element{text: string(text), pushedAt: t.running}
		switch {
		case c.copyAdds:
			// A full copy pushes its whole list again, so the merged list may have the text already.
			return m.pushCopied(e)
		case op == effect.LPush:
			e.mergedNode = m.merged.PushFront(e)
		default:
			e.mergedNode = m.merged.PushBack(e)
		}
		return e
	}
	m.logged.apply(&c.Effect, pushed, func(e *element) {
		if e.mergedNode != nil {
			m.merged.Remove(e.mergedNode)
			e.mergedNode = nil
		}
		if e.claimed {
			m.consumed[e.pushedAt] = true
			if c.movesElement() { // the bad element lives on in another list
				t.obstruct(CauseMoved)
			}
		}
	})

	// The keyspace has its stand-in exactly if the merged list has elements.
	switch {
	case m.merged.Len() == 0:
		return t.fold(effect.Del)
	case !t.mergedKey().Exists:
		return t.fold(effect.RPush, nil) // one empty element creates the stand-in
	}
	return nil
}

// pushCopied adds the next element of a full copy's list to the merged list, and returns it. If the
// list before the copy had an element with that text, pushCopied returns this one instead. A new
// element stands before the next known one, or at the end: [a b c] and the copy [n b m] merge to
// [a n b c m].
//
// m.unplaced has the new elements that still wait for a known one. An element's mergedNode is its
// place in the merged list. The node is nil if a bad push has added the element, or if somebody
// else has removed the element since.
func (m *listMerge) pushCopied(e *element) *element {
	known := m.takeKnown(e.text)
	if known == nil {
		e.mergedNode = m.merged.PushBack(e)
		m.unplaced = append(m.unplaced, e)
		return e
	}
	for _, before := range m.unplaced {
		if known.mergedNode != nil && before.mergedNode != nil {
			m.merged.MoveBefore(before.mergedNode, known.mergedNode)
		}
	}
	m.unplaced = nil
	return known
}

// leaveOutOfList applies the running change c, such as a bad LPOP, to the logged list only. The
// trial follows that list to know which elements others' later pops remove. m.removed saves the
// elements that c removes, because an earlier undo or a full copy may push them again. m.knownFor
// is the ID of the last such rewrite that the trial has prepared for.
//
// The elements of a bad push are marked as claimed. In "bad RPUSH q job, LPOP q", the LPOP finds
// that mark, and the push then counts as overwritten. A finished job that an older dump has
// brought back gets no mark: if a worker takes it again, the lost jobs must still return.
func (t *trial) leaveOutOfList(c *Change) {
	m := t.openList()
	f, _ := t.mainFate()
	pushed := func(text []byte) *element {
		e := &element{text: string(text), pushedAt: t.running, claimed: f == claimed && !c.Copied}
		if !c.ByUndo() {
			return e
		}
		// An earlier undo writes a list as DEL and RPUSH. Recognize the elements that it pushes again, so
		// that a later pop finds them in the merged list.
		if m.knownFor != c.ID {
			t.expectRewrite(c)
		}
		return cmp.Or(m.takeKnown(e.text), e)
	}
	m.logged.apply(&c.Effect, pushed, func(e *element) { m.removed[c.ID] = append(m.removed[c.ID], e) })
	// A full copy deletes a list, and may then push the same elements again.
	if c.Copied && c.Effect.Op == effect.Del {
		t.expectRewrite(c)
	}
}

// expectRewrite prepares for the RPUSH with which an earlier undo or a full copy writes a list
// again, so that old elements don't count as new ones. c is a change of that undo or copy. m.known
// gets, by text, the elements that the RPUSH may put back.
//
// On the list [a b], the undo of "bad LPOP q, bad RPUSH q x" logs "DEL q, RPUSH q a b". The
// candidates are what its DEL has removed (b and x), and what the changes that it took back had
// removed (a). x drops out, because one of those changes had pushed it.
func (t *trial) expectRewrite(c *Change) {
	m := t.list
	candidates, takenBack := m.removed[c.ID], map[log.Cursor]bool{}
	for _, entry := range c.tookBack {
		takenBack[entry.id] = true
		candidates = append(candidates, m.removed[entry.id]...)
	}

	m.known, m.knownFor = map[string][]*element{}, c.ID
	m.unplaced = nil // pushCopied must not move the elements that an earlier copy has added
	for _, e := range candidates {
		// pushedAt is negative for an element that the list had before the two lists differed.
		if e.pushedAt < 0 || !takenBack[t.changes.at(e.pushedAt).ID] {
			m.known[e.text] = append(m.known[e.text], e)
		}
	}
}

// takeKnown returns the existing element that a push of a text stands for, or nil if the push is
// new. An earlier undo or a full copy writes a list as DEL and RPUSH. m.known has, by text, the
// removed elements that this RPUSH may put back. Reusing them keeps a merge from having them twice,
// and lets a later LPOP find them in the merged list.
//
// Each element is returned once. One that is in the logged list again (e.inLogged) is passed over.
func (m *listMerge) takeKnown(text string) *element {
	for i, e := range m.known[text] {
		if !e.inLogged {
			m.known[text] = m.known[text][i+1:]
			return e
		}
	}
	return nil
}

// doublesElements reports whether the merge brings back an element whose text somebody has pushed
// again. An application that finds its cached list missing builds the list again, so a merge would
// have everything twice.
func (t *trial) doublesElements() bool {
	returning, pushedAgain := map[string]bool{}, map[string]bool{}
	for node := t.list.merged.Front(); node != nil; node = node.Next() {
		e := node.Value.(*element)
		// An element that only the merged list has comes back. pushedAt is negative for an element
		// that was there before the two lists differed. Any other element is a new push.
		if !e.inLogged {
			returning[e.text] = true
		} else if e.pushedAt >= 0 {
			pushedAgain[e.text] = true
		}
		if returning[e.text] && pushedAgain[e.text] {
			return true
		}
	}
	return false
}

// clearMerged empties the merged list, as when its TTL passes. Each element forgets its place there
// (mergedNode), because the logged list may still have it, and a later LPOP must find nothing to
// remove.
func (m *listMerge) clearMerged() {
	for m.merged.Len() > 0 {
		m.merged.Remove(m.merged.Front()).(*element).mergedNode = nil
	}
}

// mergedValue returns the merged list as a value, with the RPUSH effects that create it under a
// key. REQUIRES: the list has elements.
func (m *listMerge) mergedValue(key []byte) Value {
	w := keyWriter{key: key}
	var sum listSum
	for node := m.merged.Front(); node != nil; node = node.Next() {
		text := []byte(node.Value.(*element).text)
		w.collect(effect.RPush, text)
		sum.add(text)
	}
	w.flush()
	v := sum.value()
	v.Collection.effects = w.effects
	return v
}
