package archive

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/kevydb/kevy/log"
)

// Owner identifies a running store.
type Owner struct {
	Seed    uint64
	Lineage []log.Lineage // of shard 0
}

// errOnlyCopies is the error of OpenOwn if the archive has dropped the store's own history.
var errOnlyCopies = errors.New("archive: it has only restored copies of this store")

// OpenOwn does the same as OpenFS, for a running store. If the current history is that of another
// store or of a restored copy, it opens the store's newest history. If no history has the store's
// seed, it opens the current one.
func OpenOwn(ctx context.Context, s Store, owner Owner) (fsys *FS, dir string, err error) {
	m, err := readableManifest(ctx, s)
	if err != nil {
		return nil, "", err
	}
	own := m.best(func(h *history) bool { return h.HashSeed == owner.Seed && !h.restoredBeside(owner) })
	if own == nil {
		if own = m.current(); own.HashSeed == owner.Seed {
			return nil, "", errOnlyCopies
		}
	}
	fsys, dir, err = m.open(ctx, s, own)
	if err == nil {
		fsys.useGuides()
	}
	return fsys, dir, err
}

// restoredBeside reports whether h began with a later restore than the store did, as a staging
// server does that starts from the archive of production. The store never had the writes of h.
func (h *history) restoredBeside(owner Owner) bool {
	beyond := h.generationsBeyond(&history{Shards: []shardPart{{Lineage: owner.Lineage}}})
	return slices.ContainsFunc(beyond, func(l log.Lineage) bool { return l.Cause == log.CauseRestore })
}

// best returns the current history if it is suitable, or else the newest suitable one, or nil.
func (m *manifest) best(suitable func(*history) bool) (best *history) {
	for i := range m.Histories {
		h := &m.Histories[i]
		if !suitable(h) {
			continue
		}
		if h.ID == m.Current {
			return h
		}
		if best == nil || h.CutMS > best.CutMS {
			best = h
		}
	}
	return best
}

// origin returns the history that the directory of h was restored from, or nil.
//
// It also returns nil if h no longer has the state with which that directory began. A point that h
// lacks may then be later than the restore, and the origin would show a wrong state for it.
func (m *manifest) origin(h *history) *history {
	if len(h.Sets) == 0 {
		return nil
	}
	var from []log.Cursor // the point that was restored
	for i, first := range h.Sets[0].Cursors {
		lineage := h.Shards[i].Lineage
		n := slices.IndexFunc(lineage, func(l log.Lineage) bool { return l.Generation == first.Generation })
		if n < 0 || lineage[n].Cause != log.CauseRestore || first.Offset > 0 {
			return nil
		}
		from = append(from, log.Cursor{Generation: lineage[n].Parent, Offset: lineage[n].ParentOffset})
	}

	// The origin is older than h, so a chain of origins always ends.
	return m.best(func(o *history) bool {
		leadsThere := o.ID < h.ID && o.HashSeed == h.HashSeed && len(o.Shards) == len(from)
		for i := 0; leadsThere && i < len(from); i++ {
			leadsThere = within(o.Shards[i].Lineage, o.Shards[i].End, from[i])
		}
		return leadsThere
	})
}

// OpenAll opens all histories of an archive: the current one, and then the others, the newest
// first. Each appears as the directory dir.
func (c *Catalog) OpenAll(ctx context.Context) (all []*FS, dir string, err error) {
	m, s := c.man, c.store
	current, dir, err := m.open(ctx, s, m.current())
	if err != nil {
		return nil, "", err
	}
	for i := range m.Histories {
		if h := &m.Histories[i]; h.ID != m.Current {
			if other, _, err := m.open(ctx, s, h); err == nil { // OpenHistory says what is wrong
				all = append(all, other)
			}
		}
	}
	slices.SortFunc(all, func(a, b *FS) int { return cmp.Compare(b.CutMS, a.CutMS) })
	return slices.Insert(all, 0, current), dir, nil
}
