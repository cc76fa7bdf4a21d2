package state

import (
	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/longcopy"
)

// The functions of this file change the chunks of a large list. They first copy a chunk that an
// open view may see.

// newListChunk returns a new chunk with a run of n bytes, which the caller fills. The run lies at
// the end of the block if atEnd is set, else at its beginning. The block has at least size bytes.
func (ks *Keyspace) newListChunk(size, n int, atEnd bool) arena.Ref {
	size = max(size, n+listChunkHead)
	r := ks.newValue(size)
	start := listChunkHead
	if atEnd {
		start = ks.a.Capacity(r) - n
	}
	setListSpan(ks.a, r, start, start+n)
	return r
}

// pushChunk adds elements to the chunk at one end of the list, or to a new chunk there. It adds the
// first element and as many of the following ones as fit the same chunk, and returns how many.
func (f *listFold) pushChunk(elements [][]byte, front bool) (n int) {
	ks := f.ks
	c := treeCursor{t: &f.t}
	if c.toEdge(!front); !front {
		c.prev()
	}

	ref, weight, _, ok := c.item()
	size := runSize(len(elements[0]))
	fresh := !ok
	if ok {
		grown := f.roomFor(ref, size, front)
		switch {
		case grown == 0:
			fresh = true
		case grown != ref:
			c.replace(grown, weight, 0)
			ks.freeValue(ref)
			ref = grown
		}
	}

	// In a long list, more elements are likely to come: give the new chunk its full size at once.
	if fresh {
		if ok && !front {
			c.next()
		}
		first := listChunkLess
		if f.w[listBytes] > 8*listChunkFull {
			first = listChunkFull
		}
		ref = ks.newListChunk(max(first, size+listChunkHead), 0, front)
	}

	n = f.fill(ref, elements, front)
	if fresh {
		c.insert(ref, uint64(n), 0)
	} else {
		c.reweigh(int64(n))
	}
	f.w[listCount] += uint64(n)
	return n
}

// pushInPlace adds elements to the chunk at one end of a large list, as far as that chunk has room.
// It returns how many it added. It needs no cursor, so most pushes are quick. REQUIRES: no view or
// hold is open.
func (f *listFold) pushInPlace(elements [][]byte, front bool) (n int) {
	if n = f.fill(f.t.edgeItem(!front), elements, front); n > 0 {
		f.t.reweighEdge(!front, int64(n))
		f.w[listCount] += uint64(n)
	}
	return n
}

// popInPlace removes the element at one end of a large list, as quickly as pushInPlace adds one. It
// does nothing and returns false if the chunk has no other element. REQUIRES: no view or hold is
// open.
func (f *listFold) popInPlace(front bool) bool {
	a, ref := f.ks.a, f.t.edgeItem(!front)
	start, end := listSpan(a, ref)
	run := a.Bytes(ref, end)[start:]
	if front {
		start += elementSize(run)
	} else {
		_, before := cutLast(run)
		end = start + len(before)
	}
	if start == end {
		return false
	}
	setListSpan(a, ref, start, end)
	f.t.reweighEdge(!front, -1)
	f.lose(1, len(run)-(end-start))
	return true
}

// roomFor returns a chunk with room for size more bytes at one end: the chunk ref itself, or a copy
// in a larger block. It returns 0 if a new chunk should be started.
func (f *listFold) roomFor(ref arena.Ref, size int, front bool) arena.Ref {
	ks := f.ks
	start, end := listSpan(ks.a, ref)
	room, used := ks.a.Capacity(ref)-end, end-start
	if front {
		room = start - listChunkHead
	}
	shared := ks.a.Shared(ref)
	if used+size > listChunkRun {
		return 0
	}
	if room >= size && !shared {
		return ref
	}
	if room < size && used+size > listChunkRun/2 && ks.a.Capacity(ref) >= listChunkFull {
		// Such a copy would soon be full, and the next element would need another copy.
		return 0
	}
	n := ks.newListChunk(min(max(2*(used+size), listChunkLess), listChunkFull), used, front)
	copy(listRunOf(ks.a, n), listRunOf(ks.a, ref))
	return n
}

// fill writes elements to one end of a chunk while there is room. It returns how many it wrote.
func (f *listFold) fill(ref arena.Ref, elements [][]byte, front bool) (n int) {
	a := f.ks.a
	start, end := listSpan(a, ref)
	limit := a.Capacity(ref)
	block := a.Bytes(ref, limit)
	used := end - start

	for _, x := range elements {
		size := runSize(len(x))
		if used > 0 && used+size > listChunkRun {
			break
		}
		if front {
			if start-size < listChunkHead {
				break
			}
			start -= size
			appendElement(block[start:start], x)
		} else {
			if end+size > limit {
				break
			}
			appendElement(block[end:end], x)
			end += size
		}
		used += size
		f.w[listBytes] += uint64(size)
		n++
	}

	setListSpan(a, ref, start, end)
	return n
}

// cutFront removes the first n elements of a large list.
func (f *listFold) cutFront(n int) {
	for n > 0 {
		c := f.t.begin()
		ref, weight, _, _ := c.item()
		count := int(weight)
		start, end := listSpan(f.ks.a, ref)
		if n >= count {
			f.dropChunk(&c, ref, count, end-start)
			n -= count
			continue
		}
		at := start + seekRun(listRunOf(f.ks.a, ref), count, n)
		f.narrow(&c, ref, count-n, at, end)
		f.lose(n, at-start)
		return
	}
}

// cutBack removes the last n elements of a large list.
func (f *listFold) cutBack(n int) {
	for n > 0 {
		c := f.t.end()
		c.prev()
		ref, weight, _, _ := c.item()
		count := int(weight)
		start, end := listSpan(f.ks.a, ref)
		if n >= count {
			f.dropChunk(&c, ref, count, end-start)
			n -= count
			continue
		}
		at := start + seekRun(listRunOf(f.ks.a, ref), count, count-n)
		f.narrow(&c, ref, count-n, start, at)
		f.lose(n, end-at)
		return
	}
}

// lose subtracts removed elements from the counts in the head.
func (f *listFold) lose(count, size int) {
	f.w[listCount] -= uint64(count)
	f.w[listBytes] -= uint64(size)
}

// dropChunk removes the chunk at the cursor. The chunk has count elements in size bytes.
func (f *listFold) dropChunk(c *treeCursor, ref arena.Ref, count, size int) {
	c.remove()
	f.ks.freeValue(ref)
	f.lose(count, size)
}

// narrow reduces the chunk at the cursor to the count elements from start to end of its block.
func (f *listFold) narrow(c *treeCursor, ref arena.Ref, count, start, end int) {
	ks := f.ks
	if !ks.a.Shared(ref) {
		setListSpan(ks.a, ref, start, end)
		_, weight, _, _ := c.item()
		c.reweigh(int64(count) - int64(weight))
		return
	}
	n := ks.newListChunk(0, end-start, false)
	longcopy.Copy(listRunOf(ks.a, n), ks.a.Bytes(ref, end)[start:])
	c.replace(n, uint64(count), 0)
	ks.freeValue(ref)
}

// spliceChunk replaces n elements (0 or 1) at position i by x. REQUIRES: the list has elements, and
// i + n is at most their number.
func (f *listFold) spliceChunk(i, n int, x []byte) {
	ks := f.ks
	at := uint64(i)
	if n == 0 && i > 0 {
		at-- // insert after the last element of a chunk rather than before the first of the next
	}
	c, rest := f.t.seekWeight(at)
	ref, weight, _, _ := c.item()
	k := int(rest) + i - int(at)

	run := listRunOf(ks.a, ref)
	from := seekRun(run, int(weight), k)
	to := from
	if n > 0 {
		to += elementSize(run[from:])
	}

	size := runSize(len(x))
	f.w[listCount] += uint64(1 - n)
	f.w[listBytes] += uint64(size)
	f.w[listBytes] -= uint64(to - from)

	// A long element has a chunk to itself. Its new neighbour gets another, so it is not copied.
	if n == 0 && len(run) > listChunkRun {
		if k > 0 {
			c.next()
		}
		r := ks.newListChunk(0, size, false)
		appendElement(listRunOf(ks.a, r)[:0], x)
		c.insert(r, 1, 0)
		return
	}

	// Write in place if no view sees the chunk and the new run fits.
	count, total := int(weight)+1-n, len(run)-(to-from)+size
	if start, _ := listSpan(ks.a, ref); total <= ks.a.Capacity(ref)-start && !ks.a.Shared(ref) && (total <= listChunkRun ||
		count == 1) {
		b := ks.a.Bytes(ref, start+max(total, len(run)))[start:]
		copy(b[from+size:], b[to:len(run)])
		appendElement(b[from:from], x)
		setListSpan(ks.a, ref, start, start+total)
		c.replace(ref, uint64(count), 0)
		return
	}

	// Else build the new run and store it in one or more new chunks.
	out := longcopy.Append(ks.scratch[:0], run[:from])
	out = appendElement(out, x)
	out = longcopy.Append(out, run[to:])
	ks.scratch = out[:0]
	f.store(&c, ref, out)
}

// store replaces the chunk at the cursor by new chunks with the elements of run. It uses one chunk,
// or several if run is too long for one. REQUIRES: run is not empty and is in no chunk.
func (f *listFold) store(c *treeCursor, old arena.Ref, run []byte) {
	ks := f.ks
	target := listChunkRun
	if len(run) > listChunkRun {
		target = max(len(run)/2, 1)
		target = min(target+target/8, listChunkRun)
	}

	// A run that is too long is split into halves. Each may be an eighth larger than half, so that
	// a small rest does not become a third chunk.
	first := true
	for len(run) > 0 {
		n, m := 0, 0
		for b := run; len(b) > 0; b = run[m:] {
			size := elementSize(b)
			if n > 0 && m+size > target {
				break
			}
			n++
			m += size
		}

		r := ks.newListChunk(0, m, false)
		longcopy.Copy(listRunOf(ks.a, r), run[:m])
		if first {
			c.replace(r, uint64(n), 0)
			ks.freeValue(old)
		} else {
			c.insert(r, uint64(n), 0)
		}
		c.next()
		first = false
		run = run[m:]
	}
}

// removeEqual removes up to left elements that are equal to x: the first ones, or the last ones if
// back is set.
func (f *listFold) removeEqual(x []byte, left int64, back bool) {
	ks := f.ks
	pos := uint64(0) // number of elements that were examined and kept
	for left > 0 && pos < f.w[listCount] {
		at := pos
		if back {
			at = f.w[listCount] - 1 - pos
		}
		c, _ := f.t.seekWeight(at)
		ref, weight, _, _ := c.item()

		run := listRunOf(ks.a, ref)
		out, removed := withoutElements(ks.scratch[:0], run, x, left, back)
		ks.scratch = out[:0]
		pos += weight - uint64(removed)
		if removed == 0 {
			continue
		}
		left -= int64(removed)
		if len(out) == 0 {
			f.dropChunk(&c, ref, int(weight), len(run))
			continue
		}
		f.lose(removed, len(run)-len(out))
		f.rewriteChunk(&c, ref, int(weight)-removed, out)
	}
}

// rewriteChunk replaces the run of the chunk at the cursor by a shorter one with count elements.
func (f *listFold) rewriteChunk(c *treeCursor, ref arena.Ref, count int, run []byte) {
	ks := f.ks
	start, _ := listSpan(ks.a, ref)
	if ks.a.Shared(ref) || len(run) < ks.a.Capacity(ref)/2 {
		f.store(c, ref, run)
		return
	}
	longcopy.Copy(ks.a.Bytes(ref, start+len(run))[start:], run)
	setListSpan(ks.a, ref, start, start+len(run))
	c.replace(ref, uint64(count), 0)
}
