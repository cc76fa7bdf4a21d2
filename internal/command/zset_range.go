package command

import (
	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// rangeKind says what the ends of a range are.
type rangeKind uint8

const (
	byRank rangeKind = iota
	byScores
	byLex
)

// zrange is a range of a sorted set as the client requested it.
type zrange struct {
	kind     rangeKind
	reverse  bool
	scores   bool // WITHSCORES
	offset   int64
	limit    int64      // negative: no limit
	from, to int64      // for byRank
	min, max scoreBound // for byScores
	low, top lexBound   // for byLex
}

var (
	zrangeStoreGrammar = option.New("BYSCORE", "BYLEX", "REV", "LIMIT offset count").Once("BYSCORE", "BYLEX").Once("REV")
	zrangeGrammar      = zrangeStoreGrammar.With("WITHSCORES")

	// zrangeByGrammar is for the commands whose name says the kind and the direction.
	zrangeByGrammar = option.New("WITHSCORES", "LIMIT offset count")
)

// parse parses the two ends of a range and the options after them. Mistakes in the options come
// first.
func (r *zrange) parse(args [][]byte, grammar option.Grammar) (bad errorText) {
	r.limit = -1
	options := grammar.Read(args[2:])
	for bad == "" && options.Next() {
		switch options.Word {
		case "BYSCORE":
			r.kind = byScores
		case "BYLEX":
			r.kind = byLex
		case "LIMIT":
			r.offset, r.limit, bad = limitArgs(options.Values)
		}
	}
	r.reverse, r.scores = r.reverse || options.Has("REV"), options.Has("WITHSCORES")

	switch bad = endOfOptions(&options, bad); {
	case bad != "":
		return bad
	case r.kind == byRank && r.limit != -1:
		return msgRangeLimit
	case r.kind == byLex && r.scores:
		return msgRangeScores
	}
	return r.parseEnds(args[0], args[1])
}

// parseEnds parses the two ends of the range.
func (r *zrange) parseEnds(first, second []byte) (bad errorText) {
	if r.kind == byRank {
		if r.from, bad = intArg(first); bad == "" {
			r.to, bad = intArg(second)
		}
		return bad
	}
	if r.reverse {
		first, second = second, first
	}
	var ok1, ok2 bool
	if r.kind == byLex {
		r.low, ok1 = parseLexBound(first)
		if r.top, ok2 = parseLexBound(second); !ok1 || !ok2 {
			return msgMinMaxLex
		}
		return ""
	}
	r.min, ok1 = parseScoreBound(first)
	if r.max, ok2 = parseScoreBound(second); !ok1 || !ok2 {
		return msgMinMaxFloat
	}
	return ""
}

// bounds returns the ranks of the range's elements, before offset and limit are applied. They are
// lo to hi-1.
func (r *zrange) bounds(z *state.ZSet) (lo, hi int) {
	switch r.kind {
	case byScores:
		lo, hi = r.min.rank(z, false), r.max.rank(z, true)
	case byLex:
		lo, hi = r.low.rank(z, false), r.top.rank(z, true)
	default:
		n := z.Len()
		if lo, hi = rankRange(r.from, r.to, n); r.reverse {
			lo, hi = n-hi, n-lo
		}
	}
	return lo, max(lo, hi)
}

// rankRange converts ranks that may count from the end. The result is lo to hi-1.
func rankRange(from, to int64, n int) (lo, hi int) {
	if from < 0 {
		from = max(0, from+int64(n))
	}
	if to < 0 {
		to += int64(n)
	}
	if from > to || from >= int64(n) {
		return 0, 0
	}
	return int(from), int(min(to, int64(n)-1)) + 1
}

// cut applies offset and limit to a range of ranks.
func (r *zrange) cut(lo, hi int) (int, int) {
	n := int64(hi - lo)
	if r.kind == byRank {
		return lo, hi
	}
	if r.offset < 0 || r.offset >= n {
		return lo, lo
	}
	n -= r.offset
	if r.limit >= 0 {
		n = min(n, r.limit)
	}
	if r.reverse {
		hi -= int(r.offset)
		return hi - int(n), hi
	}
	lo += int(r.offset)
	return lo, lo + int(n)
}

func planZRange(c *Ctx)        { planRange(c, zrange{}, zrangeGrammar) }
func planZRevRange(c *Ctx)     { planRange(c, zrange{reverse: true}, zrangeByGrammar) }
func planZRangeByScore(c *Ctx) { planRange(c, zrange{kind: byScores}, zrangeByGrammar) }
func planZRevRangeByScore(c *Ctx) {
	planRange(c, zrange{kind: byScores, reverse: true}, zrangeByGrammar)
}
func planZRangeByLex(c *Ctx)    { planRange(c, zrange{kind: byLex}, zrangeByGrammar) }
func planZRevRangeByLex(c *Ctx) { planRange(c, zrange{kind: byLex, reverse: true}, zrangeByGrammar) }

func planRange(c *Ctx, r zrange, grammar option.Grammar) {
	if bad := r.parse(c.Args[2:], grammar); bad != "" {
		c.W.Error(bad)
		return
	}
	z, found, ok := lookupZSet(c, c.Args[1])
	switch {
	case !ok:
		return
	case !found:
		c.W.Array(0)
		return
	}
	lo, hi := r.cut(r.bounds(&z))
	if c.defers(hi - lo) {
		frozen, form := z, r
		c.deferReply(hi-lo, func(w *resp.Writer) { writeRange(w, &frozen, &form, lo, hi) })
		return
	}
	writeRange(c.W, &z, &r, lo, hi)
}

func writeRange(w *resp.Writer, z *state.ZSet, r *zrange, lo, hi int) {
	pairsHeader(w, hi-lo, r.scores)
	if r.reverse {
		cur := z.At(hi)
		for ; hi > lo; hi-- {
			score, m, _ := cur.Prev()
			writeScored(w, m, score, r.scores)
		}
		return
	}
	cur := z.At(lo)
	for ; lo < hi; lo++ {
		score, m, _ := cur.Next()
		writeScored(w, m, score, r.scores)
	}
}

func planZRangeStore(c *Ctx) {
	var r zrange
	if bad := r.parse(c.Args[3:], zrangeStoreGrammar); bad != "" {
		c.W.Error(bad)
		return
	}
	z, found, ok := lookupZSet(c, c.Args[2])
	if !ok {
		return
	}
	var items []scored
	if found {
		lo, hi := r.cut(r.bounds(&z))
		if c.defersWrite(hi - lo) {
			return
		}
		own := string(c.Args[1]) == string(c.Args[2])
		items = make([]scored, 0, max(hi-lo, 0))
		cur := z.At(lo)
		for ; lo < hi; lo++ {
			score, m, _ := cur.Next()
			if own {
				m = c.Copy(m)
			}
			items = append(items, scored{m, score})
		}
	}
	storeScored(c, c.Args[1], items)
	c.W.Int(int64(len(items)))
}

func planZRemRangeByRank(c *Ctx)  { planRemRange(c, zrange{}) }
func planZRemRangeByScore(c *Ctx) { planRemRange(c, zrange{kind: byScores}) }
func planZRemRangeByLex(c *Ctx)   { planRemRange(c, zrange{kind: byLex}) }

func planRemRange(c *Ctx, r zrange) {
	if bad := r.parseEnds(c.Args[2], c.Args[3]); bad != "" {
		c.W.Error(bad)
		return
	}
	z, found, ok := peekZSet(c, c.Args[1])
	switch {
	case !ok:
		return
	case !found:
		c.W.Int(0)
		return
	}
	lo, hi := r.bounds(&z)
	cur := z.At(lo)
	emitZRem(c, c.Args[1], &z, &cur, hi-lo)
	c.W.Int(int64(hi - lo))
}
