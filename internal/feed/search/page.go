package search

import (
	"cmp"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

const (
	pageFrames = 1 << 16 // one container of a bitmap
	mostSpans  = 16

	// About how many bytes the parts of a page take.
	pageCost  = 1024
	listCost  = 192
	matchCost = 3
)

// page has the lists of a range of offsets. The index drops whole pages.
type page struct {
	lists map[termID]*roaring.Bitmap
	spans []span
	bytes int
	used  uint64
}

type pageID struct {
	shard              int
	generation, number uint64
}

func pageOf(shard int, c log.Cursor) pageID {
	return pageID{shard, c.Generation, c.Offset / pageFrames}
}

// span is a range of offsets in which the lists of all terms up to newest are complete.
type span struct {
	from, to uint64
	newest   termID
}

// widen returns s with the range of other, if that touches it and has all its terms.
func (s span) widen(other span) span {
	if other.newest >= s.newest && other.from <= s.to && s.from <= other.to {
		s.from, s.to = min(s.from, other.from), max(s.to, other.to)
	}
	return s
}

func (s span) includes(other span) bool {
	return s.newest >= other.newest && s.from <= other.from && other.to <= s.to
}

// cover adds a span. Of too many, the shortest is forgotten.
func (p *page) cover(s span) {
	for i, old := range p.spans {
		p.spans[i] = old.widen(s)
		s = s.widen(old)
	}
	p.spans = slices.DeleteFunc(p.spans, s.includes)
	if len(p.spans) == mostSpans {
		slices.SortFunc(p.spans, func(a, b span) int { return cmp.Compare(b.to-b.from, a.to-a.from) })
		p.spans = p.spans[:mostSpans-1]
	}
	p.spans = append(p.spans, s)
}

// add adds an offset to the list of a term.
func (p *page) add(id termID, offset uint64) {
	list := p.lists[id]
	if list == nil {
		list = roaring.New()
		p.lists[id] = list
		p.bytes += listCost
	}
	if list.CheckedAdd(uint32(offset % pageFrames)) {
		p.bytes += matchCost
	}
}

// first returns the first offset of a list in a range of this page, or else the range's end.
func (p *page) first(id termID, from, to uint64) uint64 {
	if list := p.lists[id]; list != nil {
		if n := list.NextValue(uint32(from % pageFrames)); n >= 0 {
			return min(to, from-from%pageFrames+uint64(n))
		}
	}
	return to
}

// Recorder adds the frames of one shard to an index. It is not safe for concurrent use.
type Recorder struct {
	x     *Index
	shard int

	id     pageID
	page   *page // nil: no frame since the last Commit
	span   span
	effect effect.Effect
}

// Recorder returns a recorder for a shard.
func (x *Index) Recorder(shard int) Recorder { return Recorder{x: x, shard: shard} }

// Add records a visible frame. Readers can skip it after the next Commit.
func (r *Recorder) Add(f *log.Frame) {
	x, offset := r.x, f.Cursor.Offset
	id := pageOf(r.shard, f.Cursor)
	if id != r.id || offset != r.span.to {
		r.Commit()
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if r.page == nil {
		if x.pages[id] == nil {
			x.pages[id] = &page{lists: map[termID]*roaring.Bitmap{}, bytes: pageCost}
			x.pageBytes += pageCost
		}
		r.id, r.page = id, x.pages[id]
		r.span, r.page.used = span{offset, offset, x.newest}, x.clock
	}

	p, before := r.page, r.page.bytes
	named := EachKey(f, &r.effect, func(key []byte) {
		x.terms.Match(int(f.DB), key, func(t *term) { p.add(t.id, offset) })
	})
	if !named {
		p.add(keyless, offset)
	} else if !f.Single {
		p.add(severalKeys, offset)
	}
	r.span.to++

	// The page may have been dropped since the first frame. The span then goes with it.
	if p.bytes > before && x.pages[id] == p {
		x.pageBytes += p.bytes - before
	}
	if x.pageBytes > x.room(pagesBytes) {
		x.dropPages()
	}
}

// Commit shows readers the frames that were added.
func (r *Recorder) Commit() {
	if r.page != nil {
		r.x.mu.Lock()
		defer r.x.mu.Unlock()
		r.page.cover(r.span)
		r.page = nil
	}
}
