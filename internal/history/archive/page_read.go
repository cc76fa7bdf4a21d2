package archive

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math"
	"os"
	"slices"
	"sort"

	"github.com/kevydb/kevy/log"
)

// cachedPages is how many pages a pager keeps: a few paths from the head to a leaf.
const cachedPages = 16

// pager reads the pages of an archive. It is for one goroutine.
//
// Its methods go on without a page that can't be read. If the page is missing, damaged or closed,
// lost says so. Any other failure sets err, and all results since then are void.
type pager struct {
	ctx   context.Context
	store Store
	lost  map[string]error // by the name of the page
	err   error

	recent []namedPage // the last one was used last
	found  uint64      // the set that firstSet has found last
}

type namedPage struct {
	name string
	*page
}

func newPager(ctx context.Context, s Store) *pager {
	return &pager{ctx: ctx, store: s, lost: make(map[string]error)}
}

// renewed returns a pager with the cache of p, and without its failures.
func (p *pager) renewed(ctx context.Context, s Store) *pager {
	next := newPager(ctx, s)
	next.recent, next.found = p.recent, p.found
	return next
}

// losses returns an error for each lost page.
func (p *pager) losses() (all []error) {
	for _, name := range slices.Sorted(maps.Keys(p.lost)) {
		all = append(all, p.lost[name])
	}
	return all
}

// closed returns the error for a page that is closed, or nil. Such a page counts as lost, but
// nothing may be deleted or rebuilt because of it.
func (p *pager) closed() error {
	for _, err := range p.losses() {
		if isClosed(err) {
			return err
		}
	}
	return nil
}

// read returns the part of a page that a reference stands for, or nil.
func (p *pager) read(ref *pageRef) *page {
	var pg *page
	if i := slices.IndexFunc(p.recent, func(x namedPage) bool { return x.name == ref.Name }); i >= 0 {
		pg = p.recent[i].page
		p.recent = slices.Delete(p.recent, i, i+1)
	} else if pg = p.fetch(ref); pg == nil {
		return nil
	}
	if len(p.recent) == cachedPages {
		p.recent = slices.Delete(p.recent, 0, 1)
	}
	p.recent = append(p.recent, namedPage{ref.Name, pg})
	return pg.within(ref.Span)
}

func (p *pager) fetch(ref *pageRef) (pg *page) {
	if p.err != nil || p.lost[ref.Name] != nil {
		return nil
	}
	b, err := readObject(p.ctx, p.store, ref.Name, min(ref.Size, maxManifest))
	if err == nil {
		pg, err = decodePage(b, ref)
	} else if !errors.Is(err, os.ErrNotExist) && !errors.Is(err, ErrCorrupt) {
		p.err = err
		return nil
	} else if isClosed(err) {
		p.lost[ref.Name] = err
		return nil
	}
	if err != nil {
		p.lost[ref.Name] = fmt.Errorf("%w: %s/%s, a page of the manifest, is lost: %s (%s)", ErrCorrupt, p.store,
			ref.Name, err.Error(), remedy)
		return nil
	}
	return pg
}

// walk yields the pages of some references and those below them, the newest first. It leaves out
// those for which enter returns false; enter may be nil. A page that can't be read is nil.
func (p *pager) walk(refs pageRefs, enter func(*pageRef) bool) iter.Seq2[*pageRef, *page] {
	return func(yield func(*pageRef, *page) bool) {
		for stack := slices.Clone(refs); len(stack) > 0; {
			ref := stack[len(stack)-1]
			stack = stack[:len(stack)-1]
			if enter != nil && !enter(&ref) {
				continue
			}
			pg := p.read(&ref)
			if !yield(&ref, pg) {
				return
			}
			if pg != nil {
				stack = append(stack, pg.Pages...)
			}
		}
	}
}

// unfold returns a history without pages that has the sets and segments of h within a span.
func (p *pager) unfold(h *history, s span) *history {
	parts := []*page{h.content().within(s)}
	for _, pg := range p.walk(parts[0].Pages, nil) {
		if pg != nil {
			parts = append(parts, pg)
		}
	}

	flat := *h
	flat.Pages, flat.Begins = nil, nil
	flat.Sets, flat.Shards = nil, nil
	for _, shard := range h.Shards {
		flat.Shards = append(flat.Shards, shardPart{End: shard.End, Joint: shard.Joint})
	}
	for _, pg := range slices.Backward(parts) {
		flat.Sets = append(flat.Sets, pg.Sets...)
		for i, shard := range pg.Shards {
			to := &flat.Shards[i]
			to.Segments = append(to.Segments, shard.Segments...)

			// A page that a fork shares in part has generations of the other branch too.
			if pg != parts[0] {
				shard.Lineage = shard.lineageOf(shard.Segments)
			}
			to.Lineage = append(to.Lineage, shard.Lineage...)
		}
	}
	for i := range flat.Shards {
		flat.Shards[i].Lineage = inOrder(flat.Shards[i].Lineage)
	}
	return &flat
}

// setsUpTo yields the sets of a history whose numbers are at most last, the newest first.
func (p *pager) setsUpTo(h *history, last uint64) iter.Seq[*setPart] {
	return func(yield func(*setPart) bool) {
		each := func(sets []setPart) bool {
			for i := range slices.Backward(sets) {
				if setNumber(sets[i].ID) <= last && !yield(&sets[i]) {
					return false
				}
			}
			return true
		}
		if !each(h.Sets) {
			return
		}
		for _, pg := range p.walk(h.Pages.within(spanOf(setList, interval{To: last + 1})), nil) {
			if pg != nil && !each(pg.Sets) {
				return
			}
		}
	}
}

// setAt returns the newest set whose id is at most a time, or with back > 0 one that is so many
// sets older. It returns nil if there is none. An id is the set's time, or later.
func (p *pager) setAt(h *history, ms int64, back int) *setPart {
	for set := range p.setsUpTo(h, uint64(max(ms, 0))) {
		if back == 0 {
			return set
		}
		back--
	}
	return nil
}

// firstSet returns the oldest set that suits, or nil. REQUIRES: all later sets suit too.
func (p *pager) firstSet(h *history, suits func(*setPart) bool) *setPart {
	n := slices.IndexFunc(h.Sets, func(s setPart) bool { return suits(&s) })
	if n < 0 {
		return nil
	}
	ids := h.paged()[setList]
	suitsAt := func(id uint64) bool {
		set := p.setAt(h, int64(id), 0)
		return set != nil && suits(set)
	}
	if n > 0 || ids.isEmpty() || !suitsAt(ids.To-1) {
		return &h.Sets[n]
	}

	// A PAST.FORGET that waits for the lock asks the same in each pass.
	if !ids.has(p.found) || !suitsAt(p.found) || suitsAt(p.found-1) {
		p.found = ids.From + uint64(sort.Search(int(ids.To-ids.From), func(i int) bool {
			return suitsAt(ids.From + uint64(i))
		}))
	}
	return p.setAt(h, int64(p.found), 0)
}

// baseMS returns a time for setAt that gives the newest set at or before a point.
func (p *pager) baseMS(h *history, point []log.Cursor) int64 {
	if later := p.firstSet(h, func(set *setPart) bool { return !log.AtOrAfter(point, set.Cursors) }); later != nil {
		return int64(setNumber(later.ID)) - 1
	}
	return math.MaxInt64
}

// spanSince returns the span that the states from a point on need.
func (p *pager) spanSince(h *history, point []log.Cursor) span {
	if base := p.setAt(h, p.baseMS(h, point), 0); base != nil {
		return h.spanFrom(base)
	}
	return everything(len(h.Shards))
}

// mayName reports whether an object is one of some pages, or is below them, or may be below one
// that can't be read.
func (p *pager) mayName(refs pageRefs, name string) bool {
	for ref, pg := range p.walk(refs.within(spanAround(name)), nil) {
		if pg == nil || ref.Name == name || slices.ContainsFunc(pg.objects(), func(o object) bool { return o.Name == name }) {
			return true
		}
	}
	return false
}

// needs returns a function that reports whether a manifest may still need an object.
func (p *pager) needs(m *manifest) func(name string) bool {
	names, refs := m.names(), m.pages()
	return func(name string) bool { return names[name] || p.mayName(refs, name) }
}

// allNames returns the names of all objects that can be found from a manifest. It reads all pages.
func (p *pager) allNames(m *manifest) map[string]bool {
	names := m.names()
	for ref, pg := range p.walk(m.pages(), nil) {
		names[ref.Name] = true
		if pg == nil {
			continue
		}
		for _, o := range pg.objects() {
			names[o.Name] = true
		}
	}
	return names
}

// covers reports whether some references have all that another one stands for.
func (p *pager) covers(refs pageRefs, part *pageRef) bool {
	for ref := range p.walk(refs.within(part.Span), func(r *pageRef) bool { return r.Level >= part.Level }) {
		if ref.Name == part.Name && slices.Equal(ref.Span, part.Span) {
			return true
		}
	}
	return false
}

// recount returns the references with the totals of their narrowed spans.
func (p *pager) recount(refs pageRefs) pageRefs {
	refs = slices.Clone(refs)
	for i := range refs {
		r := &refs[i]
		if !r.narrowed {
			continue
		}
		if pg := p.read(r); pg != nil {
			pg.Pages = p.recount(pg.Pages)
			r.totals, r.narrowed = pg.totals(), false
		}
	}
	return refs
}
