package history

import (
	"errors"
	"io"
	"slices"
	"sync"
	"syscall"

	"github.com/kevydb/kevy/log"
)

// region is the part of a shard's history that belongs to a point.
type region struct {
	end       log.Cursor // first frame outside
	open      bool       // the log ended before a frame outside was found
	shortened bool       // it ends earlier than its rule says, so that no group is split
	groups    groups
}

// groups is what is known about the groups over several shards in a run of frames.
type groups struct {
	last  uint64                // id of the newest group
	needs [log.MaxShards]uint64 // by shard: id of the newest group with a part there
}

// add records the group of f. REQUIRES: f is of a group over several shards.
func (g *groups) add(f *log.Frame) {
	g.last = f.Txn
	for i := range log.ShardSet(f.Mask).Each() {
		g.needs[i] = f.Txn
	}
}

// outside reports whether a part of f's group is outside the regions.
func outside(f *log.Frame, regions []region) bool {
	for i := range log.ShardSet(f.Mask).Each() {
		if i < len(regions) && f.Txn > regions[i].groups.last {
			return true
		}
	}
	return false
}

// splitsGroup reports whether the region of shard has a group of which another region lacks a part.
func splitsGroup(regions []region, shard int) bool {
	for i := range regions {
		if regions[shard].groups.needs[i] > regions[i].groups.last {
			return true
		}
	}
	return false
}

// stopFunc reports whether a group is the first one outside. f is the group's first frame.
type stopFunc func(f *log.Frame) bool

// scan reads a shard from a cursor to the first group that is outside. With salvage, the first
// damage ends the region too.
func (h *History) scan(shard int, from log.Cursor, stop stopFunc, salvage bool, m *Meter) (region, error) {
	if h.afterLostEnd(shard, from) {
		return region{end: from, open: true}, nil
	}
	g := region{end: from}
	r, err := h.dir.Log(shard).NewReader(from, log.ReaderOptions{Limit: log.LimitWritten, Follow: true})
	if salvage && isUnreadable(err) {
		return g, nil
	}
	if err != nil {
		return g, err
	}
	defer r.Close()
	t := tick{m: m}
	defer t.end()

	for {
		f, err := r.Next()
		switch {
		case errors.Is(err, io.EOF):
			g.end, g.open = r.Cursor(), true
			return g, nil
		case salvage && isUnreadable(err):
			return g, nil
		case err != nil:
			return g, err
		}

		if f.GroupFirst {
			if stop(f) {
				g.end = f.Cursor
				return g, nil
			}
			if f.Txn != 0 {
				g.groups.add(f)
			}
		}

		if f.GroupLast {
			g.end = log.Cursor{Generation: f.Cursor.Generation, Offset: f.Cursor.Offset + 1}
		}
		t.one()
	}
}

// isUnreadable reports whether an error says that frames are damaged or missing. A bad sector gives
// EIO. A generation that has lost its first segment gives ErrGone.
func isUnreadable(err error) bool {
	return errors.Is(err, log.ErrCorrupt) || errors.Is(err, log.ErrGone) || errors.Is(err, syscall.EIO)
}

// findRegions finds the regions of all shards. A region begins at the base's cursor. It ends before
// the first group that the shard's rule puts outside, or that has a part outside in another shard.
//
// Ids of groups over several shards grow in every shard. So another shard's region has its part of
// a group exactly if it has a part of a group with the same or a greater id. If a region has a
// group of which another one lacks a part, it is shortened to end before the first such group. That
// takes groups out of the region, so the search is repeated until nothing changes.
func (h *History) findRegions(b *base, rules []stopFunc, salvage bool, m *Meter) ([]region, error) {
	m.Begin("finding the point", 0)
	regions := make([]region, h.Shards())
	err := h.parallel(func(i int) (err error) {
		regions[i], err = h.scan(i, b.cursors[i], rules[i], salvage, m)
		return err
	})

	for changed := true; changed && err == nil; {
		changed = false
		for i := range regions {
			if !splitsGroup(regions, i) {
				continue
			}
			changed = true
			regions[i], err = h.scan(i, b.cursors[i], func(f *log.Frame) bool {
				return rules[i](f) || f.Txn != 0 && outside(f, regions)
			}, salvage, m)
			if err != nil {
				break
			}
			regions[i].shortened = true
		}
	}
	return regions, err
}

// findExactRegions is findRegions, but the regions of the shards in exact end where their rules
// say. The other regions grow until they have their parts of all groups in the exact ones. Only a
// group of which the log lacks a part still shortens an exact region.
func (h *History) findExactRegions(b *base, rules []stopFunc, exact log.ShardSet, m *Meter) ([]region, error) {
	regions, err := h.findRegions(b, rules, false, m)
	shortened := false
	for i := range exact.Each() {
		shortened = shortened || regions[i].shortened
	}
	if err != nil || !shortened {
		return regions, err
	}

	// require puts a shard's frames inside, up to where stop says. Their groups need other shards.
	rules = slices.Clone(rules)
	needs := make([]uint64, len(rules)) // by shard: id of the newest group that must be inside
	required := exact
	require := func(shard int, stop stopFunc) error {
		g, err := h.scan(shard, b.cursors[shard], stop, false, m)
		rule := rules[shard]
		rules[shard] = func(f *log.Frame) bool { return !f.Cursor.Less(g.end) && rule(f) }
		required.Add(shard)
		needs[shard] = 0
		for i := range needs {
			if !required.Has(i) {
				needs[i] = max(needs[i], g.groups.needs[i])
			}
		}
		return err
	}
	for i := range exact.Each() {
		if err := require(i, rules[i]); err != nil {
			return nil, err
		}
	}

	// The frames before a group need only older groups. So with the newest need first, no shard's
	// need grows after the shard was read.
	for id := slices.Max(needs); id != 0; id = slices.Max(needs) {
		if err := require(slices.Index(needs, id), stopAfter(id)); err != nil {
			return nil, err
		}
	}
	return h.findRegions(b, rules, false, m)
}

// stopAfter returns a rule that ends a region after the group with an id. It serves only one scan.
func stopAfter(id uint64) stopFunc {
	passed := false
	return func(f *log.Frame) bool {
		stop := passed || f.Txn > id
		passed = f.Txn == id
		return stop
	}
}

// parallel runs f for every shard at once and returns the first error in their order.
func (h *History) parallel(f func(shard int) error) error {
	errs := make([]error, h.Shards())
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() { errs[i] = f(i) })
	}
	wg.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// timeBefore returns the time of the frame before a cursor; ok is false if it is not on disk.
func (h *History) timeBefore(shard int, c log.Cursor) (ms int64, ok bool) {
	at := c
	for spans := h.chains[shard]; at.Offset == 0; {
		i := spans.index(at.Generation)
		if i < 1 {
			return 0, false
		}
		at = log.Cursor{Generation: spans[i-1].Generation, Offset: spans[i-1].End}
	}
	at.Offset--
	return h.timeAt(shard, at)
}

// timeAt returns the time of the frame at a cursor; ok is false if it is not on disk.
func (h *History) timeAt(shard int, at log.Cursor) (ms int64, ok bool) {
	h.giveWay()
	err := h.frameAt(shard, at, func(f *log.Frame) error {
		ms = f.TimeMS
		return nil
	})
	return ms, err == nil
}

// frameAt calls use with the frame at a cursor.
func (h *History) frameAt(shard int, at log.Cursor, use func(f *log.Frame) error) error {
	r, err := h.dir.Log(shard).NewReader(at, log.ReaderOptions{Limit: log.LimitWritten, Follow: true})
	if err != nil {
		return err
	}
	defer r.Close()
	f, err := r.Next()
	if err != nil {
		return err
	}
	return use(f)
}
