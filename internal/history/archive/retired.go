package archive

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/vfs/removal"
)

const (
	// maxRetired limits the number of retired objects in the manifest. If there are more, the oldest
	// are deleted before their time.
	maxRetired = 4096
	// leastGrace is for how many intervals an object stays even then. When the segments of 32 shards
	// end together, their parts alone are more, and a restore may be reading them.
	leastGrace = 10
	// deleteBatch is about how many objects leave the manifest at once, to be deleted.
	deleteBatch = 512
)

// removeRetired deletes the objects that have been retired for longer than Options.Grace. After one
// interval it leaves the rest to the next pass, which may have a snapshot to send.
func (a *Archiver) removeRetired(ctx context.Context) error {
	for began := time.Now(); ; {
		found, err := a.removeBatch(ctx)
		if err != nil || !found || a.stopping {
			return err
		}
		if time.Since(began) >= a.interval() {
			a.hurry()
			return nil
		}
	}
}

// removeBatch deletes some retired objects. It removes their names from the manifest first, because
// another writer may be about to publish a new history that shares one of them. If a deletion
// fails, sweep deletes the rest later.
func (a *Archiver) removeBatch(ctx context.Context) (found bool, err error) {
	if !slices.ContainsFunc(a.man.Retired, func(r retired) bool { return a.isDue(r, len(a.man.Retired)) }) {
		return false, nil
	}
	var names []string
	err = a.change(ctx, func(m *manifest) *manifest {
		next := m.with(a.own)
		names, next.Retired = a.takeDue(m)
		return next
	}, a.own)
	if err != nil {
		return true, err
	}

	// Another history may have some of them in its pages.
	return true, a.cleanUp(ctx, slices.DeleteFunc(names, a.pages.needs(a.man)))
}

// isDue reports whether it is time to delete r. among is the number of retired objects.
func (a *Archiver) isDue(r retired, among int) bool {
	grace := a.grace()
	if among > maxRetired {
		grace = min(grace, leastGrace*a.interval())
	}
	return a.src.Now()-r.AtMS >= grace.Milliseconds()
}

// takeDue divides the retired objects into a batch to delete, and those that are left. A page makes
// way for the pages below it.
func (a *Archiver) takeDue(m *manifest) (names []string, left []retired) {
	inUse := (&manifest{Histories: m.Histories}).pages()
	for queue := m.Retired; len(queue) > 0; {
		r, among := queue[0], len(left)+len(queue)
		queue = queue[1:]
		if len(names) >= deleteBatch || !a.isDue(r, among) {
			left = append(left, r)
			continue
		}
		if r.Page != nil && !a.pages.covers(inUse, r.Page) {
			pg := cmp.Or(a.pages.read(r.Page), new(page)) // sweep finds the objects of a lost page
			queue = slices.Concat(retiredPages(pg.Pages, r.AtMS), queue)
			for _, o := range pg.objects() {
				names = append(names, o.Name)
			}
		}
		names = append(names, r.Name)
	}
	return names, left
}

// deleteError is the failure of a deletion.
type deleteError struct{ error }

func (e deleteError) Unwrap() error { return e.error }

// cleanUp is discardAll for objects that only take space. A bucket that refuses to delete them
// still restores, so the pass goes on, and INFO and the log say so. Under history-max-age they may
// have values that must go, and a refusal fails the pass.
func (a *Archiver) cleanUp(ctx context.Context, names []string) error {
	err := a.discardAll(ctx, names)
	_, refused := errors.AsType[deleteError](err)
	if err != nil && (!refused || a.age.Limit > 0 || ctx.Err() != nil) {
		return err
	}
	if slices.ContainsFunc(names, func(name string) bool { return !strings.HasPrefix(name, probeName) }) {
		a.noteCleanup(err)
	}
	return nil
}

// discardAll deletes objects that no manifest names. New frames go first.
func (a *Archiver) discardAll(ctx context.Context, names []string) (refused error) {
	const mostRefusals = 8 // one protected object must not keep the others, but a store can be down
	refusals := 0
	for _, name := range names {
		// With a slow store, a log that is due again right after its upload would allow one deletion
		// at a time.
		if a.logsDue() {
			if err := a.uploadLogs(ctx); err != nil {
				return err
			}
			a.logsAt = time.Now()
		}

		// A server without permission to delete leaves a test object at each start. Ignore the error.
		if err := discard(ctx, a.o.Store, name); err != nil && !strings.HasPrefix(name, probeName) {
			refused = cmp.Or(refused, error(deleteError{err}))
			refusals++
		}
		if refusals == mostRefusals {
			break
		}
	}
	return refused
}

// discard deletes an object that no manifest names. No history goes here: shorten has taken it out
// of the manifest before, and has logged why.
func discard(ctx context.Context, store Store, name string) error {
	return removal.Quietly(removal.Unfinished, func() error { return store.Delete(ctx, name) })
}
