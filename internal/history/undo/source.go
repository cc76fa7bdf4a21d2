package undo

import (
	"errors"
	"fmt"
	"io"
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
	archived, err := r.OpenArchive(r.ctx, lacking)
	if err != nil {
		return err
	}
	r.closers = append(r.closers, archived.Close)

	// An undo replays every frame up to now. So unlike a restore it can't use the archive of a
	// directory that was restored, or replaced by a copy.
	ends, continued := live.Continues(archived.History)
	if !continued {
		return fmt.Errorf("%w; the archive is of no use, because the data directory does not continue it", lacking)
	}
	r.release()
	return prepare(&source{live, archived.History, ends})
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

// newest finds the newest group before the cursors that a pattern matches.
func (s *source) newest(p history.Pattern, ends []log.Cursor) (before history.Resolved, after []log.Cursor, err error) {
	_, err = either(s, func(h *history.History) (_ struct{}, err error) {
		before, after, err = h.Until(ends).Newest(p)
		return struct{}{}, err
	})
	return before, after, err
}

// reader reads the frames of a shard, first from the archive if they are there.
type reader struct {
	archived, live *log.Reader // each is nil if it has nothing (more) to read
}

// newReader returns a reader at a cursor. o sets its limit. REQUIRES: o.Follow is set.
func (s *source) newReader(shard int, from log.Cursor, o log.ReaderOptions) (r *reader, err error) {
	r = new(reader)
	if s.archived != nil && from.Less(s.ends[shard]) {
		end := s.ends[shard]
		enough := o.Limit == log.LimitEnd && !end.Less(o.End)
		if enough {
			end = o.End
		}
		r.archived, err = s.archived.NewReader(shard, from, log.ReaderOptions{Limit: log.LimitEnd, End: end, Follow: true})
		if err != nil || enough {
			return r, err
		}
		from = end
	}
	if r.live, err = s.live.NewReader(shard, from, o); err != nil {
		r.Close()
	}
	return r, err
}

// Next is log.Reader.Next.
func (r *reader) Next() (*log.Frame, error) {
	if r.archived != nil {
		if f, err := r.archived.Next(); !errors.Is(err, io.EOF) {
			return f, err
		}
		r.archived.Close()
		r.archived = nil
	}
	if r.live == nil {
		return nil, io.EOF
	}
	return r.live.Next()
}

// Close is log.Reader.Close.
func (r *reader) Close() {
	for _, one := range []*log.Reader{r.archived, r.live} {
		if one != nil {
			one.Close()
		}
	}
}
