package archive

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
)

// retain removes sets and segments that are no longer to be kept from the manifest. Sets are chosen
// by the same rules as in a directory (package retention). The log is kept from the oldest kept set
// on, so every kept set leads to all later points.
func (a *Archiver) retain(ctx context.Context) error {
	if a.o.KeepTime == 0 && a.o.KeepSets == 0 || len(a.own.Sets) == 0 {
		return nil
	}

	now := a.src.Now()
	keepTime := max(a.o.KeepTime, time.Duration(a.man.LockMS)*time.Millisecond)
	in := retention.Input{NowMS: now, Sets: a.own.retained(), Policy: retention.Policy{
		Count: a.o.KeepSets, LogTime: keepTime, MaxAge: a.age.Limit,
	}}
	if d := a.own.Deferred; d != nil {
		in.Holds = []retention.Hold{{
			Set: a.own.horizon(d.Before), Extent: retention.Step, Firmness: retention.Firm,
			Why: "a PAST.FORGET will let history begin with it",
		}}
	}

	h := a.own.clone()
	h.Sets = nil
	var gone []object
	for i, d := range retention.Decide(in).Decisions {
		if d.Keep {
			h.Sets = append(h.Sets, a.own.Sets[i])
		} else {
			gone = append(gone, a.own.Sets[i].Files...)
		}
	}

	// If even the oldest set is younger than KeepTime, the oldest points need the log before it.
	if keepTime == 0 || now-h.Sets[0].TimeMS >= keepTime.Milliseconds() {
		gone = append(gone, h.dropBefore(h.Sets[0].Cursors)...)
	}
	if len(gone) > 0 {
		err := a.shorten(ctx, removal.Retention, func(m *manifest) *manifest {
			next := m.with(h)
			next.retire(now, gone)
			return next
		})
		if err != nil {
			return err
		}
	}
	return a.retainOthers(ctx, keepTime, now)
}

// retained describes the sets of a history for package retention. The archived log has no gap, so
// it leads on from every set. The newest set always stays.
func (h *history) retained() retention.Sets {
	sets := make(retention.Sets, len(h.Sets))
	for i, part := range h.Sets {
		s := &sets[i]
		s.ID, s.TimeMS = part.ID, part.TimeMS
		s.InUse, s.Reachable = i == len(sets)-1, true
		s.OldestMS = h.oldestFrom(part.Cursors)
	}
	return sets
}

// retainOthers removes other histories of this store that are older than everything that is to be
// kept. A rival stays until a person has chosen. The history of another store always stays: it may
// be the only copy of a server that has lost its disk.
func (a *Archiver) retainOthers(ctx context.Context, keepTime time.Duration, now int64) error {
	if !a.man.isCurrent(a.own) {
		return nil
	}
	for _, h := range a.man.Histories {
		if !sameStore(&h, a.own) || a.man.isRival(&h) || now-a.man.endMS(&h, now) <= max(keepTime, silence).Milliseconds() {
			continue
		}

		// This history alone must satisfy KeepSets.
		newer := 0
		for _, s := range a.own.Sets {
			if s.TimeMS > h.CutMS {
				newer++
			}
		}
		if newer < max(1, a.o.KeepSets) {
			continue
		}
		if err := a.shorten(ctx, removal.Retention, func(m *manifest) *manifest { return m.without(&h, now) }); err != nil {
			return err
		}
	}
	return nil
}

// discard deletes an object that no manifest names. No history goes here: shorten has taken it out
// of the manifest before, and has logged why.
func discard(ctx context.Context, store Store, name string) error {
	return removal.Quietly(removal.Unfinished, func() error { return store.Delete(ctx, name) })
}

// dropBefore removes the segments that lie completely before the cursors, and returns their
// objects.
func (h *history) dropBefore(cursors []log.Cursor) (gone []object) {
	for i := range h.Shards {
		p := &h.Shards[i]
		keep := 0
		for j, s := range p.Segments {
			if s.Start.Generation == cursors[i].Generation && s.Start.Offset <= cursors[i].Offset {
				keep = j
			}
		}
		for _, s := range p.Segments[:keep] {
			gone = append(gone, s.withGuide()...)
		}
		p.Segments = p.Segments[keep:]
	}
	return gone
}

// maxRetired limits the number of retired objects in the manifest. If there are more, the oldest
// are deleted before their time.
const maxRetired = 4096

// removeRetired deletes the objects that have been retired for longer than Options.Grace. It
// removes their names from the manifest first, because another writer may be about to publish a new
// history that shares one of them. If a deletion fails, sweep deletes the rest later.
func (a *Archiver) removeRetired(ctx context.Context) error {
	now, listed := a.src.Now(), a.man.Retired
	gone := make(map[string]bool)
	for i, r := range listed {
		if now-r.AtMS >= a.grace().Milliseconds() || len(listed)-i > maxRetired {
			gone[r.Name] = true
		}
	}

	if len(gone) == 0 {
		return nil
	}
	err := a.change(ctx, func(m *manifest) *manifest {
		next := m.with(a.own)
		next.Retired = deleteRetired(next.Retired, func(name string) bool { return gone[name] })
		return next
	}, a.own)
	if err != nil {
		return err
	}

	// change may have read a newer manifest, in which another writer's history uses one of them.
	live := a.man.live()
	for _, r := range listed {
		if gone[r.Name] && !live[r.Name] {
			if err := discard(ctx, a.o.Store, r.Name); err != nil {
				return err
			}
		}
	}
	return nil
}

// unnamedObject is an object that no manifest names.
type unnamedObject struct {
	name string
	size int64
	from origin
}

// findUnnamed stores in a.orphans the objects that the manifest m does not name. A nil m means that
// the archive has no manifest. Then findUnnamed returns an error if there are objects, because the
// manifest was lost.
func (a *Archiver) findUnnamed(ctx context.Context, m *manifest) error {
	known := map[string]bool{manifestName: true}
	if m != nil {
		known = m.names()
	}
	a.orphans = make(map[string]unnamedObject)
	err := a.o.Store.List(ctx, "", func(name string, size int64) {
		if plain, from, ok := splitName(name); ok && !known[name] {
			a.orphans[plain] = unnamedObject{name, size, from}
		}
	})
	if err != nil || m != nil || len(a.orphans) == 0 {
		return err
	}

	// Another server may have begun the archive since the manifest was missed.
	switch version, err := a.o.Store.Version(ctx, manifestName); {
	case err != nil:
		return err
	case version != "":
		return errMoved
	}
	return lostManifest(a.o.Store, len(a.orphans))
}

// sweep deletes what interrupted writers have left, a few times within Options.Stale. This includes
// objects that no manifest names, incomplete files, test objects of probe and unfinished uploads.
// Younger ones stay, because another server may be about to publish them.
func (a *Archiver) sweep(ctx context.Context) error {
	if now := time.Now(); now.Before(a.sweptAt.Add(a.stale() / 4)) {
		return nil
	}

	// The age comes from the time in the name. Names that don't look like an archive's are never
	// deleted, because the place may hold other files.
	known := a.man.names()
	var old []string
	err := a.o.Store.List(ctx, "", func(name string, _ int64) {
		whole := strings.TrimSuffix(name, putSuffix)
		_, from, ok := splitName(strings.Replace(whole, probeName+".", manifestName+".", 1))
		if ok && whole != manifestName && (whole != name || !known[name]) && a.src.Now()-from.ms >= a.stale().Milliseconds() {
			old = append(old, name)
		}
		if id, err := strconv.Atoi(strings.TrimPrefix(whole, completePrefix)); err == nil && whole == completeName(id) &&
			a.man.at(id) == nil {
			old = append(old, name)
		}
	})

	for _, name := range old {
		// A server without permission to delete leaves a test object at each start. That is no
		// failure.
		if e := discard(ctx, a.o.Store, name); !strings.HasPrefix(name, probeName) {
			err = errors.Join(err, e)
		}
	}
	if err != nil {
		return err
	}

	n, err := a.o.Store.Abandoned(ctx, time.Now().Add(-a.stale()), func(name string) bool {
		_, _, ok := splitName(name)
		return ok
	})
	if err != nil && ctx.Err() == nil { // some stores cannot list uploads, and some users may not
		a.o.Logger.Warn("unfinished uploads of killed servers may stay in the archive, and cost money: they can't be removed",
			"archive", a.o.Store.String(), "error", err)
	}
	if n > 0 {
		a.o.Logger.Info("unfinished uploads were removed from the archive", "archive", a.o.Store.String(), "uploads", n)
	}
	a.sweptAt = time.Now()
	return ctx.Err()
}
