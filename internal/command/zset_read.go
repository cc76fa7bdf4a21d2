package command

import (
	"math"
	"strconv"

	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

func planZCard(c *Ctx) {
	if z, found, ok := lookupZSet(c, c.Args[1]); ok {
		n := 0
		if found {
			n = z.Len()
		}
		c.W.Int(int64(n))
	}
}

func planZScore(c *Ctx) {
	z, found, ok := lookupZSet(c, c.Args[1])
	if !ok {
		return
	}
	if found {
		if score, there := z.Score(c.Args[2]); there {
			c.W.Double(score)
			return
		}
	}
	c.W.Null()
}

func planZMScore(c *Ctx) { replyScores(c, c.W.Double, c.W.Null) }

// replyScores replies with an array that has one element for each member in the arguments. It calls
// show with the member's score, or none if the member does not exist.
func replyScores(c *Ctx, show func(score float64), none func()) {
	z, found, ok := lookupZSet(c, c.Args[1])
	if !ok {
		return
	}
	c.prefetchNames(c.Args[2:], 1)
	c.W.Array(len(c.Args) - 2)
	for _, m := range c.Args[2:] {
		score, there := 0.0, false
		if found {
			score, there = z.Score(m)
		}
		if there {
			show(score)
		} else {
			none()
		}
	}
}

func planZRank(c *Ctx)    { runZRank(c, false) }
func planZRevRank(c *Ctx) { runZRank(c, true) }

func runZRank(c *Ctx, reverse bool) {
	withScore := false
	switch {
	case len(c.Args) > 4:
		c.W.Error(ArityError(c.Cmd))
		return
	case len(c.Args) == 4:
		if withScore = isWord(c.Args[3], "withscore"); !withScore {
			c.W.Error(msgSyntax)
			return
		}
	}

	z, found, ok := lookupZSet(c, c.Args[1])
	if !ok {
		return
	}
	if found {
		if rank, score, there := z.Rank(c.Args[2]); there {
			if reverse {
				rank = z.Len() - 1 - rank
			}
			if withScore {
				c.W.Array(2)
			}
			c.W.Int(int64(rank))
			if withScore {
				c.W.Double(score)
			}
			return
		}
	}

	if withScore {
		c.W.NullArray()
		return
	}
	c.W.Null()
}

func planZCount(c *Ctx) {
	lo, ok1 := parseScoreBound(c.Args[2])
	hi, ok2 := parseScoreBound(c.Args[3])
	if !ok1 || !ok2 {
		c.W.Error(msgMinMaxFloat)
		return
	}
	if z, found, ok := lookupZSet(c, c.Args[1]); ok {
		n := 0
		if found {
			n = max(0, hi.rank(&z, true)-lo.rank(&z, false))
		}
		c.W.Int(int64(n))
	}
}

func planZLexCount(c *Ctx) {
	lo, ok1 := parseLexBound(c.Args[2])
	hi, ok2 := parseLexBound(c.Args[3])
	if !ok1 || !ok2 {
		c.W.Error(msgMinMaxLex)
		return
	}
	if z, found, ok := lookupZSet(c, c.Args[1]); ok {
		n := 0
		if found {
			n = max(0, hi.rank(&z, true)-lo.rank(&z, false))
		}
		c.W.Int(int64(n))
	}
}

// planZRandMember plans ZRANDMEMBER key [count [WITHSCORES]].
func planZRandMember(c *Ctx) {
	if len(c.Args) == 2 {
		z, found, ok := lookupZSet(c, c.Args[1])
		switch {
		case !ok:
		case !found:
			c.W.Null()
		default:
			cur := z.At(int(mix(c.Rand) % uint64(z.Len())))
			_, m, _ := cur.Next()
			c.W.Bulk(m)
		}
		return
	}

	n, bad := intArg(c.Args[2])
	if bad == "" && n == math.MinInt64 {
		bad = msgLongRange
	}
	scores := len(c.Args) == 4
	switch {
	case bad != "":
	case len(c.Args) > 4 || scores && !isWord(c.Args[3], "withscores"):
		bad = msgSyntax
	case scores && (n < -math.MaxInt64/2 || n > math.MaxInt64/2):
		bad = "ERR value is out of range"
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}

	z, found, ok := lookupZSet(c, c.Args[1])
	switch {
	case !ok:
	case !found || n == 0:
		c.W.Array(0)
	case n < -maxDraws:
		c.W.Error("ERR value is out of range")
	case n < 0:
		writeDraws(c, &z, -n, scores)
	default:
		writeSample(c, &z, int(min(n, int64(z.Len()))), scores)
	}
}

// writeDraws writes n random elements, which may repeat.
func writeDraws(c *Ctx, z *state.ZSet, n int64, scores bool) {
	size := uint64(z.Len())
	pairsHeader(c.W, int(n), scores)
	draw := c.Rand
	for range n {
		draw = mix(draw)
		cur := z.At(int(draw % size))
		score, m, _ := cur.Next()
		writeScored(c.W, m, score, scores)
	}
}

// writeSample writes n different random elements. If n is more than a third of the size, they come
// in descending order, else in random order.
func writeSample(c *Ctx, z *state.ZSet, n int, scores bool) {
	size := z.Len()
	pairsHeader(c.W, n, scores)
	draw := c.Rand

	if 3*n > size {
		cur := z.At(size)
		for left := size; n > 0; left-- {
			score, m, _ := cur.Prev()
			if draw = mix(draw); int(draw%uint64(left)) < n {
				writeScored(c.W, m, score, scores)
				n--
			}
		}
		return
	}

	seen := make(map[int]struct{}, n)
	for len(seen) < n {
		draw = mix(draw)
		rank := int(draw % uint64(size))
		if _, again := seen[rank]; again {
			continue
		}
		seen[rank] = struct{}{}
		cur := z.At(rank)
		score, m, _ := cur.Next()
		writeScored(c.W, m, score, scores)
	}
}

// planZScan plans ZSCAN key cursor [MATCH pattern] [COUNT n] [NOSCORES].
func planZScan(c *Ctx) {
	cursor, ok := parseCursor(c.Args[2])
	if !ok {
		c.W.Error(msgCursor)
		return
	}
	e, there := c.Lookup(c.Args[1])
	z, found, ok := zsetOf(c, c.Args[1], e, there)
	if !ok {
		return
	}

	if !found {
		c.W.Raw(emptyScan)
		return
	}
	o, bad := parseScanOptions(c.Args[3:], zscanGrammar)
	if bad != "" {
		c.W.Error(bad)
		return
	}

	// As in Redis, scores have another text format in a large sorted set.
	large := c.Shards[c.ShardOf(c.Args[1])].Encoding(e) == "skiplist"
	n, start := 0, len(c.W.Buf)
	next := z.Scan(placeOf(cursor), int(min(o.count, math.MaxInt32)), func(score float64, m []byte) {
		if o.pattern != nil && !glob(o.pattern, m) {
			return
		}
		c.W.Bulk(m)
		n++
		var text [40]byte
		switch {
		case o.namesOnly:
			return
		case large:
			c.W.Bulk(appendLongDigits(text[:0], score))
		default:
			c.W.Bulk(resp.AppendDouble(text[:0], score))
		}
		n++
	})
	endScan(c, start, n, cursorOf(next))
}

// appendLongDigits formats a score with 17 digits, as C's %.17g does. ZSCAN replies so for large
// sorted sets.
func appendLongDigits(dst []byte, f float64) []byte {
	switch n := int64(f); {
	case math.IsInf(f, 0):
		return resp.AppendDouble(dst, f)
	case float64(n) == f && n != 0 && math.Abs(f) < 1e17:
		return decimal.AppendInt(dst, n)
	}
	return strconv.AppendFloat(dst, f, 'g', 17, 64)
}
