package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// checkEvery is the longest time between two comparisons of the manifest with a listing.
const checkEvery = time.Hour

// inventory is the result of the last comparison of the manifest with a listing.
type inventory struct {
	lost     map[string]bool // objects that are missing, or have a wrong size
	listed   listing
	atMS     int64  // unix ms; 0 makes the next pass check
	set      string // the directory's newest requested snapshot set at that time
	unmended bool   // mend has not dealt with this result yet
}

// listing has the entries of a listing by their names.
type listing map[string]Entry

func (l listing) add(e Entry) { l[e.Name] = e }

func (v *inventory) isLost(o object) bool { return v.lost[o.Name] }

func (v *inventory) hurts(objects []object) bool { return slices.ContainsFunc(objects, v.isLost) }

// restores reports whether the newest state of a history needs no lost object, and no page.
func (v *inventory) restores(h *history) bool {
	for _, set := range slices.Backward(h.Sets) {
		if !v.hurts(set.Files) {
			rest := h.from(&set)
			rest.Sets = nil
			return h.hasLogAfter(&set) && !v.hurts(rest.objects())
		}
	}
	return h.fromFirstFrame() && !v.hurts((&history{Shards: h.Shards}).objects())
}

// checkIfDue compares the head with a listing: after a start, a failure or a requested snapshot,
// and once in checkEvery.
func (a *Archiver) checkIfDue(ctx context.Context) error {
	set, _ := a.dir.Snapshot()
	if a.src.RequestedSets != nil {
		set = slices.Max(append(a.src.RequestedSets(), ""))
	}
	now := a.src.Now()
	awaitsMend := a.verdict.state == StateFailing // a replica sees only in a listing that its primary has mended
	if age := now - a.checked.atMS; set == a.checked.set && !awaitsMend && age >= 0 && age < checkEvery.Milliseconds() {
		return nil
	}

	listed := make(listing)
	if err := listUnpaged(ctx, a.o.Store, a.man, listed.add); err != nil {
		return err
	}

	// This server can neither use nor mend the objects of other stores. judge looks at an empty one.
	var objects []object
	for i := range a.man.Histories {
		if h := &a.man.Histories[i]; h.HashSeed == a.dir.HashSeed() || h.empty() {
			objects = append(objects, h.objects()...)
		}
	}
	lost, err := a.findLost(ctx, objects, listed)
	if err == nil {
		a.checked = inventory{lost: lost, listed: listed, atMS: now, set: set, unmended: true}
		a.read.atMS = 0
		maps.DeleteFunc(a.tried, func(name string, _ error) bool { return listed[name] == Entry{} })
	}
	return err
}

// findLost returns the names of the objects that are missing or cut.
func (a *Archiver) findLost(ctx context.Context, objects []object, listed listing) (map[string]bool, error) {
	lost := make(map[string]bool)
	for _, o := range objects {
		if listed[o.Name].Size == o.Size || lost[o.Name] || isGuide(o) {
			continue
		}

		// The listings of some stores lag behind their writes.
		whole, err := hasSize(ctx, a.o.Store, o)
		if err != nil {
			return nil, err
		}
		if !whole {
			lost[o.Name] = true
		}
	}
	return lost, nil
}

// hasSize reports whether an object exists with its size. It reads only the last byte.
func hasSize(ctx context.Context, s Store, o object) (bool, error) {
	var n int64
	r, err := s.Get(ctx, o.Name, o.Size-1, 2)
	if err == nil {
		n, err = io.Copy(io.Discard, r)
		err = errors.Join(err, r.Close())
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrCorrupt) { // an encrypted object that is cut
		return isClosed(err), nil
	}
	return n == 1, err
}

// mend sends the lost objects of a.own again, as far as the directory still has their bytes. They
// keep their names, so the histories that share them are mended too.
func (a *Archiver) mend(ctx context.Context) error {
	if !a.checked.unmended || !a.checked.hurts(a.own.objects()) {
		return nil
	}
	if err := a.mendPart(ctx, a.own); err != nil {
		return err
	}
	a.checked.unmended = false
	return nil
}

// mendPart is mend for some sets and segments of a.own.
func (a *Archiver) mendPart(ctx context.Context, h *history) error {
	for i := range h.Shards {
		s := shardUpload{a: a, id: h.ID, shard: i, log: a.dir.Log(i), part: &h.Shards[i]}
		for _, info := range s.log.SegmentList() {
			if g := s.part.starting(info.Start); g != nil && a.checked.hurts(g.objects()) {
				if err := s.mend(ctx, g, &info); err != nil {
					return err
				}
			}
		}
	}
	for _, set := range h.Sets {
		if err := a.mendSet(ctx, &set); err != nil {
			return err
		}
	}

	if lost := a.lostObjects(h); lost != nil {
		a.o.Logger.Error("the archive has lost objects that this server no longer has; kevy verify names the damage",
			"archive", a.o.Store.String(), "objects", len(lost), "first", lost[0])
	}
	return nil
}

// lostObjects returns the names of a history's lost objects.
func (a *Archiver) lostObjects(h *history) (names []string) {
	for _, o := range h.objects() {
		if a.checked.isLost(o) {
			names = append(names, o.Name)
		}
	}
	return names
}

// mend sends the lost objects of a segment again. What can't be read here stays lost.
func (s *shardUpload) mend(ctx context.Context, g *segment, info *log.SegmentInfo) error {
	unlessUnreadable := func(err error) error {
		if errors.Is(err, ErrCorrupt) || errors.Is(err, log.ErrGone) {
			return nil
		}
		return err
	}
	w, err := s.open(g, info)
	if err != nil {
		return unlessUnreadable(err)
	}
	defer w.Close()

	if file, _ := w.Sealed(); file != nil && g.Sealed != nil {
		to, err := s.placeOf(ctx, g, w)
		if err == nil {
			file, _, err = w.Moved(to)
		}
		if err != nil {
			return unlessUnreadable(err)
		}
		return s.a.resend(ctx, *g.Sealed, file)
	}

	if w.head, err = s.headFor(ctx, g, w); err != nil {
		return unlessUnreadable(err)
	}
	for _, p := range g.Parts {
		if err := s.a.resend(ctx, p.object, io.NewSectionReader(w, p.From, p.Size)); err != nil {
			return err
		}
	}
	return nil
}

// mendSet sends the lost files of a snapshot set again, if the directory still has the set.
func (a *Archiver) mendSet(ctx context.Context, set *setPart) error {
	for i, o := range set.Files {
		f, err := a.src.FS.Open(path.Join(snapshot.Dir(a.dir.Path(), set.ID), setFile(i, len(set.Cursors))))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := errors.Join(a.resend(ctx, o, f), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// resend writes an object again, if it is lost and src has exactly its bytes.
func (a *Archiver) resend(ctx context.Context, o object, src io.ReaderAt) error {
	if !a.checked.isLost(o) {
		return nil
	}
	if n, crc, err := sum(io.NewSectionReader(src, 0, o.Size)); err != nil || n != o.Size || crc != o.CRC {
		return nil // the object stays lost
	}
	if err := a.keepingUp(ctx, func(ctx context.Context) error { return a.send(ctx, o, src) }); err != nil {
		return err
	}
	delete(a.checked.lost, o.Name)
	a.noteWritten(o)
	a.o.Logger.Warn("an object of the archive was missing or cut, and was sent again. Does a lifecycle rule delete "+
		"objects?", "archive", a.o.Store.String(), "object", o.Name)
	return nil
}

// settleLosses deals with the objects that mend could not send again. It runs after the directory's
// snapshot sets were sent, because these usually lead past the loss.
func (a *Archiver) settleLosses(ctx context.Context) error {
	if !a.checked.hurts(a.own.objects()) {
		return nil
	}

	// A promoted replica has the frames of a lost object in other segments. It begins a new history
	// with its own files, and the old history keeps its earlier states.
	if !a.checked.restores(a.own) {
		a.broken[a.own.ID] = a.own.BeganMS
		return fmt.Errorf("%w: history %d has lost objects", errMoved, a.own.ID)
	}

	// Retention drops the log before a set, so the manifest must name only sets that can be loaded.
	h := a.own.clone()
	h.Sets = nil
	span := removal.Span{What: "archived snapshot"}
	var gone []object
	for _, set := range a.own.Sets {
		if a.checked.hurts(set.Files) {
			gone = append(gone, set.Files...)
			span.Add(removal.Span{FromMS: set.TimeMS, ToMS: set.TimeMS, Bytes: size(set.Files)})
		} else {
			h.Sets = append(h.Sets, set)
		}
	}
	if gone == nil {
		return nil
	}
	return a.gate.Remove(removal.Damage, span, func() error { return a.publish(ctx, h, gone) })
}

// isBroken reports whether settleLosses has given up a history.
func (a *Archiver) isBroken(h *history) bool {
	began, found := a.broken[h.ID]
	return found && began == h.BeganMS
}
