package command

import (
	"math"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/state"
)

const (
	msgCardKeys  = "ERR numkeys should be greater than 0"
	msgCardArgs  = "ERR Number of keys can't be greater than number of args"
	msgCardLimit = "ERR LIMIT can't be negative"
)

// setCard has the arguments of SINTERCARD, SUNIONCARD and SDIFFCARD.
type setCard struct {
	keys   [][]byte
	limit  int  // count no further; 0: no limit
	approx bool // estimate with a HyperLogLog
}

var (
	cardGrammar       = option.New("LIMIT limit")
	approxCardGrammar = option.New("APPROX", "LIMIT limit")
)

// parseSetCard parses numkeys key [key ...] [APPROX] [LIMIT n]. APPROX is an option only if
// mayEstimate is true.
func parseSetCard(c *Ctx, mayEstimate bool) (o setCard, ok bool) {
	grammar := cardGrammar
	if mayEstimate {
		grammar = approxCardGrammar
	}
	bad := o.parse(c.Args[1:], grammar)
	if bad != "" {
		c.W.Error(bad)
	}
	return o, bad == ""
}

func (o *setCard) parse(args [][]byte, grammar option.Grammar) errorText {
	n, ok := ParseInt(args[0])
	switch {
	case !ok || n < 1:
		return msgCardKeys
	case n >= int64(len(args)):
		return msgCardArgs
	}
	r := grammar.Read(args[1+n:])
	for r.Next() {
		if r.Word == "LIMIT" {
			limit, ok := ParseInt(r.Values[0])
			if !ok || limit < 0 {
				return msgCardLimit
			}
			o.limit = int(min(limit, math.MaxInt))
		}
	}
	o.keys, o.approx = args[1:1+n], r.Has("APPROX")
	return endOfOptions(&r, "")
}

func planSInterCard(c *Ctx) {
	if o, ok := parseSetCard(c, false); ok {
		replyCard(c, o, opInter)
	}
}

func planSDiffCard(c *Ctx) {
	if o, ok := parseSetCard(c, false); ok {
		replyCard(c, o, opDiff)
	}
}

func planSUnionCard(c *Ctx) {
	o, ok := parseSetCard(c, true)
	switch {
	case !ok:
	case o.approx:
		estimateUnion(c, o)
	default:
		replyCard(c, o, opUnion)
	}
}

// replyCard replies with the number of members in the result of op.
func replyCard(c *Ctx, o setCard, op setOp) {
	sets, missing, ok := loadSets(c, o.keys)
	if !ok {
		return
	}
	if op.reachesLimit(c, o.keys, int64(o.limit)) {
		c.W.Int(int64(o.limit))
		return
	}
	if op == opInter && !missing {
		c.W.Int(int64(state.InterCard(sets, o.limit)))
		return
	}

	n := 0
	combineSets(op, sets, missing, func([]byte) bool {
		n++
		return n != o.limit
	})
	c.W.Int(int64(n))
}

// sparseMembers is how many members are added to a sparse HyperLogLog faster than a dense one is
// made and counted.
const sparseMembers = 100

// estimateUnion replies with what PFCOUNT would, if the members of all sets had been added with
// PFADD. It needs 12 KB, however large the sets are.
func estimateUnion(c *Ctx, o setCard) {
	sets, _, ok := loadSets(c, o.keys)
	if !ok {
		return
	}
	h := state.NewHLL()
	for _, s := range sets {
		if s.Len() > sparseMembers {
			h.ToDense()
		}
		s.Each(func(m []byte) bool {
			h.Add(m)
			return true
		})
	}
	n, _ := h.Count()
	if o.limit > 0 {
		n = min(n, uint64(o.limit))
	}
	c.W.Uint(n)
}
