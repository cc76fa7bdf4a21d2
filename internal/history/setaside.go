package history

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/engine/aside"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
)

// formersWith returns the former directories that may have a point. Only a time rules one out.
func (h *History) formersWith(p Point) []aside.Former {
	list, _ := aside.List(h.fs, h.dir.Path()) // an archive has none
	return slices.DeleteFunc(list, func(f aside.Former) bool {
		return p.kind == atTime && (p.timeMS < f.FromMS || p.timeMS > f.ToMS)
	})
}

// describeFormer says what a former directory has, and how to read it.
func describeFormer(f *aside.Former) string {
	event := map[removal.Reason]string{
		removal.Copy: "a full copy", removal.Rewind: "a rewind", removal.Flushes: "a long series of flushes",
	}[f.Reason]
	return fmt.Sprintf("%s has set the history from %s to %s aside: kevy restore --from %s reads it", event,
		FormatMS(f.FromMS), FormatMS(f.ToMS), words.ForShell(vfs.AbsPath(f.Path)))
}

// withFormers adds the former directories that may have a point to an error about that point.
func (h *History) withFormers(p Point, err error) error {
	if !errors.Is(err, ErrNoPoint) {
		return err
	}
	for _, f := range h.formersWith(p) {
		err = fmt.Errorf("%w; %s", err, describeFormer(&f))
	}
	return err
}

// noteFormers adds a note to a plan for a time at which this server had other keys than its present
// history says. After a full copy or a rewind, that history is the primary's.
func (h *History) noteFormers(p Point, pl *Plan) {
	if p.kind != atTime || h.live { // only the tools show notes
		return
	}
	for _, f := range h.formersWith(p) {
		if f.Reason != removal.Flushes {
			note := "this server may have had other keys at that time: " + describeFormer(&f)
			pl.Notes, pl.leftOut = append(pl.Notes, note), append(pl.leftOut, note)
		}
	}
}

// checkNoCopySince returns an error if a full copy has replaced the keys since a time. The log has
// no frame for that change, so an undo would report that nothing has happened.
func (h *History) checkNoCopySince(p Point) error {
	for _, f := range slices.Backward(h.formersWith(Point{})) {
		if f.Reason == removal.Copy && (p.kind == empty || (p.kind == atTime && p.timeMS < f.ToMS)) {
			return noPointf("the changes before %s are not in this log: %s", FormatMS(f.ToMS), describeFormer(&f))
		}
	}
	return nil
}

// WithState is With for a function that reads only the state at one point. It also finds a time
// before a long series of flushes, which is in a former directory.
func (r *Reach) WithState(ctx context.Context, p Point, f func(*History) error) error {
	lacking := r.With(ctx, f)
	if !errors.Is(lacking, ErrNoPoint) || p.kind != atTime {
		return lacking
	}
	for _, former := range slices.Backward(r.Engine.Formers()) {
		if former.Reason != removal.Flushes { // this one and the older ones may be of another history
			break
		}
		if p.timeMS < former.FromMS || p.timeMS >= former.ToMS {
			continue
		}
		h, err := Open(Source{FS: r.Engine.FS(), Dir: former.Path})
		if err != nil {
			return fmt.Errorf("%w; %w", lacking, err)
		}
		err = f(h.Within(ctx))
		h.Close()
		if !errors.Is(err, ErrNoPoint) {
			return err
		}
	}
	return lacking
}
