package state

import (
	"cmp"
	"slices"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/decimal"
)

// Set algebra works on whole containers where two large sets meet, and on single members elsewhere.
// Callbacks get members as Set.Each passes them: read-only, and valid until the callback returns.
// The sets of one operation must come from keyspaces with the same hash seed.

// Inter calls f with the members that are in all sets, until f returns false. REQUIRES: at least
// one set.
func Inter(sets []*Set, f func(member []byte) bool) bool {
	return inter(sets, func(hi uint64, c container) bool { return new(numbers).each(hi, c, f) }, f)
}

// InterCard counts the members that are in all sets. It stops at limit, unless limit is 0.
// REQUIRES: at least one set.
func InterCard(sets []*Set, limit int) (n int) {
	more := func(k int) bool {
		n += k
		return limit == 0 || n < limit
	}
	inter(sets, func(_ uint64, c container) bool { return more(c.n) }, func([]byte) bool { return more(1) })
	if limit > 0 {
		n = min(n, limit)
	}
	return n
}

// inter computes the intersection. It calls ints with containers of integers, and each with all
// other members. If one of the sets is small, all members go to each.
func inter(sets []*Set, ints func(hi uint64, c container) bool, each func([]byte) bool) bool {
	d := driver(sets)
	others := make([]SetFinder, 0, 4)
	for _, s := range sets {
		if s != sets[d] {
			others = append(others, s.Finder())
		}
	}

	if !sets[d].large() {
		return interSmall(sets[d], others, each)
	}

	var ws workspace
	return eachContainer(&sets[d].ints, func(hi uint64, c container) bool {
		for i := range others {
			o, ok := containerOf(&others[i].set.ints, hi)
			if !ok {
				return true
			}
			if c = ws.and(c, o); c.n == 0 {
				return true
			}
		}
		return ints(hi, c)
	}) && interStrings(sets[d], others, each)
}

// interSmall calls f with the members of the small set s that all others have too.
func interSmall(s *Set, others []SetFinder, f func(member []byte) bool) bool {
	p, ints := packedInts(s.v.flat)
	if !ints {
		return s.eachPacked(func(m []byte) bool {
			for i := range others {
				if !others[i].Has(m) {
					return true
				}
			}
			return f(m)
		})
	}

	var w numbers
	for i := range p.len() {
		n := p.at(i)
		lacks := func(o SetFinder) bool { return !o.set.hasNumber(n) }
		if !slices.ContainsFunc(others, lacks) && !f(w.format(n)) {
			return false
		}
	}
	return true
}

// hasNumber reports whether the integer n is a member.
func (s *Set) hasNumber(n int64) bool {
	if s.large() {
		return hasInt(&s.ints, n)
	}
	if p, ok := packedInts(s.v.flat); ok {
		return p.has(n)
	}
	var w numbers
	_, found := countStrings(s.v.flat, w.format(n))
	return found
}

// driver returns the index of the set whose members are looked up in the others. It is the smallest
// of the small sets, or the smallest set if all are large.
func driver(sets []*Set) int {
	best := 0
	for i, s := range sets {
		b := sets[best]
		if s.large() != b.large() {
			if b.large() {
				best = i
			}
		} else if s.Len() < b.Len() {
			best = i
		}
	}
	return best
}

// group is a container of one of several sets, with its members' upper bits.
type group struct {
	hi uint64
	c  container
}

// gather returns the integers of all sets as containers, ordered by upper bits. Each large set
// contributes its own containers. The integers of all small sets are put together into additional
// containers.
func gather(sets []*Set) []group {
	var groups []group
	var small []uint64
	for _, s := range sets {
		if s.large() {
			eachContainer(&s.ints, func(hi uint64, c container) bool {
				groups = append(groups, group{hi, c})
				return true
			})
			continue
		}

		if p, ok := packedInts(s.v.flat); ok {
			for i := range p.len() {
				small = append(small, ordinal(p.at(i)))
			}
			continue
		}
		s.eachPacked(func(m []byte) bool {
			if n, ok := decimal.Int(m); ok {
				small = append(small, ordinal(n))
			}
			return true
		})
	}

	// Make containers of the integers of the small sets.
	slices.Sort(small)
	small = slices.Compact(small)
	low := make([]uint16, len(small))
	for i, from := 0, 0; i < len(small); i++ {
		low[i] = uint16(small[i])
		if hi := small[i] &^ lowMask; i+1 == len(small) || small[i+1]&^lowMask != hi {
			groups = append(groups, group{hi, container{n: i + 1 - from, low: low[from : i+1]}})
			from = i + 1
		}
	}

	slices.SortFunc(groups, func(x, y group) int { return cmp.Compare(x.hi, y.hi) })
	return groups
}

// eachText calls f with the members of the set that are not integers. They are read-only aliases.
func (s *Set) eachText(f func(member []byte) bool) bool {
	if s.large() {
		return s.eachString(f)
	}
	if _, ints := packedInts(s.v.flat); ints {
		return true
	}
	return s.eachPacked(func(m []byte) bool {
		_, isInt := decimal.Int(m)
		return isInt || f(m)
	})
}

// hasTexts reports whether the set may have members that are not integers.
func (s *Set) hasTexts() bool {
	if s.large() {
		return s.tree.root != 0
	}
	_, ints := packedInts(s.v.flat)
	return !ints
}

// texts returns the members of all sets that are not integers. The map's keys alias the sets.
func texts(sets []*Set) map[string]struct{} {
	n := 0
	for _, s := range sets {
		if s.hasTexts() {
			n += s.Len()
		}
	}
	m := make(map[string]struct{}, n)
	for _, s := range sets {
		s.eachText(func(b []byte) bool { m[arena.String(b)] = struct{}{}; return true })
	}
	return m
}

// Union calls f with the members of all sets, each once, until f returns false. With more than one
// set, integers come first, in ascending order.
func Union(sets []*Set, f func(member []byte) bool) bool {
	if len(sets) == 1 {
		return sets[0].Each(f)
	}
	groups := gather(sets)
	return (len(groups) == 0 || unionInts(groups, f)) && unionTexts(sets, f)
}

// unionInts does what Union does, for the integers. It unites the containers that have the same
// upper bits.
func unionInts(groups []group, f func(member []byte) bool) bool {
	var ws workspace
	var w numbers
	for from := 0; from < len(groups); {
		to := from + 1
		for to < len(groups) && groups[to].hi == groups[from].hi {
			to++
		}
		if !w.each(groups[from].hi, ws.or(groups[from:to]), f) {
			return false
		}
		from = to
	}
	return true
}

// fewMembers is the number of members that are searched in small sets faster than a map is made.
const fewMembers = 32

// unionTexts does what Union does, for the members that are not integers.
func unionTexts(sets []*Set, f func(member []byte) bool) bool {
	done, rest := make([]SetFinder, 0, 4), make([]*Set, 0, 4)
	for _, s := range sets {
		switch {
		case !s.hasTexts():
		case s.large() && len(sets) <= mostMerged:
			done = append(done, s.Finder())
		default:
			rest = append(rest, s)
		}
	}
	if !mergeStrings(done, f) {
		return false
	}

	// A member of the other sets is new if it is neither in a set that is done nor in seen.
	total, most := 0, 0
	for _, s := range rest {
		n := s.Len()
		total, most = total+n, max(most, n)
	}
	var seen map[string]struct{}
	if len(rest) > 1 && total > fewMembers {
		seen = make(map[string]struct{}, min(total, 2*most))
	}
	ifNew := func(m []byte) bool {
		if seen != nil {
			n := len(seen)
			if seen[arena.String(m)] = struct{}{}; len(seen) == n {
				return true
			}
		}
		return anyHas(done, m) || f(m)
	}
	for _, s := range rest {
		if !s.eachText(ifNew) {
			return false
		}
		if seen == nil {
			done = append(done, s.Finder())
		}
	}
	return true
}

// or returns the union of containers with the same upper bits.
func (ws *workspace) or(groups []group) container {
	if len(groups) == 1 {
		return groups[0].c
	}
	n, arrays := 0, true
	for _, g := range groups {
		n += g.c.n
		arrays = arrays && g.c.words == nil
	}

	// A few numbers are faster to sort than a bitmap is to clear and to read.
	if arrays && n <= 1024 {
		out := ws.next()
		for _, g := range groups {
			out = append(out, g.c.low...)
		}
		slices.Sort(out)
		return ws.array(slices.Compact(out))
	}

	clear(ws.words[:])
	for _, g := range groups {
		for i := range g.c.words {
			ws.words[i] |= g.c.words[i]
		}
		for _, x := range g.c.low {
			ws.words[x/64] |= 1 << (x % 64)
		}
	}
	return ws.bitmap()
}

// Diff calls f with the members of s that are in none of the others, until f returns false.
func Diff(s *Set, others []*Set, f func(member []byte) bool) bool {
	if len(others) == 0 {
		return s.Each(f)
	}
	listed, probed := split(s, others)
	nowhere := func(m []byte) bool { return anyHas(probed, m) || f(m) }

	names := texts(listed)
	text := func(m []byte) bool {
		_, had := names[string(m)]
		return had || nowhere(m)
	}

	// If s is large, subtract whole containers from its integers. Else test each member.
	groups := gather(listed)
	if s.large() {
		return diffInts(&s.ints, groups, probed, f) && s.eachString(text)
	}
	return s.eachPacked(func(m []byte) bool {
		n, isInt := decimal.Int(m)
		if !isInt {
			return text(m)
		}
		u := ordinal(n)
		i, _ := slices.BinarySearchFunc(groups, u&^lowMask, func(g group, hi uint64) int {
			return cmp.Compare(g.hi, hi)
		})
		for ; i < len(groups) && groups[i].hi == u&^lowMask; i++ {
			if groups[i].c.has(uint16(u)) {
				return true
			}
		}
		return nowhere(m)
	})
}

// split divides the sets to subtract from s. Each listed set is read once as a whole. Each probed
// set is asked for every member of s. Large sets are probed if that is less work than reading them,
// and small sets if s is small and has few members.
func split(s *Set, others []*Set) (listed []*Set, probed []SetFinder) {
	n, total := s.Len(), 0
	for _, o := range others {
		total += o.Len()
	}
	probe := n*len(others) <= 4*total
	for _, o := range others {
		if probe && (o.large() || !s.large() && n <= fewMembers/2) {
			probed = append(probed, o.Finder())
		} else {
			listed = append(listed, o)
		}
	}
	return listed, probed
}

// diffInts does what Diff does, for the integers of a large set. groups come from the listed sets.
func diffInts(t *tree, groups []group, probed []SetFinder, f func(member []byte) bool) bool {
	var ws workspace
	var w numbers
	return eachContainer(t, func(hi uint64, c container) bool {
		for len(groups) > 0 && groups[0].hi < hi {
			groups = groups[1:]
		}
		for len(groups) > 0 && groups[0].hi == hi {
			c = ws.andNot(c, groups[0].c)
			groups = groups[1:]
		}
		for _, o := range probed {
			if oc, ok := containerOf(&o.set.ints, hi); ok && c.n > 0 {
				c = ws.andNot(c, oc)
			}
		}
		return w.each(hi, c, f)
	})
}
