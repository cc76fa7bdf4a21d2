package undo

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
)

// source is the history that an undo reads: that of the data directory, and that of the archive if
// the directory does not go back far enough. The directory continues where the archive ends.
type source struct {
	live     *history.History
	archived *history.History // nil if it is not needed
	ends     []log.Cursor     // of archived
}

// withArchive calls prepare with a source that has the archive too. lacking is the error without
// it, which stands if there is no archive of this store.
func (r *run) withArchive(live *history.History, lacking error, prepare func(*source) error) error {
	done, err := r.OpenArchive(r.ctx, lacking, r.need(), func(archived *history.History) error {
		ends, continued := live.Continues(archived)
		if !continued {
			return errNotContinued
		}
		r.release()
		err := prepare(&source{live, archived, ends})
		if err != nil {
			r.release() // the archive is about to be closed
		}
		return err
	})
	if errors.Is(err, errNotContinued) {
		return fmt.Errorf("%w; %w", lacking, err)
	}
	if err == nil {
		r.closers = append(r.closers, done)
	}
	return err
}

// An undo replays every frame up to now. So unlike a restore it can't use the archive of a
// directory that kevy restore has made, or that was replaced by a copy.
var errNotContinued = errors.New("the archive is of no use, because the data directory does not continue it")

// need returns the part of the archive that the undo tries first.
func (r *run) need() history.Need {
	if m := r.Engine.Marker(); m != nil && len(m.Arrivals) > 0 { // the markers of moves can be anywhere
		return history.Need{}
	}
	if r.req.Since != nil {
		return history.NeedSince(*r.req.Since)
	}
	return history.NeedSince(r.req.Until)
}

// isPartial reports whether ErrNoPoint leads to another attempt with more of the archive.
func (s *source) isPartial() bool {
	return s.archived != nil && s.archived.IsPartial()
}

// closeArchive closes what withArchive has opened. REQUIRES: the replays are released.
func (r *run) closeArchive() {
	for _, closer := range slices.Backward(r.closers) {
		closer()
	}
	r.closers = nil
}

// either calls f with the directory's history, and with the archive's if that lacks a point.
func either[T any](s *source, f func(*history.History) (T, error)) (T, error) {
	result, err := f(s.live)
	if s.archived != nil && errors.Is(err, history.ErrNoPoint) {
		return f(s.archived)
	}
	return result, err
}

// resolve finds an end of a span of changes.
func (s *source) resolve(p history.Point) (history.Resolved, error) {
	return either(s, func(h *history.History) (history.Resolved, error) { return h.ResolveSince(p) })
}

// resolveStart finds the start of a span of changes.
func (s *source) resolveStart(p history.Point) (history.Resolved, error) {
	return either(s, func(h *history.History) (history.Resolved, error) { return h.ResolveStart(p) })
}

// newest finds the newest group before the cursors that a pattern matches.
func (s *source) newest(p history.Pattern, ends []log.Cursor) (before history.Resolved, after []log.Cursor, err error) {
	_, err = either(s, func(h *history.History) (_ struct{}, err error) {
		before, after, err = h.Until(ends).Newest(p)
		return struct{}{}, err
	})
	return before, after, err
}

// scan is history.Scan, first in the archive if the frames are there.
func (s *source) scan(
	shard int, from, to log.Cursor, q *history.Query, visit func(f *log.Frame, n uint64) error,
) (total uint64, err error) {
	if s.archived != nil && from.Less(s.ends[shard]) {
		end := earlier(to, s.ends[shard])
		if total, err = s.archived.Scan(shard, from, end, q, visit); err != nil {
			return 0, err
		}
		from = end
	}
	more, err := s.live.Scan(shard, from, to, q, func(f *log.Frame, n uint64) error { return visit(f, total+n) })
	return total + more, err
}

func earlier(a, b log.Cursor) log.Cursor {
	if b.Less(a) {
		return b
	}
	return a
}
