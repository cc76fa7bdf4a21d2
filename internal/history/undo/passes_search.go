package undo

import (
	"cmp"
	"errors"
	"iter"
	"math"
	"slices"

	"github.com/kevydb/kevy/log/effect"
)

// Each pass searches the log again, and finds the same matching frames. It keeps only the names and
// the transactions of its own keys. The keys of a transaction are tied, so that one pass has all of
// them, and with them their whole bundle.

// searchesAll reports whether the search reads all shards.
func (p *passes) searchesAll() bool { return p == nil || p.stage == searching || p.crosses }

// errDropped ends the search in one shard after the error of another.
var errDropped = errors.New("the search has failed in another shard")

// search calls read for the selections, and joins their shares. The shares of a million MSETs would
// fill the memory, so the shards take turns, and groups are joined as soon as all have passed them.
func (p *passes) search(selections []*selection, read func(shard int) error) (err error) {
	type reader struct {
		*selection
		resume func() (struct{}, bool)
	}
	var open []reader
	for i, s := range selections {
		if !p.searchesAll() && s.result.Slots == nil && !p.keys.Touches(i, len(selections), p.divider.Seed) {
			continue
		}
		resume, stop := iter.Pull(func(yield func(struct{}) bool) {
			s.pause = func() error {
				if !yield(struct{}{}) {
					return errDropped
				}
				return nil
			}
			if failed := read(i); err == nil {
				err = failed
			}
		})
		defer stop()
		open = append(open, reader{s, resume})
	}

	// The ids of such groups rise in each shard, so the shard with the lowest one is furthest behind.
	behind := func(a, b reader) int { return cmp.Compare(a.lastTxn, b.lastTxn) }
	for len(open) > 0 && err == nil {
		if _, more := open[0].resume(); !more {
			open = open[1:]
		}
		complete := uint64(math.MaxUint64)
		if slices.SortStableFunc(open, behind); len(open) > 0 {
			complete = open[0].lastTxn
		}
		p.crosses = p.crosses || slices.ContainsFunc(selections, func(s *selection) bool { return len(s.divided) > 0 })
		joinShares(selections, complete)
	}
	for _, s := range selections {
		err = cmp.Or(err, s.short)
	}
	return err
}

// noteKeys adds the keys of a matching effect to the share of its command, for the first search.
func (p *passes) noteKeys(c *commandShare, e *effect.Effect) {
	if p != nil && p.stage == searching {
		c.keyless = c.keyless || e.Op.Keys() == effect.NoKeys
		e.EachKey(func(key []byte) { c.hashes = append(c.hashes, p.divider.Hash(key)) })
	}
}

// takes reports whether the transaction with some commands belongs to the present pass. In the
// first search none does: it only ties their keys.
func (p *passes) takes(s *selection, commands []*commandShare) bool {
	switch {
	case p == nil:
		return true
	case p.stage != searching:
		return len(commands) > 0 && p.keys.Has([]byte(commands[0].key.key))
	}

	var hashes []uint64
	for _, c := range commands {
		hashes, p.tiesAll = append(hashes, c.hashes...), p.tiesAll || c.keyless
	}
	s.take(nil, p.divider.Ties.Join(hashes))
	return false
}
