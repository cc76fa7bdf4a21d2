package command

import (
	"math"

	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

func planHGet(c *Ctx) {
	h, found, ok := readHash(c, c.Args[1])
	if ok {
		replyField(c, &h, found, c.Args[2])
	}
}

// replyField replies with a field's value, or null if the field does not exist.
func replyField(c *Ctx, h *hash, found bool, name []byte) {
	if found {
		if f, ok := h.get(name); ok {
			c.W.Bulk(f.Value)
			return
		}
	}
	c.W.Null()
}

func planHMGet(c *Ctx) {
	h, found, ok := readHash(c, c.Args[1])
	if !ok {
		return
	}
	c.prefetchNames(c.Args[2:], 1)
	c.W.Array(len(c.Args) - 2)
	for _, name := range c.Args[2:] {
		replyField(c, &h, found, name)
	}
}

func planHExists(c *Ctx) {
	h, found, ok := readHash(c, c.Args[1])
	if !ok {
		return
	}
	if found {
		if _, there := h.get(c.Args[2]); there {
			c.W.Int(1)
			return
		}
	}
	c.W.Int(0)
}

func planHStrLen(c *Ctx) {
	h, found, ok := readHash(c, c.Args[1])
	if !ok {
		return
	}
	n := 0
	if found {
		if f, there := h.get(c.Args[2]); there {
			n = len(f.Value)
		}
	}
	c.W.Int(int64(n))
}

func planHLen(c *Ctx) {
	h, found, ok := readHash(c, c.Args[1])
	switch {
	case !ok:
	case !found:
		c.W.Int(0)
	default:
		c.W.Int(int64(h.length()))
	}
}

func planHGetAll(c *Ctx) { replyFields(c, fieldParts{names: true, values: true}) }
func planHKeys(c *Ctx)   { replyFields(c, fieldParts{names: true}) }
func planHVals(c *Ctx)   { replyFields(c, fieldParts{values: true}) }

// fieldParts says which parts of each field a reply has.
type fieldParts struct{ names, values bool }

// replyFields replies with all fields of a hash.
func replyFields(c *Ctx, parts fieldParts) {
	h, found, ok := readHash(c, c.Args[1])
	if !ok {
		return
	}
	n := 0
	if found {
		n = h.length()
	}
	if c.defers(n) {
		frozen, count := h, n
		c.deferReply(n, func(w *resp.Writer) { parts.write(w, &frozen, count) })
		return
	}
	parts.write(c.W, &h, n)
}

// write writes the n live fields of a hash.
func (p fieldParts) write(w *resp.Writer, h *hash, n int) {
	if p.names && p.values {
		w.Map(n)
	} else {
		w.Array(n)
	}
	if n == 0 {
		return
	}
	h.VisitParts(func(name, value []byte, deadline int64) bool {
		if h.hiding && deadline != state.NoDeadline && deadline <= h.now {
			return true
		}
		if p.names {
			w.Bulk(name)
		}
		if p.values {
			w.Bulk(value)
		}
		return true
	})
}

// planHScan plans HSCAN key cursor [MATCH pattern] [COUNT n] [NOVALUES]. A cursor is a position in
// the order of the fields' hashes, like a cursor of SCAN. As in Redis, the options are not checked
// if the key does not exist.
func planHScan(c *Ctx) {
	cursor, good := parseCursor(c.Args[2])
	if !good {
		c.W.Error(msgCursor)
		return
	}
	h, found, ok := readHash(c, c.Args[1])
	if !ok {
		return
	}
	var o scanOptions
	if found {
		var bad errorText
		if o, bad = parseScanOptions(c.Args[3:], hscanGrammar); bad != "" {
			c.W.Error(bad)
			return
		}
	}

	writeScan(c, func(write func([]byte)) uint64 {
		if !found || placeOf(cursor) > positionMask {
			return 0
		}
		next := h.Scan(placeOf(cursor), int(min(o.count, math.MaxInt32)), func(f *state.Field) {
			if !h.live(f) || o.pattern != nil && !glob(o.pattern, f.Name) {
				return
			}
			if write(f.Name); !o.namesOnly {
				write(f.Value)
			}
		})
		return cursorOf(next)
	})
}
