package archive

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"
)

// unnamedObject is an object that no manifest names.
type unnamedObject struct {
	name string
	size int64
	from origin
}

// listUnpaged lists the objects whose names are in the span of no page. Their number does not grow
// with the archive's age. m may be nil.
func listUnpaged(ctx context.Context, s Store, m *manifest, each func(Entry)) error {
	if m == nil || m.pages() == nil {
		return s.List(ctx, "", each)
	}
	const last = "~" // after all names of an archive
	skipped := []nameRange{{groupFolder, groupFolder + last}, {last, last}}
	for _, r := range m.pages() {
		skipped = append(skipped, r.Span.names()...)
	}
	slices.SortFunc(skipped, func(a, b nameRange) int { return strings.Compare(a.from, b.from) })

	next := ""
	for _, r := range skipped {
		if next < r.from {
			if err := s.ListRange(ctx, next, r.from, each); err != nil {
				return err
			}
		}
		next = max(next, r.to)
	}
	return nil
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
	err := listUnpaged(ctx, a.o.Store, m, func(e Entry) {
		if plain, from, ok := splitName(e.Name); ok && !known[e.Name] {
			a.orphans[plain] = unnamedObject{e.Name, e.Size, from}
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

// isStale reports whether an object may be deleted if no manifest needs it. The age comes from the
// time in the name. Names that don't look like an archive's are never deleted, because the place
// may hold other files.
func (a *Archiver) isStale(name string) bool {
	whole := strings.TrimSuffix(name, putSuffix)
	if id, err := strconv.Atoi(strings.TrimPrefix(whole, completePrefix)); err == nil && whole == completeName(id) {
		return a.man.at(id) == nil
	}
	_, from, ok := splitName(strings.Replace(whole, probeName+".", manifestName+".", 1))
	return ok && whole != manifestName && a.src.Now()-from.ms >= a.stale().Milliseconds()
}

// sweep deletes what interrupted writers have left, a few times within Options.Stale. This includes
// objects that no manifest names, incomplete files, test objects of probe and unfinished uploads.
// Younger ones stay, because another server may be about to publish them. checkPages does the same
// within the spans of pages.
func (a *Archiver) sweep(ctx context.Context) error {
	if now := time.Now(); now.Before(a.sweptAt.Add(a.stale() / 4)) {
		return nil
	}

	known := a.man.names()
	var old []string
	err := listUnpaged(ctx, a.o.Store, a.man, func(e Entry) {
		if !known[e.Name] && a.isStale(e.Name) {
			old = append(old, e.Name)
		}
	})
	if err == nil {
		err = a.cleanUp(ctx, old)
	}
	if err != nil {
		return err
	}

	n, err := a.o.Store.Abandoned(ctx, time.Now().Add(-a.stale()), func(name string) bool {
		_, _, ok := splitName(name)
		return ok || strings.HasPrefix(name, probeName+".")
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
