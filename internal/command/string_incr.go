package command

import "math"

func planIncr(c *Ctx) { incrBy(c, 1) }

func planDecr(c *Ctx) { incrBy(c, -1) }

func planIncrBy(c *Ctx) {
	n, bad := intArg(c.Args[2])
	if bad != "" {
		c.W.Error(bad)
		return
	}
	incrBy(c, n)
}

func planDecrBy(c *Ctx) {
	n, bad := intArg(c.Args[2])
	switch {
	case bad != "":
		c.W.Error(bad)
	case n == math.MinInt64:
		c.W.Error(msgDecrOverflow)
	default:
		incrBy(c, -n)
	}
}

// sumOverflows reports whether a+b is outside int64. A sum that wraps is on the wrong side of a.
func sumOverflows(a, b int64) bool { return (a+b < a) != (b < 0) }

// incrBy plans an addition to an integer. A missing key counts as 0. The key keeps its deadline.
func incrBy(c *Ctx, by int64) {
	e, ok := c.Lookup(c.Args[1])
	var old int64
	if ok {
		if !isString(c, e) {
			return
		}
		var bad errorText
		if old, bad = intArg(e.Value()); bad != "" {
			c.W.Error(bad)
			return
		}
	}
	if sumOverflows(old, by) {
		c.W.Error(msgOverflow)
		return
	}
	emitUpdate(c, c.Args[1], c.Int(old+by), e, ok)
	c.W.Int(old + by)
}

func planIncrByFloat(c *Ctx) {
	e, ok := c.Lookup(c.Args[1])
	old := wordZero
	if ok {
		if !isString(c, e) {
			return
		}
		old = e.Value()
	}
	text, bad := addFloats(c, old, c.Args[2], msgNotFloat)
	if bad != "" {
		c.W.Error(bad)
		return
	}
	emitUpdate(c, c.Args[1], text, e, ok)
	c.W.Bulk(text)
}
