package archive

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// localSets returns the directory's snapshot sets that the archive may still need, oldest first.
func (a *Archiver) localSets() (ids []string, err error) {
	all, err := snapshot.List(a.src.FS, a.dir.Path())
	if err != nil {
		return nil, err
	}
	newest := snapshot.FormatID(max(a.own.paged()[setList].To, 1) - 1)
	if n := len(a.own.Sets); n > 0 {
		newest = a.own.Sets[n-1].ID
	}
	for _, id := range all {
		if id > newest && !a.skipped[id] {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

// wantsSet reports whether a set of the directory is worth its upload. With "save 60 1", a server
// would otherwise send all its keys each minute.
func (a *Archiver) wantsSet(id string, isNewest bool) bool {
	h := a.own
	if a.src.RequestedSets == nil || len(h.Sets) == 0 || !a.checked.restores(h) || h.needsDamagedSegment() {
		return true
	}
	set, err := snapshot.ReadSet(a.src.FS, a.dir.Path(), id)
	if err != nil || len(set.Shards) != len(h.Shards) {
		return true // uploadSet says what is wrong
	}

	// A requested set may have left the disk already. The next one then stands for it.
	last := &h.Sets[len(h.Sets)-1]
	if slices.ContainsFunc(a.src.RequestedSets(), func(r string) bool { return last.ID < r && r <= id }) {
		return true
	}

	// Erasure needs a set with which history can begin.
	was, is := h.logOf(last), h.logOf(&setPart{Cursors: set.Cursors()})
	forgets := a.before != nil && !log.AtOrAfter(was.Starts, a.before) && log.AtOrAfter(is.Starts, a.before)
	ages := a.age.Limit > 0 && is.OldestMS > was.OldestMS
	if forgets || ages {
		return true
	}

	isDaily := set.TimeMS-last.TimeMS >= day.Milliseconds() && !slices.Equal(set.Cursors(), last.Cursors)
	return isNewest && (isDaily || set.Bytes() <= h.LogBytes)
}

// unreadError says that a set cannot be read. Newer sets and retention continue without it.
type unreadError struct {
	id  string
	err error
}

func (e *unreadError) Error() string { return "archive: snapshot set " + e.id + ": " + e.err.Error() }
func (e *unreadError) Unwrap() error { return e.err }

// uploadSet copies a snapshot set to the archive. It skips three kinds of sets: those that are
// deleted meanwhile, those for which the archive has no log, and damaged ones, with an error in the
// log file. The archived log leads past a damaged set.
func (a *Archiver) uploadSet(ctx context.Context, id string) error {
	// Check the files first. Retention drops the log before a set, so it must be able to trust the
	// set.
	var set snapshot.Set
	var err error
	if moved := a.keepingUp(ctx, func(context.Context) error {
		set, err = snapshot.CheckSet(a.src.FS, a.dir.Path(), id)
		return nil
	}); moved != nil {
		return moved
	}
	switch {
	case err != nil && errors.Is(err, fs.ErrNotExist):
		return nil // if only a part is missing, the set is listed again
	case errors.Is(err, snapshot.ErrCorrupt) || errors.Is(err, snapshot.ErrVersion):
		a.o.Logger.Error("a snapshot set is not archived", "set", id, "error", err)
		a.skipped[id] = true
		return nil
	case err != nil:
		return &unreadError{id, err}
	}

	// The archived log must lead on from the set. It does not from one that is older than the archive.
	cursors := set.Cursors()
	for i, c := range cursors {
		if i >= len(a.own.Shards) || !a.own.Shards[i].holds(c) {
			a.skipped[id] = true
			return nil
		}
	}

	// The directory does not keep the set for the archive, and may remove it meanwhile.
	p := setPart{ID: id, TimeMS: set.TimeMS, Keys: set.Keys(), Cursors: cursors}
	dir := snapshot.Dir(a.dir.Path(), id)
	b := a.newBatch(ctx)
	defer b.close()
	for i := range cursors {
		if err := a.uploadLogsIfDue(ctx); err != nil {
			return err
		}
		o, err := a.uploadFile(ctx, b, dir, id, path.Base(snapshot.ShardPath(dir, i)))
		if errors.Is(err, fs.ErrNotExist) {
			return errors.Join(b.wait(ctx), a.abandon(ctx, &p))
		}
		if err != nil {
			return err
		}
		p.Files = append(p.Files, o)
	}

	// The description goes last: without a manifest, it is the sign that a set is complete (lost.go).
	if err := b.wait(ctx); err != nil {
		return err
	}
	o, err := a.uploadFile(ctx, nil, dir, id, snapshot.SetFile)
	if errors.Is(err, fs.ErrNotExist) {
		return a.abandon(ctx, &p)
	}
	if err != nil {
		return err
	}
	p.Files = append(p.Files, o)

	h := a.own.clone()
	h.addSet(&p)
	return a.publish(ctx, h, nil)
}

// addSet adds a set, and takes its cost from LogBytes. Only the segments after the set can still
// pay for the next one. There are many of them when an old directory is archived for the first
// time.
func (h *history) addSet(set *setPart) {
	later := spanOf(setList, interval{})
	for _, number := range h.logOf(set).Numbers {
		later = append(later, from(number+1))
	}
	h.LogBytes = max(0, min(h.LogBytes-size(set.Files), size(h.content().within(later).objects())))
	h.Sets = append(h.Sets, *set)
}

// abandon deletes what was sent of a set that was deleted on disk meanwhile.
func (a *Archiver) abandon(ctx context.Context, p *setPart) (err error) {
	for _, o := range p.Files {
		err = errors.Join(err, discard(ctx, a.o.Store, o.Name))
	}
	return err
}

// uploadFile uploads a file of a set.
func (a *Archiver) uploadFile(ctx context.Context, b *batch, dir, id, name string) (object, error) {
	f, err := a.src.FS.Open(path.Join(dir, name))
	if err != nil {
		return object{}, err
	}
	size, err := f.Size()
	if err != nil {
		return object{}, errors.Join(err, f.Close())
	}
	o, err := a.upload(ctx, b, a.own.ID, setObject(id, name), f, size)
	return o, errors.Join(err, f.Close())
}
