package activity

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
)

// margin is how much is read before and after something unusual. It shows which connections were
// at work anyway.
const margin = 5 * second

// endSlack is more than the times of one transaction differ between shards.
const endSlack = second / 10

// cell counts what one connection has done with one command to one kind.
type cell struct {
	cellKey
	tally
	blamed bool // a group has the cell
}

type cellKey struct {
	kind  *kind
	burst *burst // nil: outside the kind's bursts
	by    history.Sender
	typed log.Command
}

// connection is what the second reading has seen of a connection around some time.
type connection struct {
	span
	cells     []*cell
	oneFamily bool // a script with one job; the connections of an application do many things
}

// closeUp is the result of the second reading.
type closeUp struct {
	*survey
	bursts   map[*burst][]*cell
	bySender map[history.Sender][]*cell // only senders with a port
	pooled   map[uint16]span            // when ports have made changes that were counted only for their host
}

// connectionIn returns what a sender with a port has done in a span, or nil. At other times the
// same port may belong to another connection.
func (u *closeUp) connectionIn(during span, by history.Sender) *connection {
	conn := connection{oneFamily: true}
	for _, c := range u.bySender[by] {
		if c.overlaps(during) {
			conn.span, conn.cells = conn.union(c.span), append(conn.cells, c)
			conn.oneFamily = conn.oneFamily && conn.cells[0].kind.family == c.kind.family
		}
	}
	if conn.cells == nil {
		return nil
	}
	if other := u.pooled[by.Addr.Port()]; other.overlaps(during) {
		conn.span, conn.oneFamily = conn.union(other), false
	}
	return &conn
}

// readAround reads the log around some spans, and counts by connection.
func (s *survey) readAround(spans []span) (*closeUp, error) {
	// The changes around the bursts have a table of their own, so they can't crowd the bursts out.
	inside, outside := map[cellKey]*cell{}, map[cellKey]*cell{}
	last, pooled := new(cell), map[uint16]span{}
	s.beginCloseUp(spans)
	count := func(c *change) {
		if c.row != nil && len(c.row.Ports) > 1 {
			for _, port := range c.row.Ports {
				pooled[port] = pooled[port].union(c.during())
			}
		}
		k := s.kindOf(c)
		key := cellKey{k, k.burstAt(c.ms), c.by, c.command}
		switch {
		case k.cause != log.ByClient:
			return
		case key == last.cellKey:
			// Most changes of a burst follow each other.
		case key.burst != nil:
			last = cellIn(inside, key)
		default:
			last = cellIn(outside, key)
		}
		last.count(c)
	}
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.first, b.first) })
	for len(spans) > 0 {
		next := spans[0].widen(margin)
		for ; len(spans) > 0 && next.overlaps(spans[0].widen(margin)); spans = spans[1:] {
			next = next.union(spans[0].widen(margin))
		}
		if err := s.read(next.within(s.span.union(s.recorded)), count); err != nil {
			return nil, err
		}
	}

	u := &closeUp{survey: s, bursts: map[*burst][]*cell{}, bySender: map[history.Sender][]*cell{}, pooled: pooled}
	for _, c := range slices.AppendSeq(slices.Collect(maps.Values(inside)), maps.Values(outside)) {
		u.bursts[c.burst] = append(u.bursts[c.burst], c)
		if c.by.IsConnection() {
			u.bySender[c.by] = append(u.bySender[c.by], c)
		}
	}
	return u, nil
}

// cellIn returns a cell of a table. A full table drops the ports, and later the writers.
func cellIn(table map[cellKey]*cell, key cellKey) *cell {
	c := table[key]
	if c == nil && len(table) >= mostTallies {
		key.by = key.by.Host()
		c = table[key]
	}
	if c == nil {
		if len(table) >= 2*mostTallies {
			key.by = history.ManySenders
		}
		c = entry(table, key)
		c.cellKey = key
	}
	return c
}

// blame returns a group for each host that has caused a burst.
func (u *closeUp) blame(b *burst) (groups []*group) {
	cells := u.bursts[b]
	rest := changesIn(cells)

	// So many changes may be those of the application: its usual ones, and what chance adds.
	usual := float64(b.usual) * float64(b.length()) / float64(u.bucketMS)
	innocent := int64(1.5*usual+3*math.Sqrt(usual)) + min(rest/20, burstLeast/2)
	if !b.small && rest < innocent+burstLeast/2 {
		return nil
	}

	for _, host := range largestFirst(cells, func(c *cell) history.Sender { return c.by.Host() }) {
		if rest <= innocent {
			break
		}
		rest -= changesIn(host)
		g := u.narrow(b, host, max(innocent-rest, 0))
		g.reason, g.small = b.reason, b.small
		groups = append(groups, g)
	}
	return groups
}

// narrow returns the group for one host's cells of a burst. It is as narrow as it can be without
// leaving out more than innocent changes.
func (u *closeUp) narrow(b *burst, cells []*cell, innocent int64) *group {
	needed := changesIn(cells) - innocent
	byConnection := largestFirst(cells, func(c *cell) history.Sender { return c.by })
	top := byConnection[0]

	// The busiest connection of a pool is no culprit. One that stands out has twice the second's.
	standsOut := len(byConnection) == 1 || changesIn(top) >= 2*changesIn(byConnection[1])
	if top[0].by.IsConnection() && standsOut && changesIn(top) >= needed {
		return newGroup(top[0].by, top)
	}

	// The script sends UNLINK, and the application DEL.
	variants := largestFirst(cells, func(c *cell) log.Command { return c.typed })
	exact := len(variants) > 1 && changesIn(variants[0]) >= needed
	if exact {
		cells = variants[0]
	}

	// "xargs -n 1 redis-cli DEL" has a connection for each key. These tell the time of the accident
	// to the millisecond, so that the undo takes few of the application's changes along.
	newcomers := slices.DeleteFunc(slices.Clone(cells), func(c *cell) bool {
		conn := u.connectionIn(b.widen(margin), c.by)
		return conn != nil && (conn.first < b.first || !conn.oneFamily)
	})
	if len(newcomers) > 0 && changesIn(newcomers) >= needed {
		cells = newcomers
	}
	g := newGroup(cells[0].by.Host(), cells)
	g.exact = exact
	return g
}

// joinPrefixes makes one group of a loop over the keys of several prefixes.
func (u *closeUp) joinPrefixes(groups []*group) (joined []*group) {
	type loop struct {
		by     history.Sender
		family log.Command
	}
	newest := map[loop]*group{}
	slices.SortStableFunc(groups, func(a, b *group) int { return cmp.Compare(a.first, b.first) })
	for _, g := range groups {
		id := loop{g.by, g.kind.family}
		if before := newest[id]; before != nil && u.sameLoop(before, g) {
			before.join(g)
		} else {
			newest[id] = g
			joined = append(joined, g)
		}
	}

	// EXPIRE on all keys also hits the only two keys of "queue:", which are no burst.
	for _, g := range joined {
		near := g.widen(margin / 2)
		conn := u.connectionIn(near, g.by)
		if conn == nil || !conn.oneFamily {
			continue
		}
		near = near.within(u.span)
		for _, c := range conn.cells {
			if !c.blamed && near.has(c.first) && near.has(c.last) {
				g.addCell(c)
			}
		}

		// A time means a point that divides no transaction. Another client's MULTI in the last
		// millisecond can move that point before the last changes. The script is done, so a later end
		// selects nothing else.
		if conn.last == g.last {
			g.slack = min(endSlack, u.span.last-g.last)
		}
	}
	return joined
}

// sameLoop reports whether a group continues an earlier one of the same writer and family.
func (u *closeUp) sameLoop(a, b *group) bool {
	if u.undoBetween(a.last, b.first) {
		return false
	}
	if conn := u.connectionIn(a.union(b.span).widen(margin/2), a.by); conn != nil && conn.oneFamily {
		return true
	}

	// The undo covers all prefixes for the whole time, so the times must be much the same.
	together := a.union(b.span).length() <= 3*min(a.length(), b.length())+second
	return together && a.kind.removes() && a.command == b.command
}

// largestFirst divides cells by a key. The part with the most changes is first.
func largestFirst[K comparable](cells []*cell, keyOf func(*cell) K) (sorted [][]*cell) {
	parts, sizes := map[K][]*cell{}, map[K]int64{}
	for _, c := range cells {
		key := keyOf(c)
		parts[key] = append(parts[key], c)
		sizes[key] += c.changes
	}
	for _, key := range slices.SortedFunc(maps.Keys(parts), func(a, b K) int { return cmp.Compare(sizes[b], sizes[a]) }) {
		sorted = append(sorted, parts[key])
	}
	return sorted
}

func changesIn(cells []*cell) (n int64) {
	for _, c := range cells {
		n += c.changes
	}
	return n
}
