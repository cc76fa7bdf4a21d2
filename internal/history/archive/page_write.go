package archive

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/base/threshold"
)

// leafObjects is the number of objects in a leaf, for each shard and for the sets. It is a variable
// for tests.
var leafObjects = threshold.PageObjects

const (
	// fanOut is how many pages of a level become the children of a page of the next level.
	fanOut = 8
	// thinnedSets is how many sets stay in the head if retention is on: only those can be thinned out.
	thinnedSets = 32
	// keptGenerations is how many generations the head keeps before those of its segments.
	keptGenerations = 32
)

// mayPage reports whether the archive may get pages and guides, which lock older writers out.
func (a *Archiver) mayPage() bool { return (a.dir.Features() | a.own.features()).Has(dataformat.Pages) }

// shrinkHead moves what the newest state does not need into pages, if that fills a leaf.
//
// REQUIRES: compress and settleLosses have run, because nothing in a page can be replaced.
func (a *Archiver) shrinkHead(ctx context.Context) error {
	if a.stopping || !a.mayPage() {
		return nil
	}
	keepSets := 1
	if a.retains() {
		keepSets = thinnedSets
	}
	defer a.draft()()
	w := pageWriter{h: a.own.clone(), put: func(plain string, b []byte) (object, error) {
		return a.upload(ctx, nil, a.own.ID, plain, bytes.NewReader(b), int64(len(b)))
	}}
	if moved, err := w.moveOut(keepSets); err != nil || !moved {
		return err
	}
	return a.publish(ctx, w.h, nil)
}

// pageWriter changes a history by moving parts of its head into new pages.
type pageWriter struct {
	h   *history
	put func(plain string, b []byte) (object, error)
}

// moveOut leaves the newest sets in the head, and the log from the newest one on.
func (w *pageWriter) moveOut(keepSets int) (moved bool, err error) {
	h := w.h
	if len(h.Sets) == 0 || h.Unproven || !h.hasLogAfter(&h.Sets[len(h.Sets)-1]) {
		return false, nil
	}
	stays := h.spanFrom(&h.Sets[len(h.Sets)-1])
	stays[setList].From = setNumber(h.Sets[max(0, len(h.Sets)-keepSets)].ID)
	leaves := len(h.content().within(stays.before()).objects()) / (leafObjects * (len(h.Shards) + 1))
	if leaves == 0 {
		return false, nil
	}

	h.recordFacts()
	old, rest := h.content().within(stays.before()), h.content().within(stays)
	for n := range leaves {
		if err := w.addLeaf(old.share(n, leaves)); err != nil {
			return false, err
		}
	}

	h.Sets, h.Shards = rest.Sets, rest.Shards
	for i := range h.Shards {
		p := &h.Shards[i]
		p.Lineage = p.Lineage[max(0, len(p.Lineage)-len(p.lineageOf(p.Segments))-keptGenerations):]
	}
	return true, nil
}

// recordFacts stores what can't be computed once the older segments have left the head.
func (h *history) recordFacts() {
	begins := h.beginning()
	h.Choices = h.line().choices()
	h.dateSegments()
	for i := range len(h.Sets) - 1 {
		set, next := &h.Sets[i], &h.Sets[i+1]
		set.Log = new(h.logOf(set))
		set.Log.OldestMS = min(set.Log.OldestMS, next.TimeMS)
		begins.LongestStepMS = max(begins.LongestStepMS, next.TimeMS-set.Log.OldestMS)
	}
	if h.Begins == nil && begins.FirstFrame {
		begins.LongestStepMS = max(begins.LongestStepMS, h.Sets[0].TimeMS-begins.OldestMS)
	}
	h.Begins = &begins
}

// share returns part n of a page whose lists are each divided into so many parts.
func (pg *page) share(n, parts int) *page {
	leaf := &page{Sets: shareOf(pg.Sets, n, parts)}
	for _, p := range pg.Shards {
		segments := shareOf(p.Segments, n, parts)
		leaf.Shards = append(leaf.Shards, shardPart{Lineage: p.lineageOf(segments), Segments: segments})
	}
	return leaf
}

func shareOf[T any](list []T, n, parts int) []T {
	return list[len(list)*n/parts : len(list)*(n+1)/parts]
}

// addLeaf appends a leaf to the history's pages.
func (w *pageWriter) addLeaf(leaf *page) error {
	// The ids of sets have gaps. The spans have none, so that each stray object is in one of them.
	paged := w.h.paged()
	s := make(span, len(paged))
	s[pageList] = only(paged[pageList].To)
	if n := len(leaf.Sets); n > 0 {
		s[setList] = interval{cmp.Or(paged[setList].To, setNumber(leaf.Sets[0].ID)), setNumber(leaf.Sets[n-1].ID) + 1}
	}
	for i, p := range leaf.Shards {
		if n := len(p.Segments); n > 0 {
			s[firstShard+i] = interval{p.Segments[0].Number, p.Segments[n-1].Number + 1}
		}
	}
	if s.isEmpty() {
		return nil
	}
	return w.add(leaf, pageRef{Span: s})
}

// add writes a page and appends its reference. Full levels carry as the digits of a counter do, so
// the head has few references, and no page is read or written again.
func (w *pageWriter) add(pg *page, ref pageRef) error {
	b, err := pg.encode()
	if err != nil {
		return err
	}
	if ref.object, err = w.put(stem(pageList, ref.Span[pageList].From), b); err != nil {
		return err
	}
	ref.totals, ref.BeganMS = pg.totals(), pg.beganMS()
	w.h.Pages = append(slices.Clip(w.h.Pages), ref)

	first := len(w.h.Pages) - fanOut
	if first < 0 || w.h.Pages[first].Level != ref.Level {
		return nil
	}
	children := w.h.Pages[first:]
	w.h.Pages = w.h.Pages[:first]
	return w.add(&page{Pages: children}, pageRef{Level: ref.Level + 1, Span: children.span(len(w.h.Shards))})
}
