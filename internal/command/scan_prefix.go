package command

import (
	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/state"
)

// PatternPrefix returns the text with which all keys that match a glob pattern begin.
func PatternPrefix(pattern string) string {
	prefix, _ := literalPrefix([]byte(pattern))
	return string(prefix)
}

// SearchedPrefix returns the text with which all keys begin that KEYS, SCAN, PREFIX.STATS or
// PREFIX.DIGEST can find. It is empty for other commands.
func SearchedPrefix(cmd *Command, args [][]byte) (prefix []byte) {
	switch cmd.Name {
	case "prefix.stats", "prefix.digest":
		prefix = args[1]
	case "keys":
		prefix, _ = literalPrefix(args[1])
	case "scan":
		o, _ := parseScan(args) // the planner reports the error
		prefix, _ = literalPrefix(o.pattern)
	}
	return prefix
}

const (
	// fewByPrefix is how many keys a SCAN by prefix returns at once although COUNT is less. Redis
	// returns the 128 elements of a small collection at once too.
	fewByPrefix = 128
)

// scanByPrefix answers SCAN 0 MATCH user:7:* in one reply, if few of many keys have the pattern's
// prefix. Otherwise it replies nothing and returns false: a cursor is too short to hold a key.
func scanByPrefix(c *Ctx, o *scanOptions) bool {
	prefix, _ := literalPrefix(o.pattern)
	if o.cursor != 0 || len(prefix) == 0 || keyCount(c) < threshold.LongScan {
		return false
	}

	var found []state.Entry
	left := max(o.count, fewByPrefix)
	for _, ks := range c.Shards {
		ks.AscendPrefix(prefix, func(e state.Entry) bool {
			if !ks.Hides(e.Key()) {
				found = append(found, e)
			}
			left--
			return left >= 0
		})
		if left < 0 {
			return false
		}
	}

	writeScan(c, func(write func([]byte)) uint64 {
		for _, e := range found {
			if !c.dueMet(e) && o.matches(e, e.Key()) {
				write(e.Key())
			}
		}
		return 0
	})
	return true
}
