package command

import (
	"bytes"
	"math"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// zaddOptions are the options of ZADD, ZINCRBY and GEOADD.
type zaddOptions struct {
	nx, xx, gt, lt, ch, incr bool
}

var zaddGrammar = option.New("NX", "XX", "GT", "LT", "CH", "INCR")

// parseZAdd parses the arguments after the key, and returns the pairs of score and member.
func parseZAdd(args [][]byte) (o zaddOptions, pairs [][]byte, bad errorText) {
	r := zaddGrammar.Read(args)
	for r.Next() {
		switch r.Word {
		case "NX":
			o.nx = true
		case "XX":
			o.xx = true
		case "GT":
			o.gt = true
		case "LT":
			o.lt = true
		case "CH":
			o.ch = true
		case "INCR":
			o.incr = true
		}
	}
	switch n := len(r.Rest); {
	case n == 0 || n%2 != 0:
		bad = msgSyntax
	case o.nx && o.xx:
		bad = msgZAddNXXX
	case boolInt(o.nx)+boolInt(o.gt)+boolInt(o.lt) > 1:
		bad = msgZAddGTLT
	case o.incr && n > 2:
		bad = msgZAddIncrPairs
	}
	return o, r.Rest, bad
}

func planZAdd(c *Ctx) {
	o, pairs, bad := parseZAdd(c.Args[2:])
	if bad != "" {
		c.W.Error(bad)
		return
	}
	planScores(c, o, pairs)
}

// planZIncrBy plans ZINCRBY. As in Redis, this is ZADD with INCR. An increment that is spelled like
// an option of ZADD is read as this option, and the member then lacks a score.
func planZIncrBy(c *Ctx) {
	if r := zaddGrammar.Read(c.Args[2:]); r.Next() {
		c.W.Error(msgSyntax)
		return
	}
	planScores(c, zaddOptions{incr: true}, c.Args[2:])
}

// planScores parses pairs of score and member, and plans them.
func planScores(c *Ctx, o zaddOptions, pairs [][]byte) {
	var few [8]scored
	items := few[:0]
	if len(pairs)/2 > len(few) {
		items = make([]scored, 0, len(pairs)/2)
	}
	for i := 0; i < len(pairs); i += 2 {
		f, ok := parseDouble(pairs[i])
		if !ok {
			c.W.Error(msgNotFloat)
			return
		}
		items = append(items, scored{member: pairs[i+1], score: f})
	}
	runZAdd(c, o, items)
}

// condition returns the option that the log records.
func (o *zaddOptions) condition() log.Condition {
	switch {
	case o.nx:
		return log.IfAbsent
	case o.gt:
		return log.IfGreater
	case o.lt:
		return log.IfLess
	}
	return log.NoCondition
}

// refuses reports whether the options keep a member from taking a score. GT and LT let NaN pass,
// so that the caller reports it.
func (o *zaddOptions) refuses(present bool, old, score float64) bool {
	if !present {
		return o.xx
	}
	return o.nx || (o.gt && score <= old) || (o.lt && score >= old)
}

// zaddDraft tracks the changes of one ZADD, which may name a member several times.
type zaddDraft struct {
	items   []scored
	changes []scoreChange // Each item has one, at the same position.
	names   nameTable     // It finds a member's last change, and is nil for few items.
}

// scoreChange marks the item that changed a member last. It is zero for all other items.
type scoreChange struct {
	stored  float64 // The member had this score before the command.
	created bool    // The member was absent before the command.
	last    bool
}

// lastChange returns the position of the last item before i that changed the same member, or -1. It
// also returns the member's slot if there is a name table.
func (d *zaddDraft) lastChange(i int) (int, *nameSlot) {
	member := d.items[i].member
	if d.names != nil {
		slot := d.names.slot(member, func(k int) []byte { return d.items[k].member })
		return int(slot.item) - 1, slot
	}
	for k := range i {
		if d.changes[k].last && bytes.Equal(d.items[k].member, member) {
			return k, nil
		}
	}
	return -1, nil
}

// netChanges filters items in place. It keeps the final scores that are not already stored.
func netChanges(items []scored, changes []scoreChange) []scored {
	n := 0
	for i, item := range items {
		if x := changes[i]; x.last && (x.created || x.stored != item.score) {
			items[n] = item
			n++
		}
	}
	return items[:n]
}

// runZAdd plans a ZADD of items on the command's key, and replies. It overwrites items.
// REQUIRES: with INCR there is one item.
func runZAdd(c *Ctx, o zaddOptions, items []scored) {
	key := c.Args[1]
	z, found, ok := peekZSet(c, key)
	if !ok {
		return
	}
	var few [fewNames]scoreChange
	d := zaddDraft{items: items, changes: few[:]}
	if len(items) > fewNames {
		d.changes, d.names = make([]scoreChange, len(items)), newNameTable(len(items))
	}

	count, accepted := 0, false
	for i := range items {
		item := &items[i]
		previous, slot := d.lastChange(i)
		old, present := 0.0, previous >= 0
		if present {
			old = items[previous].score
		} else if found {
			old, present = z.Score(item.member)
		}
		if o.incr && present {
			item.score += old
		}
		if accepted = !o.refuses(present, old, item.score); !accepted || (present && item.score == old) {
			continue
		}
		if math.IsNaN(item.score) {
			c.W.Error(msgScoreNaN)
			return
		}

		count += boolInt(!present || o.ch)
		d.changes[i] = scoreChange{stored: old, created: !present, last: true}
		if previous >= 0 {
			d.changes[i], d.changes[previous] = d.changes[previous], scoreChange{}
		}
		if slot != nil {
			slot.item = uint32(i + 1)
		}
	}

	if writes := netChanges(items, d.changes); len(writes) > 0 {
		if !found {
			c.DropExpired(key)
		}
		emitScored(c, key, writes)
		c.nameCondition(o.condition())
	}
	switch {
	case !o.incr:
		c.W.Int(int64(count))
	case accepted:
		c.nameEvent("zincr")
		c.W.Double(items[0].score)
	default:
		c.W.Null()
	}
}

func planZRem(c *Ctx) {
	key := c.Args[1]
	z, found, ok := peekZSet(c, key)
	switch {
	case !ok:
		return
	case !found:
		c.W.Int(0)
		return
	}
	members := c.Args[2:]
	seen := newRepeats(members, 1)
	p := zsetPieces{c: c, key: key, op: effect.ZRem}
	n := 0
	for i, m := range members {
		if _, there := z.Score(m); there && seen.first(i) {
			p.add(m)
			n++
		}
	}
	p.end()
	c.W.Int(int64(n))
}
