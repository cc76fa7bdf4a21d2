package undo

import (
	"context"
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/state"
)

// measure ends the reading of a pass. It returns by at most about how many bytes the undo makes the
// keys grow, and makes sure that there is memory to write them.
func (r *run) measure() (grow int64, err error) {
	var held int64
	for _, p := range r.replays {
		for _, d := range p.databases {
			d.planning = true
			grow += d.Former.UsedBytes() + d.timelines.expandedBytes()
			held += d.size() + d.timelines.longCount*changeBytes
		}
	}

	// All that comes back is in the former keys or the timelines. If that much fits, the keys need not
	// be looked at twice.
	key, working := r.tiedKey, r.tiedBytes+mostCopies*held
	if !r.claim.Fits(working + grow) {
		key, working = r.workingMemory()

		// A key that only just fits now must not be refused when others are written already.
		if r.passes != nil && r.passes.stage == inspecting && !r.req.DryRun {
			working += working / 2
		}
		if err := r.claim.Expect(key, working); err != nil {
			return 0, err
		}
	}
	switch {
	case r.req.DryRun && r.req.Evict:
		return r.exactGrowth()
	case r.req.DryRun:
		return 0, nil
	case r.passes.isWriting() && r.claim.Fits(working+min(grow, r.passes.gross)):
		grow = min(grow, r.passes.gross)
	case r.passes != nil || r.req.Evict || r.Fits(grow) != nil || !r.claim.Fits(working+grow):
		if grow, err = r.exactGrowth(); err != nil {
			return 0, err
		}
	}
	uncovered := r.room.Uncovered(grow)
	if r.claim.Fits(working+uncovered) && r.passes == nil {
		return grow, nil
	}
	return grow, r.claim.Expect(key, working+max(uncovered, 0))
}

// About how often a key is in memory once more while it is undone, as measured with keys of 12 MB.
const (
	editedCopies  = 1  // a trial has a copy, and only some fields or members are written
	writtenCopies = 3  // it is also in the group, in the log's buffer and in the store
	rebuiltCopies = 14 // its elements are compared one by one, and logged with a record

	rebuiltElementBytes = 600 // beside these copies
	mostCopies          = 25  // with that, for short elements
)

// copiesOf returns how often a key with a timeline is in memory once more while it is undone.
func (r *run) copiesOf(d *database, key []byte) int64 {
	former, logged := rules.Lookup(d.Former, key), rules.Lookup(d.Logged, key)
	isText := func(k rules.Key) bool { return !k.Exists || k.Type() == state.TypeString }
	switch t := former.Type(); {
	case d.onlyDeleted(key), isText(former) && isText(logged) && !r.req.ByField:
		return writtenCopies
	case t == state.TypeHash, t == state.TypeSet, t == state.TypeZSet:
		if !d.hasChange(key, func(c *rules.Change) bool { return c.Effect.Op.Traits().WholeKey() }) && logged.Exists {
			return editedCopies
		}
	}
	if r.req.DryRun {
		return rebuiltCopies / 2
	}
	return rebuiltCopies
}

// workingMemory returns about what the plans of a pass take at once, and the key that takes most.
func (r *run) workingMemory() (largest []byte, bytes int64) {
	var sum, most, worst int64
	count := func(key []byte, copies, size, rest int64) bool {
		need := copies*size + rest
		if need > most {
			largest, most = append(largest[:0], key...), need
		}
		sum, worst = sum+need, max(worst, copies)
		return true
	}
	for _, p := range r.replays {
		for _, d := range p.databases {
			d.timelines.ascend(nil, func(key []byte) bool {
				copies, rest := r.copiesOf(d, key), d.timelines.planBytes(key)
				if copies > writtenCopies {
					rest += rebuiltElementBytes * max(elementsIn(d.Former, key), elementsIn(d.Logged, key))
				}
				return count(key, copies, max(sizeIn(d.Former, key), sizeIn(d.Logged, key)), rest)
			})
			if d.flush != nil {
				d.Former.AscendFrom(nil, func(entry state.Entry) bool {
					return count(entry.Key(), writtenCopies, int64(d.Former.Size(entry)), 0)
				})
			}
		}
	}
	if r.tiedBytes > most {
		largest = r.tiedKey
	}

	// About half of a step is former keys.
	return largest, r.tiedBytes + min(sum, most+(1+worst/2)*r.stepBytes())
}

// sizeIn returns the size of a key in a keyspace, or 0.
func sizeIn(ks *state.Keyspace, key []byte) int64 {
	if k := rules.Lookup(ks, key); k.Exists {
		return int64(ks.Size(k.Entry))
	}
	return 0
}

// elementsIn returns the number of elements of a collection in a keyspace, or 0.
func elementsIn(ks *state.Keyspace, key []byte) int64 {
	if k := rules.Lookup(ks, key); k.Exists && k.Type() != state.TypeString {
		return int64(k.Len())
	}
	return 0
}

// formerAndChanges returns about the memory that a plan for a key keeps.
func (d *database) formerAndChanges(key []byte) int64 {
	return sizeIn(d.Former, key) + d.timelines.planBytes(key)
}

// planBytes returns about the memory of a key's changes in a plan.
func (s *timelines) planBytes(key []byte) int64 {
	if t := s.long[string(key)]; t != nil {
		changes, bytes := t.load()
		return bytes + changes*changeBytes
	}
	return mostShort
}

// exactGrowth plans each key, to find out by about how many bytes the undo makes the keys grow.
func (r *run) exactGrowth() (grow int64, err error) {
	now := r.now()
	for _, p := range r.replays {
		for _, d := range p.databases {
			bytes, err := r.growth(p, d, now)
			if err != nil {
				return 0, err
			}
			grow += bytes
		}
	}
	return grow, nil
}

// growth returns by about how many bytes the undo makes the keys of a database grow.
func (r *run) growth(p *replay, d *database, now int64) (grow int64, err error) {
	d.Former.AscendFrom(nil, func(entry state.Entry) bool {
		if !d.timelines.has(entry.Key()) && !rules.Passed(rules.KeyOf(d.Former, entry).TTL(), now) {
			grow += int64(d.Former.Size(entry))
		}
		return true
	})
	if r.onlyPaths != nil { // no deleted key comes back
		grow = 0
	}
	err = d.timelines.eachKey(func(key []byte) error {
		r.memory.Reset()
		r.plans.Reset()
		k := keyRef{p, d, key}.newPlan()
		if err := k.update(now); err != nil {
			return err
		}
		k.Decide(r.req.OnConflict)
		grow += int64(k.Growth())
		r.replaced += r.replacedBy(k)
		return errors.Join(k.Release(), context.Cause(r.ctx), r.claim.CheckTry())
	})
	return grow, err
}

// permit returns an error if the caller has lost the permission, or if tracked keys are in a
// database that the caller may not use.
func (p *replay) permit() error {
	if p.Permit != nil {
		if err := p.Permit(); err != nil {
			return err
		}
	}
	for _, d := range p.databases {
		if p.req.MayUse != nil && d.tracked > 0 && !p.req.MayUse(d.number) {
			return fmt.Errorf("NOPERM a SWAPDB has moved the keys to database %d, which this user may not use", d.number)
		}
	}
	return nil
}
