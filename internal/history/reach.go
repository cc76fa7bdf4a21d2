package history

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/log"
)

// ErrOtherStore says that an archive has only the history of another store. A server gets such an
// archive when it is given the archive-url of another server by mistake.
var ErrOtherStore = errors.New("the archive belongs to another store: check archive-url")

// errSuperseded is the error for a time between the end of a history and a restore from it.
var errSuperseded = errors.New("the store was restored from an earlier history")

// Reach is the history of a running store: its data directory, and before that its archive. It is
// safe for concurrent use.
//
// The hash seed tells whether a history is that of the store. Replicas and restored directories
// keep the seed, and every new store draws its own.
type Reach struct {
	Engine *engine.Engine
	// Archive opens the history in the store's archive that has the seed, or another one if none has
	// the seed. done closes it. Archive may be nil, and returns a nil func if there is no archive.
	Archive func(ctx context.Context, seed uint64) (src Source, done func(), err error)
}

// With calls f with the history in the data directory. If that history lacks a point that f wants,
// With calls f again with the history in the archive.
func (r *Reach) With(ctx context.Context, f func(*History) error) error {
	err := r.WithDirectory(ctx, f)
	if !errors.Is(err, ErrNoPoint) {
		return err
	}
	return r.WithArchive(ctx, err, f)
}

// directoryTries is how often WithDirectory begins before it gives up.
const directoryTries = 4

// WithDirectory calls f with the history in the data directory. It calls f again if files have
// vanished meanwhile: retention drops them, and a replica may replace its whole log.
func (r *Reach) WithDirectory(ctx context.Context, f func(*History) error) (err error) {
	for range directoryTries {
		var h *History
		if h, err = Live(ctx, r.Engine); err != nil {
			return err
		}
		err = f(h)
		if !errors.Is(err, log.ErrGone) && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, log.ErrClosed) {
			break
		}
	}
	return err
}

// WithArchive calls f with the store's history in the archive. If that history lacks a point and
// begins with a restore, WithArchive calls f again with the history that was restored from.
//
// lacking is as for OpenArchive.
func (r *Reach) WithArchive(ctx context.Context, lacking error, f func(*History) error) error {
	a, err := r.OpenArchive(ctx, lacking)
	for err == nil {
		err = f(a.History)
		a.Close()
		switch {
		case errors.Is(err, errSuperseded):
			return fmt.Errorf("%w; %w", lacking, err)
		case !errors.Is(err, ErrNoPoint):
			return err
		case a.src.Origin != nil:
			a, err = r.open(ctx, err, a.src.Origin)
		case a.src.Shared:
			// The tools read the current history, so they may show a point that this server refuses.
			return fmt.Errorf("%w; the archive's current history belongs to another store: check archive-url", err)
		case errors.Is(lacking, errSetAside), errors.As(lacking, new(*GapError)):
			return lacking
		default:
			return err
		}
	}
	return err
}

// Archived is an open history in a store's archive.
type Archived struct {
	*History
	src  Source
	done func()
}

// Close closes the history, and removes what was fetched.
func (a *Archived) Close() {
	a.History.Close()
	a.done()
}

// OpenArchive opens the store's history in the archive.
//
// lacking says why the data directory won't do. Each error of OpenArchive wraps lacking. Without an
// archive, the error is lacking itself.
func (r *Reach) OpenArchive(ctx context.Context, lacking error) (*Archived, error) {
	if r.Archive == nil || errors.Is(lacking, errReplaced) {
		return nil, lacking
	}
	return r.open(ctx, lacking, func() (Source, func(), error) { return r.Archive(ctx, r.Engine.Seed()) })
}

// open is OpenArchive for the history that find returns.
func (r *Reach) open(ctx context.Context, lacking error, find func() (Source, func(), error)) (*Archived, error) {
	unreadable := func(err error) error { return fmt.Errorf("%w; the archive can't be read either: %w", lacking, err) }
	src, done, err := find()
	if err != nil {
		return nil, unreadable(err)
	}
	if done == nil {
		return nil, lacking
	}
	h, err := Open(src)
	if err != nil {
		done()
		return nil, unreadable(err)
	}
	h.ctx = ctx
	a := &Archived{h, src, done}

	// The values of another store must never be shown as earlier values of this one, or be restored.
	if h.Seed() != r.Engine.Seed() {
		a.Close()
		return nil, fmt.Errorf("%w; %w", lacking, ErrOtherStore)
	}
	return a, nil
}
