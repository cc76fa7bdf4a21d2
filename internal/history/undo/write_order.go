package undo

import (
	"slices"

	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/state"
)

// round is one of the two walks over all shards that write the keys outside transactions.
//
// Clients see each group at once. BullMQ keeps a job's data in a hash, and the job's id in a list.
// If the list came back first, a worker would take the id, find no data, and lose the job.
type round int

const (
	dataRound  round = iota // strings, hashes, and keys that did not exist
	indexRound              // lists, sets, sorted sets and streams, which often name other keys
	rounds
)

// roundOf returns the round in which a key is written, by the type that the key had formerly.
func roundOf(former rules.Key) round {
	switch former.Type() {
	case state.TypeList, state.TypeSet, state.TypeZSet, state.TypeStream:
		return indexRound
	default:
		return dataRound
	}
}

// destination writes keys of one database, into the store or into a Redis.
type destination interface {
	// stepKeys returns how many keys the other methods take at once.
	stepKeys() int
	// restoreDeleted brings back those former keys that nobody has touched since their deletion.
	// The others have a timeline afterwards.
	restoreDeleted(p *replay, d *database, entries []state.Entry) error
	// takeBackKeys takes back keys that have a timeline.
	takeBackKeys(p *replay, plans []*keyPlan) error
}

// writeRounds takes back the keys that transactions have left. It frees each replay as soon as its
// keys are written.
func (r *run) writeRounds(to destination) error {
	open := r.replays
	for now := range rounds {
		var unfinished []*replay
		for _, p := range open {
			finished := true
			for _, d := range p.inOrder() {
				if err := p.writeRound(to, d, now); err != nil {
					return err
				}
				finished = finished && d.InPlace
			}
			if finished {
				p.release()
			} else {
				unfinished = append(unfinished, p)
			}
		}
		open = unfinished
	}
	return nil
}

// writeRound takes back the keys of a database that belong to a round. It sets d.InPlace in the
// last round that has work in the database.
func (p *replay) writeRound(to destination, d *database, now round) error {
	if d.InPlace {
		return nil
	}

	// The keys that were only deleted need no plan. After a flush these are most keys.
	last := now
	for entries := range d.formerKeys(to.stepKeys()) {
		entries = slices.DeleteFunc(entries, func(entry state.Entry) bool {
			own := roundOf(rules.KeyOf(d.Former, entry))
			last = max(last, own)
			return own != now
		})
		if p.onlyPaths != nil {
			continue // an undo of single paths creates no key
		}
		if err := to.restoreDeleted(p, d, entries); err != nil {
			return err
		}
	}

	// If no later round reads the former keys, trials may change them, and they need no order.
	if now == last {
		d.InPlace = true
		d.Former.BeginBulk()
	}
	due := func(key []byte) bool { return now == last || roundOf(rules.Lookup(d.Former, key)) == now }
	for plans := range p.plansOf(d, to.stepKeys(), due) {
		if err := to.takeBackKeys(p, plans); err != nil {
			return err
		}
	}
	return nil
}

// isLate reports whether a key waits until all passes have written the others. These are the keys
// of indexRound. Those of transactions come first, as they do in one pass.
func (k keyRef) isLate() bool {
	return roundOf(rules.Lookup(k.d.Former, k.key)) == indexRound &&
		!k.d.hasChange(k.key, func(c *rules.Change) bool { return c.Transaction != 0 })
}

// keepOnly ends the tracking of the keys that are late, or of all others.
func (r *run) keepOnly(late bool) error {
	return r.eachTracked(func(k keyRef) error {
		if k.isLate() == late {
			return nil
		}
		return k.d.forget(k.key)
	})
}

// eachTracked calls f with each tracked key. f may end the tracking of that key.
func (r *run) eachTracked(f func(keyRef) error) error {
	for _, p := range r.replays {
		for _, d := range p.databases {
			err := d.timelines.eachKey(func(key []byte) error { return f(keyRef{p, d, key}) })
			if err == nil && d.flush != nil {
				err = eachKey(d.Former, nil, func(key []byte) error {
					if d.timelines.has(key) {
						return nil
					}
					return f(keyRef{p, d, key})
				})
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
