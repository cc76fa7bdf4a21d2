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
	place loan.Place
	dir   *history.History // nil for an archive, of which each call opens what it needs

	mu     sync.Mutex
	users  int // calls that read the place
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
	h := new(History)
	var err error
	if h.place, err = open(ctx, place); err == nil && h.place.At == nil {
		h.dir, err = history.Open(h.place.Source)
	}
	if err != nil {
		return nil, failed("opening a history", err)
	}
	return h, nil
}

// openDirectory is loan.OpenPlace for a program without package kevyarchive.
func openDirectory(_ context.Context, place string) (loan.Place, error) {
	if _, err := os.Stat(filepath.Join(place, "ARCHIVE")); err == nil || strings.Contains(place, "://") {
		return loan.Place{}, errors.New(`an archive needs: import _ "github.com/kevydb/kevy/kevyarchive"`)
	}
	return loan.Place{Dir: filepath.ToSlash(place), Close: func() {}}, nil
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
	if h.closed || h.place.Close == nil {
		return ErrClosed
	}
	h.users++
	return nil
}

func (h *History) leave() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.users--; h.users == 0 && h.closed {
		if h.dir != nil {
			h.dir.Close()
		}
		h.place.Close()
	}
}

// read calls f with a history in which it can look for some points.
func (h *History) read(
	ctx context.Context, points []history.Point, need history.Need, f func(*history.History) error,
) error {
	if h.dir != nil {
		return f(h.dir)
	}
	newest := h.place.Source
	for _, p := range points {
		src, done, err := h.place.At(ctx, p)
		if err != nil {
			return err
		}
		defer done()
		if src.CutMS > newest.CutMS {
			newest = src
		}
	}
	return history.Read(newest, need, f)
}

// At builds the state at a point in memory. The caller closes it. At fails with ErrNoPoint for a
// state that the history does not have, and with ErrDamaged.
//
// An archive is read as kevy restore reads it. At waits up to two archive intervals for a recent
// time, and refuses a point that two histories dispute.
func (h *History) At(ctx context.Context, p Point) (*State, error) {
	point, err := p.named()
	if err = errors.Join(err, ctx.Err()); err != nil {
		return nil, err
	}
	if err := h.enter(); err != nil {
		return nil, err
	}
	defer h.leave()
	then := past.State{Point: point}
	err = h.read(ctx, []history.Point{point}, history.NeedState(point), func(part *history.History) (err error) {
		if then.Built, err = part.Within(ctx).Build(point, nil, nil); err == nil {
			then.TimeMS = part.TimeOf(point, then.Built, nil, time.Now().UnixMilli())
		}
		return err
	})
	if err != nil {
		return nil, failed(fmt.Sprintf("building the state %q", point), err)
	}
	return newState(then), nil
}

// Changes iterates over the changes that lead from the state at one point to the state at another,
// in all databases. Each element has the changes of one command, transaction or script. Run in this
// order, they have the same result on any Redis or kevy, unless that expires keys by a later clock.
//
// Point{Text: "empty"} is the very beginning, and the zero Point is the end. An error ends the
// sequence and is yielded last: that of ctx, or one that At would return.
func (h *History) Changes(ctx context.Context, from, to Point) iter.Seq2[[]Change, error] {
	return func(yield func([]Change, error) bool) {
		first, errFrom := from.named()
		last, errTo := to.named()
		err := errors.Join(errFrom, errTo)
		if err == nil {
			err = h.enter()
		}
		if err != nil {
			yield(nil, err)
			return
		}
		defer h.leave()
		err = h.read(ctx, []history.Point{first, last}, history.NeedSince(first), func(part *history.History) error {
			return part.Replay(ctx, first, last, func(group []Change) bool { return yield(group, nil) })
		})
		if err != nil {
			yield(nil, failed("reading changes", err))
		}
	}
}
