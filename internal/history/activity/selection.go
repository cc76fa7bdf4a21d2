package activity

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/log"
)

// Selection has the options of a PAST.UNDO with their values. A flag such as EXACT has no values.
type Selection map[string][]string

// Options are those that a selection can have, in the order in which they are written.
var Options = strings.Fields("ID SINCE UNTIL CAUSE ADDR USER CLIENT UNNAMED COMMAND EXACT PREFIX EXCEPT DB WHOLE")

func (sel Selection) set(option string, values ...string) { sel[option] = values }

func (sel Selection) args() []string {
	args := []string{}
	for _, option := range Options {
		if values, given := sel[option]; given && len(values) == 0 {
			args = append(args, option)
		}
		for _, value := range sel[option] {
			args = append(args, option, value)
		}
	}
	return args
}

// Selection returns the options of the row's undo.
func (r *Row) Selection() Selection {
	sel := Selection{}
	for i := 0; i < len(r.Undo); i++ {
		option := r.Undo[i]
		if option == "EXACT" || option == "UNNAMED" || option == "WHOLE" || i+1 == len(r.Undo) {
			sel.set(option)
			continue
		}
		i++
		sel[option] = append(sel[option], r.Undo[i])
	}
	return sel
}

// selectSpan returns the selection of all changes in a span, within the query's prefix.
func (s *survey) selectSpan(during span) Selection {
	sel := Selection{"SINCE": {history.FormatMS(during.first - 1)}, "UNTIL": {history.FormatMS(during.last)}}
	if len(s.query.Prefix) > 0 {
		sel.set("PREFIX", string(s.query.Prefix))
	}
	return sel
}

// selectKind returns the selection of an event or of an ordinary group, or nil if it has no undo.
func (s *survey) selectKind(g *group) Selection {
	sel := s.selectSpan(span{g.first, max(g.last, g.suiteEnd)})
	switch id := undo.IDIn(g.by.Client); {
	case id != "" && g.kind.cause == log.ByRestore:
		delete(sel, "SINCE")
		delete(sel, "UNTIL")
		sel.set("ID", id)
		return sel
	case g.changes == 0 && g.copied == nil: // a copy that has found no difference
		return nil
	case g.reason == Copy || g.reason == Evictions:
		sel.set("CAUSE", g.kind.cause.String())
		return sel
	case g.command == log.NoCommand: // an expiry, an import, or a copy that has lost nothing
		return nil
	}
	s.selectWriter(sel, g.by)
	if g.suiteEnd != 0 {
		return sel
	}

	sel.set("COMMAND", g.command.String())
	others := map[*kind]*tally{}
	for _, k := range s.byShape[g.kind.class] {
		if t := k.hosts[g.by]; k != g.kind && t != nil && t.overlaps(g.span) {
			others[k] = t
		}
	}
	s.selectExtent(sel, g.kinds, g.grouped)
	s.selectKeys(sel, g, g.kinds, others)
	return sel
}

// selectExtent adds the database of some kinds, and WHOLE. WHOLE may reach any key, so it is only
// for a query that covers all keys.
func (s *survey) selectExtent(sel Selection, kinds map[*kind]*tally, whole bool) {
	if db := databaseOf(kinds); db != nil {
		sel.set("DB", strconv.Itoa(*db))
	}
	if whole && s.query.seesAll() {
		sel.set("WHOLE")
	}
}

// mostAddresses is the number of connections up to which an undo names each one.
const mostAddresses = 64

// selectCells returns the selection of a group of cells. It sets g.mayTake if that selection covers
// other cells too.
func (u *scene) selectCells(g *group) Selection {
	during := span{g.first, u.endOf(g)}
	sel := u.selectSpan(during)
	others := where(u.cells, func(c *cell) bool {
		return c.blamed != g && c.overlaps(during) && (c.by == g.by || c.by.Host() == g.by)
	})

	// A pool is named by its connections only if its host has done more.
	u.selectWriter(sel, g.by)
	if senders := heaviestFirst(g.cells, (*cell).sender); g.visitors && len(others) > 0 && len(senders) <= mostAddresses {
		var addresses []string
		for _, cells := range senders {
			addresses = append(addresses, cells[0].by.Address())
		}
		sel.set("ADDR", sortedSet(addresses)...)
		others = where(others, func(c *cell) bool { return slices.Contains(sel["ADDR"], c.by.Address()) })
	}
	alone := g.visitors && len(others) == 0

	// One command and WHOLE select the group if each of its transactions has that command.
	own := where(g.cells, func(c *cell) bool { return c.kind.family == g.kind.family })
	switch {
	case len(own) == len(g.cells), !alone && u.query.seesAll() && len(withTransactions(own, g.cells)) == len(g.cells):
		others = selectCommand(sel, sumOf(own), others)
	case alone && u.query.seesAll():
		return sel
	default:
		own = g.cells
	}

	// So do the keys of one kind, if each transaction has such a key.
	main := where(own, func(c *cell) bool { return c.kind == g.kind })
	whole := g.grouped && !alone
	if whole && u.query.seesAll() && len(withTransactions(main, g.cells)) == len(g.cells) {
		own = main
	}
	u.selectExtent(sel, kindsOf(own), whole)
	if sel["DB"] != nil {
		others = where(others, func(c *cell) bool { return c.kind.db == g.kind.db })
	}
	if !u.selectKeys(sel, g, kindsOf(own), kindsOf(others)) {
		g.mayTake = true
		u.selectExtent(sel, kindsOf(own), sumOf(others).grouped)
	}
	return sel
}

// selectCommand adds the command of some changes, and returns the other cells that it selects.
func selectCommand(sel Selection, own *tally, others []*cell) []*cell {
	sel.set("COMMAND", own.command.String())
	others = where(others, func(c *cell) bool { return c.kind.family == own.command.Family() })

	// The script sends UNLINK, and the application DEL.
	same := where(others, func(c *cell) bool { return own.variants || c.command.String() == own.command.String() })
	if len(same) < len(others) {
		sel.set("EXACT")
	}
	return same
}

// endOf returns the time up to which a group's undo must reach. A time means a point that divides
// no transaction. If another client's MULTI has a later time in another shard, the point of the
// group's last millisecond lies before that MULTI, and may lack the group's last changes.
func (u *scene) endOf(g *group) int64 {
	const spreadMS = 100 // more than the times of one transaction differ
	near := span{g.last, g.last}.widen(spreadMS)
	across := where(u.cells, func(c *cell) bool { return c.txn.txn != 0 && near.covers(c.span) })

	end := g.last
	for _, cells := range heaviestFirst(across, func(c *cell) groupID { return c.txn }) {
		if during := sumOf(cells); during.first <= g.last {
			end = max(end, during.last)
		}
	}
	return end
}

func kindsOf(cells []*cell) map[*kind]*tally {
	kinds := map[*kind]*tally{}
	for _, c := range cells {
		entry(kinds, c.kind).add(&c.tally)
	}
	return kinds
}

// namePattern returns a pattern for the name of a user or a client, which any shell can pass on.
func namePattern(name string) string {
	const longest = 64
	var pattern []byte
	for _, c := range []byte(name) {
		switch {
		case len(pattern) >= longest:
			return string(pattern) + "*"
		case c == '\'' || (IsBinary(name) && (c < ' ' || c > '~')):
			c = '?'
		case strings.IndexByte(`\*?[`, c) >= 0:
			pattern = append(pattern, '\\')
		}
		pattern = append(pattern, c)
	}
	return string(pattern)
}

// selectWriter adds the options that tell a writer from the others of the span.
func (s *survey) selectWriter(sel Selection, by history.Sender) {
	if by == history.ManySenders {
		return
	}
	if by.Addr.IsValid() {
		sel.set("ADDR", by.Address())
	} else if s.hasAddrs {
		sel.set("ADDR", undo.NoAddr)
	}
	if s.hasUsers {
		sel.set("USER", namePattern(cmp.Or(by.User, "default")))
	}
	if by.Client != "" {
		sel.set("CLIENT", namePattern(by.Client))
	} else if s.hasNames && !by.IsConnection() {
		sel.set("UNNAMED")
	}
}
