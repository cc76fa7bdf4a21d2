package history

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/snapshot"
)

// Comparison compares a snapshot set with the fold of the log from an earlier base. kevy verify
// --deep and the audit of a running server both use it.
type Comparison struct {
	Set  *snapshot.Set
	Plan *Plan // leads from the earlier base to the set's cursors

	h     *History
	meter *Meter // may be nil
}

// comparison plans the comparison of the set of the base to.
func (h *History) comparison(from, to *base) (*Comparison, error) {
	pl, err := h.planFromTo(from, to)
	if err != nil {
		return nil, err
	}
	return &Comparison{Set: to.set, Plan: pl, h: h}, nil
}

// planFromTo plans to fold the frames from one base to another.
func (h *History) planFromTo(from, to *base) (*Plan, error) {
	pos, err := h.positions(to.cursors)
	if err != nil {
		return nil, err
	}
	return h.planFrom(from, to.cursors, pos)
}

// Comparisons returns a comparison of a set with each earlier base from which the log leads there,
// the nearest base first.
func (h *History) Comparisons(id string) (all []*Comparison) {
	at := h.baseOf(id)
	for i := at - 1; i >= 0; i-- {
		c, err := h.comparison(&h.bases[i], &h.bases[at])
		if err != nil {
			break
		}
		all = append(all, c)
	}
	return all
}

// baseOf returns the index of a set among the bases, or -1.
func (h *History) baseOf(id string) int {
	return slices.IndexFunc(h.bases, func(b base) bool { return b.set != nil && b.set.ID == id })
}

// Base returns the name and the cursors of the earlier base.
func (c *Comparison) Base() (name string, at []log.Cursor) {
	return c.Plan.base.name(), c.Plan.base.cursors
}

// BaseID returns the ID of the earlier set, or "" for the empty store.
func (c *Comparison) BaseID() string {
	if set := c.Plan.base.set; set != nil {
		return set.ID
	}
	return ""
}

// FromOrigin reports whether the fold uses no snapshot of this server's own keys. It then begins
// with the empty store, a FLUSHALL, or the first set of an import, a restore or a full copy.
func (c *Comparison) FromOrigin() bool {
	base := c.Plan.base
	if base.set == nil {
		return true
	}

	// A server anchors the sets that it takes, and a full copy leaves that file out.
	_, err := c.h.fs.Stat(path.Join(snapshot.Dir(c.h.dir.Path(), base.set.ID), "ANCHOR"))
	copied, imported := errors.Is(err, fs.ErrNotExist), true
	for i, at := range base.cursors {
		first := c.h.chains[i][0]
		copied = copied && at == c.h.dir.Log(i).Oldest()
		imported = imported && first.Cause == log.CauseRestore && at == log.Cursor{Generation: first.Generation}
	}
	flushed := slices.ContainsFunc(c.h.dir.Lineage(0), func(l log.Lineage) bool {
		return l.Cause == log.CauseFlush &&
			base.cursors[0].Generation < l.Generation && l.Generation <= c.Set.Shards[0].Generation
	})
	return copied || imported || flushed
}

// LargestSegment returns the uncompressed size of the largest segment that a shard's fold reads.
func (c *Comparison) LargestSegment(shard int) (size int64) {
	frames := &c.Plan.Shards[shard]
	for _, s := range c.h.segments(shard) {
		end := log.Cursor{Generation: s.Start.Generation, Offset: s.End}
		if frames.From.Less(end) && s.Start.Less(frames.To) {
			size = max(size, s.RawBytes)
		}
	}
	return size
}

// Compared is the result for a range of keys.
type Compared struct {
	Keys int    // of the set, in the range
	Next []byte // where the next range begins; nil: the shard has no more
	// Changes lead from the set to the fold of the log. So an added key is one that the set lacks.
	Changes []Change
	// Misfits counts the effects of the log that did not fit their keys: see foldOrRestart.
	Misfits int
	// TooLarge says that the range is only its first key, which has not fit the room.
	TooLarge bool
}

// Differs reports whether the set and the log disagree.
func (r *Compared) Differs() bool { return len(r.Changes) > 0 || r.Misfits > 0 }

// in returns the comparison within another context or range of its history.
func (c *Comparison) in(h *History) *Comparison { return &Comparison{Set: c.Set, Plan: c.Plan, h: h} }

// all compares all keys of the history, in all shards at once.
func (c *Comparison) all(m *Meter) (*tally, error) {
	sum := new(tally)
	return sum, c.addAll(sum, m)
}

// addAll is all, and adds the result to sum. After an error sum is unchanged.
func (c *Comparison) addAll(sum *tally, m *Meter) error {
	c.meter = m
	c.meter.Begin("comparing snapshot set "+c.Set.ID, c.Plan.SetKeys+c.Plan.Frames+c.Set.Keys())
	shards := make([]Compared, c.h.Shards())
	err := c.h.parallel(func(i int) (err error) {
		shards[i], err = c.Range(i, nil, Room{})
		return err
	})
	if err := c.h.failures.explain(err); err != nil {
		return err
	}
	for i := range shards {
		sum.add(i, &shards[i])
	}
	return nil
}

// Range compares the keys of a shard from a key on, in all databases. The first range also has the
// libraries of functions. The range ends where its keys fill the room on either side.
func (c *Comparison) Range(shard int, from []byte, room Room) (r Compared, err error) {
	if err := room.check(); err != nil {
		return r, err
	}
	folded, stored := keyspaces.New(c.h.Seed()), keyspaces.New(c.h.Seed())
	keys := &keyRange{from: from, skip: room.Skip, sides: []*keyspaces.Shard{folded, stored}}
	defer release(keys.sides)

	// The same keys can take a little more memory when they are built in another order.
	r.Misfits, err = c.build(folded, keys, room, c.Plan.base.set, shard, &c.Plan.Shards[shard])
	if err == nil {
		_, err = c.build(stored, keys, Room{Range: room.Range * 5 / 4, Key: room.Key * 5 / 4}, c.Set, shard, &ShardPlan{})
	}
	r.Next = keys.to
	if errors.Is(err, errKeyTooLarge) {
		r.TooLarge = true
		return r, nil
	}
	if err != nil {
		return r, fmt.Errorf("shard %d: %w", shard, err)
	}

	// Digests are much quicker than Diff, and nearly always equal.
	n, sum := folded.Digest(nil, 0)
	var storedSum uint64
	r.Keys, storedSum = stored.Digest(nil, 0)
	a := &Built{Shards: []*keyspaces.Shard{stored}, seed: c.h.Seed()}
	b := &Built{Shards: []*keyspaces.Shard{folded}, seed: c.h.Seed()}
	if n != r.Keys || sum != storedSum || !slices.Equal(a.Libraries(), b.Libraries()) {
		r.Changes, err = DiffWithin(c.h.ctx, a, b, nil, c.h.keys)
	}
	return r, err
}

// build folds one side: the range's keys of a set, which may be nil, and then some frames.
func (c *Comparison) build(
	ks *keyspaces.Shard, keys *keyRange, room Room, set *snapshot.Set, shard int, frames *ShardPlan,
) (misfits int, err error) {
	f := folder{h: c.h, ks: ks, t: tick{m: c.meter}}
	defer f.t.end()
	f.only = func(e *effect.Effect) bool { return keys.restrict(e) && (c.h.keys == nil || e.Restrict(c.h.keys.Has)) }
	f.apply = func(e *effect.Effect) error {
		if fits, err := keys.admit(ks, e, room); !fits {
			return err
		}
		err := c.h.foldCounted(ks, e, func() error {
			restarted, err := foldOrRestart(ks, e)
			if restarted {
				misfits++
			}
			return err
		})
		if err != nil || room.Range == 0 {
			return err
		}
		return errors.Join(keys.fit(ks, room), c.h.stopped(f.t.n))
	}

	// A bulk load is quicker, but has no order by which the range could shrink.
	if room.Range == 0 {
		ks.BeginBulk()
	}
	if set != nil {
		if err := c.foldSet(set, shard, keys, &f); err != nil {
			return 0, err
		}
	}
	if _, err = c.h.foldFrames(shard, frames, &f); err == nil && room.Range == 0 {
		err = c.h.endBulk(ks)
	}
	return misfits, err
}

// foldSet folds a range of a set's file. The first range reads the whole file, and so checks all
// its checksums. Later ones use the file's index, if there is one.
func (c *Comparison) foldSet(set *snapshot.Set, shard int, keys *keyRange, f *folder) error {
	if len(keys.from) > 0 {
		err := snapshot.LoadRange(c.h.fs, c.h.shardFile(set, shard), keys.from, keys.has, f.fold)
		if !errors.Is(err, snapshot.ErrNoIndex) {
			return err
		}
	}
	return c.h.foldSet(set, shard, f)
}
