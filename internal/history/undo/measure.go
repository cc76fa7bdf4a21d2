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
	key, working := r.tiedKey, r.tiedBytes+planCopies*held
	if !r.claim.Fits(working + grow) {
		key, working = r.workingMemory()
		if err := r.claim.Expect(key, working); err != nil {
			return 0, err
		}
	}
	switch {
	case r.req.DryRun && r.req.Evict:
		return r.exactGrowth()
	case r.req.DryRun:
		return 0, nil
	case r.passes.isWriting():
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

// planCopies is about how often a key is in memory once more while it is written: in its trials, in
// the group, and in the log's buffer.
const planCopies = 4

// workingMemory returns about what the plans of a pass take at once, and the key that takes most.
func (r *run) workingMemory() (largest []byte, bytes int64) {
	var sum, most int64
	for _, p := range r.replays {
		for _, d := range p.databases {
			count := func(key []byte, size int64) bool {
				if sum += size; size > most {
					largest, most = append(largest[:0], key...), size
				}
				return true
			}
			d.timelines.ascend(nil, func(key []byte) bool {
				return count(key, planCopies*max(sizeIn(d.Former, key), sizeIn(d.Logged, key))+d.timelines.planBytes(key))
			})
			if d.flush != nil {
				d.Former.AscendFrom(nil, func(entry state.Entry) bool { return count(entry.Key(), 2*int64(d.Former.Size(entry))) })
			}
		}
	}
	if r.tiedBytes > most {
		largest = r.tiedKey
	}
	return largest, r.tiedBytes + min(sum, most+2*r.stepBytes())
}

// sizeIn returns the size of a key in a keyspace, or 0.
func sizeIn(ks *state.Keyspace, key []byte) int64 {
	if k := rules.Lookup(ks, key); k.Exists {
		return int64(ks.Size(k.Entry))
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
		return errors.Join(k.Release(), context.Cause(r.ctx))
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
