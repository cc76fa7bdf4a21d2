package command

import (
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

func planHSet(c *Ctx) {
	if created, ok := runHSet(c); ok {
		c.W.Int(created)
	}
}

func planHMSet(c *Ctx) {
	if _, ok := runHSet(c); ok {
		c.W.OK()
	}
}

// runHSet plans HSET key field value... and returns how many fields are new. ok is false if it has
// replied an error.
func runHSet(c *Ctx) (created int64, ok bool) {
	pairs := c.Args[2:]
	if len(pairs)%2 != 0 {
		c.W.Error(ArityError(c.Cmd))
		return 0, false
	}
	h, found, ok := writeHash(c, c.Args[1])
	if !ok {
		return 0, false
	}
	places, r := c.prefetchNames(pairs, 2), newRepeats(pairs, 2)
	for i := 0; i < len(pairs); i += 2 {
		if r.first(i) && (!found || !h.has(pairs[i], places.of(i/2))) {
			created++
		}
	}
	emitHSet(c, c.Args[1], found, pairs...)
	return created, true
}

// emitHSet plans an HSET. found says whether the hash exists. If it does not, an expired record may
// still be there and is removed first.
func emitHSet(c *Ctx, key []byte, found bool, pairs ...[]byte) {
	if !found {
		c.DropExpired(key)
	}
	c.beginEffect()
	c.addArg(key)
	c.args = append(c.args, pairs...)
	c.emitOpen(c.ShardOf(key), effect.HSet)
}

func planHSetNX(c *Ctx) {
	h, found, ok := writeHash(c, c.Args[1])
	if !ok {
		return
	}
	if found {
		if _, there := h.get(c.Args[2]); there {
			c.W.Int(0)
			return
		}
	}
	emitHSet(c, c.Args[1], found, c.Args[2], c.Args[3])
	c.nameCondition(log.IfAbsent)
	c.W.Int(1)
}

func planHDel(c *Ctx) {
	h, found, ok := writeHash(c, c.Args[1])
	switch {
	case !ok:
	case !found:
		c.W.Int(0)
	default:
		c.W.Int(int64(emitHDel(c, c.Args[1], &h, c.Args[2:])))
	}
}

// emitHDel plans the removal of the live fields among names, and returns their number.
func emitHDel(c *Ctx, key []byte, h *hash, names [][]byte) (n int) {
	r := newRepeats(names, 1)
	c.beginEffect()
	for i, name := range names {
		if _, there := h.get(name); !there || !r.first(i) {
			continue
		}
		if n++; n == 1 {
			c.addArg(key)
		}
		c.addArg(name)
	}
	c.emitOpen(c.ShardOf(key), effect.HDel)
	return n
}

// namedFields parses the arguments key FIELDS n field..., and begins the reply, which has one
// element per field. open is readHash or writeHash.
func namedFields(c *Ctx, open func(*Ctx, []byte) (hash, bool, bool)) (h hash, names [][]byte, found, ok bool) {
	if h, found, ok = open(c, c.Args[1]); !ok {
		return h, nil, found, false
	}
	names, bad := parseFields(c.Args[2:], msgFieldNumber)
	if bad != "" {
		c.W.Error(bad)
		return h, nil, found, false
	}
	c.W.Array(len(names))
	return h, names, found, true
}

// planHGetDel plans HGETDEL key FIELDS n field...
func planHGetDel(c *Ctx) {
	h, names, found, ok := namedFields(c, writeHash)
	if !ok {
		return
	}
	r := newRepeats(names, 1)
	for i, name := range names {
		replyField(c, &h, r.first(i) && found, name)
	}
	if found {
		emitHDel(c, c.Args[1], &h, names)
	}
}

// hashCounter finds the field of HINCRBY and HINCRBYFLOAT. there says that the field exists, found
// that the hash exists.
func hashCounter(c *Ctx) (f state.Field, there, found, ok bool) {
	h, found, ok := writeHash(c, c.Args[1])
	if found {
		f, there = h.get(c.Args[2])
	}
	return f, there, found, ok
}

// emitCounter plans a new value for a field. The field keeps its deadline.
func emitCounter(c *Ctx, found bool, old *state.Field, value []byte) {
	emitHSet(c, c.Args[1], found, c.Args[2], value)
	if old.Deadline != state.NoDeadline {
		c.Emit(effect.HPExpireAt, c.Args[1], c.Int(old.Deadline), wordFields, wordOne, c.Args[2])
	}
}

var wordFields, wordOne = []byte("FIELDS"), []byte("1")

func planHIncrBy(c *Ctx) {
	by, bad := intArg(c.Args[3])
	if bad != "" {
		c.W.Error(bad)
		return
	}
	f, there, found, ok := hashCounter(c)
	if !ok {
		return
	}
	old := int64(0)
	if there {
		if old, ok = ParseInt(f.Value); !ok {
			c.W.Error(msgHashInteger)
			return
		}
	} else {
		f.Deadline = state.NoDeadline
	}
	if sumOverflows(old, by) {
		c.W.Error(msgOverflow)
		return
	}
	emitCounter(c, found, &f, c.Int(old+by))
	c.W.Int(old + by)
}

func planHIncrByFloat(c *Ctx) {
	if bad := checkFinite(c.Args[3]); bad != "" {
		c.W.Error(bad)
		return
	}

	f, there, found, ok := hashCounter(c)
	if !ok {
		return
	}

	old := f.Value
	if !there {
		old, f.Deadline = wordZero, state.NoDeadline
	}
	text, bad := addFloats(c, old, c.Args[3], msgHashFloat)
	if bad != "" {
		c.W.Error(bad)
		return
	}
	emitCounter(c, found, &f, text)
	c.W.Bulk(text)
}
