package archive

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
)

// forgotten records in a history that everything before a point was taken out of the manifest.
type forgotten struct {
	Before []log.Cursor `json:"before"`
	AtMS   int64        `json:"at_ms"`             // unix ms at which that happened
	Last   int          `json:"last_history"`      // the greatest id of a history at that time
	Done   bool         `json:"deleted,omitempty"` // the objects are deleted too
}

// errNoHorizon says that the archive has no snapshot set from which it could do without the frames
// before the forgotten point.
var errNoHorizon = errors.New("archive: no snapshot set begins after the point of PAST.FORGET")

// forgottenPoint returns the point before which the directory forgets its history, or nil. changed
// is closed when there is a new point.
func (a *Archiver) forgottenPoint() (before []log.Cursor, changed <-chan struct{}) {
	if a.src.Forgotten == nil {
		return nil, nil
	}
	return a.src.Forgotten()
}

// passWithHorizon is pass. If the archive lacks a snapshot set after the forgotten point, it waits
// for the set that the directory takes. If that one does not fit the archive's segments, it has
// another one taken.
func (a *Archiver) passWithHorizon(ctx context.Context) error {
	err := a.pass(ctx)
	for _, provide := range []func() error{a.src.AwaitHorizon, a.src.SaveAtNewSegments} {
		if !errors.Is(err, errNoHorizon) {
			break
		}
		if a.stopping { // the next start continues
			return nil
		}
		if err = await(ctx, provide); err == nil {
			err = a.pass(ctx)
		}
	}
	return err
}

// await runs f, and waits until f or ctx ends. Only closing the store interrupts a snapshot, and
// the store is closed after the archiver has stopped.
func await(ctx context.Context, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// forget removes everything before the point a.before from the archive. The manifest changes first,
// and records that objects are still to be deleted. So the next pass finishes after a crash.
func (a *Archiver) forget(ctx context.Context) error {
	if a.before == nil || !log.AtOrAfter(a.own.ends(), a.before) { // a replica may not be there yet
		return nil
	}

	if a.man.isCancelled(a.own, a.before) {
		return nil
	}

	// A fork goes when its writer is silent. Otherwise that writer would upload it in every pass.
	forks := a.man.staleForks(a.own)
	silent := func(h *history) bool { return a.src.Now()-h.CutMS > silence.Milliseconds() }
	a.noteManifest()
	if f := a.own.Forgotten; f == nil || !log.AtOrAfter(f.Before, a.before) || slices.ContainsFunc(forks, silent) {
		if a.own.horizon(a.before) < 0 {
			return errNoHorizon
		}
		err := a.shorten(ctx, removal.Forget, func(m *manifest) *manifest {
			return m.withoutPast(a.own, a.before, a.src.Now())
		})
		if errors.Is(err, errLocked) {
			return a.deferForget(ctx)
		}
		if err != nil {
			return err
		}
	}
	if a.own.Forgotten.Done {
		return nil
	}

	if err := a.deleteForgotten(ctx); err != nil {
		return err
	}
	h, done := a.own.clone(), *a.own.Forgotten
	done.Done, h.Forgotten = true, &done
	if err := a.publish(ctx, h, nil); err != nil {
		return err
	}
	a.o.Logger.Info("the archive has forgotten all history before the point", "archive", a.o.Store.String(),
		"histories_of_other_stores", len(a.man.strangers(a.own)))
	return nil
}

// horizon returns the index of the oldest snapshot set that needs no segment with a frame from
// before a point, or -1 if there is none.
func (h *history) horizon(before []log.Cursor) int {
	return slices.IndexFunc(h.Sets, func(s setPart) bool {
		starts := make([]log.Cursor, len(h.Shards))
		for i, at := range s.Cursors {
			for _, g := range h.Shards[i].Segments {
				if g.Start.Generation == at.Generation && g.Start.Offset <= at.Offset {
					starts[i] = g.Start
				}
			}
		}
		return log.AtOrAfter(starts, before)
	})
}

// from returns the history without the sets and segments before its set n.
func (h *history) from(n int) *history {
	c, at := h.clone(), h.Sets[n].Cursors
	c.Sets = slices.DeleteFunc(c.Sets, func(s setPart) bool { return !log.AtOrAfter(s.Cursors, at) })
	c.dropBefore(at)
	return c
}

// passes reports whether a point is part of the history, or older than all of its generations.
func (h *history) passes(point []log.Cursor) bool {
	if len(point) != len(h.Shards) {
		return false
	}
	for i := range h.Shards {
		if p := &h.Shards[i]; !within(p.Lineage, p.End, point[i]) && p.Lineage[0].Generation <= point[i].Generation {
			return false
		}
	}
	return true
}

// staleForks returns the histories that have a generation in common with own, and have something
// that own has forgotten. An old primary that returns after a failover uploads such a history.
func (m *manifest) staleForks(own *history) (forks []*history) {
	if own.Forgotten == nil {
		return nil
	}
	shared := func(l log.Lineage) bool {
		return slices.ContainsFunc(own.Shards[0].Lineage, func(o log.Lineage) bool { return o.Generation == l.Generation })
	}
	for i := range m.Histories {
		h := &m.Histories[i]
		if h.ID == own.ID || h.HashSeed != own.HashSeed || len(h.Shards) != len(own.Shards) ||
			!slices.ContainsFunc(h.Shards[0].Lineage, shared) {
			continue
		}
		var starts []log.Cursor
		for _, p := range h.Shards {
			starts = append(starts, p.Segments[0].Start)
		}
		if before := own.Forgotten.Before; !log.AtOrAfter(starts, before) || !h.passes(before) {
			forks = append(forks, h)
		}
	}
	return forks
}

// strangers returns the ids of the histories of other stores. A history belongs to own's store if
// own has forked off it or was restored from it, directly or over several steps. If a step was
// never archived, only the hash seed shows that.
func (m *manifest) strangers(own *history) map[int]bool {
	ids := make(map[int]bool)
	for i := range m.Histories {
		ids[m.Histories[i].ID] = true
	}
	delete(ids, own.ID)
	for kin := []*history{own}; len(kin) > 0; kin = kin[1:] {
		for i := range m.Histories {
			if h := &m.Histories[i]; ids[h.ID] && (h.HashSeed == kin[0].HashSeed || kin[0].stemsFrom(h)) {
				delete(ids, h.ID)
				kin = append(kin, h)
			}
		}
	}
	return ids
}

// withoutPast returns the manifest m without anything of own's store from before a point. Another
// history of the store stays only from a horizon of its own on. One that has forked off before the
// point goes completely, because its keys may have values that were deleted here.
func (m *manifest) withoutPast(own *history, before []log.Cursor, nowMS int64) *manifest {
	strangers := m.strangers(own)
	next := &manifest{Current: m.Current}
	for i := range m.Histories {
		h := &m.Histories[i]
		switch n := h.horizon(before); {
		case h.ID == own.ID && n < 0: // only a dry run comes here without a horizon
		case h.ID == own.ID:
			h = h.from(n)
			h.Deferred = nil
			h.Forgotten = &forgotten{Before: before, AtMS: nowMS, Last: m.nextID() - 1}
		case strangers[h.ID]:
		case n >= 0 && h.HashSeed == own.HashSeed && h.passes(before):
			h = h.from(n)
		default:
			continue
		}
		next.Histories = append(next.Histories, *h)
	}
	if next.current() == nil {
		next.Current = own.ID
	}

	// Retired objects have no grace time: without a name here, deleteForgotten finds them.
	next.Retired = deleteRetired(m.Retired, func(name string) bool {
		_, from, _ := splitName(name)
		return !strangers[from.history]
	})
	return next
}

// deleteForgotten deletes the objects and unfinished uploads of this store that the manifest does
// not name. It leaves what another writer may be about to publish.
func (a *Archiver) deleteForgotten(ctx context.Context) error {
	f, known, strangers := a.own.Forgotten, a.man.names(), a.man.strangers(a.own)
	ours := func(name string) bool {
		whole := strings.TrimSuffix(name, putSuffix)
		plain, from, ok := splitName(whole)
		return ok && plain != manifestName && !known[name] &&
			(from.history == a.own.ID || from.history <= f.Last && from.ms <= f.AtMS && !strangers[from.history])
	}

	var names []string
	err := a.o.Store.List(ctx, "", func(name string, _ int64) {
		if ours(name) {
			names = append(names, name)
		}
	})
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := discard(ctx, a.o.Store, name); err != nil {
			return err
		}
	}

	// Some stores cannot list uploads, and some users may not.
	if _, err := a.o.Store.Abandoned(ctx, time.Now(), ours); err != nil && ctx.Err() == nil {
		a.o.Logger.Warn("unfinished uploads in the archive may have forgotten data: they can't be removed",
			"archive", a.o.Store.String(), "error", err)
	}
	return ctx.Err()
}

// needsBoundary reports whether the newest archived segment of a shard will have to go, by
// PAST.FORGET or history-max-age, and the directory has begun a segment at end. The archive then
// begins that segment too, even without a frame, so that it can drop the one before.
func (a *Archiver) needsBoundary(shard int, p *shardPart, end log.Cursor) bool {
	if len(p.Segments) == 0 {
		return false
	}
	last := p.Segments[len(p.Segments)-1].Start
	forgets := a.before != nil && last.Less(a.before[shard]) && !end.Less(a.before[shard])
	ages := a.age.Limit > 0 && last.Less(end)
	return (forgets || ages) &&
		slices.ContainsFunc(a.dir.Log(shard).SegmentList(), func(s log.SegmentInfo) bool { return s.Start == end })
}

// releases reports whether the directory may drop a segment at once: it has frames from before the
// forgotten point, and the archive has all of it.
func (a *Archiver) releases(shard int, p *shardPart, info *log.SegmentInfo) bool {
	return a.before != nil && info.Ended && info.Start.Less(a.before[shard]) && !p.End.Less(endOf(info))
}
