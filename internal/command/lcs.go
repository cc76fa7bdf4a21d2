package command

import (
	"math/bits"
	"slices"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/state"
)

// lcsOptions are the options of LCS.
type lcsOptions struct {
	length   bool
	index    bool
	withLen  bool
	minMatch int64
}

var lcsGrammar = option.New("LEN", "IDX", "MINMATCHLEN length", "WITHMATCHLEN")

func parseLCS(args [][]byte) (o lcsOptions, bad errorText) {
	r := lcsGrammar.Read(args)
	for bad == "" && r.Next() {
		if r.Word == "MINMATCHLEN" {
			o.minMatch, bad = intArg(r.Values[0])
		}
	}
	o.length, o.index = r.Has("LEN"), r.Has("IDX")
	o.withLen = r.Has("WITHMATCHLEN")
	if bad = endOfOptions(&r, bad); bad == "" && o.length && o.index {
		bad = msgLCSBoth
	}
	return o, bad
}

// planLCS plans LCS key1 key2 [LEN] [IDX] [MINMATCHLEN n] [WITHMATCHLEN].
func planLCS(c *Ctx) {
	a, okA := lcsValue(c, c.Args[1])
	b, okB := lcsValue(c, c.Args[2])
	if !okA || !okB {
		c.W.Error(msgLCSType)
		return
	}
	o, bad := parseLCS(c.Args[3:])
	switch {
	case bad != "":
		c.W.Error(bad)
		return
	case int64(len(a)+1)*int64(len(b)+1)*4 > c.maxBulk():
		c.W.Error(msgLCSMemory)
		return
	case o.length:
		c.W.Int(int64(lcsLength(a, b, nil)))
		return
	}
	t := newLCSTable(a, b)
	if !o.index {
		c.W.Bulk(t.common())
		return
	}
	replyMatches(c, t, &o)
}

// lcsValue returns the string of key. A missing key counts as an empty string. ok is false if the
// key has another type.
func lcsValue(c *Ctx, key []byte) (value []byte, ok bool) {
	e, ok := c.Lookup(key)
	if !ok {
		return nil, true
	}
	if e.Type() != state.TypeString {
		return nil, false
	}
	return e.Value(), true
}

// replyMatches replies to LCS with IDX.
func replyMatches(c *Ctx, t *lcsTable, o *lcsOptions) {
	matches := t.matches()
	shown := matches[:0]
	for _, m := range matches {
		if o.minMatch <= 0 || int64(m.n) >= o.minMatch {
			shown = append(shown, m)
		}
	}

	c.W.Map(2)
	c.W.BulkString("matches")
	c.W.Array(len(shown))
	for _, m := range shown {
		if o.withLen {
			c.W.Array(3)
		} else {
			c.W.Array(2)
		}
		replyRange(c, m.a, m.n)
		replyRange(c, m.b, m.n)
		if o.withLen {
			c.W.Int(int64(m.n))
		}
	}
	c.W.BulkString("len")
	c.W.Int(int64(t.length))
}

func replyRange(c *Ctx, start, n int) {
	c.W.Array(2)
	c.W.Int(int64(start))
	c.W.Int(int64(start + n - 1))
}

// lcsTable describes the length of the longest common subsequence for every pair of prefixes of a
// and b. With one more byte of b, that length stays the same or grows by one. So a pair needs one
// bit.
type lcsTable struct {
	a, b   []byte
	length int      // of the subsequence of all of a and b
	same   []uint64 // for each 64 bytes of b, a word for each byte of a; a bit is 0 if the length grows
}

func newLCSTable(a, b []byte) *lcsTable {
	t := &lcsTable{a: a, b: b, same: make([]uint64, len(a)*((len(b)+63)/64))}
	t.length = lcsLength(a, b, t.same)
	return t
}

// lcsLength returns the length of the longest common subsequence. It fills the bits of an lcsTable,
// unless same is nil.
//
// The method is bit-parallel: one addition computes 64 bits of the table. In each run of ones that
// has a matching byte, the carry moves the next 0 down to the first match.
func lcsLength(a, b []byte, same []uint64) (length int) {
	var places [256]uint64          // where each byte is in the present part of b
	carries := make([]byte, len(a)) // from the part before, for each byte of a
	for part := range slices.Chunk(b, 64) {
		for j, ch := range part {
			places[ch] |= 1 << j
		}

		row := ^uint64(0)
		for i, ch := range a {
			sum, carry := bits.Add64(row, row&places[ch], uint64(carries[i]))
			row, carries[i] = sum|row&^places[ch], byte(carry)
			if same != nil {
				same[i] = row
			}
		}
		length += bits.OnesCount64(^row)

		for _, ch := range part {
			places[ch] = 0
		}
		if same != nil {
			same = same[len(a):]
		}
	}
	return length
}

// grows reports whether a[:i] has a longer common subsequence with b[:j] than with b[:j-1].
func (t *lcsTable) grows(i, j int) bool {
	return t.same[(j-1)/64*len(t.a)+i-1]>>((j-1)%64)&1 == 0
}

// walk follows the subsequence from the end to the start. It calls match for every pair of matching
// bytes, and gap for every step without a match.
func (t *lcsTable) walk(match func(i, j int), gap func()) {
	for i, j := len(t.a), len(t.b); i > 0 && j > 0; {
		switch {
		case t.a[i-1] == t.b[j-1]:
			i, j = i-1, j-1
			match(i, j)
		case t.grows(i, j):
			i--
			gap()
		default:
			j--
			gap()
		}
	}
}

// common returns the longest common subsequence.
func (t *lcsTable) common() []byte {
	n := t.length
	out := make([]byte, n)
	t.walk(func(i, _ int) {
		n--
		out[n] = t.a[i]
	}, func() {})
	return out
}

// lcsMatch is a run of n bytes that both strings have, at positions a and b.
type lcsMatch struct{ a, b, n int }

// matches returns the runs of the subsequence, last first.
func (t *lcsTable) matches() []lcsMatch {
	var all []lcsMatch
	open := false // the newest run may still be extended at its start
	t.walk(func(i, j int) {
		if open {
			if last := &all[len(all)-1]; last.a == i+1 && last.b == j+1 {
				last.a, last.b, last.n = i, j, last.n+1
				return
			}
		}
		all = append(all, lcsMatch{i, j, 1})
		open = true
	}, func() { open = false })
	return all
}
