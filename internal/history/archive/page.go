package archive

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"slices"
)

// page is the content of an object below pages/, as JSON in gzip. A leaf has old sets and segments,
// with the generations of these segments. Any other page has references to pages. A page never
// changes.
type page struct {
	Pages  pageRefs    `json:"pages,omitempty"`
	Sets   []setPart   `json:"snapshots,omitempty"`
	Shards []shardPart `json:"shards,omitempty"`
}

// pageRef names a page, and the part of the page that counts. A history drops its oldest part by
// narrowing these spans.
type pageRef struct {
	object
	Level   int   `json:"level,omitempty"` // 0 for a leaf
	Span    span  `json:"span"`
	BeganMS int64 `json:"began_ms"` // no segment below the page has begun earlier
	totals

	narrowed bool // the totals are still those of a wider span: see pager.recount
}

// totals describe the sets and segments in a span.
type totals struct {
	Bytes int64 `json:"bytes"`
	Sets  int   `json:"sets"`
}

// pageRefs are in the order of their leaves, oldest first. They are never changed in place.
type pageRefs []pageRef

// within returns the references narrowed to a span, without those that become empty.
func (refs pageRefs) within(s span) (left pageRefs) {
	for _, r := range refs {
		if both := r.Span.within(s); !both.isEmpty() {
			r.narrowed = r.narrowed || !slices.Equal(both, r.Span)
			r.Span = both
			left = append(left, r)
		}
	}
	return left
}

// span returns the span that covers all references.
func (refs pageRefs) span(shards int) span {
	all := make(span, firstShard+shards)
	for i := range refs {
		all.extend(refs[i].Span)
	}
	return all
}

// validate returns an error unless the references fit a history, and are below a level.
func (refs pageRefs) validate(shards, level int) error {
	for _, r := range refs {
		if !ours.MatchString(r.Name) || len(r.Span) != firstShard+shards || r.Level < 0 || r.Level >= level {
			return fmt.Errorf("page %q has the level %d and %d lists", r.Name, r.Level, len(r.Span))
		}
	}
	return nil
}

// content returns what a history has in the head of the manifest.
func (h *history) content() *page { return &page{h.Pages, h.Sets, h.Shards} }

// paged returns the part of a history that is in pages.
func (h *history) paged() span { return h.Pages.span(len(h.Shards)) }

// within returns a copy of the page with only what is in a span. The lineages stay.
func (pg *page) within(s span) *page {
	part := &page{Pages: pg.Pages.within(s), Shards: slices.Clone(pg.Shards)}
	part.Sets = slices.DeleteFunc(slices.Clone(pg.Sets), func(set setPart) bool {
		return !s[setList].has(setNumber(set.ID))
	})
	for i, p := range pg.Shards {
		part.Shards[i].Segments = slices.DeleteFunc(slices.Clone(p.Segments), func(g segment) bool {
			return !s[firstShard+i].has(g.Number)
		})
	}
	return part
}

// objects returns the objects of the page's own sets and segments.
func (pg *page) objects() (all []object) {
	for i := range pg.Shards {
		for j := range pg.Shards[i].Segments {
			all = append(all, pg.Shards[i].Segments[j].withGuide()...)
		}
	}
	for i := range pg.Sets {
		all = append(all, pg.Sets[i].Files...)
	}
	return all
}

// totals describes all that is in the page and below it.
func (pg *page) totals() totals {
	t := totals{size(pg.objects()), len(pg.Sets)}
	for _, r := range pg.Pages {
		t.Bytes += r.Bytes
		t.Sets += r.Sets
	}
	return t
}

// beganMS returns the value of pageRef.BeganMS.
func (pg *page) beganMS() int64 {
	ms := int64(math.MaxInt64)
	for _, r := range pg.Pages {
		ms = min(ms, r.BeganMS)
	}
	for _, p := range pg.Shards {
		for _, g := range p.Segments {
			ms = min(ms, g.BeganMS)
		}
	}
	return ms
}

func (pg *page) encode() ([]byte, error) {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	err := errors.Join(json.NewEncoder(w).Encode(pg), w.Close())
	return b.Bytes(), err
}

// decodePage decodes and checks the bytes of a page.
func decodePage(b []byte, ref *pageRef) (*page, error) {
	if int64(len(b)) != ref.Size || crc32.Checksum(b, castagnoli) != ref.CRC {
		return nil, errors.New("wrong size or checksum")
	}
	pg, shards := new(page), len(ref.Span)-firstShard
	text, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, err
	}
	if err := json.NewDecoder(io.LimitReader(text, maxManifest)).Decode(pg); err != nil {
		return nil, err
	}
	if len(pg.Shards) > shards {
		return nil, fmt.Errorf("%d shards", len(pg.Shards))
	}
	for _, p := range pg.Shards {
		if slices.ContainsFunc(p.Segments, func(g segment) bool { return g.objects() == nil }) {
			return nil, errors.New("a segment has no object")
		}
	}
	for _, o := range pg.objects() {
		if !ours.MatchString(o.Name) {
			return nil, fmt.Errorf("%q is no name of an object", o.Name)
		}
	}
	return pg, errors.Join(pg.Pages.validate(shards, ref.Level), validateSets(pg.Sets, shards))
}
