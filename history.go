package kevy

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/loan"
)

// History is a data directory or an archive, opened for reading its states and changes. It shows
// what was there when it was opened. All methods are safe for concurrent use.
type History struct {
	h    *history.History
	done func() // removes what was fetched from an archive

	mu     sync.Mutex
	users  int // calls that read h
	closed bool
}

// OpenHistory opens a data directory or an archive, by its path or its URL. It changes nothing
// there and takes no lock, so a server or a Store may be using the place. If these remove old
// history that a call needs, the call fails.
//
// ctx ends all downloads from an archive, also those of later calls. Archives need an import, which
// keeps the S3 client out of other programs:
//
//	import _ "github.com/kevydb/kevy/kevyarchive"
func OpenHistory(ctx context.Context, place string) (*History, error) {
	open := loan.OpenPlace
	if open == nil {
		open = openDirectory
	}
	src, done, err := open(ctx, place)
	if err != nil {
		return nil, failed("opening a history", err)
	}
	h, err := history.Open(src)
	if err != nil {
		done()
		return nil, failed("opening a history", err)
	}
	return &History{h: h, done: done}, nil
}

// openDirectory is loan.OpenPlace for a program without package kevyarchive.
func openDirectory(_ context.Context, place string) (src history.Source, done func(), err error) {
	if _, err := os.Stat(filepath.Join(place, "ARCHIVE")); err == nil || strings.Contains(place, "://") {
		return src, nil, errors.New(`an archive needs: import _ "github.com/kevydb/kevy/kevyarchive"`)
	}
	return history.Source{Dir: filepath.ToSlash(place)}, func() {}, nil
}

// Close closes the files, as soon as the running calls have ended. Each State stays open.
func (h *History) Close() error {
	if h.enter() != nil {
		return nil // closed already
	}
	defer h.leave()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	return nil
}

// enter returns ErrClosed, or keeps the files open until leave.
func (h *History) enter() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed || h.h == nil {
		return ErrClosed
	}
	h.users++
	return nil
}

func (h *History) leave() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.users--; h.users == 0 && h.closed {
		h.h.Close()
		h.done()
	}
}

// named is Point.named. It refuses a time after the end of an archive, whose last state may be much
// older than the state that was asked for.
func (h *History) named(p Point) (history.Point, error) {
	point, err := p.named()
	if ms, isTime := point.Time(); isTime && h.h != nil {
		if endMS, ends := h.h.EndsBefore(ms); ends {
			err = fmt.Errorf("kevy: %w: the archive ends at %s; the zero Point is its last state", ErrNoPoint,
				history.FormatMS(endMS))
		}
	}
	return point, err
}

// At builds the state at a point in memory. The caller closes it. At fails with ErrNoPoint for a
// state that the history does not have, and with ErrDamaged.
func (h *History) At(ctx context.Context, p Point) (*State, error) {
	point, err := h.named(p)
	if err = errors.Join(err, ctx.Err()); err != nil {
		return nil, err
	}
	if err := h.enter(); err != nil {
		return nil, err
	}
	defer h.leave()
	built, err := h.h.Within(ctx).Build(point, nil, nil)
	if err != nil {
		return nil, failed(fmt.Sprintf("building the state %q", point), err)
	}
	ms := h.h.TimeOf(point, built, nil, time.Now().UnixMilli())
	return newState(past.State{Built: built, Point: point, TimeMS: ms}), nil
}

// Changes iterates over the changes that lead from the state at one point to the state at another,
// in all databases. Each element has the changes of one command, transaction or script. Run in this
// order, they have the same result on any Redis or kevy, unless that expires keys by a later clock.
//
// Point{Text: "empty"} is the very beginning, and the zero Point is the end. An error ends the
// sequence and is yielded last: that of ctx, or one that At would return.
func (h *History) Changes(ctx context.Context, from, to Point) iter.Seq2[[]Change, error] {
	return func(yield func([]Change, error) bool) {
		first, errFrom := h.named(from)
		last, errTo := h.named(to)
		err := errors.Join(errFrom, errTo)
		if err == nil {
			err = h.enter()
		}
		if err != nil {
			yield(nil, err)
			return
		}
		defer h.leave()
		if err := h.h.Replay(ctx, first, last, func(group []Change) bool { return yield(group, nil) }); err != nil {
			yield(nil, failed("reading changes", err))
		}
	}
}
