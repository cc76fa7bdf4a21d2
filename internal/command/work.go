package command

import (
	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/state"
)

// Most requests of a Slow command such as SUNION are about small keys, and take less time than the
// way to a goroutine and back. So an event loop tries a command that can estimate its Work. Work is
// counted in elements that are read, compared or written.
const (
	workPerKey   = 128 // a packed value is searched from its start
	workPerMatch = 4   // of a key with a short pattern
	lcsCells     = 512 // cells of the table of LCS that take as long as one element
)

// TakeTooLong reports whether the planner has refused to run on an event loop. Such a planner has
// written no reply and planned nothing. The caller must run the command again on a goroutine.
func (c *Ctx) TakeTooLong() (refused bool) {
	refused, c.tooLong = c.tooLong, false
	return refused
}

// Refuses reports whether so much work is too much for an event loop. TakeTooLong then says so too.
func (c *Ctx) Refuses(work int64) bool {
	c.tooLong = work > threshold.LoopWork
	return c.tooLong
}

// unlessTooLong returns a planner that refuses much work on an event loop, and otherwise calls
// plan.
func unlessTooLong(work func(*Ctx) int64, plan func(*Ctx)) func(*Ctx) {
	return func(c *Ctx) {
		c.limitReached = false
		if c.OnLoop && c.CanDefer && c.Refuses(work(c)) {
			return
		}
		plan(c)
	}
}

// elementsOf returns the number of elements of a live key, or 0.
func (c *Ctx) elementsOf(key []byte) int {
	if e, ok := c.Peek(key); ok {
		return e.Elements()
	}
	return 0
}

// work is the Work of an operation on sets or sorted sets. Each possible member of the result is
// searched in each source.
func (op setOp) work(c *Ctx) int64 {
	sources := c.KeyPositions()
	if len(sources) > 0 && c.Cmd.Flags&Write != 0 {
		sources = sources[1:] // the first key is the destination
	}
	keys := int64(len(sources))
	if keys == 0 || keys*workPerKey > threshold.LoopWork {
		return keys * workPerKey
	}

	most := c.elementsOf(c.Args[sources[0]])
	for _, at := range sources[1:] {
		most = op.most(most, c.elementsOf(c.Args[at]))
	}
	return keys * (int64(most) + workPerKey)
}

// sortWork is the Work of SORT. Each option may be a pattern that reads a key for each element.
func sortWork(c *Ctx) int64 {
	n, each := c.elementsOf(c.Args[1]), int64(len(c.Args)-1)
	if int64(n)*each <= threshold.LoopWork {
		return int64(n) * each
	}

	// SORT key BY nosort LIMIT 0 10 reads up to the tenth element. With STORE a set is still sorted.
	o, bad := parseSort(c.Args[2:], false)
	if e, _ := c.Peek(c.Args[1]); bad == "" && o.asIs {
		if e.Type() != state.TypeSet {
			n = o.walks(n)
		} else if o.store == nil {
			_, n = o.window(n)
		}
	}
	return int64(n) * each
}

// keysWork is the Work of KEYS. Only the keys with the pattern's prefix are sorted and matched.
func keysWork(c *Ctx) int64 {
	pattern := c.Args[1]
	prefix, whole := literalPrefix(pattern)
	if whole {
		return 0
	}
	each := int64(workPerMatch + len(pattern)/8)
	work := each * int64(keyCount(c))
	if work <= threshold.LoopWork || len(prefix) == 0 {
		return work
	}

	work = 0
	for i := 0; i < len(c.Shards) && work <= threshold.LoopWork; i++ {
		c.Shards[i].AscendPrefix(prefix, func(state.Entry) bool {
			work += 2 * each // the planner will search again
			return work <= threshold.LoopWork
		})
	}
	return work
}

// lcsWork is the Work of LCS. It walks through both strings, and fills a table.
func lcsWork(c *Ctx) int64 {
	var n [2]int64
	for i := range n {
		if e, ok := c.Peek(c.Args[1+i]); ok && e.Type() == state.TypeString {
			n[i] = int64(len(e.Value()))
		}
	}
	return n[0] + n[1] + n[0]*n[1]/lcsCells
}
