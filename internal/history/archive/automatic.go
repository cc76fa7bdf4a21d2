package archive

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
)

// automaticRestore records that a server has restored its directory by itself. Nobody has then
// chosen to give up the writes that the old server uploads afterwards.
type automaticRestore struct {
	Generation uint64 `json:"generation"` // of shard 0, which began with the restore
	UntilMS    int64  `json:"until_ms"`   // the restore has the writes up to this time
	// History and BeganMS name the history whose log the directory continues. An older kevy has not
	// linked the two, and has left these out.
	History int   `json:"history,omitempty"`
	BeganMS int64 `json:"began_ms,omitempty"`
}

// RecordAutomaticRestore marks a directory that a starting server has filled from the current
// history. start is where the directory's shards begin.
//
// REQUIRES: the restore had history.RestoreOptions.Continues.
func (c *Catalog) RecordAutomaticRestore(fsys vfs.FS, dir string, start []log.Cursor) error {
	h := c.man.current()
	return sidefile.Write(fsys, dir, sidefile.AutoRestore, automaticRestore{
		Generation: start[0].Generation, UntilMS: max(h.CutMS, h.activity().WriteMS), History: h.ID, BeganMS: h.BeganMS,
	})
}

// restoredUntil reports whether the restore that began a generation was automatic, and up to which
// time it has the writes. With an unreadable record that time is 0, so that a person must choose.
func (a *Archiver) restoredUntil(generation uint64) (ms int64, automatic bool) {
	r, err := sidefile.Read[automaticRestore](a.src.FS, a.dir.Path(), sidefile.AutoRestore)
	if err != nil {
		return 0, !errors.Is(err, fs.ErrNotExist)
	}
	return r.UntilMS, r.Generation == generation
}

// automaticOrigin returns the history from whose very end the directory has restored itself, or
// nil. It also returns nil once the directory has a history, or has dropped its first frames.
func (a *Archiver) automaticOrigin() *history {
	r, err := sidefile.Read[automaticRestore](a.src.FS, a.dir.Path(), sidefile.AutoRestore)
	old, first := a.man.at(r.History), a.dir.Lineage(0)[0]
	if err != nil || old == nil || old.BeganMS != r.BeganMS || first.Generation != r.Generation {
		return nil
	}
	archived := slices.ContainsFunc(a.man.Histories, func(h history) bool { return h.line().names(r.Generation) })
	if archived || len(old.Shards) != a.dir.Shards() {
		return nil
	}
	for i, end := range old.ends() {
		if !follows(a.dir.Lineage(i), end, a.dir.Log(i).Oldest()) {
			return nil
		}
	}
	return old
}

// inheritance says that a history has begun with all of another one. It is never changed in place.
type inheritance struct {
	ID   int          `json:"id"`
	Ends []log.Cursor `json:"ends"` // of the other history at that time
}

// hasAllOf reports whether h has inherited another history, and still has all its states.
func (h *history) hasAllOf(other *history) bool {
	was := h.Inherited
	return was != nil && was.ID == other.ID && slices.Equal(was.Ends, other.ends()) && h.fromMS() <= other.fromMS()
}

// inherit returns the new history h with all sets and segments of automaticOrigin, or nil. Such a
// history can be restored from its first upload on, and an undo reaches across the restore.
func (a *Archiver) inherit(h *history) *history {
	// A restore drops the markers of a cluster, so its state is not that of the log.
	old := a.automaticOrigin()
	if old == nil || old.Markers || old.Unproven || !a.checked.restores(old) {
		return nil
	}
	if a.man.waitingForgets(old) != nil { // see forgetInherited
		return nil
	}

	heir := old.clone()
	heir.ID, heir.BeganMS = h.ID, h.BeganMS
	heir.Writer, heir.Activity = h.Writer, h.Activity
	heir.Forgotten, heir.Deferred = nil, nil
	heir.Sideline, heir.Inherited = nil, &inheritance{old.ID, old.ends()}
	a.o.Logger.Info("the archive goes on after the restore", "archive", a.o.Store.String(), "history", h.ID,
		"restored_from", old.ID)
	return heir
}

// dropInherited removes the replaced histories that a successor has inherited completely, after
// a day. Otherwise each start of a container would make the head larger. No moment goes.
func (a *Archiver) dropInherited(ctx context.Context) error {
	now := a.src.Now()
	for _, h := range a.man.Histories {
		isOver := h.Sideline != nil && h.Sideline.Succeeded && now-a.man.endMS(&h, now) >= day.Milliseconds()
		if !isOver || !a.man.isCurrent(a.own) || a.man.isRival(&h) || h.Deferred != nil {
			continue
		}
		if h.to(a.own) == stranger || !slices.ContainsFunc(a.man.Histories, func(x history) bool { return x.hasAllOf(&h) }) {
			continue
		}
		err := a.swap(ctx, a.man.without(&h, now), a.own)
		if errors.Is(err, ErrChanged) {
			return errMoved
		}
		if err != nil {
			return err
		}
		a.o.Logger.Info("a former history is no longer listed, because its successor has all of it",
			"archive", a.o.Store.String(), "history", h.ID)
	}
	return nil
}
