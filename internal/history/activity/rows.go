package activity

import (
	"cmp"
	"context"
	"slices"

	"github.com/kevydb/kevy/internal/base/keyshape"
	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/log"
)

// Mass is the harm from which a removal is reported.
const Mass = 100

// group has the changes of one row.
type group struct {
	tally
	by    history.Sender   // a connection, or a host
	kinds map[*kind]*tally // with their changes
	kind  *kind            // the one that has drawn attention
	cells []*cell          // only while their scene is at hand

	reason   Reason  // "" if the group is ordinary
	lost     int64   // see lossOf
	score    float64 // damage, less the discounts for routine
	damage   float64 // see damageOf
	visitors bool    // the group is all that some connections have done
	rush     bool    // the group is little more than a rush would explain
	mayTake  bool    // the undo may take back good changes
	mayLeave bool    // the undo may leave bad changes

	suiteEnd int64      // if not 0, all writes of the connection up to this time are meant
	copied   *harm.Copy // of a full copy; nil if an older version has logged it

	selection Selection
	undoneBy  *undo.Receipt
}

// groupOf returns a group with changes of one kind.
func groupOf(by history.Sender, k *kind, t *tally) *group {
	return &group{tally: *t, by: by, kind: k, kinds: map[*kind]*tally{k: new(*t)}}
}

// newGroup returns the group of the cells that have caused a burst. They are of one host.
func newGroup(b *burst, cells []*cell) *group {
	g := &group{by: cells[0].by, kind: b.kind, kinds: map[*kind]*tally{}, cells: cells, reason: b.reason}
	for _, c := range cells {
		c.blamed = g
		g.add(&c.tally)
		entry(g.kinds, c.kind).add(&c.tally)
		if c.by != g.by {
			g.by = g.by.Host()
		}
	}
	return g
}

// rows runs the survey.
func (s *survey) rows(ctx context.Context) (rows []Row, err error) {
	if err := s.countAll(); err != nil {
		return nil, err
	}
	groups, err := s.unusualGroups(ctx)
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		g.undoneBy = s.undoOf(new(g.row()))
	}
	groups = append(groups, s.ordinaryGroups(groups)...)

	s.sort(groups)
	if s.query.Count > 0 {
		groups = groups[:min(len(groups), s.query.Count)]
	}
	for _, g := range groups {
		if g.selection == nil {
			g.selection = s.selectKind(g)
		}
		rows = append(rows, g.row())
	}
	return rows, nil
}

// unusualGroups returns the groups of the events and the bursts.
func (s *survey) unusualGroups(ctx context.Context) ([]*group, error) {
	groups, bursts := s.eventGroups(), s.findBursts()
	if s.query.OnlyEvents {
		return groups, nil
	}
	for _, g := range where(groups, (*group).mayBeSuite) {
		bursts = append(bursts, &burst{span: g.span, kind: g.kind, flushes: g})
	}
	scenes := s.scenesOf(bursts)
	s.chooseFrames(scenes)

	for _, u := range scenes {
		if err := u.readCells(); err != nil {
			return nil, err
		}

		// Each burst and each group takes passes over all cells. Hundreds of them take seconds.
		known := len(groups)
		for _, b := range u.bursts {
			if b.flushes != nil {
				u.markSuite(b.flushes)
			} else if b.reason == New || b.kind.all.harm > 0 {
				groups = append(groups, u.blame(ctx, b)...)
			}
			if err := ctx.Err(); err != nil {
				return nil, err
			}
		}
		for _, g := range groups[known:] {
			g.selection, g.cells = u.selectCells(g), nil
			if err := ctx.Err(); err != nil {
				return nil, err
			}
		}
		u.cells, u.pooled = nil, nil
	}
	return groups, nil
}

// ordinaryGroups returns a group for each kind and host, without the unusual changes.
func (s *survey) ordinaryGroups(unusual []*group) (groups []*group) {
	for _, g := range unusual {
		for k, taken := range g.kinds {
			if t := cmp.Or(k.hosts[g.by.Host()], k.hosts[history.ManySenders]); t != nil {
				t.changes -= taken.changes
				t.harm -= taken.harm
			}
		}
	}

	// No undo tells the EXPIREs that renew a TTL from the others, so they share a row.
	for _, k := range where(s.kinds, func(k *kind) bool { return k.renews }) {
		all := s.kindWith(class{db: k.db, family: k.family, cause: k.cause}, k.shape, "")
		for host, t := range k.hosts {
			entry(all.hosts, host).add(t)
		}
		clear(k.hosts)
	}

	for _, k := range s.kinds {
		for host, t := range k.hosts {
			// A summary knows the keys only up to a colon, and a row is the same with and without it.
			t.common, t.several = keyshape.Parts(t.common), true
			if t.changes > 0 {
				groups = append(groups, groupOf(host, k, t))
			}
		}
	}
	return groups
}

func (g *group) row() Row {
	main := keysOf(g.kind, g.kinds[g.kind])
	r := Row{
		FirstMS: g.first, LastMS: g.last, Changes: g.changes, Command: g.kinds[g.kind].command.String(),
		Prefix: keyshape.Parts(main.prefix), Keys: main.pattern(), Shape: main.shape, DB: databaseOf(g.kinds),
		User: g.by.User, Client: g.by.Client, Address: g.by.Address(), Cause: g.kind.cause.String(),
		Unusual: g.reason, Undo: g.selection.args(), Harm: g.harm, Removed: g.lost, Copy: g.copied, Doubt: g.doubt(),
	}
	if g.kind.shape == keyshape.Any && r.Prefix == "" {
		r.Prefix = AnyPrefix
	}
	if g.byScript > 0 && g.byScript >= g.changes {
		r.Cause = log.ByScript.String()
	}
	if g.undoneBy != nil {
		r.UndoneBy, r.Conflicts = g.undoneBy.ID, g.undoneBy.Conflicts
	}

	var shapes []string
	for k := range g.kinds {
		shapes = append(shapes, k.shape)
		if k.shape != g.kind.shape {
			r.OtherKeys = k.shape
		}
		if k.family != g.kind.family {
			r.OtherCommands = append(r.OtherCommands, k.family.String())
		}
	}
	r.OtherPrefixes, r.OtherCommands = len(sortedSet(shapes))-1, sortedSet(r.OtherCommands)
	if r.OtherPrefixes != 1 {
		r.OtherKeys = ""
	}
	return r
}

// doubt says where the group's undo can't tell good changes from bad ones, or returns "".
func (g *group) doubt() string {
	const alike = "Usual changes of this time look the same. The undo may "
	switch {
	case g.reason == Copy && (g.copied == nil || g.copied.Lost == harm.LostUnknown):
		return "It is unknown whether Redis has lost data. The undo also brings back what was removed on purpose, " +
			"such as finished jobs."
	case g.mayTake && g.mayLeave:
		return alike + "take back some good changes, and leave some bad ones."
	case g.mayTake:
		return alike + "take back some good changes."
	case g.mayLeave:
		return alike + "leave some bad changes."
	}
	return ""
}

// databaseOf returns the database of some kinds, or nil if they have several.
func databaseOf(kinds map[*kind]*tally) (db *int) {
	for k := range kinds {
		if k.db == history.AllDatabases || (db != nil && *db != int(k.db)) {
			return nil
		}
		db = new(int(k.db))
	}
	return db
}

func sortedSet(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}
