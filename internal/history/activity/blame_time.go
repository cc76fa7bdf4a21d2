package activity

import (
	"math"
	"slices"
)

// Beside Redis no change has a sender, and on kevy the application's own connections may do the
// harm. Then only the time and the command tell an accident from the usual changes.

// blameTime returns the group of the changes that are too close together for chance, or nil. cells
// are those of one host and manner in the burst.
func (u *scene) blameTime(b *burst, cells, ofHost []*cell) *group {
	cells = crowded(cells, b.rate)
	if sumOf(cells).weight < b.least() {
		return nil
	}
	cells = u.withOtherKinds(b, cells, ofHost)
	alone := isOneTransaction(cells)

	free := u.free(b, ofHost)
	g := newGroup(b, u.withOtherSteps(b, withTransactions(cells, free), free))
	g.lost = u.lossOf(b, g.cells, ofHost)
	g.rush = float64(g.weight) < burstFactor*b.rate*u.rushIn(g.span)*float64(g.length())
	g.mayTake = !alone && slices.ContainsFunc(cells, func(c *cell) bool { return u.rateBefore(c.kind, b.first) > 0 })
	near := g.widen(longestRest(g.cells))
	g.mayLeave = slices.ContainsFunc(ofHost, func(c *cell) bool {
		switch {
		case c.blamed != nil:
			return false
		case c.kind.family == b.kind.family && (c.manner == cells[0].manner || !alone):
			return c.overlaps(near) || c.kind == b.kind
		}
		return c.overlaps(near) && u.rateBefore(c.kind, b.first) == 0
	})
	return g
}

// instant is more than the time between two commands of a loop.
const instant = second / 10

// crowded cuts off the cells at both ends that the usual rate explains.
//
// It finds the runs in which the weight grows faster than a limit, which lies between the usual
// rate and that of all cells (Page's CUSUM). The result reaches from the first surprising run to
// the last.
func crowded(cells []*cell, rate float64) []*cell {
	if rate == 0 || len(cells) == 0 {
		return cells
	}
	all := sumOf(cells)
	limit := max(riseFactor*rate, math.Sqrt(rate*float64(all.weight)/float64(max(all.length(), second))))

	from, to := len(cells), 0
	for start := 0; start < len(cells); {
		end := endOfRun(cells, start, limit)
		if run := sumOf(cells[start:end]); isSurprising(run.weight, rate, run.span) {
			from, to = min(from, start), end
		}
		start = end
	}
	return slices.Clip(cells[min(from, to):to])
}

// endOfRun returns the index after the cell at which the weight since start is furthest ahead of a
// rate. It looks until the weight falls behind that rate.
func endOfRun(cells []*cell, start int, rate float64) (end int) {
	var weight, best float64
	for i := start; i < len(cells); i++ {
		due := rate * float64(cells[i].first-cells[start].first)
		if weight < due {
			break
		}
		if weight += float64(cells[i].weight); weight-due >= best {
			best, end = weight-due, i+1
		}
	}
	return end
}

// isSurprising reports whether a weight is twice what a rate gives in a span, and whether chance
// would reach that weight less than once in 100,000 spans (Chernoff's bound for a Poisson process).
// A request writes several keys at once, so no span counts as shorter than a request.
func isSurprising(weight int64, rate float64, during span) bool {
	const requestMS, odds = 10, 100_000
	n, expected := float64(weight), rate*float64(during.length()+requestMS)
	return n > riseFactor*expected && n*math.Log(n/expected)-n+expected > math.Log(odds)
}

// withOtherKinds adds the cells of the same family that a loop over all keys has made. Such a loop
// may meet the prefixes in turn, so the time grows with each kind.
func (u *scene) withOtherKinds(b *burst, cells, ofHost []*cell) []*cell {
	type variety struct {
		kind *kind
		manner
	}
	first, oneSender := cells[0], len(heaviestFirst(cells, (*cell).sender)) == 1
	alike := where(u.free(b, ofHost), func(c *cell) bool {
		judged := c.burst == b && c.manner == first.manner
		return c.kind.family == b.kind.family && !judged && (!oneSender || c.by == first.by)
	})
	varieties := heaviestFirst(alike, func(c *cell) variety { return variety{c.kind, c.manner} })

	loop, gap := sumOf(cells), longestRest(cells)
	pace := float64(loop.weight) / float64(loop.length()+instant)
	for grown := true; grown; {
		grown = false
		for i, rest := range varieties {
			found, rate := u.crowdedIn(loop.widen(gap), rest, b, pace)
			if len(found) == 0 || ((rate > 0 || len(found) > riseLeast) && comeAndGo(found, ofHost)) {
				continue
			}
			taken := sumOf(found)
			varieties[i] = where(rest, func(c *cell) bool { return !taken.covers(c.span) })
			cells, grown = append(cells, found...), true
			loop.add(taken)
		}
	}
	return cells
}

// withOtherSteps adds the unusual removals of other families from the same keys, right before or
// after some cells. BullMQ 5's obliterate renames the queue in one script, and deletes it in the
// next. No single command selects both, so nobody else may have changed such keys in between,
// except for one plain write: BullMQ sets its version when it connects.
func (u *scene) withOtherSteps(b *burst, cells, free []*cell) []*cell {
	shapes, near := map[string]bool{}, sumOf(cells).widen(second)
	for _, c := range cells {
		shapes[c.kind.shape] = true
	}
	families := familiesOf(cells)
	steps := where(free, func(c *cell) bool {
		otherFamily := familiesOf([]*cell{c})&families == 0
		return otherFamily && c.burst != nil && c.removed > 0 && shapes[c.kind.shape] && near.covers(c.span)
	})
	if u.lossOf(b, cells, nil) == 0 || u.lossOf(b, withTransactions(steps, free), nil) == 0 {
		return cells
	}

	all := withTransactions(append(steps, cells...), free)
	during := sumOf(all).span
	inTransaction := func(c *cell) bool { return shapes[c.kind.shape] && c.overlaps(during) && c.grouped }
	alone := func(c *cell) bool { return shapes[c.kind.shape] && c.overlaps(during) && !c.grouped }
	others := func(is func(*cell) bool) int64 { return sumOf(where(free, is)).changes - sumOf(where(all, is)).changes }
	if others(inTransaction) > 0 || others(alone) > 1 {
		return cells
	}
	return all
}

// crowdedIn is crowded for those cells of one kind that are near a loop. It also returns the usual
// rate that it has assumed. pace is the loop's own rate.
func (u *scene) crowdedIn(near span, cells []*cell, b *burst, pace float64) (found []*cell, rate float64) {
	found = where(cells, func(c *cell) bool { return c.overlaps(near) })
	if len(found) == 0 {
		return nil, 0
	}
	rate = u.rateBefore(found[0].kind, b.first) * u.rushIn(near)

	// A worker that has just begun has no usual rate. But unlike the loop's next prefix, it goes on at
	// a pace of its own.
	around := sumOf(where(cells, func(c *cell) bool { return c.overlaps(near.widen(moment)) }))
	if own := float64(around.weight) / float64(around.length()); !near.covers(around.span) && burstFactor*own < pace {
		rate = max(rate, own)
	}
	return crowded(found, rate), rate
}

// comeAndGo reports whether some cells remove about as much as was written to such keys meanwhile,
// as with locks.
func comeAndGo(cells, ofHost []*cell) bool {
	sum := sumOf(cells)
	meanwhile := sumOf(where(ofHost, func(c *cell) bool {
		return c.kind.shape == cells[0].kind.shape && c.overlaps(sum.widen(instant))
	}))
	return sum.removed > 0 && sum.removed <= alikeFactor*meanwhile.written
}

// longestRest returns for how long the loop that has made some cells may rest. They are in order.
func longestRest(cells []*cell) (ms int64) {
	const restFactor = 3 // times its longest rest so far
	for i := 1; i < len(cells); i++ {
		ms = max(ms, cells[i].first-cells[i-1].last)
	}
	return min(restFactor*ms+instant, pause)
}

// isOneTransaction reports whether cells are of one command, transaction or script.
func isOneTransaction(cells []*cell) bool {
	if cells[0].txn == (groupID{}) {
		return len(cells) == 1 && cells[0].changes == 1
	}
	return !slices.ContainsFunc(cells, func(c *cell) bool { return c.txn != cells[0].txn })
}

// withTransactions returns the cells, and all others of their commands, transactions and scripts.
func withTransactions(cells, ofHost []*cell) []*cell {
	chosen, txns := map[*cell]bool{}, map[groupID]bool{}
	for _, c := range cells {
		chosen[c], txns[c.txn] = true, c.txn != groupID{}
	}
	return where(ofHost, func(c *cell) bool { return chosen[c] || txns[c.txn] })
}
