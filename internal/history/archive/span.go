package archive

import (
	"math"
	"slices"

	"github.com/kevydb/kevy/log"
)

// interval has the numbers from From up to, but not including, To.
type interval struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

func from(n uint64) interval { return interval{n, math.MaxUint64} }
func only(n uint64) interval { return interval{n, n + 1} }

func (v interval) isEmpty() bool     { return v.From >= v.To }
func (v interval) has(n uint64) bool { return v.From <= n && n < v.To }

// The lists of a history. Each object has a number in one of them, which its name shows.
const (
	pageList   = iota // the number of a page is that of its first leaf
	setList           // the number of a set is its id
	firstShard        // a list of segments for each shard follows
)

// span is a part of a history: an interval of each list. A missing interval is empty.
type span []interval

// everything returns the span of a whole history.
func everything(shards int) span { return slices.Repeat(span{from(0)}, firstShard+shards) }

// spanOf returns the span of an interval of one list.
func spanOf(list int, v interval) span {
	s := make(span, list+1)
	if list == pageList {
		s = everything(log.MaxShards)
	}
	s[pageList] = from(0)
	s[list] = v
	return s
}

// isEmpty reports whether no set and no segment can be in the span.
func (s span) isEmpty() bool {
	return s[pageList].isEmpty() || !slices.ContainsFunc(s[setList:], func(v interval) bool { return !v.isEmpty() })
}

// within returns the part of s that is also in other.
func (s span) within(other span) span {
	both := make(span, len(s))
	for i := range min(len(s), len(other)) {
		if v := (interval{max(s[i].From, other[i].From), min(s[i].To, other[i].To)}); !v.isEmpty() {
			both[i] = v
		}
	}
	return both
}

// before returns what precedes the span. Where the span is empty, that is the whole list.
func (s span) before() span {
	older := everything(len(s) - firstShard)
	for i := setList; i < len(s); i++ {
		if !s[i].isEmpty() {
			older[i].To = s[i].From
		}
	}
	return older
}

// extend widens s so that it covers other.
func (s span) extend(other span) {
	for i, v := range other {
		if s[i].isEmpty() {
			s[i] = v
		} else if !v.isEmpty() {
			s[i] = interval{min(s[i].From, v.From), max(s[i].To, v.To)}
		}
	}
}

// nameRange has the names from one up to, but not including, another.
type nameRange struct{ from, to string }

// names returns the ranges of the names that objects in the span have.
func (s span) names() (ranges []nameRange) {
	for list, v := range s {
		if !v.isEmpty() {
			ranges = append(ranges, nameRange{stem(list, v.From), stem(list, v.To)})
		}
	}
	return ranges
}
