package command

import (
	"math"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// These are the error texts of INCREX, byte for byte those of Redis 8.8.
const (
	msgIncrInt    = "ERR Increment is not an integer or out of range"
	msgIncrFloat  = "ERR Increment is not a valid float"
	msgIncrInf    = "ERR BYFLOAT increment cannot be Infinity"
	msgBoundInt   = "BOUND is not an integer or out of range"
	msgBoundFloat = "BOUND is not a valid float"
	msgBounds     = "ERR LBOUND can't be greater than UBOUND"
	msgApplied    = "ERR applied increment would overflow"
	msgENX        = "ERR ENX flag requires an expiration"
)

// increxOptions are the options of INCREX.
type increxOptions struct {
	by       []byte // the increment as sent; nil: 1
	float    bool
	low, top []byte // LBOUND and UBOUND as sent; nil: not given
	saturate bool   // a sum out of bounds is set to the bound; without this option it is refused
	expiry   expiry
	persist  bool
	onlyNew  bool // ENX: set the deadline only if the key has none
}

// parse parses [BYINT n|BYFLOAT f] [SATURATE] [LBOUND x] [UBOUND x] [EX|PX|EXAT|PXAT n [ENX] |
// PERSIST], in any order.
func (o *increxOptions) parse(args [][]byte) (bad errorText) {
	for i := 0; i < len(args); i++ {
		more := i+1 < len(args)
		switch word := args[i]; {
		case more && o.by == nil && (isWord(word, "byint") || isWord(word, "byfloat")):
			o.float = isWord(word, "byfloat")
			i++
			o.by = args[i]
			if bad = o.checkIncrement(); bad != "" {
				return bad
			}
		case more && o.low == nil && isWord(word, "lbound"):
			i++
			o.low = args[i]
		case more && o.top == nil && isWord(word, "ubound"):
			i++
			o.top = args[i]
		case !o.saturate && isWord(word, "saturate"):
			o.saturate = true
		case !o.persist && !o.expiry.set && !o.onlyNew && isWord(word, "persist"):
			o.persist = true
		case !o.onlyNew && !o.persist && isWord(word, "enx"):
			o.onlyNew = true
		default:
			x, ok := expiryWord(word)
			if !ok || !more || o.expiry.set || o.persist {
				return msgSyntax
			}
			i++
			x.arg = args[i]
			o.expiry = x
		}
	}
	return ""
}

// checkIncrement returns what is wrong with the increment, or "". As in Redis, the increment is
// checked before the following arguments.
func (o *increxOptions) checkIncrement() errorText {
	if !o.float {
		if _, ok := ParseInt(o.by); !ok {
			return msgIncrInt
		}
		return ""
	}
	by := newLongDouble()
	if !by.parse(o.by) {
		return msgIncrFloat
	}
	if by.inf {
		return msgIncrInf
	}
	return ""
}

// planIncrEx plans INCREX key [options].
func planIncrEx(c *Ctx) {
	var o increxOptions
	bad := o.parse(c.Args[2:])
	if bad != "" {
		c.W.Error(bad)
		return
	}
	if o.float {
		increxFloat(c, &o)
	} else {
		increxInt(c, &o)
	}
}

// deadline returns the new deadline, or state.NoDeadline if none is given.
func (o *increxOptions) deadline(c *Ctx) (ms int64, bad errorText) {
	switch {
	case o.onlyNew && !o.expiry.set:
		return 0, msgENX
	case o.expiry.set:
		return o.expiry.resolve(c)
	}
	return state.NoDeadline, ""
}

// lookup returns the key's entry, its old value and the new deadline. old is nil if the key does
// not exist. ok is false if lookup has replied an error. bad is an error that was found before.
func (o *increxOptions) lookup(c *Ctx, bad errorText) (e state.Entry, old []byte, ms int64, ok bool) {
	if bad == "" {
		ms, bad = o.deadline(c)
	}
	if bad != "" {
		c.W.Error(bad)
		return e, nil, 0, false
	}
	e, there := c.Lookup(c.Args[1])
	if !there {
		return e, nil, ms, true
	}
	if !isString(c, e) {
		return e, nil, 0, false
	}
	return e, e.Value(), ms, true
}

// set plans the new value with its deadline. there says that the key exists, and ms is the deadline
// that the options give.
func (o *increxOptions) set(c *Ctx, text []byte, e state.Entry, there bool, ms int64) {
	old := state.NoDeadline
	if there {
		old, _ = e.Deadline()
	}
	if o.persist {
		old = state.NoDeadline
	}
	if o.expiry.set && (!o.onlyNew || old == state.NoDeadline) {
		old = ms
	}
	emitSet(c, c.Args[1], text, old)
	if n := len(c.planned); n == 0 || c.planned[n-1].Effect.Op != effect.Set {
		return // the deadline has passed
	}
	if o.float {
		c.nameEvent("incrbyfloat")
	} else {
		c.nameEvent("incrby")
	}
}

// intBounds returns the increment and the bounds of an integer sum.
func (o *increxOptions) intBounds() (by, low, top int64, bad errorText) {
	by, low, top = 1, math.MinInt64, math.MaxInt64
	var ok bool
	if o.by != nil {
		by, _ = ParseInt(o.by)
	}
	if o.low != nil {
		if low, ok = ParseInt(o.low); !ok {
			return 0, 0, 0, "ERR L" + msgBoundInt
		}
	}
	if o.top != nil {
		if top, ok = ParseInt(o.top); !ok {
			return 0, 0, 0, "ERR U" + msgBoundInt
		}
	}
	if low > top {
		return 0, 0, 0, msgBounds
	}
	return by, low, top, ""
}

// increxInt plans INCREX for integers.
func increxInt(c *Ctx, o *increxOptions) {
	by, low, top, bad := o.intBounds()
	e, text, ms, ok := o.lookup(c, bad)
	if !ok {
		return
	}
	old := int64(0)
	if text != nil {
		if old, bad = intArg(text); bad != "" {
			c.W.Error(bad)
			return
		}
	}
	sum := old + by
	over, under := by > 0 && sum < old, by < 0 && sum > old // the sum does not fit 64 bits
	switch {
	case !over && !under && sum >= low && sum <= top:
	case !o.saturate:
		replyIncr(c, c.Int(old), wordZero)
		return
	case over || !under && sum > top:
		sum = top
	default:
		sum = low
	}

	by = sum - old
	if (by > 0) != (sum > old) && by != 0 || by == 0 && sum != old {
		c.W.Error(msgApplied)
		return
	}
	o.set(c, c.Int(sum), e, text != nil, ms)
	replyIncr(c, c.Int(sum), c.Int(by))
}

// replyIncr replies with the new value and the change.
func replyIncr(c *Ctx, value, by []byte) {
	c.W.Array(2)
	for _, n := range [][]byte{value, by} {
		c.W.Raw([]byte{':'})
		c.W.Raw(n)
		c.W.Raw([]byte("\r\n"))
	}
}

// floatArg parses a number, which may be infinite. An infinite number gets its sign from d.f, which
// is 1 or -1.
func floatArg(b []byte, text errorText) (d *longDouble, bad errorText) {
	d = newLongDouble()
	if !d.parse(b) {
		return nil, text
	}
	if d.inf && len(b) > 0 && b[0] == '-' {
		d.f.SetInt64(-1)
	} else if d.inf {
		d.f.SetInt64(1)
	}
	return d, ""
}

// compare compares two numbers, which may be infinite.
func (d *longDouble) compare(other *longDouble) int {
	switch {
	case d.inf && other.inf:
		return d.f.Cmp(&other.f)
	case d.inf:
		return d.f.Sign()
	case other.inf:
		return -other.f.Sign()
	}
	return d.f.Cmp(&other.f)
}

// floatBounds returns the increment and the bounds of a float sum. A bound is nil if it is not
// given.
func (o *increxOptions) floatBounds() (by, low, top *longDouble, bad errorText) {
	by, bad = floatArg(o.by, msgIncrFloat)
	if bad == "" && o.low != nil {
		low, bad = floatArg(o.low, "ERR L"+msgBoundFloat)
	}
	if bad == "" && o.top != nil {
		top, bad = floatArg(o.top, "ERR U"+msgBoundFloat)
	}
	none := newLongDouble() // zero: only the sign of an infinite bound matters here
	if bad == "" && (low != nil && top != nil && low.compare(top) > 0 ||
		low != nil && top == nil && low.inf && low.compare(none) > 0 ||
		top != nil && low == nil && top.inf && top.compare(none) < 0) {
		bad = msgBounds
	}
	return by, low, top, bad
}

// increxFloat plans INCREX for floats.
func increxFloat(c *Ctx, o *increxOptions) {
	by, low, top, bad := o.floatBounds()
	e, text, ms, ok := o.lookup(c, bad)
	if !ok {
		return
	}
	old, sum := newLongDouble(), newLongDouble()
	if text != nil && !old.parse(text) {
		c.W.Error(msgNotFloat)
		return
	}
	sum.f.Set(&old.f)
	sum.inf = old.inf
	if !sum.add(by) {
		c.W.Error(msgNaN)
		return
	}

	bound := sum
	switch {
	case low != nil && sum.compare(low) < 0:
		bound = low
	case top != nil && sum.compare(top) > 0:
		bound = top
	}
	if bound != sum && !o.saturate {
		replyFloats(c, old.format(), wordZero)
		return
	}

	value := bound.format()
	o.set(c, value, e, text != nil, ms)
	change := newLongDouble()
	change.f.Sub(&bound.f, &old.f)
	replyFloats(c, value, change.format())
}

// replyFloats replies with numbers: doubles in RESP3, strings in RESP2.
func replyFloats(c *Ctx, all ...[]byte) {
	c.W.Array(len(all))
	for _, n := range all {
		if !c.W.RESP3() {
			c.W.Bulk(n)
			continue
		}
		c.W.Raw([]byte{','})
		c.W.Raw(n)
		c.W.Raw([]byte("\r\n"))
	}
}
