package activity

import (
	"cmp"
	"slices"

	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/internal/history"
)

// eventKey names the events of one connection in one bucket, or one full copy.
type eventKey struct {
	kind   *kind
	by     history.Sender
	bucket int
	copyID uint64
}

func (s *survey) countEvent(k *kind, c *change) {
	key := eventKey{kind: k, by: c.by, copyID: c.copyID}
	if c.event != Copy {
		key.bucket = s.bucketOf(c.ms)
	}
	if len(s.events) >= mostTallies && s.events[key] == nil {
		key = eventKey{kind: k, by: history.ManySenders}
	}
	g := entry(s.events, key)
	g.count(c)
	g.copied = cmp.Or(c.copied, g.copied)
}

// eventGroups returns a group for each series of events.
func (s *survey) eventGroups() (groups []*group) {
	for key, g := range s.events {
		g.by, g.kind = key.by, key.kind
		g.kinds = map[*kind]*tally{g.kind: &g.tally}
		if g.copied == nil || g.copied.Lost != harm.LostNothing {
			g.reason = g.kind.event
		}
		groups = append(groups, g)
	}
	groups = s.joinSeries(groups, func(g *group) history.Sender { return g.by })

	// Some test suites open a connection for each test.
	return s.joinSeries(groups, func(g *group) history.Sender {
		if g.reason == Flush && g.changes == 1 {
			return g.by.Host()
		}
		return g.by
	})
}

// joinSeries joins the events of one kind and writer that are at most a minute apart, unless an
// undo lies between them.
func (s *survey) joinSeries(groups []*group, writerOf func(*group) history.Sender) (joined []*group) {
	newest := map[eventKey]*group{}
	slices.SortFunc(groups, func(a, b *group) int { return cmp.Compare(a.first, b.first) })
	for _, g := range groups {
		id := eventKey{kind: g.kind, by: writerOf(g)}
		before := newest[id]
		if before != nil && g.kind.event != Copy && g.first-before.last <= minute && !s.undoBetween(before.last, g.first) {
			before.add(&g.tally)
			before.by = id.by
		} else {
			newest[id] = g
			joined = append(joined, g)
		}
	}
	return joined
}

// mayBeSuite reports whether a group has several flushes of one connection.
func (g *group) mayBeSuite() bool { return g.reason == Flush && g.changes > 1 && g.by.IsConnection() }

// markSuite lets the undo of a test suite's flushes take back its fixtures too. Otherwise a fixture
// "user:1" would win over the real one. Such a connection begins with a flush, and ends soon after
// the last one. An application that clears its cache writes before and after that.
func (u *scene) markSuite(g *group) {
	around := g.widen(margin)
	all := sumOf(where(u.cells, func(c *cell) bool { return c.by == g.by && c.overlaps(around) }))
	if all.first >= g.first && all.last <= g.last+moment && !u.pooled[g.by.Addr].overlaps(around) {
		g.suiteEnd = all.last
	}
}
