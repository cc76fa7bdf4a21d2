package state

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/arena"
)

// Check verifies the whole keyspace: the index, the order, the deadlines, the counts of
// collections, the accounting and the arena must agree. It reads every record. REQUIRES: no bulk
// load.
func (ks *Keyspace) Check() error {
	ks.ord.apply()
	ks.dl.apply()
	ks.fields.apply()
	c := checker{ks: ks}
	for _, step := range []func() error{c.index, c.order, c.deadlines, c.fields, c.slots, c.memory} {
		if err := step(); err != nil {
			return fmt.Errorf("state: %w", err)
		}
	}
	return nil
}

type checker struct {
	ks     *Keyspace
	live   []arena.Ref // every block that belongs to the keyspace
	bytes  int64
	dues   int // records with a deadline
	hashes int // records of hashes with a field that has a deadline
}

func (c *checker) index() error {
	x := &c.ks.idx
	if len(x.dir) != 1<<x.depth || x.shift != 64-x.depth {
		return fmt.Errorf("index: directory of %d, depth %d, shift %d", len(x.dir), x.depth, x.shift)
	}

	var byDepth [maxDepth + 1]int
	n := 0
	for i := 0; i < len(x.dir); {
		e := x.dir[i]
		d := e.depth()
		if d > uint(x.depth) {
			return fmt.Errorf("index: entry %d is of depth %d", i, d)
		}
		byDepth[d]++
		c.live = append(c.live, e.ref())

		// All directory entries of one table are neighbours and equal.
		run := 1 << (uint(x.depth) - d)
		for k := range run {
			if i%run != 0 || x.dir[i+k] != e {
				return fmt.Errorf("index: entries of table at %d differ", i)
			}
		}

		m, err := c.table(e.table(x.a), uint64(i)<<(x.shift&63))
		if err != nil {
			return fmt.Errorf("index: table at %d: %w", i, err)
		}
		n += m
		i += run
	}

	if n != x.n || byDepth != x.byDepth {
		return fmt.Errorf("index: %d records, counted %d; tables %v, counted %v", n, x.n, byDepth, x.byDepth)
	}
	return nil
}

// table checks one table whose hashes begin with prefix, and its records. It returns the number of
// records.
func (c *checker) table(t table, prefix uint64) (n int, err error) {
	x := &c.ks.idx
	d := t.depth()
	gap, last := -1, uint64(0)
	for i := range t.slots() - 1 {
		s := t.at(i)
		if s == 0 {
			gap = i
			continue
		}

		// The order of the slots must allow a search that starts at a tag's home and ends at a gap.
		tag, r := s>>tagPos, refOf(s)
		if at := t.home(tag); at > i || at <= gap || tag < last || i >= t.slots()-spareHigh {
			return n, fmt.Errorf("slot %d: tag %#x, home %d, gap at %d, tag before %#x", i, tag, at, gap, last)
		}
		last = tag
		n++

		h := x.hash(keyOf(c.ks.a, r))
		if d > 0 && (h^prefix)>>(64-d) != 0 || tagOf(h, d) != tag {
			return n, fmt.Errorf("slot %d: tag %#x for hash %#x", i, tag, h)
		}
		if x.find(h, keyOf(c.ks.a, r)) != r {
			return n, fmt.Errorf("slot %d: another record has the key", i)
		}
		if err := c.record(r); err != nil {
			return n, err
		}
	}

	if n != t.len() {
		return n, fmt.Errorf("%d slots, counted %d", n, t.len())
	}
	return n, nil
}

func (c *checker) record(r arena.Ref) error {
	a, before := c.ks.a, c.bytes
	b := a.Tail(r)
	c.live = append(c.live, r)
	c.bytes += int64(a.Capacity(r))
	if b[offFlags]&flagOwn != 0 {
		block, _ := c.ks.own(r)
		c.block(block)
		if v := valueAt(a, r); v.head != 0 {
			v.kind.ops().blocks(v, c.block)
		}
	}
	if ms := deadlineOf(b); ms != NoDeadline {
		c.dues++
	}
	if fieldDeadline(a, r) != NoDeadline {
		c.hashes++
	}
	if size := c.ks.Size(Entry{a, r}); int64(size) != c.bytes-before {
		return fmt.Errorf("%q has %d bytes, counted %d", keyOf(a, r), c.bytes-before, size)
	}
	if err := checkCounts(valueAt(a, r)); err != nil {
		return fmt.Errorf("%q: %w", keyOf(a, r), err)
	}
	return nil
}

func (c *checker) block(r arena.Ref) {
	c.live = append(c.live, r)
	c.bytes += int64(c.ks.a.Capacity(r))
}

func (c *checker) order() (err error) {
	o := &c.ks.ord
	fences := slices.Collect(o.t.from(""))
	var last []byte
	var room [leafMax]sortItem
	n := 0

	for i, f := range fences {
		c.live = append(c.live, f.leaf)
		hi, bounded := fence{}, i+1 < len(fences)
		if bounded {
			hi = fences[i+1]
		}

		if (i == 0) != (f.sep == "") {
			return fmt.Errorf("order: leaf %d begins at %q", i, f.sep)
		}
		l := o.leaf(f.leaf)
		for k := 1; k < l.sorted(); k++ {
			if k >= l.len() || bytes.Compare(keyOf(o.a, l.at(k-1)), keyOf(o.a, l.at(k))) >= 0 {
				return fmt.Errorf("order: leaf %q is sorted only up to %d, not %d", f.sep, k, l.sorted())
			}
		}

		// Keys ascend, lie within the bounds of their leaf, and are the records that the index finds.
		for _, it := range l.within(o.a, &keyRange{}, true, &room) {
			key := keyOf(o.a, it.ref)
			if n > 0 && bytes.Compare(last, key) >= 0 || string(key) < f.sep || bounded && string(key) >= hi.sep {
				return fmt.Errorf("order: %q after %q in leaf %q to %q", key, last, f.sep, hi.sep)
			}
			if c.ks.idx.find(Hash(c.ks.seed, key), key) != it.ref {
				return fmt.Errorf("order: %q is not the record of the index", key)
			}
			last = key
			n++
		}
	}

	return o.matches(c.ks.idx.n, c.ks.idx.sum)
}

// matches compares the order with the number of an index's records, and with index.sum. The number
// alone would miss a lost overwrite, where a leaf keeps the key's old record.
func (o *order) matches(wantKeys int, wantSum uint64) error {
	keys, sum := 0, uint64(0)
	for f := range o.t.from("") {
		l := o.leaf(f.leaf)
		for i := range l.len() {
			sum += refHash(l.at(i))
		}
		keys += l.len()
	}

	if keys != wantKeys {
		return fmt.Errorf("the order has %d keys, and the index %d", keys, wantKeys)
	}
	if sum != wantSum {
		return fmt.Errorf("the order and the index have different records for their %d keys", keys)
	}
	return nil
}

func (c *checker) deadlines() error {
	return c.dueIndex(&c.ks.dl, c.dues, func(r arena.Ref) int64 { return deadlineOf(c.ks.a.Tail(r)) })
}

func (c *checker) fields() error {
	return c.dueIndex(&c.ks.fields, c.hashes, func(r arena.Ref) int64 { return fieldDeadline(c.ks.a, r) })
}

// dueIndex checks the deadline index d. It must have want records, each at the deadline that the
// function of returns.
func (c *checker) dueIndex(d *deadlines, want int, of func(arena.Ref) int64) error {
	fences := slices.Collect(d.t.from(""))
	n, last := 0, due{ms: math.MinInt64}
	for i, f := range fences {
		c.live = append(c.live, f.leaf)
		w := d.words(f.leaf)
		if (i == 0) != (f.sep == "") || w[0] == 0 && len(fences) > 1 {
			return fmt.Errorf("deadlines: leaf %d of %d at %x has %d pairs", i, len(fences), f.sep, w[0])
		}

		for k := range int(w[0]) {
			p := dueAt(w, k)
			if !last.less(p) || d.floor(p) != f {
				return fmt.Errorf("deadlines: %v after %v in leaf at %x", p, last, f.sep)
			}
			key := keyOf(c.ks.a, p.ref)
			if c.ks.idx.find(Hash(c.ks.seed, key), key) != p.ref || of(p.ref) != p.ms {
				return fmt.Errorf("deadlines: %v of %q", p, key)
			}
			if n++; n == 1 && p.ms != d.next {
				return fmt.Errorf("deadlines: the first is %d, next says %d", p.ms, d.next)
			}
			last = p
		}
	}

	if n != want || n != d.n || n == 0 && d.next != NoDeadline {
		return fmt.Errorf("deadlines: %d, counted %d, the records have %d; next is %d", n, d.n, want, d.next)
	}
	return nil
}

func (c *checker) memory() error {
	for _, t := range c.ks.trash {
		c.block(t.head)
		c.trash(t)
	}
	if c.bytes != c.ks.bytes {
		return fmt.Errorf("%d bytes of records, counted %d", c.bytes, c.ks.bytes)
	}
	return c.ks.a.Check(c.live)
}

// trash counts the blocks of a large value that is being freed. The value's head is unchanged, but
// t.w, the copy of its words, shows which blocks are left.
func (c *checker) trash(t trash) {
	head := c.ks.a.Alloc(8 * len(t.w))
	copy(c.ks.a.Words(head, len(t.w)), t.w)
	t.kind.ops().blocks(value{a: c.ks.a, kind: t.kind, head: head}, c.block)
	c.ks.a.Free(head)
}
