package command

import (
	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/base/vector"
	"github.com/kevydb/kevy/log/effect"
)

// These are the operations of BITOP.
const (
	bitAnd = iota
	bitOr
	bitXor
	bitNot
	bitDiff  // set in the first string and in none of the others
	bitDiff1 // set in at least one of the others and not in the first string
	bitAndOr // set in the first string and in at least one of the others
	bitOne   // set in exactly one string
)

// bitOps has the names of the operations.
var bitOps = [...]string{
	bitAnd: "and", bitOr: "or", bitXor: "xor", bitNot: "not", bitDiff: "diff", bitDiff1: "diff1", bitAndOr: "andor",
	bitOne: "one",
}

// bitOpArg parses the operation of a BITOP, and checks the number of source strings.
func bitOpArg(args [][]byte) (op int, bad errorText) {
	sources := len(args) - 3
	for op, name := range &bitOps {
		switch {
		case !isWord(args[1], name):
			continue
		case op == bitNot && sources != 1:
			return 0, "ERR BITOP NOT must be called with a single source key."
		case (op == bitDiff || op == bitDiff1 || op == bitAndOr) && sources < 2:
			return 0, "ERR BITOP " + upper([]byte(name)) + " must be called with at least two source keys."
		}
		return op, ""
	}
	return 0, msgSyntax
}

func planBitOp(c *Ctx) {
	op, bad := bitOpArg(c.Args)
	if bad != "" {
		c.W.Error(bad)
		return
	}
	out, ok := bitOp(c, op)
	if !ok {
		return
	}
	dst := c.Args[2]
	if len(out) > 0 {
		c.Emit(effect.Set, dst, out)
	} else if _, exists := c.Peek(dst); exists {
		c.Emit(effect.Del, dst)
	}
	c.W.Int(int64(len(out)))
}

// bitOp combines the source strings. Shorter strings count as followed by zeros.
func bitOp(c *Ctx, op int) (out []byte, ok bool) {
	sources, most := make([][]byte, 0, 8), 0
	for _, key := range c.Args[3:] {
		b, _, ok := stringOf(c, key)
		if !ok {
			return nil, false
		}
		sources = append(sources, b)
		most = max(most, len(b))
	}

	out = c.buffer(most)
	first, others := sources[0], sources[1:]
	switch op {
	case bitAnd:
		combineAll(vector.And, out, sources)
	case bitOr:
		combineAll(vector.Or, out, sources)
	case bitXor:
		combineAll(vector.Xor, out, sources)
	case bitNot:
		combineBits(vector.Nor, out, first, first)
	case bitDiff:
		combineBits(vector.AndNot, out, first, combineAll(vector.Or, out, others))
	case bitDiff1:
		combineBits(vector.AndNot, out, combineAll(vector.Or, out, others), first)
	case bitAndOr:
		combineBits(vector.And, out, first, combineAll(vector.Or, out, others))
	case bitOne:
		onlyOnce(out, c.buffer(most), sources)
	}
	return out, true
}

// combineAll sets out to the combination of all strings, and returns out.
func combineAll(op vector.Op, out []byte, strings [][]byte) []byte {
	if len(strings) == 1 {
		combineBits(vector.Or, out, strings[0], nil)
	}
	x := strings[0]
	for _, y := range strings[1:] {
		combineBits(op, out, x, y)
		x = out
	}
	return out
}

// onlyOnce sets out to the bits that are set in exactly one of the strings. again is as long as
// out, and gets the bits that are set in more than one string.
func onlyOnce(out, again []byte, strings [][]byte) {
	longcopy.Clear(out)
	longcopy.Clear(again)
	both := make([]byte, 4096)
	for _, b := range strings {
		for at := 0; at < len(b); at += len(both) {
			n := min(len(both), len(b)-at)
			vector.Combine(vector.And, both[:n], out[at:], b[at:])
			vector.Combine(vector.Or, again[at:at+n], again[at:], both)
		}
		vector.Combine(vector.Or, out[:len(b)], out, b)
	}
	vector.Combine(vector.AndNot, out, out, again)
}

// combineBits sets out to the combination of x and y, which count as followed by zeros. REQUIRES:
// out is not shorter than x and y. For Nor, all three have the same length.
func combineBits(op vector.Op, out, x, y []byte) {
	n := min(len(x), len(y))
	vector.Combine(op, out[:n], x, y)

	// Combined with zeros, the rest of the longer string stays as it is or becomes zeros.
	switch {
	case op == vector.And:
	case len(x) > n:
		n += longcopy.Copy(out[n:], x[n:])
	case op != vector.AndNot:
		n += longcopy.Copy(out[n:], y[n:])
	}
	longcopy.Clear(out[n:])
}
