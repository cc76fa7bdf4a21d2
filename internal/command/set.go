package command

import (
	"bytes"
	"math"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// lookupSet returns the live set of key. found is false if the key does not exist, and the set is
// then empty. If the key has another type, lookupSet replies WRONGTYPE and ok is false.
func lookupSet(c *Ctx, key []byte) (s state.Set, found, ok bool) {
	e, there := c.Lookup(key)
	switch {
	case !there:
		return s, false, true
	case e.Type() != state.TypeSet:
		c.W.Error(msgWrongType)
		return s, false, false
	}
	return c.Shards[c.ShardOf(key)].Set(e), true, true
}

func planSAdd(c *Ctx) {
	key, members := c.Args[1], c.Args[2:]
	s, found, ok := lookupSet(c, key)
	if !ok {
		return
	}
	if !found {
		c.DropExpired(key)
	}
	c.W.Int(emitMembers(c, effect.SAdd, key, members, &s))
}

func planSRem(c *Ctx) {
	key, members := c.Args[1], c.Args[2:]
	s, found, ok := lookupSet(c, key)
	switch {
	case !ok:
	case !found:
		c.W.Int(0)
	default:
		c.W.Int(emitMembers(c, effect.SRem, key, members, &s))
	}
}

// emitMembers plans SADD of the members that s lacks, or SREM of those that s has. It names each
// member once, and returns their number. If there are none, it plans nothing.
func emitMembers(c *Ctx, op effect.Op, key []byte, members [][]byte, s *state.Set) (n int64) {
	present := op == effect.SRem
	if len(members) == 1 {
		if s.Has(members[0]) != present {
			return 0
		}
		c.Emit(op, key, members[0])
		return 1
	}
	places, seen := c.prefetchNames(members, 1), newRepeats(members, 1)
	c.beginEffect()
	c.addArg(key)
	for i, m := range members {
		if s.HasAt(m, places.of(i)) == present && seen.first(i) {
			c.addArg(m)
			n++
		}
	}
	if n == 0 {
		c.args = c.args[:c.open]
		return 0
	}
	c.emitOpen(c.ShardOf(key), op)
	return n
}

func planSMove(c *Ctx) {
	from, to, m := c.Args[1], c.Args[2], c.Args[3]
	src, there, ok := lookupSet(c, from)
	if !ok {
		return
	}
	if !there {
		c.W.Int(0)
		return
	}

	dst, found, ok := lookupSet(c, to)
	switch {
	case !ok:
	case !src.Has(m):
		c.W.Int(0)
	case bytes.Equal(from, to):
		c.W.Int(1)
	default:
		c.Emit(effect.SRem, from, m)
		if !found {
			c.DropExpired(to)
		}
		if !dst.Has(m) {
			c.Emit(effect.SAdd, to, m)
		}
		c.W.Int(1)
	}
}

func planSCard(c *Ctx) {
	if s, _, ok := lookupSet(c, c.Args[1]); ok {
		c.W.Int(int64(s.Len()))
	}
}

func planSIsMember(c *Ctx) {
	if s, _, ok := lookupSet(c, c.Args[1]); ok {
		writeHas(c, &s, c.Args[2])
	}
}

func planSMIsMember(c *Ctx) {
	s, _, ok := lookupSet(c, c.Args[1])
	if !ok {
		return
	}
	c.prefetchNames(c.Args[2:], 1)
	c.W.Array(len(c.Args) - 2)
	for _, m := range c.Args[2:] {
		writeHas(c, &s, m)
	}
}

func writeHas(c *Ctx, s *state.Set, m []byte) {
	n := int64(0)
	if s.Has(m) {
		n = 1
	}
	c.W.Int(n)
}

func planSMembers(c *Ctx) {
	s, found, ok := lookupSet(c, c.Args[1])
	switch {
	case !ok:
	case !found:
		c.W.Set(0)
	default:
		n := s.Len()
		if c.defers(n) {
			frozen := s
			c.deferReply(n, func(w *resp.Writer) { w.Set(n); writeMembers(w, &frozen) })
			return
		}
		c.W.Set(n)
		writeMembers(c.W, &s)
	}
}

// writeMembers writes all members, without the header of the reply.
func writeMembers(w *resp.Writer, s *state.Set) {
	s.Each(func(m []byte) bool { w.Bulk(m); return true })
}

// planSScan plans SSCAN key cursor [MATCH pattern] [COUNT n].
func planSScan(c *Ctx) {
	cursor, ok := parseCursor(c.Args[2])
	if !ok {
		c.W.Error(msgCursor)
		return
	}
	s, found, ok := lookupSet(c, c.Args[1])
	if !ok {
		return
	}
	if !found {
		c.W.Raw(emptyScan)
		return
	}

	o, bad := parseScanOptions(c.Args[3:], sscanGrammar)
	if bad != "" {
		c.W.Error(bad)
		return
	}
	n, start := 0, len(c.W.Buf)
	next := s.Scan(setPlaceOf(cursor), int(min(o.count, math.MaxInt32)), func(m []byte) {
		if o.pattern == nil || glob(o.pattern, m) {
			c.W.Bulk(m)
			n++
		}
	})
	endScan(c, start, n, setCursorOf(next))
}

// emptyScan is the reply to a scan of a key that does not exist.
var emptyScan = []byte("*2\r\n$1\r\n0\r\n*0\r\n")
