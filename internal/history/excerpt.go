package history

import (
	"errors"
	"math"

	"github.com/kevydb/kevy/log"
)

// Need says which part of an archive a question reads, so that its cost does not depend on the
// archive's age. The zero value is the whole history.
type Need struct {
	// The states from FromMS to ToMS are needed. A ToMS of 0 stands for the newest state.
	FromMS, ToMS int64
	// From and To take the place of the times, if they have a cursor for each shard.
	From, To []log.Cursor
	// Back lets the excerpt begin so many snapshot sets earlier.
	Back int
	// Salvage accepts an excerpt with gaps.
	Salvage bool
}

// NeedSince returns the need for a point and all later changes. The search for a command begins
// with the newest changes.
func NeedSince(p Point) Need {
	switch {
	case p.fromLog || p.kind == empty:
		return Need{}
	case p.kind == atTime:
		return Need{FromMS: p.timeMS}
	case p.timeMS != 0: // a set of that very millisecond may already have the command
		return Need{FromMS: p.timeMS - 1}
	}
	return Need{FromMS: math.MaxInt64, From: p.cursors, Salvage: p.kind == beforeDamage}
}

// NeedState returns the need for the state at a point.
func NeedState(p Point) Need {
	if p.kind == empty {
		return NeedSince(Latest())
	}
	n := NeedSince(p)
	if p.kind == atTime {
		n.ToMS = max(p.timeMS, 1)
	}
	n.To = p.cursors
	return n
}

// Read calls f with the history of a source. Of an archive it opens only an excerpt. If f finds no
// point there, Read calls f again with longer and longer ones.
func Read(src Source, need Need, f func(*History) error) error {
	h, err := OpenFor(src, need, f)
	if err == nil {
		h.Close()
	}
	return err
}

// OpenFor is Read, but returns the history with which f has succeeded. The caller closes it.
func OpenFor(src Source, need Need, f func(*History) error) (*History, error) {
	for ; ; need.Back = 4*need.Back + 1 {
		h, err := openExcerpt(src, need)
		if err != nil {
			return nil, openError{err}
		}
		if err = f(h); err == nil {
			return h, nil
		}
		h.Close()
		if !h.partial || !errors.Is(err, ErrNoPoint) {
			return nil, err
		}
	}
}

// openError is an error of OpenFor itself, and not one of its function.
type openError struct{ error }

func (e openError) Unwrap() error { return e.error }

func openExcerpt(src Source, need Need) (h *History, err error) {
	if src.Excerpt == nil {
		return Open(src)
	}
	var partial bool
	if src.FS, partial, err = src.Excerpt(need); err != nil {
		return nil, err
	}
	if h, err = Open(src); err == nil {
		h.partial, h.bounded = partial, need.ToMS != 0 || need.To != nil
	}
	return h, err
}

// IsPartial reports whether Read would try again with more of the history.
func (h *History) IsPartial() bool { return h.partial }

// wholeWindows widens the windows of an excerpt by the parts of the archive that were not opened.
func (h *History) wholeWindows(windows []TimeWindow) {
	if len(windows) == 0 {
		return
	}
	if first := &windows[0]; h.partial && h.fromMS < first.FromMS {
		first.FromMS, first.Base = h.fromMS, ""
	}
	if last := &windows[len(windows)-1]; h.bounded && last.Latest {
		last.ToMS = max(last.ToMS, h.cutMS)
	}
}
