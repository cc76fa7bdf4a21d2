package command

import (
	"math"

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

// parseSetCard parses numkeys key [key ...] [APPROX] [LIMIT n]. APPROX is an option only if
// mayEstimate is true.
func parseSetCard(c *Ctx, mayEstimate bool) (o setCard, ok bool) {
	numKeys, ok := ParseInt(c.Args[1])
	switch {
	case !ok || numKeys < 1:
		c.W.Error(msgCardKeys)
		return o, false
	case numKeys > int64(len(c.Args)-2):
		c.W.Error(msgCardArgs)
		return o, false
	}

	o.keys = c.Args[2 : 2+numKeys]
	for options := c.Args[2+numKeys:]; len(options) > 0; options = options[1:] {
		switch {
		case isWord(options[0], "limit") && len(options) > 1:
			options = options[1:]
			limit, ok := ParseInt(options[0])
			if !ok || limit < 0 {
				c.W.Error(msgCardLimit)
				return o, false
			}
			o.limit = int(min(limit, math.MaxInt))
		case isWord(options[0], "approx") && mayEstimate:
			o.approx = true
		default:
			c.W.Error(msgSyntax)
			return o, false
		}
	}
	return o, true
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
