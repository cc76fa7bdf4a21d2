package command

import (
	"math"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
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
		// No option has values.
	}
	if r.Word != "" {
		o = zaddOptions{r.Has("NX"), r.Has("XX"), r.Has("GT"), r.Has("LT"), r.Has("CH"), r.Has("INCR")}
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

// runZAdd plans a ZADD of items on the command's key, and replies.
func runZAdd(c *Ctx, o zaddOptions, items []scored) {
	key := c.Args[1]
	z, found, ok := peekZSet(c, key)
	if !ok {
		return
	}

	p := zaddPlan{o: o, z: &z, found: found}
	if !found && o.xx {
		items = nil
	}
	if len(items) > fewNames {
		p.seen = newNameTable(len(items))
	}
	for i := range items {
		if !p.add(items, i) {
			c.W.Error(msgScoreNaN)
			return
		}
	}

	if p.changed > 0 {
		c.DropExpired(key)
		e := zsetPieces{c: c, key: key, op: effect.ZAdd}
		for i := range items {
			if !math.IsNaN(items[i].score) {
				e.add(c.scoreText(items[i].score), items[i].member)
			}
		}
		e.end()
		c.nameCondition(o.condition())
	}

	if o.incr {
		c.nameEvent("zincr")
	}
	switch {
	case o.incr && p.processed > 0:
		c.W.Double(p.last)
	case o.incr:
		c.W.Null()
	case o.ch:
		c.W.Int(int64(p.added + p.updated))
	default:
		c.W.Int(int64(p.added))
	}
}

// zaddPlan decides what each item of a ZADD does, in order. An item that changes nothing gets the
// score NaN and is not logged. So does an item that a later one for the same member replaces.
type zaddPlan struct {
	o     zaddOptions
	z     *state.ZSet
	found bool
	seen  nameTable // last item of each member, if the command has many items

	added, updated, processed int
	changed                   int // number of items whose score must be logged
	last                      float64
}

// add decides about item i, after all items before it. It returns false if the new score would be
// NaN.
func (p *zaddPlan) add(items []scored, i int) bool {
	it := &items[i]
	before, slot := p.before(items, i)
	cur, exists := 0.0, false
	stored, inState := 0.0, false
	if p.found {
		stored, inState = p.z.Score(it.member)
		cur, exists = stored, inState
	}
	if before >= 0 {
		cur, exists = items[before].score, true
	}

	score := it.score
	it.score = math.NaN()
	switch {
	case exists && p.o.nx || !exists && p.o.xx:
		return true
	case exists && p.o.incr:
		if score += cur; math.IsNaN(score) {
			return false
		}
	}
	if exists && (p.o.lt && score >= cur || p.o.gt && score <= cur) {
		return true
	}

	p.processed++
	p.last = score
	switch {
	case !exists:
		p.added++
	case score != cur:
		p.updated++
	default:
		return true
	}

	// The item replaces an earlier one for the same member. Log the new score unless the state
	// already has it.
	if before >= 0 {
		items[before].score = math.NaN()
		p.changed--
	}
	if !inState || score != stored {
		it.score = score
		p.changed++
	}
	if slot != nil {
		slot.item = uint32(i + 1)
	}
	return true
}

// before returns the last item before i that sets the score of the same member, or -1. slot is the
// member's slot in the hash table p.seen. slot is nil if p.seen is nil.
func (p *zaddPlan) before(items []scored, i int) (k int, slot *nameSlot) {
	m := items[i].member
	if p.seen != nil {
		slot = p.seen.slot(m, func(k int) []byte { return items[k].member })
		if k = int(slot.item) - 1; k >= 0 && !math.IsNaN(items[k].score) {
			return k, slot
		}
		return -1, slot
	}
	for k := i - 1; k >= 0; k-- {
		if !math.IsNaN(items[k].score) && string(items[k].member) == string(m) {
			return k, nil
		}
	}
	return -1, nil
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
