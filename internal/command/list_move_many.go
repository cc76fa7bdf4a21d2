package command

import (
	"bytes"

	"github.com/kevydb/kevy/state"
)

// listMove has the arguments of LMOVEM and BLMOVEM.
type listMove struct {
	from, to side
	count    int64
	exactly  bool // move all of count elements, or none
	bulk     bool // the elements keep their order; else they arrive one by one
}

// parseListMove parses LEFT|RIGHT LEFT|RIGHT, and the options that begin at position at:
// [COUNT|EXACTLY n OBO|BULK].
func parseListMove(c *Ctx, at int) (o listMove, ok bool) {
	if o.from, o.to, ok = sides(c); !ok {
		return o, false
	}
	bad := o.parseCount(c.Args[at:])
	if bad != "" {
		c.W.Error(bad)
	}
	return o, bad == ""
}

func (o *listMove) parseCount(options [][]byte) errorText {
	if len(options) == 0 {
		o.count = 1
		return ""
	}
	if len(options) != 3 {
		return msgSyntax
	}
	o.exactly, o.bulk = isWord(options[0], "exactly"), isWord(options[2], "bulk")
	if !o.exactly && !isWord(options[0], "count") || !o.bulk && !isWord(options[2], "obo") {
		return msgSyntax
	}
	var ok bool
	if o.count, ok = ParseInt(options[1]); !ok || o.count < 1 {
		return msgCountPositive
	}
	return ""
}

func planLMoveM(c *Ctx) {
	if o, ok := parseListMove(c, 5); ok && !runMoveMany(c, o) {
		c.W.NullArray()
	}
}

func planBLMoveM(c *Ctx) {
	o, ok := parseListMove(c, 6)
	if !ok {
		return
	}
	deadline, bad := secondsArg(c.Args[5], c.Now)
	if bad != "" {
		c.W.Error(bad)
		return
	}
	if !runMoveMany(c, o) && !c.Block(Wait{Kind: state.TypeList, Keys: c.Args[1:2], Deadline: deadline}) {
		c.W.NullArray()
	}
}

// runMoveMany moves elements from the list of the first key to that of the second one. It replies
// with them in their new order. If the first list has too few, it returns false without a
// reply.
func runMoveMany(c *Ctx, o listMove) bool {
	source, dest := c.Args[1], c.Args[2]
	l, ok := listAt(c, source)
	if !ok {
		return true
	}
	if l.Len() == 0 || o.exactly && int64(l.Len()) < o.count {
		return false
	}
	d, ok := listAt(c, dest)
	if !ok {
		return true
	}
	n := int(min(o.count, int64(l.Len())))

	// The elements are read from first to last, or backward, in the order in which they are pushed.
	// Pushing to the left turns this order round.
	first := 0
	if o.from == right {
		first = l.Len() - n
	}
	backward := o.from == right
	if o.bulk {
		backward = o.to == left
	}
	each := func(backward bool, f func(e []byte) bool) {
		at := first
		if backward {
			at += n - 1
		}
		l.Range(at, n, backward, f)
	}
	c.W.Array(n)
	each(backward != (o.to == left), func(e []byte) bool { c.W.Bulk(e); return true })

	same := bytes.Equal(source, dest)
	if same && o.keepsOrder(n, l.Len()) {
		return true // nothing changes, so plan nothing
	}
	p := storePieces{c: c, key: dest, op: o.to.push()}
	push := func() {
		each(backward, func(e []byte) bool { p.add(e); return true })
		p.end()
	}

	// A list that turns round as a whole must not become empty between, or its key would lose its
	// deadline. So the old elements go last.
	if same && n == l.Len() {
		push()
		c.Emit((!o.to).pop(), source, c.Int(int64(n)))
		return true
	}
	emitPop(c, source, o.from, n)
	if d.Len() == 0 {
		c.DropExpired(dest)
	}
	push()
	return true
}

// keepsOrder reports whether moving n elements within a list of the given length changes nothing.
func (o *listMove) keepsOrder(n, length int) bool {
	if o.from == o.to {
		return o.bulk || n == 1
	}
	return n == length
}
