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
	Recent  *Recent       // the downloads of its last question; may be nil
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

	// Two copies that were restored from one backup have no generation in common. A store that has
	// uploaded nothing yet has none in common with any history.
	store := line{seed: owner.Seed, shards: []shardPart{{Lineage: owner.Lineage}}}
	isPast := func(h *history) bool { return h.HashSeed == owner.Seed && !h.line().restoredAfter(store) }
	isOwn := func(h *history) bool { return isPast(h) && slices.ContainsFunc(owner.Lineage, h.line().has) }
	own := cmp.Or(m.best(isOwn), m.best(isPast))
	if own == nil {
		if own = m.current(); own.HashSeed == owner.Seed {
			return nil, "", errOnlyCopies
		}
	}
	fsys, dir, err = m.open(ctx, s, own)
	if _, isS3 := baseOf(s).(*s3Store); err == nil && isS3 && owner.Recent != nil {
		owner.Recent.lend(fsys)
	}
	return fsys, dir, err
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
func (m *manifest) origin(p *pager, h *history) *history {
	// The origin is older than h, so a chain of origins always ends.
	point := h.beginning().RestoredFrom
	return m.best(func(o *history) bool {
		if point == nil || o.ID >= h.ID || o.to(h) == stranger || !o.line().mayPass(point) {
			return false
		}
		return o.line().passes(point) || p.generationsAt(o, point).passes(point)
	})
}

// generationsAt returns the line of a history around a point that may be in its pages.
func (p *pager) generationsAt(h *history, point []log.Cursor) line {
	later := p.firstSet(h, func(set *setPart) bool { return log.AtOrAfter(set.Cursors, point) })
	if later == nil || len(h.Pages) == 0 {
		return h.line()
	}
	s := p.spanSince(h, point)
	s[setList] = interval{}
	for i, number := range h.logOf(later).Numbers {
		s[firstShard+i].To = number + 1
	}
	around := p.unfold(h, s)
	for i, c := range later.Cursors {
		around.Shards[i].End = c
	}
	return around.line()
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
