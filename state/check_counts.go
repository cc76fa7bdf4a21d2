package state

import (
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/arena"
)

// counter compares the counts that a collection stores with the elements that it has.
type counter struct{ err error }

// checkCounts verifies every derived count of a value.
func checkCounts(v value) error {
	var c counter
	//exhaustive:enforce
	switch v.kind {
	case TypeList:
		c.list(listValue(v))
	case TypeSet:
		c.set(setValue(v))
	case TypeHash:
		c.hash(v)
	case TypeZSet:
		c.zset(zsetValue(v))
	case TypeStream:
		c.stream(streamValue(v))
	case TypeNone, TypeString: // they store no count
	}
	return c.err
}

func (c *counter) equal(what string, stored, found int) {
	if stored != found {
		c.err = errors.Join(c.err, fmt.Errorf("%s: %d are stored as the count, and there are %d", what, stored, found))
	}
}

// weight returns the sum of the weights of a tree's items, and checks the sums in its inner nodes.
func (c *counter) weight(t tree) int {
	t.nodes(func(n arena.Ref) {
		w := t.words(n)
		if level(w) == 0 {
			return
		}
		for i := range entries(w) {
			child := t.words(arena.Ref(w[1+i*stride(w)]))
			c.equal("items below a node", int(t.weightAt(w, i)), int(t.sumOf(child, entries(child))))
		}
	})
	return int(t.weight())
}

func (c *counter) list(l List) {
	if l.v.head == 0 {
		c.run(l.n, l.run)
		return
	}
	size := 0
	l.tree.each(func(r arena.Ref, weight, _ uint64) bool {
		run := listRunOf(l.v.a, r)
		c.run(int(weight), run)
		size += len(run)
		return true
	})
	c.equal("elements", l.n, c.weight(l.tree))
	c.equal("bytes of elements", l.size(), size)
}

func (c *counter) run(stored int, run []byte) {
	n := 0
	for ; len(run) > 0; n++ {
		_, run = cutFirst(run)
	}
	c.equal("elements of a run", stored, n)
}

func (c *counter) set(s Set) {
	if !s.large() {
		return
	}
	eachContainer(&s.ints, func(_ uint64, x container) bool {
		n := 0
		x.each(func(uint16) bool { n++; return true })
		c.equal("members of a container", x.n, n)
		return true
	})
	c.equal("members", s.Len(), c.weight(s.tree)+c.weight(s.ints))
}

func (c *counter) hash(v value) {
	if v.head == 0 {
		return
	}
	h, withTTL := hashValue(v), 0
	h.Each(func(f *Field) bool {
		if f.Deadline != NoDeadline {
			withTTL++
		}
		return true
	})
	c.equal("fields", h.Len(), c.weight(h.tree))
	c.equal("fields with a TTL", c.weight(h.dues()), withTTL)
}

func (c *counter) zset(z ZSet) {
	if z.v.head == 0 {
		return
	}
	c.equal("members by name", z.Len(), c.weight(z.names))
	c.equal("members by score", z.Len(), c.weight(z.scores))
}

func (c *counter) stream(s Stream) {
	chunks, live := s.chunks(), 0
	chunks.each(func(r arena.Ref, _, _ uint64) bool {
		live += c.chunk(chunkAt(s.a, r))
		return true
	})
	c.weight(chunks)
	c.equal("entries", s.Len(), live)
	c.equal("groups", s.NumGroups(), c.weight(s.groups()))

	// A producer is stored as a group.
	for _, groups := range [...]tree{s.groups(), s.producers()} {
		groups.each(func(r arena.Ref, _, _ uint64) bool {
			c.group(groupAt(s.a, r))
			return true
		})
	}
}

// chunk checks a chunk of a stream, and returns the number of its live entries.
func (c *counter) chunk(b chunk) (live int) {
	total := b.before()
	for at := b.first(); at < len(b); total++ {
		e := b.entry(at)
		if e.flags&entryDeleted == 0 {
			live++
		}
		at = e.next
	}
	c.equal("live entries of a chunk", b.live(), live)
	c.equal("entries of a chunk", b.total(), total)
	return live
}

func (c *counter) group(g Group) {
	owned := 0
	g.EachConsumer(func(x Consumer) bool {
		n := 0
		g.EachPendingOf(x, StreamID{}, func(Nack) bool { n++; return true })
		c.equal("pending entries of a consumer", x.Pending(), n)
		owned += n
		return true
	})
	c.equal("pending entries of all consumers", g.Pending(), owned)
	c.equal("pending entries by ID", g.Pending(), c.weight(g.tree(groupPEL)))
	c.equal("pending entries by consumer", g.Pending(), c.weight(g.tree(groupOwned)))
	c.equal("consumers", g.NumConsumers(), c.weight(g.tree(groupConsumers)))
}
