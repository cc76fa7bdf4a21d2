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
func (r *Reach) With(ctx context.Context, need Need, f func(*History) error) error {
	err := r.WithDirectory(ctx, f)
	if !errors.Is(err, ErrNoPoint) {
		return err
	}
	return r.WithArchive(ctx, err, need, f)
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

// WithArchive calls f with the store's history in the archive, as Read does. If that history lacks
// a point and begins with a restore, WithArchive goes on with the history that was restored from.
//
// lacking says why the data directory won't do. An error about the archive wraps lacking. Without
// an archive, the error is lacking itself.
func (r *Reach) WithArchive(ctx context.Context, lacking error, need Need, f func(*History) error) error {
	src, done, err := r.findArchive(ctx, lacking)
	for err == nil {
		var h *History
		if h, err = r.open(ctx, src, lacking, need, f); err == nil {
			h.Close()
		}
		done()
		switch {
		case errors.Is(err, errSuperseded):
			return fmt.Errorf("%w; %w", lacking, err)
		case !errors.Is(err, ErrNoPoint) || errors.Is(err, ErrOtherStore) || errors.As(err, new(openError)):
			return err
		case src.Origin == nil:
			return explainLack(&src, lacking, err)
		}

		origin, closeOrigin, failed := src.Origin()
		if failed != nil {
			return unreadable(err, failed)
		}
		if closeOrigin == nil {
			return explainLack(&src, lacking, err)
		}
		src, done = origin, closeOrigin
		err = nil
	}
	return err
}

// explainLack returns the error for a point that neither the directory nor the archive has.
func explainLack(archive *Source, inDirectory, inArchive error) error {
	switch {
	case archive.Shared:
		// The tools read the current history, so they may show a point that this server refuses.
		return fmt.Errorf("%w; the archive's current history belongs to another store: check archive-url", inArchive)
	case errors.Is(inDirectory, errSetAside), errors.As(inDirectory, new(*GapError)):
		return inDirectory
	}
	return inArchive
}

// OpenArchive is WithArchive without the history that was restored from. The history with which f
// has succeeded stays open until done is called.
func (r *Reach) OpenArchive(
	ctx context.Context, lacking error, need Need, f func(*History) error,
) (done func(), err error) {
	src, release, err := r.findArchive(ctx, lacking)
	if err != nil {
		return nil, err
	}
	h, err := r.open(ctx, src, lacking, need, f)
	if err != nil {
		release()
		return nil, err
	}
	return func() {
		h.Close()
		release()
	}, nil
}

func (r *Reach) findArchive(ctx context.Context, lacking error) (src Source, done func(), err error) {
	if r.Archive == nil || errors.Is(lacking, errReplaced) {
		return src, nil, lacking
	}
	if src, done, err = r.Archive(ctx, r.Engine.Seed()); err != nil {
		return src, nil, unreadable(lacking, err)
	}
	if done == nil {
		return src, nil, lacking
	}
	return src, done, nil
}

// open is OpenFor for a history in the store's archive.
func (r *Reach) open(
	ctx context.Context, src Source, lacking error, need Need, f func(*History) error,
) (*History, error) {
	h, err := OpenFor(src, need, func(h *History) error {
		// The values of another store must never be shown as earlier values of this one, or be restored.
		if h.Seed() != r.Engine.Seed() {
			return ErrOtherStore
		}
		h.ctx, h.quick = ctx, h.blockingDamage() == ""
		return f(h)
	})
	switch {
	case errors.Is(err, ErrOtherStore):
		return nil, fmt.Errorf("%w; %w", lacking, err)
	case errors.As(err, new(openError)):
		return nil, unreadable(lacking, err)
	}
	return h, err
}

func unreadable(lacking, err error) error {
	return fmt.Errorf("%w; the archive can't be read either: %w", lacking, err)
}
