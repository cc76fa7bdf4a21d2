package search

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/base/prefixset"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// Filter says which frames a consumer must get. Those that name no key are always among them.
type Filter struct {
	DB       int           // or AllDBs
	Prefixes prefixset.Set // the empty prefix stands for all keys
	FailOpen bool          // also all frames with several keys

	// NamesOnly allows frames without their values, old values and authors. The caller must not change
	// them, and all its readers must have the option Groups.
	NamesOnly bool
}

// Narrows reports whether the filter leaves out keys of its database.
func (f *Filter) Narrows() bool { return len(f.Prefixes[0]) > 0 }

// Query is the use of an index by one request. It is not safe for concurrent use.
type Query struct {
	Filter

	x      *Index
	terms  []*term // nil until they are needed
	newest termID
	effect effect.Effect
}

// Query begins a use of the index.
func (x *Index) Query(f Filter) *Query { return &Query{Filter: f, x: x} }

// Join announces a request that will read the log, and must Leave afterwards. Those who read before
// it will search for its prefixes too.
func (q *Query) Join() {
	q.x.queries.Add(1)
	if q.Narrows() {
		q.x.mu.Lock()
		defer q.x.mu.Unlock()
		q.register()
	}
}

// Leave ends what Join has begun.
func (q *Query) Leave() { q.x.queries.Add(-1) }

// register makes sure that the query's prefixes are recorded from now on. It returns false if it
// has too many. REQUIRES: x.mu held.
func (q *Query) register() bool {
	if len(q.Prefixes) > maxTerms {
		return false
	}
	for q.terms == nil || slices.ContainsFunc(q.terms, func(t *term) bool { return t.dropped }) {
		q.terms = q.terms[:0]
		for _, prefix := range q.Prefixes {
			t := q.x.term(q.DB, prefix)
			q.terms, q.newest = append(q.terms, t), max(q.newest, t.id)
		}
	}
	return true
}

// Skip returns the first offset from c up to end that the query can't skip. Either it is a match,
// and unknown is 0, or so many frames from there on have not been searched.
func (q *Query) Skip(shard int, c log.Cursor, end uint64) (offset, unknown uint64) {
	x := q.x
	x.mu.Lock()
	defer x.mu.Unlock()
	x.clock++
	indexed := q.register()
	for c.Offset < end {
		p, nextKnown := x.pages[pageOf(shard, c)], min(end, c.Offset-c.Offset%pageFrames+pageFrames)
		if p == nil || !indexed {
			return c.Offset, nextKnown - c.Offset
		}

		// Only spans that have all of the query's terms count.
		covered := c.Offset
		for _, s := range p.spans {
			if s.newest >= q.newest && s.from <= c.Offset {
				covered = max(covered, min(s.to, end))
			} else if s.newest >= q.newest {
				nextKnown = min(nextKnown, s.from)
			}
		}
		if covered == c.Offset {
			return c.Offset, nextKnown - c.Offset
		}

		p.used = x.clock
		if c.Offset = q.firstMatch(p, c.Offset, covered); c.Offset < covered {
			break
		}
	}
	return c.Offset, 0
}

// firstMatch returns the first offset in a range that one of the lists has, or else its end.
func (q *Query) firstMatch(p *page, from, to uint64) uint64 {
	to = p.first(keyless, from, to)
	if q.FailOpen {
		to = p.first(severalKeys, from, to)
	}
	for _, t := range q.terms {
		to = p.first(t.id, from, to)
	}
	return to
}

// wants reports whether a frame passes the filter.
func (q *Query) wants(f *log.Frame) bool {
	has := q.FailOpen && !f.Single
	named := EachKey(f, &q.effect, func(key []byte) { has = has || q.Prefixes.Has(key) })
	return !named || (has && (q.DB == AllDBs || q.DB == int(f.DB)))
}

// digest names the filter in a bookmark. A client must not be able to make that of another one.
func (f *Filter) digest() [16]byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %t %q", f.DB, f.FailOpen, f.Prefixes))
	return [16]byte(sum[:])
}
