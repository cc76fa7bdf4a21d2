package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
)

// An object is closed if it is whole and still can't be read: it was encrypted for another key, or
// is in a cold storage class. A person can open it again, so it is never mended or given up.

// closedError is the error for a closed object. It matches ErrCorrupt, so that readers go on
// without the object wherever they would go on without a damaged one.
type closedError struct{ cause error }

func (e closedError) Error() string   { return e.cause.Error() }
func (e closedError) Unwrap() []error { return []error{e.cause, ErrCorrupt} }

func isClosed(err error) bool {
	_, closed := errors.AsType[closedError](err)
	return closed
}

var errCold error = closedError{errors.New("the bucket has moved it to a storage class that can't be read, such " +
	"as Glacier: remove the lifecycle rule, and move the objects back")}

// whyClosed returns the cause if an object of the head is known to be closed, or else nil.
func (a *Archiver) whyClosed(o object) error {
	switch {
	case isGuide(o):
		return nil
	case a.checked.listed[o.Name].Cold:
		return fmt.Errorf("object %s: %w", o.Name, errCold)
	}
	return a.tried[o.Name]
}

// firstClosed returns why one of some objects is closed, or nil.
func (a *Archiver) firstClosed(objects []object) error {
	for _, o := range objects {
		if err := a.whyClosed(o); err != nil {
			return err
		}
	}
	return nil
}

// noteOlderClosed returns how many objects of the head are closed that only older states need. It
// warns when they have become more.
func (a *Archiver) noteOlderClosed(h *history) int {
	older := slices.DeleteFunc(h.objects(), func(o object) bool { return a.whyClosed(o) == nil })
	if len(older) > 0 {
		newest := (&manifest{Histories: []history{*h.newest()}}).names()
		older = slices.DeleteFunc(older, func(o object) bool { return newest[o.Name] })
	}
	if len(older) > a.warnedOf {
		a.warnOfClosed(len(older), a.firstClosed(older))
	}
	a.warnedOf = len(older)
	return len(older)
}

func (a *Archiver) warnOfClosed(objects int, cause error) {
	a.o.Logger.Warn("some older states of the archive can't be restored, because objects can't be read; uploads go on",
		"archive", a.o.Store.String(), "objects", objects, "error", cause)
}

// noteWritten saves checkKeys the request for an object that this archiver has encrypted.
func (a *Archiver) noteWritten(o object) {
	if encryptionOf(a.o.Store) != nil {
		a.tried[o.Name] = nil
	}
}

// untried returns the objects in the head of a history on which the key has not been tried.
func (a *Archiver) untried(h *history) []object {
	if h == nil || encryptionOf(a.o.Store) == nil {
		return nil
	}
	return slices.DeleteFunc(h.objects(), func(o object) bool {
		_, tried := a.tried[o.Name]
		return tried || isGuide(o) || a.checked.isLost(o) || a.checked.listed[o.Name].Cold
	})
}

// checkKeys tries the key on each object in the head that another process has written. A sample
// would not do: that process may have had another key file for a single upload. A failure shows in
// the status, and stops no upload.
func (a *Archiver) checkKeys(ctx context.Context, h *history) error {
	objects := a.untried(h)
	if len(objects) == 0 || a.stopping {
		return nil
	}

	// Only the writer has a log to upload meanwhile.
	var results map[string]error
	var failed error
	e, overlap := encryptionOf(a.o.Store), a.mayOverlap()
	try := func(ctx context.Context) error {
		results, failed = e.tryKey(ctx, objects, overlap)
		return ctx.Err()
	}
	var err error
	if a.own == nil {
		err = try(ctx)
	} else {
		err = a.keepingUp(ctx, try)
	}
	if err != nil {
		return err
	}

	for name, err := range results {
		if err != nil && !isClosed(err) {
			a.checked.lost[name], a.checked.unmended = true, true
			delete(results, name)
		}
	}
	maps.Copy(a.tried, results)
	if failed != nil {
		a.noteRead(failed)
	}
	a.noteManifest()
	return nil
}

// tryKey reads the headers of some objects. The result for an object is nil, or says that it is
// closed, missing or damaged. Any other failure ends the work, and is returned with the results so
// far.
func (s *encryptedStore) tryKey(ctx context.Context, objects []object, overlap bool) (map[string]error, error) {
	atOnce := 1
	if overlap {
		atOnce = parallelUploads
	}
	type result struct {
		name string
		err  error
	}

	results, done := make(map[string]error), make(chan result)
	var failed error
	for some := range slices.Chunk(objects, atOnce) {
		for _, o := range some {
			go func() { done <- result{o.Name, s.opens(ctx, o.Name)} }()
		}
		for range some {
			if r := <-done; r.err == nil || errors.Is(r.err, ErrCorrupt) || errors.Is(r.err, fs.ErrNotExist) {
				results[r.name] = r.err
			} else {
				failed = r.err
			}
		}
		if failed != nil {
			break
		}
	}
	return results, failed
}
