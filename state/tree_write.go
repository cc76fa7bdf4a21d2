package state

import (
	"sort"

	"github.com/kevydb/kevy/internal/arena"
)

// own makes all nodes of the path writable: it replaces those that an open view may see by copies.
func (c *treeCursor) own() {
	if c.t.a.Pinned() {
		c.copyShared()
	}
}

// copyShared is the rare part of own. It is apart so that the compiler inlines own.
func (c *treeCursor) copyShared() {
	t := c.t
	for d := range c.depth {
		if !t.a.Shared(c.node[d]) {
			continue
		}
		old := c.node[d]
		src := t.words(old)
		n, w := t.newNode(0)
		copy(w, src[:1+entries(src)*stride(src)])
		c.node[d] = n
		c.link(d)
		t.free(old)
	}
}

// link writes the ref of the path's node at depth d into the node's parent.
func (c *treeCursor) link(d int) {
	if d == 0 {
		c.t.root = c.node[0]
		return
	}
	p := c.t.words(c.node[d-1])
	p[1+c.pos[d-1]*stride(p)] = uint64(c.node[d])
}

// refresh updates the entries of the path's nodes in their parents, from the leaf up.
func (c *treeCursor) refresh() {
	for d := c.depth - 1; d > 0; d-- {
		c.t.setEntry(c.t.words(c.node[d-1]), c.pos[d-1], c.node[d])
	}
}

// adjust adds delta to the weight of the path's last node in all nodes above. If the cursor is at
// the node's first item, adjust also updates the first items recorded above.
func (c *treeCursor) adjust(delta uint64) {
	t := c.t
	first := t.keyed && c.pos[c.depth-1] == 0
	var key uint64
	var ref arena.Ref
	if first {
		key, ref = t.firstOf(t.words(c.node[c.depth-1]), 0)
	}
	for d := c.depth - 1; d > 0; d-- {
		p, at := t.words(c.node[d-1]), 1+c.pos[d-1]*2
		if t.keyed {
			at = 1 + c.pos[d-1]*4
		}
		p[at+1] += delta
		if first {
			p[at+2], p[at+3] = key, uint64(ref)
			first = c.pos[d-1] == 0
		}
	}
}

// insert inserts an item at the cursor. Afterwards the cursor is before the new item. REQUIRES:
// weight is from 1 to maxWeight; in a keyed tree, the cursor comes from seek with the item's key.
func (c *treeCursor) insert(ref arena.Ref, weight, key uint64) {
	t := c.t
	if c.depth == 0 {
		t.root, _ = t.newNode(0)
		c.node[0], c.pos[0], c.depth = t.root, 0, 1
	}
	c.own()
	w := c.leaf()
	if full(w) {
		c.makeRoom()
		w = c.leaf()
	}
	i := c.pos[c.depth-1]
	t.openGap(w, i)
	t.putItem(w, i, ref, weight, key)
	c.adjust(weight)
}

// makeRoom splits the full nodes of the path, from the root down. REQUIRES: own was called.
func (c *treeCursor) makeRoom() {
	t := c.t
	for d := 0; d < c.depth; d++ {
		if !full(t.words(c.node[d])) {
			continue
		}
		if d == 0 {
			c.growRoot()
			d = 1
		}
		c.split(d)
	}
}

// growRoot adds a new root above the path.
func (c *treeCursor) growRoot() {
	t := c.t
	n, w := t.newNode(level(t.words(t.root)) + 1)
	w[0]++
	t.setEntry(w, 0, t.root)
	t.root = n
	copy(c.node[1:], c.node[:c.depth])
	copy(c.pos[1:], c.pos[:c.depth])
	c.node[0], c.pos[0] = n, 0
	c.depth++
}

// split moves the last entries of the path's node at depth d to a new node after it. Half of the
// entries move. But if the cursor is at one end, the tree probably grows there, so nearly all
// entries stay in one node and the growing one has room. REQUIRES: the node's parent has room.
func (c *treeCursor) split(d int) {
	t := c.t
	w := t.words(c.node[d])
	n, s := entries(w), stride(w)
	at := n / 2
	switch c.pos[d] {
	case 0:
		at = max(1, n/16)
	case n, n - 1:
		at = min(n-1, n-n/16)
	}

	right, rw := t.newNode(level(w))
	copy(rw[1:], w[1+at*s:1+n*s])
	rw[0] += uint64(n - at)
	w[0] -= uint64(n - at)

	p, i := t.words(c.node[d-1]), c.pos[d-1]
	t.openGap(p, i+1)
	t.setEntry(p, i, c.node[d])
	t.setEntry(p, i+1, right)

	// Follow the cursor's entry if it moved to the new node.
	if c.pos[d] >= at && (c.pos[d] > at || level(w) > 0) {
		c.node[d] = right
		c.pos[d] -= at
		c.pos[d-1]++
	}
}

// replace changes the ref, the weight and the key of the item at the cursor. REQUIRES: there is an
// item at the cursor, and the new key keeps the order.
func (c *treeCursor) replace(ref arena.Ref, weight, key uint64) {
	c.settle()
	c.own()
	w := c.leaf()
	old := c.t.weightAt(w, c.pos[c.depth-1])
	c.t.putItem(w, c.pos[c.depth-1], ref, weight, key)
	c.adjust(weight - old)
}

// move replaces the item at the cursor by one with another key, and puts that item in its place in
// the order. cmp is as for seek. The cursor is invalid afterwards. REQUIRES: the tree is keyed but
// not hashed, all weights are 1, and there is an item at the cursor.
func (c *treeCursor) move(ref arena.Ref, key uint64, cmp func(arena.Ref) int) {
	const s = 2 // words of an entry
	c.settle()
	w, from := c.leaf(), c.pos[c.depth-1]
	n := entries(w)
	if from == 0 || key <= w[leafKey] || key >= w[leafKey+(n-1)*s] {
		c.remove()
		c.seek(key, cmp)
		c.insert(ref, 1, key)
		return
	}

	// The item stays in its leaf, after the first item. So no node above changes.
	to := firstAtLeast(w, s, leafKey, key)
	if w[leafKey+to*s] == key {
		to += sort.Search(n-to, func(i int) bool {
			return w[leafKey+(to+i)*s] != key || cmp(refOf(w[leafRef+(to+i)*s])) >= 0
		})
	}
	c.own()
	w = c.leaf()
	if to > from {
		to--
		copy(w[1+from*s:], w[1+(from+1)*s:1+(to+1)*s])
	} else {
		copy(w[1+(to+1)*s:], w[1+to*s:1+from*s])
	}
	c.t.putItem(w, to, ref, 1, key)
}

// remove removes the item at the cursor. The cursor is invalid afterwards. REQUIRES: there is an
// item at the cursor.
func (c *treeCursor) remove() {
	c.settle()
	c.own()
	t := c.t

	weight := t.weightAt(c.leaf(), c.pos[c.depth-1])
	t.closeGap(c.leaf(), c.pos[c.depth-1])

	// Remove the nodes that became empty, from the leaf up.
	for d := c.depth - 1; d > 0 && entries(t.words(c.node[d])) == 0; d-- {
		t.free(c.node[d])
		t.closeGap(t.words(c.node[d-1]), c.pos[d-1])
		c.depth = d
	}
	if entries(t.words(t.root)) == 0 {
		t.free(t.root)
		t.root = 0
		return
	}

	c.adjust(-weight)
	for d := c.depth - 1; d > 0; d-- {
		c.merge(d)
	}
	t.shrinkRoot()
}

// merge joins the path's node at depth d with a neighbour, if the node is at most a quarter full
// and the result at most three quarters.
func (c *treeCursor) merge(d int) {
	t := c.t
	w := t.words(c.node[d])
	if 4*entries(w)*stride(w) >= nodeWords {
		return
	}
	p := t.words(c.node[d-1])
	for _, i := range [2]int{c.pos[d-1], c.pos[d-1] - 1} {
		if i < 0 || i+1 >= entries(p) {
			continue
		}
		s := stride(p)
		left, right := arena.Ref(p[1+i*s]), arena.Ref(p[1+(i+1)*s])
		if t.join(left, right, p, i) {
			return
		}
	}
}

// join appends the entries of right to left, and removes right. They are entries i+1 and i of their
// parent p. It returns false if the entries would fill more than three quarters of a node.
func (t *tree) join(left, right arena.Ref, p []uint64, i int) bool {
	lw, rw := t.words(left), t.words(right)
	n, m := entries(lw), entries(rw)
	if n+m > t.capacity(lw)*3/4 {
		return false
	}
	s := stride(lw)
	if t.a.Shared(left) {
		fresh, fw := t.newNode(level(lw))
		copy(fw, lw[:1+n*s])
		t.free(left)
		left, lw = fresh, fw
	}
	copy(lw[1+n*s:], rw[1:1+m*s])
	lw[0] += uint64(m)
	t.free(right)
	t.closeGap(p, i+1)
	t.setEntry(p, i, left)
	return true
}

// shrinkRoot removes the root for as long as it has a single child.
func (t *tree) shrinkRoot() {
	for {
		w := t.words(t.root)
		if level(w) == 0 || entries(w) > 1 {
			return
		}
		old := t.root
		t.root = arena.Ref(w[1])
		t.free(old)
	}
}

// reweigh adds delta to the weight of the item at the cursor, and to the sums in the nodes above.
func (c *treeCursor) reweigh(delta int64) {
	c.settle()
	c.own()
	t := c.t
	w := c.leaf()
	w[1+c.pos[c.depth-1]*stride(w)] += uint64(delta) << weightShift
	for d := c.depth - 2; d >= 0; d-- {
		w = t.words(c.node[d])
		w[2+c.pos[d]*stride(w)] += uint64(delta)
	}
}

// edgeItem returns the first item or, with last, the last one. REQUIRES: the tree has an item.
func (t *tree) edgeItem(last bool) arena.Ref {
	for n := t.root; ; {
		w := t.words(n)
		if n = refOf(edgeEntry(w, last)[0]); level(w) == 0 {
			return n
		}
	}
}

// reweighEdge does what reweigh does, for the item that edgeItem returns. REQUIRES: no node is
// shared.
func (t *tree) reweighEdge(last bool, delta int64) {
	w := t.words(t.root)
	for level(w) > 0 {
		e := edgeEntry(w, last)
		e[1] += uint64(delta)
		w = t.words(arena.Ref(e[0]))
	}
	edgeEntry(w, last)[0] += uint64(delta) << weightShift
}

// edgeEntry returns the words of a node from its first or last entry on.
func edgeEntry(w []uint64, last bool) []uint64 {
	if last {
		return w[1+(entries(w)-1)*stride(w):]
	}
	return w[1:]
}
