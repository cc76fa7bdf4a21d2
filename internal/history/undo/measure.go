package undo

import (
	"context"
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/state"
)

// measure ends the reading phase. It returns by at most about how many bytes the undo makes the
// keys grow.
func (r *run) measure() (grow int64, err error) {
	for _, p := range r.replays {
		for _, d := range p.databases {
			d.planning = true
			grow += d.Former.UsedBytes() + d.timelines.expandedBytes()
		}
	}

	// All that comes back is in the former keys or the timelines. If that much fits, the keys need
	// not be planned twice.
	if r.req.DryRun || r.Fits(grow) == nil && r.spare(grow) == nil {
		return grow, nil
	}
	grow = 0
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
		k := keyRef{p, d, key}.newPlan()
		if err := k.update(now); err != nil {
			return err
		}
		k.Decide(r.req.OnConflict)
		grow += int64(k.Growth())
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

// spare returns an error if the process has no memory for the copied keys and for more bytes.
func (r *run) spare(more int64) error {
	if r.Spare == nil {
		return nil
	}
	return r.Spare(r.copied.Load() + more)
}
