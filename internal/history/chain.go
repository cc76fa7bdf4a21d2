package history

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kevydb/kevy/log"
)

// span is one generation in a chain.
type span struct {
	log.Lineage
	End uint64 // frames below this offset are part of the history
	pos uint64 // position of its first frame
}

// chain is the history of a shard: the newest generation and its ancestors, oldest first.
type chain []span

// newChain returns the chain that ends with the newest generation, at the offset end. It follows
// the parents as far as they are on record.
func newChain(lineage []log.Lineage, end uint64) chain {
	byGen := make(map[uint64]log.Lineage, len(lineage))
	for _, l := range lineage {
		byGen[l.Generation] = l
	}
	var c chain
	for l, ok := lineage[len(lineage)-1], true; ok; l, ok = byGen[l.Parent] {
		c = append(c, span{Lineage: l, End: end})
		end = l.ParentOffset
	}

	for i, j := 0, len(c)-1; i < j; i, j = i+1, j-1 {
		c[i], c[j] = c[j], c[i]
	}
	c.place()
	return c
}

// place computes the position of each generation.
func (c chain) place() {
	for i := 1; i < len(c); i++ {
		c[i].pos = c[i-1].pos + c[i-1].End
	}
}

// reaching returns the chain with a place for the cursor of a snapshot set. The set may be older
// than the generations on record, because a log keeps only the newest of the generations whose
// frames were removed. How many frames are missing in between is not known. The chain counts one,
// which is not on disk. So the set's own state can be restored, but nothing after it can be rebuilt
// from it.
func (c chain) reaching(at log.Cursor, timeMS int64) chain {
	if c.complete() || at.Generation >= c[0].Generation {
		return c
	}
	older := span{Generation: at.Generation, TimeMS: timeMS, End: at.Offset + 1}
	c = append(chain{older}, c...)
	c.place()
	return c
}

func (c chain) tail() log.Cursor {
	last := c[len(c)-1]
	return log.Cursor{Generation: last.Generation, Offset: last.End}
}

// complete reports whether the chain begins with the empty store.
func (c chain) complete() bool { return c[0].Parent == 0 && c[0].Cause == log.CauseCreate }

// pos returns the position of a cursor, or an error that says why the cursor is not in this
// history.
func (c chain) pos(at log.Cursor) (uint64, error) {
	for _, s := range c {
		if s.Generation != at.Generation {
			continue
		}
		if at.Offset > s.End {
			return 0, noPointf("cursor %s: generation %d ends at %d", at, s.Generation, s.End)
		}
		return s.pos + at.Offset, nil
	}
	return 0, noPointf("cursor %s: there is no such generation in this history; it has %s", at, c)
}

// lastFlush returns the cursor after the last FLUSHALL before a cursor, or the zero cursor.
func (c chain) lastFlush(before log.Cursor) log.Cursor {
	for _, s := range slices.Backward(c[:c.index(before.Generation)+1]) {
		if s.Cause == log.CauseFlush {
			return log.Cursor{Generation: s.Generation}
		}
	}
	return log.Cursor{}
}

// String names the newest generations.
func (c chain) String() string {
	const most = 5
	var names []string
	for _, s := range c[max(0, len(c)-most):] {
		names = append(names, fmt.Sprintf("%d (0 to %d)", s.Generation, s.End))
	}
	if len(c) > most {
		names = append([]string{fmt.Sprintf("%d older ones", len(c)-most)}, names...)
	}
	return strings.Join(names, ", ")
}

// index returns the index of a generation in the chain, or -1.
func (c chain) index(gen uint64) int {
	return slices.IndexFunc(c, func(s span) bool { return s.Generation == gen })
}
