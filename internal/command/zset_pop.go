package command

import (
	"math"

	"github.com/kevydb/kevy/state"
)

func planZPopMin(c *Ctx) { planZPop(c, false) }
func planZPopMax(c *Ctx) { planZPop(c, true) }

// planZPop plans ZPOPMIN and ZPOPMAX key [count].
func planZPop(c *Ctx, fromTop bool) {
	if len(c.Args) > 3 {
		c.W.Error(msgSyntax)
		return
	}
	count, nested := int64(1), false
	if len(c.Args) == 3 {
		var ok bool
		if count, ok = ParseInt(c.Args[2]); !ok || count < 0 {
			c.W.Error(msgNotPositive)
			return
		}
		nested = c.W.RESP3()
	}

	z, found, ok := peekZSet(c, c.Args[1])
	switch {
	case !ok:
		return
	case !found || count == 0:
		c.W.Array(0)
		return
	}

	n := poppable(&z, count)
	if nested {
		c.W.Array(n)
	} else {
		c.W.Array(2 * n)
	}
	popElements(c, c.Args[1], &z, n, fromTop, nested)
}

// poppable returns how many of count elements z has. The usual count of 1 needs no walk through a
// packed sorted set, because no sorted set is empty.
func poppable(z *state.ZSet, count int64) int {
	if count == 1 {
		return 1
	}
	return int(min(count, int64(z.Len())))
}

// popElements plans the removal of n elements from one end, and writes them to the reply.
func popElements(c *Ctx, key []byte, z *state.ZSet, n int, fromTop, nested bool) {
	first, event := 0, "zpopmin"
	if fromTop {
		first, event = z.Len(), "zpopmax"
	}
	cur := z.At(first)
	for range n {
		var score float64
		var m []byte
		if fromTop {
			score, m, _ = cur.Prev()
		} else {
			score, m, _ = cur.Next()
		}
		if nested {
			c.W.Array(2)
		}
		c.W.Bulk(m)
		c.W.Double(score)
	}

	// The effect has the members in ascending order.
	if !fromTop {
		cur = z.At(0)
	}
	emitZRem(c, key, z, &cur, n)
	c.nameEvent(event)
}

func planZMPop(c *Ctx) {
	p, bad := parseMultiPop(c.Args[1:], "min", "max")
	if bad != "" {
		c.W.Error(bad)
		return
	}
	if !runMPop(c, &p) {
		c.W.NullArray()
	}
}

// runMPop pops from the first key that exists. If none does, it returns false and replies nothing.
func runMPop(c *Ctx, p *multiPop) (replied bool) {
	for _, key := range p.keys {
		z, found, ok := peekZSet(c, key)
		if !ok {
			return true
		}
		if !found {
			continue
		}
		n := poppable(&z, min(p.count, math.MaxInt32))
		c.W.Array(2)
		c.W.Bulk(key)
		c.W.Array(n)
		popElements(c, key, &z, n, p.fromEnd, true)
		return true
	}
	return false
}
