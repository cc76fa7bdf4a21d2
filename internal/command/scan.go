package command

import (
	"math"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// scanOptions are the arguments of SCAN, HSCAN, SSCAN and ZSCAN.
type scanOptions struct {
	cursor    uint64
	count     int64
	pattern   []byte // nil: all keys
	typed     bool
	typeName  []byte
	namesOnly bool // NOVALUES or NOSCORES
}

var (
	sscanGrammar = option.New("MATCH pattern", "COUNT count")
	scanGrammar  = sscanGrammar.With("TYPE type")
	hscanGrammar = sscanGrammar.With("NOVALUES")
	zscanGrammar = sscanGrammar.With("NOSCORES")
)

// parseScan parses a request of SCAN.
func parseScan(args [][]byte) (o scanOptions, bad errorText) {
	cursor, ok := parseCursor(args[1])
	if !ok {
		return o, msgCursor
	}
	o, bad = parseScanOptions(args[2:], scanGrammar)
	o.cursor = cursor
	return o, bad
}

// parseScanOptions parses what follows the cursor of any scan.
func parseScanOptions(args [][]byte, grammar option.Grammar) (o scanOptions, bad errorText) {
	o.count = 10
	r := grammar.Read(args)
	for bad == "" && r.Next() {
		switch r.Word {
		case "MATCH":
			o.pattern = r.Values[0]
		case "COUNT":
			o.count, bad = intAtLeast(r.Values[0], 1, msgSyntax)
		case "TYPE":
			o.typed, o.typeName = true, r.Values[0]
		case "NOVALUES", "NOSCORES":
			o.namesOnly = true
		}
	}
	if string(o.pattern) == "*" { // it matches the empty name too, unlike in glob
		o.pattern = nil
	}
	return o, endOfOptions(&r, bad)
}

// parseCursor parses a cursor as C's strtoul does, which Redis uses. A sign is allowed, and an
// empty cursor is 0.
func parseCursor(b []byte) (uint64, bool) {
	if len(b) == 0 {
		return 0, true
	}
	digits, neg := b, b[0] == '-'
	if neg || b[0] == '+' {
		digits = b[1:]
	}
	if len(digits) == 0 {
		return 0, false
	}
	var n uint64
	for _, d := range digits {
		if d < '0' || d > '9' || n > (math.MaxUint64-uint64(d-'0'))/10 {
			return 0, false
		}
		n = n*10 + uint64(d-'0')
	}
	if neg {
		n = -n
	}
	return n, true
}

func planScan(c *Ctx) {
	o, bad := parseScan(c.Args)
	if bad != "" {
		c.W.Error(bad)
		return
	}
	if scanByPrefix(c, &o) {
		return
	}
	writeScan(c, func(write func([]byte)) uint64 { return runScan(c, &o, write) })
}

// runScan calls f with the matching keys from the cursor on. It examines about o.count keys and
// returns the next cursor. For a cursor that no scan returns, it ends the scan.
func runScan(c *Ctx, o *scanOptions, f func(key []byte)) uint64 {
	place := placeOf(o.cursor)
	if place>>positionBits >= uint64(len(c.Shards)) {
		return 0
	}
	shard, position := int(place>>positionBits), place&positionMask
	left := min(o.count, math.MaxInt)
	for {
		position = c.Shards[shard].Scan(position, int(left), func(e state.Entry) {
			left--
			if key := e.Key(); !c.Shards[shard].Hides(key) && !c.dueMet(e) && o.matches(e, key) {
				f(key)
			}
		})
		if position == 0 {
			if shard++; shard == len(c.Shards) {
				return 0
			}
		}
		if left <= 0 {
			return cursorOf(uint64(shard)<<positionBits | position)
		}
	}
}

func (o *scanOptions) matches(e state.Entry, key []byte) bool {
	if o.typed && !isWord(o.typeName, e.Type().String()) {
		return false
	}
	return o.pattern == nil || glob(o.pattern, key)
}

// keysLike prepares a search for the keys that match a pattern. All of them start with prefix, and
// match reports whether such a key matches. match is nil if only the key named pattern can match.
func keysLike(pattern []byte) (prefix []byte, match func(key []byte) bool) {
	prefix, whole := literalPrefix(pattern)
	switch {
	case whole:
		return prefix, nil
	case string(pattern[len(prefix):]) == "*":
		return prefix, func([]byte) bool { return true }
	}
	return prefix, func(key []byte) bool { return glob(pattern, key) }
}

func planKeys(c *Ctx) {
	pattern := c.Args[1]
	prefix, match := keysLike(pattern)
	if match == nil {
		if _, ok := c.Peek(pattern); ok && !c.shard(pattern).Hides(pattern) {
			c.W.Array(1)
			c.W.Bulk(pattern)
			return
		}
		c.W.Array(0)
		return
	}
	n, start := 0, len(c.W.Buf)
	for _, ks := range c.Shards {
		ks.AscendPrefix(prefix, func(e state.Entry) bool {
			if key := e.Key(); match(key) && !c.due(e) && !ks.Hides(key) {
				c.W.Bulk(key)
				n++
			}
			return true
		})
	}
	arrayFrom(c.W, start, n)
}

// ReplyKeys replies to KEYS from views of the shards. REQUIRES: the pattern has a wildcard.
func ReplyKeys(w *resp.Writer, shards []*state.View, pattern []byte, now int64) {
	prefix, match := keysLike(pattern)
	n, start := 0, len(w.Buf)
	for _, v := range shards {
		v.AscendPrefix(prefix, func(key, _ []byte, deadline int64) bool {
			if (deadline == state.NoDeadline || deadline > now) && match(key) && !v.Hides(key) {
				w.Bulk(key)
				n++
			}
			return true
		})
	}
	arrayFrom(w, start, n)
}
