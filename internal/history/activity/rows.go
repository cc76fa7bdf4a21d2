package activity

import (
	"cmp"
	"slices"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
)

// group has the changes of one row. They are of one family.
type group struct {
	tally
	by    history.Sender
	kinds map[*kind]int64 // with their changes
	kind  *kind           // the one with the most changes

	reason   Reason // "" if the group is ordinary
	small    bool   // see burst
	exact    bool   // other variants of the command are not meant
	suiteEnd int64  // if not 0, all writes of the connection up to this time are meant
	slack    int64  // the undo may end so long after the last change
}

func newGroup(by history.Sender, cells []*cell) *group {
	g := &group{by: by, kinds: map[*kind]int64{}}
	for _, c := range cells {
		g.addCell(c)
	}
	return g
}

func (g *group) addCell(c *cell) {
	c.blamed = true
	g.add(&c.tally)
	g.addKind(c.kind, c.changes)
}

func (g *group) addKind(k *kind, changes int64) {
	g.kinds[k] += changes
	if g.kind == nil || g.kinds[k] > g.kinds[g.kind] {
		g.kind = k
	}
}

func (g *group) join(other *group) {
	g.add(&other.tally)
	g.small = g.small && other.small
	g.exact = g.exact || other.exact
	for k, changes := range other.kinds {
		g.addKind(k, changes)
	}
}

// rows runs the survey.
func (s *survey) rows(q *Query) (rows []Row, err error) {
	if err := s.countAll(); err != nil {
		return nil, err
	}
	groups, err := s.unusualGroups()
	if err != nil {
		return nil, err
	}
	groups = append(groups, s.ordinaryGroups(groups)...)
	s.sort(groups)
	if q.Count > 0 {
		groups = groups[:min(len(groups), q.Count)]
	}
	for _, g := range groups {
		row := g.row()
		row.Undo = s.selectionOf(g, string(q.Prefix)).args()
		rows = append(rows, row)
	}
	return rows, nil
}

func (s *survey) unusualGroups() ([]*group, error) {
	events := s.eventGroups()
	var spans []span
	for _, g := range events {
		if g.mayBeSuite() {
			spans = append(spans, g.span)
		}
	}
	for _, k := range s.kinds {
		s.findBursts(k)
		for _, b := range k.bursts {
			spans = append(spans, b.span)
		}
	}

	u, err := s.readAround(spans)
	if err != nil {
		return nil, err
	}
	for _, g := range events {
		u.markSuite(g)
	}
	var bursts []*group
	for _, k := range s.kinds {
		for _, b := range k.bursts {
			bursts = append(bursts, u.blame(b)...)
		}
	}
	return append(events, u.joinPrefixes(bursts)...), nil
}

// ordinaryGroups returns a group for each kind and host, without the unusual changes.
func (s *survey) ordinaryGroups(unusual []*group) (groups []*group) {
	for _, g := range unusual {
		for k, changes := range g.kinds {
			if t := cmp.Or(k.hosts[g.by.Host()], k.hosts[history.ManySenders]); t != nil {
				t.changes -= changes
			}
		}
	}
	for _, k := range s.kinds {
		for host, t := range k.hosts {
			if t.changes > 0 {
				groups = append(groups, newGroup(host, []*cell{{cellKey: cellKey{kind: k}, tally: *t}}))
			}
		}
	}
	return groups
}

// sort puts the unusual groups first, the newest at the top, and then the others by size.
func (s *survey) sort(groups []*group) {
	// After a flush the application fills its caches again. These bursts must not hide their cause.
	var cause *group
	for _, g := range groups {
		losesKeys := g.reason == Flush || g.reason == Swap || (g.reason == Copy && g.deletes)
		if losesKeys && !s.undoBetween(g.last, s.span.last) && (cause == nil || g.last > cause.last) {
			cause = g
		}
	}
	rank := func(g *group) (tier int, weight int64) {
		switch {
		case g == cause:
			return 0, 0
		case g.reason == "":
			return 3, g.changes
		case g.small:
			return 2, g.first
		}
		return 1, g.first
	}
	slices.SortFunc(groups, func(a, b *group) int {
		tierA, weightA := rank(a)
		tierB, weightB := rank(b)
		return cmp.Or(tierA-tierB, cmp.Compare(weightB, weightA), cmp.Compare(b.last, a.last),
			cmp.Compare(a.kind.prefix, b.kind.prefix), cmp.Compare(a.command, b.command), a.by.Addr.Compare(b.by.Addr))
	})
}

// row returns the group's row, without the undo.
func (g *group) row() Row {
	r := Row{
		FirstMS: g.first, LastMS: g.last, Changes: g.changes, Command: g.command.String(), Prefix: g.kind.prefix,
		DB: g.database(), User: g.by.User, Client: g.by.Client, Address: g.by.Address(),
		Cause: g.kind.cause.String(), Unusual: g.reason, OtherPrefixes: len(g.prefixes()) - 1,
	}
	if g.byScript > 0 && g.byScript >= g.changes {
		r.Cause = log.ByScript.String()
	}
	return r
}

// database returns the group's database, or nil if it has several.
func (g *group) database() *int {
	for k := range g.kinds {
		if k.db != g.kind.db || k.db == history.AllDatabases {
			return nil
		}
	}
	return new(int(g.kind.db))
}

// prefixes returns the group's prefixes in order.
func (g *group) prefixes() (list []string) {
	for k := range g.kinds {
		list = append(list, k.prefix)
	}
	return sortedSet(list)
}

func sortedSet(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}
