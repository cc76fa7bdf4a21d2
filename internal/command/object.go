package command

import (
	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/state"
)

// sharedRefCount is the reference count that Redis shows for small integers, which all keys share.
const sharedRefCount = 1<<31 - 1

// object returns the key of an OBJECT request. If the key does not exist, it replies null.
func object(c *Ctx) (state.Entry, bool) {
	e, ok := c.Peek(c.Args[2])
	if !ok {
		c.W.Null()
	}
	return e, ok
}

func encoding(c *Ctx, e state.Entry) string {
	return c.Shards[c.ShardOf(c.Args[2])].Encoding(e)
}

func planObjectEncoding(c *Ctx) {
	if e, ok := object(c); ok {
		c.W.BulkString(encoding(c, e))
	}
}

func planObjectIdleTime(c *Ctx) {
	e, ok := object(c)
	switch {
	case !ok:
	case c.LFU:
		c.W.Error(msgIdleLFU)
	case e.Access() == 0: // not accessed since the data was loaded
		c.W.Int(0)
	default:
		c.W.Int(max(0, c.Now/1000-int64(e.Access())))
	}
}

func planObjectFreq(c *Ctx) {
	e, ok := object(c)
	switch {
	case !ok:
	case !c.LFU:
		c.W.Error(msgFreqNotLFU)
	default:
		c.W.Int(int64(c.Shards[c.ShardOf(c.Args[2])].Freq(e, uint32(c.Now/1000))))
	}
}

func planObjectRefCount(c *Ctx) {
	e, ok := object(c)
	if !ok {
		return
	}
	if e.Type() == state.TypeString && len(e.Value()) <= 4 && encoding(c, e) == "int" {
		if n, ok := ParseInt(e.Value()); ok && n >= 0 {
			c.W.Int(sharedRefCount)
			return
		}
	}
	c.W.Int(1)
}

// recordOverhead is what MEMORY USAGE counts for a key in addition to its bytes: the record's
// header and the places in the index and the order.
const recordOverhead = 48

// planMemoryUsage plans MEMORY USAGE key [SAMPLES n].
func planMemoryUsage(c *Ctx) {
	for i := 3; i < len(c.Args); i += 2 {
		if !isWord(c.Args[i], "samples") || i+1 >= len(c.Args) {
			c.W.Error(msgSyntax)
			return
		}
		n, bad := intArg(c.Args[i+1])
		if bad == "" && n < 0 {
			bad = msgSyntax
		}
		if bad != "" {
			c.W.Error(bad)
			return
		}
	}
	e, ok := object(c)
	switch {
	case !ok:
	case e.Type() == state.TypeString:
		c.W.Int(int64(recordOverhead + len(e.Key()) + len(e.Value())))
	default:
		c.W.Int(int64(recordOverhead + c.Shards[c.ShardOf(c.Args[2])].Size(e)))
	}
}

// upper returns a command's name in upper case, as HELP and syntax errors show it.
func upper(name []byte) string { return ascii.Upper(name) }
