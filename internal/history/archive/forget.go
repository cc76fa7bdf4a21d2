package archive

import (
	"cmp"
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
		if a.pages.horizon(a.own, a.before) == nil {
			return cmp.Or(a.pages.err, errNoHorizon)
		}
		err := a.shorten(ctx, removal.Forget, func(m *manifest) *manifest {
			next := m.withoutPast(a.pages, a.own, a.before, a.src.Now())

			// The erasure of a fork's server has removed this server's history, which was sent again. To
			// strike back at once would let the two delete each other's backup in every pass.
			if f == nil && slices.Equal(a.erased, a.before) {
				return m.with(next.at(a.own.ID))
			}
			return next
		})
		if errors.Is(err, errLocked) {
			return a.deferForget(ctx)
		}
		if err != nil {
			return err
		}
	}
	a.erased = a.before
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
		"histories_of_other_stores", len(a.man.strangers(a.own)), "old_versions_remain", a.o.Store.KeepsVersions())
	return nil
}

// isHorizon reports whether a set needs no segment with a frame from before a point.
func (h *history) isHorizon(set *setPart, before []log.Cursor) bool {
	return len(before) == len(h.Shards) && log.AtOrAfter(h.logOf(set).Starts, before)
}

// horizon returns the oldest set for which isHorizon is true, or nil.
func (p *pager) horizon(h *history, before []log.Cursor) *setPart {
	return p.firstSet(h, func(set *setPart) bool { return h.isHorizon(set, before) })
}

// staleForks returns the other histories of own's store that have something that own has forgotten.
// An old primary that returns after a failover uploads such a history.
func (m *manifest) staleForks(own *history) (forks []*history) {
	if own.Forgotten == nil {
		return nil
	}
	before := own.Forgotten.Before
	for i := range m.Histories {
		// A store that was restored since is not erased again and again.
		h := &m.Histories[i]
		if h.ID == own.ID || h.to(own) == stranger || h.line().restoredAfter(own.line()) {
			continue
		}
		if !h.line().mayPass(before) || !log.AtOrAfter(h.beginning().Starts, before) {
			forks = append(forks, h)
		}
	}
	return forks
}

// withoutPast returns the manifest m without anything of own's store from before a point. Another
// history of the store stays only from a horizon of its own on. One that has forked off before the
// point goes completely, because its keys may have values that were deleted here.
func (m *manifest) withoutPast(p *pager, own *history, before []log.Cursor, nowMS int64) *manifest {
	strangers := m.strangers(own)
	next := &manifest{Current: m.Current}
	for i := range m.Histories {
		h := &m.Histories[i]
		switch first := p.horizon(h, before); {
		case h.ID == own.ID && first == nil: // only a dry run comes here without a horizon
		case h.ID == own.ID:
			h = h.from(first)
			h.Deferred = nil
			h.Forgotten = &forgotten{Before: before, AtMS: nowMS, Last: m.nextID() - 1}
		case strangers[h.ID]:
		case first != nil && h.line().mayPass(before):
			h = h.from(first)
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
	// The objects of a lost page go too, because nothing proves that they are later than the point.
	known := a.pages.allNames(a.man)
	if err := cmp.Or(a.pages.err, a.pages.closed()); err != nil {
		return err // the objects below such a page would look unused
	}
	f, strangers := a.own.Forgotten, a.man.strangers(a.own)
	ours := func(name string) bool {
		whole := strings.TrimSuffix(name, putSuffix)
		plain, from, ok := splitName(whole)
		return ok && plain != manifestName && !known[name] &&
			(from.history == a.own.ID || from.history <= f.Last && from.ms <= f.AtMS && !strangers[from.history])
	}

	var names []string
	err := a.o.Store.List(ctx, "", func(e Entry) {
		if ours(e.Name) {
			names = append(names, e.Name)
		}
	})
	if err != nil {
		return err
	}
	clear(a.orphans) // an upload between two deletions must not reuse one of them
	if err := a.discardAll(ctx, names); err != nil {
		return err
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
