package state

import (
	"bytes"

	"github.com/kevydb/kevy/internal/arena"
)

// BeginBulk starts a bulk load. Until EndBulk, the order and the deadline index are not maintained,
// so only Fold, lookups, Scan and the counters Len and UsedBytes may be used. REQUIRES: no open
// view.
//
// Loading new keys in key order, as a snapshot has them, is the cheapest: nothing is sorted.
func (ks *Keyspace) BeginBulk() {
	ks.bulk = true
	ks.arrived = arrivals{sorted: ks.Len() == 0}
}

// arrivals has the records of a bulk load, as long as they arrive in key order. The list is kept in
// pieces, because a single slice would be copied each time it grows.
type arrivals struct {
	pieces [][]arena.Ref
	n      int
	sorted bool
}

const arrivalsPiece = 1 << 12

// last returns the place of the newest record, or nil if there is none.
func (x *arrivals) last() *arena.Ref {
	if x.n == 0 {
		return nil
	}
	piece := x.pieces[len(x.pieces)-1]
	return &piece[len(piece)-1]
}

// add appends a new record. If its key is out of order, the list is dropped and EndBulk sorts.
func (x *arrivals) add(a *arena.Arena, key []byte, r arena.Ref) {
	if !x.sorted {
		return
	}
	if last := x.last(); last != nil && bytes.Compare(keyOf(a, *last), key) >= 0 {
		*x = arrivals{}
		return
	}
	if x.n%arrivalsPiece == 0 {
		x.pieces = append(x.pieces, make([]arena.Ref, 0, arrivalsPiece))
	}
	piece := &x.pieces[len(x.pieces)-1]
	*piece = append(*piece, r)
	x.n++
}

// move records that record r has moved to n, or was removed if n is 0. The newest record moves
// while its value is being built. Any other change drops the list, and EndBulk sorts.
func (x *arrivals) move(r, n arena.Ref) {
	if last := x.last(); n != 0 && last != nil && *last == r {
		*last = n
	} else {
		*x = arrivals{}
	}
}

// EndBulk ends a bulk load and builds the order and the deadline indexes. It sorts the keys unless
// they arrived in order.
func (ks *Keyspace) EndBulk() {
	if !ks.bulk {
		return
	}
	arrived := ks.arrived
	ks.bulk, ks.arrived = false, arrivals{}

	var dues, fields []due
	deadlines := func(r arena.Ref) {
		if ms := deadlineOf(ks.a.Tail(r)); ms != NoDeadline {
			dues = append(dues, due{ms, r})
		}
		if ms := fieldDeadline(ks.a, r); ms != NoDeadline {
			fields = append(fields, due{ms, r})
		}
	}

	if arrived.sorted {
		ks.ord.build(arrived.items(deadlines))
	} else {
		ks.ord.build(ks.sorted(deadlines))
	}
	ks.dl.build(dues)
	ks.fields.build(fields)
	ks.recount()
	ks.hideDeadlines()
}

// items returns the records, and calls f with each.
func (x *arrivals) items(f func(arena.Ref)) []sortItem {
	items := make([]sortItem, 0, x.n)
	for _, piece := range x.pieces {
		for _, r := range piece {
			items = append(items, sortItem{ref: r})
			f(r)
		}
	}
	return items
}

// sorted returns all records in key order. It calls f with each record.
func (ks *Keyspace) sorted(f func(arena.Ref)) []sortItem {
	keys := make([]sortItem, 0, ks.Len())

	// Guess the shared prefix from a few keys, so that one pass over the records is enough to check
	// it and to read the windows.
	lcp := ks.guessPrefix()
	var first []byte
	ks.idx.each(func(r arena.Ref) {
		f(r)
		k := keyOf(ks.a, r)
		if first == nil {
			first = k
		}
		if lcp > len(k) || lcp > 0 && string(k[:lcp]) != string(first[:lcp]) {
			lcp = -1 // the guess was wrong: sortKeys finds the prefix itself
		}
		keys = append(keys, sortItem{keyWindow(k, max(lcp, 0)), r})
	})
	if lcp < 0 {
		sortKeys(ks.a, keys, 0)
	} else {
		sortWindows(ks.a, keys, lcp)
	}
	return keys
}

// guessPrefix returns the length of the prefix that the first thousand keys in hash order share.
// Most likely all keys share it.
func (ks *Keyspace) guessPrefix() int {
	const sample = 1000
	var first []byte
	n, lcp := 0, 0
	ks.Scan(0, sample, func(e Entry) {
		if n++; n == 1 {
			first = e.Key()
			lcp = len(first)
		}
		lcp = common(first[:lcp], e.Key())
	})
	return lcp
}

// each calls f with every record, in hash order.
func (x *index) each(f func(r arena.Ref)) {
	for i := 0; i < len(x.dir); {
		e := x.dir[i]
		for s := range e.table(x.a).all {
			f(refOf(s))
		}
		i += 1 << (uint(x.depth) - e.depth())
	}
}
