package undo

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/history/undo/rules"
)

// kindOfPart is what parts have in common that a reader needs to see only a few of.
type kindOfPart struct {
	prefix, path string
	cause        Cause
}

func kindOf(p *Part) kindOfPart {
	return kindOfPart{string(firstPart([]byte(p.Key))), p.FullPath(), p.Cause}
}

// Spread returns at most limit parts, or All, in their order. It takes them in turns from each
// prefix, path and cause, and begins with the values that are still bad. Otherwise 600 timestamps
// would hide the three prices that stay wrong.
func Spread(parts []Part, limit int) []Part {
	parts = slices.SortedFunc(slices.Values(parts), compareParts)
	if limit == All || len(parts) <= limit {
		return parts
	}
	turns, taken := make([]int, len(parts)), map[kindOfPart]int{}
	order := make([]int, len(parts))
	for i := range parts {
		kind := kindOf(&parts[i])
		taken[kind]++
		order[i], turns[i] = i, 2*taken[kind]
		if kind.cause == rules.CauseStillBad {
			turns[i]--
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return turns[a] - turns[b] })

	var chosen []Part
	for _, i := range slices.Sorted(slices.Values(order[:limit])) {
		chosen = append(chosen, parts[i])
	}
	return chosen
}

// compareParts is a total order, so that a result does not depend on how its parts were collected.
// A key whose type has changed has two parts with one name. The missing value comes first.
func compareParts(a, b Part) int {
	return cmp.Or(a.DB-b.DB, strings.Compare(a.Key, b.Key), strings.Compare(a.Kind, b.Kind),
		strings.Compare(a.Name, b.Name), strings.Compare(a.Path, b.Path),
		compareValues(a.Found, b.Found), compareValues(a.Former, b.Former), cmp.Compare(a.Cause, b.Cause))
}

func compareValues(a, b *string) int {
	switch {
	case a == b:
		return 0
	case a == nil:
		return -1
	case b == nil:
		return 1
	}
	return strings.Compare(*a, *b)
}

// sample keeps the first parts in the order of database, key and name.
type sample struct {
	limit int // or All
	parts []Part
	full  bool // the first limit parts are sorted, and later ones than these don't count
}

// mayTake reports whether a part of a key can be among the first ones.
func (s *sample) mayTake(db int, key []byte) bool {
	if !s.full {
		return true
	}
	last := &s.parts[s.limit-1]
	return db < last.DB || (db == last.DB && string(key) <= last.Key)
}

// add adds a part of a key. It calls describe only if the part can be among the first ones.
func (s *sample) add(db int, key []byte, describe func() Part) {
	if !s.mayTake(db, key) {
		return
	}
	p := describe()
	p.DB, p.Key = db, string(key)
	s.parts = append(s.parts, p)
	if s.limit != All && len(s.parts)/2 >= s.limit {
		s.parts, s.full = s.first(), true
	}
}

// first returns the first parts in their order.
func (s *sample) first() []Part {
	slices.SortFunc(s.parts, compareParts)
	if s.limit == All {
		return s.parts
	}
	return s.parts[:min(len(s.parts), s.limit)]
}
