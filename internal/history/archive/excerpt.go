package archive

import (
	"errors"
	"path"
	"slices"

	"github.com/kevydb/kevy/log"
)

// Need is history.Need, which explains the fields.
type Need struct {
	FromMS, ToMS int64
	From, To     []log.Cursor
	Back         int
	Salvage      bool
}

// shownSets is the most sets of an excerpt. Opening each costs a request for each shard.
const shownSets = 8

// Excerpt shows the part of the history that a question needs, as a directory with the same name.
// It shares the cache of f, and is closed with f. partial reports that a greater Need.Back would
// show more.
func (f *FS) Excerpt(n Need) (excerpt *FS, partial bool, err error) {
	// Only the later sets show whether an old kevy has mixed two histories.
	h := f.history.clone()
	if h.Unproven || h.mixed() {
		return f, false, nil
	}
	h.dateSegments()
	p := newPager(f.cache.ctx, f.cache.store)
	s, partial := p.spanFor(h, n)
	part := p.unfold(h, s)
	switch {
	case p.err != nil:
		return nil, false, p.err
	case len(p.lost) > 0 && !n.Salvage:
		return nil, false, p.losses()[0]
	}
	part.Sets = thinOut(part.Sets)

	// A lost object after the wanted time must not cause an error.
	ends, err := f.endEarly(part, s)
	if errors.Is(err, ErrCorrupt) {
		n.ToMS, n.To = 0, nil
		return f.Excerpt(n)
	}
	if err != nil {
		return nil, false, err
	}

	excerpt = newFS(f.cache.store, f.cache)
	if err := excerpt.show(part); err != nil {
		return nil, false, err
	}
	for name, header := range ends {
		excerpt.files[path.Join(f.dir, name)].bytes = header
	}
	if !n.Salvage {
		excerpt.useGuides()
		excerpt.fetchForOpening()
	}
	return excerpt, partial, nil
}

// spanFor returns the span that a question needs.
func (p *pager) spanFor(h *history, n Need) (s span, partial bool) {
	if len(n.From) == len(h.Shards) {
		n.FromMS = p.baseMS(h, n.From)
	}
	s = everything(len(h.Shards))
	base := p.setAt(h, n.FromMS, n.Back)
	if base != nil {
		s, partial = h.spanFrom(base), true
	}

	// Cursors of a wrong clock, or wrong cursors, get the rest of the log in the second attempt.
	if len(n.To) == len(h.Shards) && n.Back == 0 {
		if later := p.firstSet(h, func(set *setPart) bool { return log.AtOrAfter(set.Cursors, n.To) }); later != nil {
			n.ToMS, partial = later.TimeMS, true
		}
	}
	if n.ToMS == 0 || len(h.Sets) == 0 || n.ToMS >= h.Sets[len(h.Sets)-1].TimeMS {
		return s, partial
	}

	// A time before all states still gets the oldest one, so that the error can name it.
	last, ends := p.setAt(h, n.ToMS, 0), h.beginning().Numbers
	if last == nil && !h.beginning().FirstFrame {
		last = p.firstSet(h, func(*setPart) bool { return true })
	}
	s[setList].To = 0
	if last != nil {
		s[setList].To, ends = setNumber(last.ID)+1, h.logOf(last).Numbers
	}

	// Two more segments follow. The first shows whether a transaction goes on after the time. The
	// second is for endEarly.
	for i, number := range p.lastBegun(h, ends, n.ToMS) {
		s[firstShard+i].To = number + 3
	}
	return s, partial
}

// lastBegun returns for each shard the last segment that has begun by a time, and at least the
// given one. After a wrong clock it can lie anywhere, even beyond sets with later times.
func (p *pager) lastBegun(h *history, least []uint64, ms int64) []uint64 {
	last, later := slices.Clone(least), spanOf(setList, interval{})
	for _, number := range least {
		later = append(later, from(number))
	}
	note := func(pg *page) {
		for i := range pg.Shards {
			for _, g := range pg.Shards[i].Segments {
				if g.BeganMS <= ms {
					last[i] = max(last[i], g.Number)
				}
			}
		}
	}
	note(h.content())
	for _, pg := range p.walk(h.Pages.within(later), func(r *pageRef) bool { return r.BeganMS <= ms }) {
		if pg != nil {
			note(pg)
		}
	}
	return last
}

// endEarly makes a log that the span has cut off end as that of a directory does: with a raw
// segment. The last segment loses its frames for that. endEarly returns these files by name.
func (f *FS) endEarly(part *history, s span) (files map[string][]byte, err error) {
	files = make(map[string][]byte)
	for i := range part.Shards {
		p := &part.Shards[i]
		g := &p.Segments[len(p.Segments)-1]
		if g.Number+1 != s[firstShard+i].To {
			continue
		}
		header := make([]byte, log.HeaderBytes)
		if _, err := f.cache.read(g.objects()[0], header, 0); err != nil {
			return nil, err
		}
		if files[segmentFile(i, g.Number, ".seg")], err = log.RawHeader(header); err != nil {
			return nil, err
		}
		*g = emptySegment(g)
		*p = p.upTo(len(p.Segments), g.Start)
	}
	return files, nil
}

func emptySegment(g *segment) segment {
	return segment{Number: g.Number, Start: g.Start, Parts: []part{{Size: log.HeaderBytes}}}
}

// thinOut returns at most shownSets sets at even distances, with the first and the last.
func thinOut(sets []setPart) (few []setPart) {
	if len(sets) <= shownSets {
		return sets
	}
	for i := range shownSets {
		few = append(few, sets[i*(len(sets)-1)/(shownSets-1)])
	}
	return few
}
