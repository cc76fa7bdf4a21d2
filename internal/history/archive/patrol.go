package archive

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"
)

const (
	day = 24 * time.Hour
	// beatLeaves is how many leaves are checked together, so that a listing is worth its request.
	beatLeaves = fanOut
)

// patrol checks the objects in pages: a beat of a few leaves at a time, and all within a day.
type patrol struct {
	atMS   int64          // the beats that were due up to this time are done
	rounds map[int]*round // by the id of the history
}

// round is the patrol of one history.
type round struct {
	next uint64         // the beat to check next
	lost map[uint64]int // the number of pages and objects that are lost or closed, by beat
	keys map[uint64]beatKeys
}

// beatKeys is the result of trying the key on a beat. It holds while the beat has so many objects.
type beatKeys struct {
	objects int
	wrong   int
	cause   error // of one of the wrong ones
}

// beats returns the beats of a history.
func (h *history) beats() interval {
	leaves := h.paged()[pageList]
	return interval{leaves.From / beatLeaves, (leaves.To + beatLeaves - 1) / beatLeaves}
}

// lost returns how many pages of a history, and objects in its pages, are known to be lost.
func (p *patrol) lost(h *history) (n int) {
	if r := p.rounds[h.ID]; r != nil {
		for beat, lost := range r.lost {
			if h.beats().has(beat) {
				n += lost
			}
		}
	}
	return n
}

// checkPages checks the beats that are due. It covers the histories without a server too.
func (a *Archiver) checkPages(ctx context.Context) error {
	if a.stopping {
		return nil
	}
	sinceMS, nowMS := a.patrol.atMS, a.src.Now()
	rounds := make(map[int]*round)
	for _, h := range a.man.Histories {
		// The time of day says where to begin, so servers that live for an hour cover all beats too.
		beats := h.beats()
		count := int64(beats.To - beats.From)
		if count == 0 {
			continue
		}
		done, due := sinceMS*count/day.Milliseconds(), nowMS*count/day.Milliseconds()
		r := cmp.Or(a.patrol.rounds[h.ID], &round{
			next: beats.From + uint64(done%count), lost: make(map[uint64]int), keys: make(map[uint64]beatKeys),
		})
		rounds[h.ID] = r

		for range min(due-done, count) {
			if !beats.has(r.next) {
				r.next = beats.From
			}
			lost, err := a.checkBeat(ctx, &h, r)
			if err != nil {
				return err
			}
			delete(r.lost, r.next)
			if lost > 0 {
				r.lost[r.next] = lost
			}
			r.next++
		}
	}
	a.patrol = patrol{nowMS, rounds}
	a.noteManifest()
	return nil
}

// checkBeat compares the next leaves of a round with a listing. It deletes stray objects, and mends
// the own history. It returns the number of pages and objects that stay lost, or are closed.
func (a *Archiver) checkBeat(ctx context.Context, h *history, r *round) (lost int, err error) {
	beat := r.next
	if err := a.uploadLogsIfDue(ctx); err != nil {
		return 0, err
	}

	// The cache of the pass would hide a lost page.
	p, s := newPager(ctx, a.o.Store), make(span, firstShard+len(h.Shards))
	for ref := range p.walk(h.Pages.within(spanOf(pageList, interval{beat * beatLeaves, (beat + 1) * beatLeaves})), nil) {
		if ref.Level == 0 {
			s.extend(ref.Span)
		}
	}
	part, listed := p.unfold(h, s), make(listing)
	for _, names := range s.names() {
		if err := a.o.Store.ListRange(ctx, names.from, names.to, listed.add); err != nil {
			return 0, err
		}
	}
	if h.ID == a.own.ID {
		if lost, err = a.mendBeat(ctx, part, listed, p.losses()); err != nil {
			return 0, err
		}
		closed, err := a.countClosed(ctx, r, part, listed)
		if err != nil {
			return 0, err
		}
		lost += closed
	}

	for _, o := range part.objects() {
		delete(listed, o.Name)
	}
	needs := p.needs(a.man)
	strays := slices.DeleteFunc(slices.Sorted(maps.Keys(listed)), func(name string) bool {
		return !a.isStale(name) || needs(name)
	})
	if p.err != nil {
		return 0, p.err
	}
	return lost, a.cleanUp(ctx, strays)
}

// mendBeat is the part of checkBeat for the own history.
func (a *Archiver) mendBeat(ctx context.Context, part *history, listed listing, pages []error) (int, error) {
	for _, err := range pages {
		a.o.Logger.Error("some older states of the archive can't be restored", "error", err)
	}
	lost, err := a.findLost(ctx, part.objects(), listed)
	if len(lost) > 0 {
		maps.Copy(a.checked.lost, lost)
		err = a.mendPart(ctx, part)
	}
	return len(pages) + len(a.lostObjects(part)), err
}

// countClosed returns how many objects of a round's next beat are closed, and warns of them. part
// has the beat's sets and segments.
func (a *Archiver) countClosed(ctx context.Context, r *round, part *history, listed listing) (int, error) {
	objects := slices.DeleteFunc(part.objects(), isGuide)
	count := len(objects)
	warm := slices.DeleteFunc(objects, func(o object) bool { return listed[o.Name].Cold })

	// An object keeps its key, so one try is enough for the life of the process.
	keys := r.keys[r.next]
	if e := encryptionOf(a.o.Store); e != nil && keys.objects != len(warm) {
		var results map[string]error
		overlap := a.mayOverlap()
		err := a.keepingUp(ctx, func(ctx context.Context) (err error) {
			results, err = e.tryKey(ctx, warm, overlap)
			return err
		})
		if err != nil {
			return 0, err
		}
		keys = beatKeys{objects: len(warm)}
		for _, err := range results {
			if isClosed(err) {
				keys.wrong, keys.cause = keys.wrong+1, err
			}
		}
		r.keys[r.next] = keys
	}

	closed := count - len(warm) + keys.wrong
	if closed > 0 {
		a.warnOfClosed(closed, cmp.Or(keys.cause, errCold))
	}
	return closed, nil
}
