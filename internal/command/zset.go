package command

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// These are the error texts of sorted sets.
const (
	msgMinMaxFloat   = "ERR min or max is not a float"
	msgMinMaxLex     = "ERR min or max not valid string range item"
	msgZAddNXXX      = "ERR XX and NX options at the same time are not compatible"
	msgZAddGTLT      = "ERR GT, LT, and/or NX options at the same time are not compatible"
	msgZAddIncrPairs = "ERR INCR option supports a single increment-element pair"
	msgScoreNaN      = "ERR resulting score is not a number (NaN)"
	msgRangeLimit    = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
	msgRangeScores   = "ERR syntax error, WITHSCORES not supported in combination with BYLEX"
	msgNumKeys       = "ERR numkeys should be greater than 0"
	msgCountPositive = "ERR count should be greater than 0"
	msgWeight        = "ERR weight value is not a float"
	msgLimitNegative = "ERR LIMIT can't be negative"
)

// lookupZSet returns the live sorted set of key for a command that reads it. found is false if the
// key does not exist. If the key has another type, lookupZSet replies WRONGTYPE and ok is false.
func lookupZSet(c *Ctx, key []byte) (z state.ZSet, found, ok bool) {
	e, there := c.Lookup(key)
	return zsetOf(c, key, e, there)
}

// peekZSet does what lookupZSet does, for a command that writes. It counts neither a hit nor a
// miss.
func peekZSet(c *Ctx, key []byte) (z state.ZSet, found, ok bool) {
	e, there := c.Peek(key)
	return zsetOf(c, key, e, there)
}

func zsetOf(c *Ctx, key []byte, e state.Entry, there bool) (z state.ZSet, found, ok bool) {
	switch {
	case !there:
		return z, false, true
	case e.Type() != state.TypeZSet:
		c.W.Error(msgWrongType)
		return z, false, false
	}
	return c.Shards[c.ShardOf(key)].ZSet(e), true, true
}

// scoreText formats a score into memory that stays valid as long as the planned effects. A negative
// zero becomes zero, as in Redis's compact form.
func (c *Ctx) scoreText(f float64) []byte {
	const most = 32
	if cap(c.scratch)-len(c.scratch) < most {
		c.scratch = make([]byte, 0, max(256, 2*cap(c.scratch)))
	}
	start := len(c.scratch)
	c.scratch = state.AppendScore(c.scratch, f+0)
	return c.scratch[start:len(c.scratch):len(c.scratch)]
}

// scored is an element of a sorted set.
type scored struct {
	member []byte
	score  float64
}

// byScore returns the elements in the order of a sorted set. It may reorder items.
func byScore(items []scored) []scored {
	if len(items) <= 12 { // sorted in place faster than ranked
		slices.SortFunc(items, func(x, y scored) int {
			if x.score == y.score {
				return bytes.Compare(x.member, y.member)
			}
			return cmp.Compare(x.score, y.score)
		})
		return items
	}
	return sortedBy(items, 0, len(items), func(s *scored) uint64 { return floatRank(s.score) },
		func(x, y *scored) int { return bytes.Compare(x.member, y.member) })
}

// emitScored plans ZADDs of bounded size that set the elements' scores.
func emitScored(c *Ctx, key []byte, items []scored) {
	p := zsetPieces{c: c, key: key, op: effect.ZAdd}
	for i := range items {
		p.add(c.scoreText(items[i].score), items[i].member)
	}
	p.end()
}

// These are the bounds of one effect on a sorted set.
const (
	pieceElements = 512
	pieceBytes    = 1 << 20
)

// zsetPieces plans effects of bounded size on many elements. No other effect may be planned between
// the first add and end.
type zsetPieces struct {
	c    *Ctx
	key  []byte
	op   effect.Op
	n    int
	size int
}

func (p *zsetPieces) add(args ...[]byte) {
	if p.n == pieceElements || p.size >= pieceBytes {
		p.end()
	}
	if p.n == 0 {
		p.c.spill()
		p.c.beginEffect()
		p.c.addArg(p.key)
	}
	for _, a := range args {
		p.c.addArg(a)
		p.size += len(a)
	}
	p.n++
}

func (p *zsetPieces) end() {
	if p.n > 0 {
		p.c.emitOpen(p.c.ShardOf(p.key), p.op)
		p.n, p.size = 0, 0
	}
}

// storeScored plans to replace key by a sorted set of items, whatever type it had. If items is
// empty, it removes the key. The members must not alias the record of key.
func storeScored(c *Ctx, key []byte, items []scored) {
	dropForStore(c, key)
	emitScored(c, key, items)
}

// dropForStore plans the removal of the key that a command stores into.
func dropForStore(c *Ctx, key []byte) {
	_, e, there := c.find(key)
	if !there {
		return
	}
	c.Emit(effect.Del, key)
	c.planned[len(c.planned)-1].Expired = c.due(e)
}

// emitZRem plans the removal of the n elements after a cursor in z.
func emitZRem(c *Ctx, key []byte, z *state.ZSet, cur *state.ZCursor, n int) {
	if n > pieceElements && n == z.Len() {
		c.Emit(effect.Del, key)
		return
	}
	p := zsetPieces{c: c, key: key, op: effect.ZRem}
	for range n {
		_, m, _ := cur.Next()
		p.add(m)
	}
	p.end()
}

// parseDouble parses a number as Redis does with C's strtod. The number must be the whole text,
// without spaces before it. It may be infinite, but not NaN. Numbers that overflow, or underflow to
// zero, are refused.
func parseDouble(b []byte) (float64, bool) {
	if f, ok := decimal.Short(b); ok {
		return f, true
	}
	if len(b) == 0 || len(b) >= maxFloatText {
		return 0, false
	}
	f, exact := strtod(b)
	if !exact || math.IsNaN(f) {
		return 0, false
	}
	return f, true
}

// strtod parses a number that is the whole text. exact is false if the text is not a number, or if
// the number is outside the range of a double. f is then NaN, infinite or zero.
func strtod(b []byte) (f float64, exact bool) {
	body, neg := b, false
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		body, neg = b[1:], b[0] == '-'
	}
	if isWord(body, "inf") || isWord(body, "infinity") {
		return math.Inf(1 - 2*boolInt(neg)), true
	}
	digits, exp, base, ok := scanFloat(body)
	if !ok {
		return math.NaN(), false
	}
	text := string(b)
	if base == 16 {
		text = string(digits) + "p" + strconv.FormatInt(exp, 10)
		if neg {
			text = "-0x" + text
		} else {
			text = "0x" + text
		}
	}
	f, err := strconv.ParseFloat(text, 64)
	return f, err == nil && (f != 0 || len(bytes.Trim(digits, "0.")) == 0)
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// scoreBound is an end of a range of scores, such as -inf, 1.5 or (1.5.
type scoreBound struct {
	score float64
	open  bool // the range does not include the score itself
}

// parseScoreBound parses a bound as C's strtod does. The text ends at a zero byte, and spaces
// before the number are allowed. A number outside the range of a double becomes infinite or zero.
// An empty text is 0.
func parseScoreBound(b []byte) (s scoreBound, ok bool) {
	b = clip(b, len(b))
	if len(b) > 0 && b[0] == '(' {
		s.open, b = true, b[1:]
	}
	if s.score, ok = decimal.Short(b); ok || len(b) == 0 {
		return s, true
	}
	s.score, _ = strtod(bytes.TrimLeft(b, " \t\n\v\f\r"))
	return s, !math.IsNaN(s.score)
}

// lexBound is an end of a range of members: -, +, [m or (m.
type lexBound struct {
	member []byte
	open   bool // the range does not include the member itself
	all    int8 // -1: before every member; 1: after every member
}

func parseLexBound(b []byte) (x lexBound, ok bool) {
	if len(b) == 0 {
		return x, false
	}
	switch b[0] {
	case '(', '[':
		return lexBound{member: b[1:], open: b[0] == '('}, true
	case '-':
		x.all = -1
	case '+':
		x.all = 1
	default:
		return x, false
	}
	return x, len(b) == 1 || b[1] == 0
}

// rank returns how many elements of z are before the bound. For the lower bound of a range these
// are the elements below the range. For the upper bound (upper) they include the elements in the
// range.
func (x *lexBound) rank(z *state.ZSet, upper bool) int {
	switch x.all {
	case -1:
		return 0
	case 1:
		return z.Len()
	}
	return z.RankOfMember(x.member, x.open != upper)
}

func (s *scoreBound) rank(z *state.ZSet, upper bool) int {
	return z.RankOfScore(s.score, s.open != upper)
}

// pairsHeader writes the header for n elements, with or without scores. RESP3 nests each member
// with its score, RESP2 does not.
func pairsHeader(w *resp.Writer, n int, scores bool) {
	if scores && !w.RESP3() {
		n *= 2
	}
	w.Array(n)
}

// writeScored writes one element of a reply that pairsHeader has begun.
func writeScored(w *resp.Writer, m []byte, score float64, scores bool) {
	if scores && w.RESP3() {
		w.Array(2)
	}
	w.Bulk(m)
	if scores {
		w.Double(score)
	}
}
