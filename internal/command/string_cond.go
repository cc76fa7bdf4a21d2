package command

import (
	"bytes"
	"encoding/hex"

	"github.com/zeebo/xxh3"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// These are the error texts for conditions, byte for byte those of Redis 8.8.
const (
	msgDigestArg  = "ERR must be exactly 16 hexadecimal characters"
	msgDelexWord  = "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"
	msgDelexType  = "ERR Key should be of string type if conditions are specified"
	msgMSetExKeys = "ERR invalid numkeys value"
	msgMSetExPair = "ERR wrong number of key-value pairs"
)

// condition compares a string with the value that the client expects, or with the digest of this
// value.
type condition struct {
	set    bool
	digest bool // IFDEQ, IFDNE
	differ bool // IFNE, IFDNE: the condition is met if they differ
	arg    []byte
}

// conditionWord parses IFEQ, IFNE, IFDEQ or IFDNE.
func conditionWord(word []byte) (x condition, ok bool) {
	x.set = true
	switch {
	case isWord(word, "ifeq"):
	case isWord(word, "ifne"):
		x.differ = true
	case isWord(word, "ifdeq"):
		x.digest = true
	case isWord(word, "ifdne"):
		x.digest, x.differ = true, true
	default:
		return condition{}, false
	}
	return x, true
}

// digestBytes is the length of a digest as text.
const digestBytes = 16

// stringDigest returns the digest of a string as DIGEST replies it: the 64-bit XXH3 hash in
// hexadecimal digits.
func stringDigest(b []byte) []byte {
	sum := xxh3.Hash(b)
	var raw [8]byte
	for i := range raw {
		raw[i] = byte(sum >> (56 - 8*i))
	}
	return hex.AppendEncode(nil, raw[:])
}

// holds reports whether a string meets the condition.
func (x *condition) holds(value []byte) (ok bool, bad errorText) {
	if !x.digest {
		return bytes.Equal(value, x.arg) != x.differ, ""
	}
	if len(x.arg) != digestBytes {
		return false, msgDigestArg
	}
	return ascii.EqualFold(stringDigest(value), x.arg) != x.differ, ""
}

// planDigest plans DIGEST key.
func planDigest(c *Ctx) {
	b, exists, ok := stringOf(c, c.Args[1])
	switch {
	case !ok:
	case !exists:
		c.W.Null()
	default:
		c.W.Bulk(stringDigest(b))
	}
}

// delexKeyFlags returns the flags of DELEX's key. The value is read only if there is a condition.
func delexKeyFlags(args [][]byte) []string {
	if len(args) > 2 {
		return []string{"RW", "delete"}
	}
	return []string{"RM", "delete"}
}

// planDelEx plans DELEX key [IFEQ|IFNE value | IFDEQ|IFDNE digest].
func planDelEx(c *Ctx) {
	if len(c.Args) != 2 && len(c.Args) != 4 {
		c.W.Error(ArityError(c.Cmd))
		return
	}
	e, met := c.Lookup(c.Args[1])
	if met && len(c.Args) == 4 {
		var bad errorText
		if met, bad = delexAllows(e, c.Args[2], c.Args[3]); bad != "" {
			c.W.Error(bad)
			return
		}
	}
	delIf(c, met)
}

// delexAllows reports whether an entry meets the condition of a DELEX.
func delexAllows(e state.Entry, word, arg []byte) (met bool, bad errorText) {
	if e.Type() != state.TypeString {
		return false, msgDelexType
	}
	x, ok := conditionWord(word)
	if !ok {
		return false, msgDelexWord
	}
	x.arg = arg
	return x.holds(e.Value())
}

// planDelIfEq plans DELIFEQ key value.
func planDelIfEq(c *Ctx) {
	b, there, ok := stringOf(c, c.Args[1])
	if ok {
		delIf(c, there && bytes.Equal(b, c.Args[2]))
	}
}

// delIf deletes the request's key if met is set, and replies.
func delIf(c *Ctx, met bool) {
	if !met {
		c.W.Int(0)
		return
	}
	c.Emit(effect.Del, c.Args[1])
	c.W.Int(1)
}

// msetKeys finds the keys of MSETEX. The request has their number, then each key with its value.
func msetKeys(args [][]byte, pos []int) ([]int, bool) {
	if len(args) < 2 {
		return pos, false
	}
	n, ok := ParseInt(args[1])
	if !ok || n < 1 || n > int64(len(args)-2)/2 {
		return pos, false
	}
	for i := range int(n) {
		pos = append(pos, 2+2*i)
	}
	return pos, true
}

// planMSetEx plans MSETEX numkeys key value... [NX|XX] [EX|PX|EXAT|PXAT n | KEEPTTL].
func planMSetEx(c *Ctx) {
	n, bad := int32Arg(c.Args[1])
	switch {
	case bad != "" || n < 1:
		bad = msgMSetExKeys
	case n > int64(len(c.Args)-2)/2:
		bad = msgMSetExPair
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}

	pairs := c.Args[2 : 2+2*n]
	o, bad := parseSetOptions(c.Args[2+2*n:], false)
	deadline := state.NoDeadline
	if bad == "" && o.expiry.set {
		deadline, bad = o.expiry.resolve(c)
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}

	for i := 0; i < len(pairs) && (o.onlyNew || o.onlyOld); i += 2 {
		if _, there := c.Lookup(pairs[i]); there == o.onlyNew {
			c.W.Int(0)
			return
		}
	}
	c.W.Int(1)
	if o.onlyNew {
		defer c.nameCondition(log.IfAbsent)
	}
	if !o.expiry.set && !o.keepTTL {
		emitPairs(c, pairs)
		return
	}

	// A deadline needs one SET for each key. Of a repeated key, only the last value counts.
	repeated := repeatedLater(pairs)
	for i := 0; i < len(pairs); i += 2 {
		if repeated != nil && repeated[i/2] {
			continue
		}
		at := deadline
		if e, there := c.Peek(pairs[i]); there && o.keepTTL {
			at, _ = e.Deadline()
		}
		emitSet(c, pairs[i], pairs[i+1], at)
	}
	if o.keepTTL {
		c.nameEvent("set")
	}
}

// repeatedLater reports for each pair of a key and a value whether a later pair has the same key.
// It may return nil if no key is repeated.
func repeatedLater(pairs [][]byte) []bool {
	const fewPairs = 8 // so few are compared without a map
	distinct := len(pairs) <= 2*fewPairs
	for i := 0; i < len(pairs) && distinct; i += 2 {
		for j := 0; j < i && distinct; j += 2 {
			distinct = string(pairs[i]) != string(pairs[j])
		}
	}
	if distinct {
		return nil
	}

	repeated, seen := make([]bool, len(pairs)/2), make(map[string]bool, len(pairs)/2)
	for i := len(pairs) - 2; i >= 0; i -= 2 {
		repeated[i/2], seen[string(pairs[i])] = seen[string(pairs[i])], true
	}
	return repeated
}
