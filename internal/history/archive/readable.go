package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"
)

// readIntervals is the number of intervals after which the archive is read again.
const readIntervals = 15

// lastRead is the result of checkReadable.
type lastRead struct {
	atMS int64 // unix ms; 0 makes the next pass read
	err  error
}

var errUnread = errors.New("the archive has not been read yet")

// checkReadable reads from two objects that a restore of the newest state needs, if that is due.
// Uploads and listings prove nothing about reads: a role may lack kms:Decrypt. A failure shows in
// the status, and stops no upload. h may be nil.
func (a *Archiver) checkReadable(ctx context.Context, h *history) {
	age := time.Duration(a.src.Now()-a.read.atMS) * time.Millisecond
	isRecent := a.read.err == nil && age >= 0 && age < min(readIntervals*a.interval(), checkEvery)
	if h == nil || isRecent || a.stopping {
		return
	}

	var err error
	for _, o := range a.oldestAndNewest(h) {
		switch failed := readStart(ctx, a.o.Store, o); {
		case errors.Is(failed, fs.ErrNotExist) || (errors.Is(failed, ErrCorrupt) && !isClosed(failed)):
			a.checked.lost[o.Name], a.checked.unmended = true, true
		case ctx.Err() != nil:
			return
		case failed != nil:
			err = failed
		}
	}
	a.noteRead(err)
}

// noteRead records the result of a check that has read from objects.
func (a *Archiver) noteRead(err error) {
	if err != nil {
		err = fmt.Errorf("a restore would fail, because this server can't read the archive: %w", err)
	}
	if err != nil && (a.read.err == nil || errors.Is(a.read.err, errUnread)) {
		a.o.Logger.Error("the archive can't be read; uploads go on", "archive", a.o.Store.String(), "error", err)
	}
	a.read = lastRead{a.src.Now(), err}
}

// oldestAndNewest returns the first and the last upload that the newest state of a history needs.
// Permissions change over time, so these two stand for the others.
func (a *Archiver) oldestAndNewest(h *history) []object {
	objects := slices.DeleteFunc(h.newest().objects(), func(o object) bool { return isGuide(o) || a.checked.isLost(o) })
	if len(objects) == 0 {
		return nil
	}
	byTime := func(x, y object) int {
		_, first, _ := splitName(x.Name)
		_, second, _ := splitName(y.Name)
		return cmp.Compare(first.ms, second.ms)
	}
	return slices.Compact([]object{slices.MinFunc(objects, byTime), slices.MaxFunc(objects, byTime)})
}

// readStart reads the first byte of an object.
func readStart(ctx context.Context, s Store, o object) error {
	r, err := s.Get(ctx, o.Name, 0, 1)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, r)
	return errors.Join(err, r.Close())
}
