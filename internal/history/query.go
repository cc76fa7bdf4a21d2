package history

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/kevydb/kevy/internal/engine/summary"
	"github.com/kevydb/kevy/log"
)

// Query says which frames of the log a question needs. Scan may give it other frames too, and
// always gives it those that name no key, such as flushes. The zero value needs all frames.
type Query struct {
	// Wants reports whether the frames of a row of a summary are needed, with their whole groups.
	Wants func(*summary.Slice, *summary.Row) bool
	// Skipped gets each row whose frames were left out, after the other frames of its slice. So each
	// change is either read or in such a row. It may be nil.
	Skipped func(*summary.Slice, *summary.Row)
	// WholeSlices needs all frames of a slice that has a wanted row.
	WholeSlices bool

	// Prefixes and Keys are those of log.ReaderOptions. Groups are then not whole, and Skipped
	// misses changes. The fields Group, Txn and Mask are valid only in the first frame of a group.
	Prefixes [][]byte
	Keys     [][]byte
	// UndoGroups keeps these fields valid in the frames of undos and restores.
	UndoGroups bool

	Meter *Meter // counts the frames that are read or left out; may be nil
}

// WantsNoRow is Query.Wants for a question about flushes and swaps.
func WantsNoRow(*summary.Slice, *summary.Row) bool { return false }

type noSkipping struct{}

// WithoutSkipping returns a context in which scans read all frames. Tests compare with that.
func WithoutSkipping(ctx context.Context) context.Context {
	return context.WithValue(ctx, noSkipping{}, true)
}

// ErrStop ends a Scan without an error, if visit returns it.
var ErrStop = errors.New("history: the scan has found enough")

// Scan calls visit with the frames of a shard between two cursors that a query needs, in order. n
// is the number of frames between from and the frame, including those that were left out. total is
// that number for the cursor to.
//
// A segment without a summary is read, and a running store gets the summary that way.
func (h *History) Scan(
	shard int, from, to log.Cursor, q *Query, visit func(f *log.Frame, n uint64) error,
) (total uint64, err error) {
	if !from.Less(to) {
		return 0, nil
	}

	// This reader only keeps retention from removing what is still to be read.
	pin, err := h.reader(shard, from, to, nil)
	if err != nil {
		return 0, err
	}
	defer pin.Close()
	parts, err := h.parts(shard, from, to)
	if err != nil {
		return 0, err
	}
	return h.scanParts(shard, parts, q, visit)
}

// scanParts is Scan for parts of segments.
func (h *History) scanParts(
	shard int, parts []part, q *Query, visit func(f *log.Frame, n uint64) error,
) (total uint64, err error) {
	if h.ctx != nil && h.ctx.Value(noSkipping{}) != nil {
		q = &Query{}
	}
	for _, p := range parts {
		s := scanner{Query: q, h: h, log: h.dir.Log(shard), part: p, read: p.from}
		s.visit = func(f *log.Frame) error { return visit(f, total+f.Cursor.Offset-p.from.Offset) }
		if err = s.run(); err != nil {
			break
		}
		total += p.to.Offset - p.from.Offset
		q.Meter.add(p.to.Offset - p.from.Offset)
	}
	if errors.Is(err, ErrStop) {
		return total, nil
	}
	return total, err
}

// scanner is a Scan of one part of a segment. Neighbouring slices that are needed share one reader.
type scanner struct {
	*Query
	part
	h     *History
	log   *log.Log
	visit func(*log.Frame) error

	read   log.Cursor // the frames before this cursor were read or left out
	groups bool       // the frames from there on need log.ReaderOptions.Groups
}

func (s *scanner) run() error {
	if err := s.h.stopped(0); err != nil {
		return err
	}
	if s.Wants == nil && len(s.Prefixes) == 0 {
		return s.readUpTo(s.to)
	}

	encoded, covered := s.log.Summary(s.segment), s.segment
	all := summary.Decode(encoded, s.segment)
	for i := range all {
		if err := s.slice(&all[i]); err != nil {
			return err
		}
		covered = all[i].To
	}
	if !covered.Less(s.to) {
		return s.readUpTo(s.to)
	}

	// The rest has no summary. It gets one if all its frames are read anyway.
	if len(s.Prefixes) > 0 || !s.h.live || covered.Less(s.from) {
		s.groups = true
		return s.readUpTo(s.to)
	}
	if err := s.readUpTo(covered); err != nil {
		return err
	}
	if all == nil {
		encoded = nil
	}
	return s.summarize(summary.NewBuilder(encoded))
}

// summarize reads the rest of the part, and stores its summary.
func (s *scanner) summarize(b *summary.Builder) error {
	err := s.frames(s.to, log.ReaderOptions{Once: true}, func(f *log.Frame) error {
		b.Add(f)
		return s.visit(f)
	})
	if err == nil && s.endsSegment {
		s.log.SetSummary(s.segment, b.Finish())
	} else {
		s.log.SetSummary(s.segment, b.Ended())
	}
	return err
}

// slice leaves out what is not needed of a slice. A slice that is needed as a whole stays unread,
// for the next readUpTo.
func (s *scanner) slice(x *summary.Slice) error {
	if !s.from.Less(x.To) || !x.From.Less(s.to) {
		return nil
	}
	var wanted, others []*summary.Row
	for i := range x.Rows {
		if r := &x.Rows[i]; r.MayHave(s.Prefixes) && (s.Wants == nil || s.Wants(x, r)) {
			wanted = append(wanted, r)
			s.groups = s.groups || r.Cause == log.ByRestore
		} else {
			others = append(others, r)
		}
	}

	// The rows of a slice that reaches beyond the part count other frames too.
	s.groups = s.groups || len(x.Rows) == 0
	if len(others) == 0 || x.From.Less(s.from) || s.to.Less(x.To) || (len(wanted) > 0 && !s.canPick(x, wanted)) {
		return nil
	}

	if err := s.readUpTo(x.From); err != nil {
		return err
	}
	if err := s.pick(x, wanted); err != nil {
		return err
	}
	for i := 0; i < len(others) && s.Skipped != nil; i++ {
		s.Skipped(x, others[i])
	}
	return nil
}

// canPick reports whether the frames of some rows can be found by their prefixes, and whether that
// is quicker than reading the slice.
func (s *scanner) canPick(x *summary.Slice, rows []*summary.Row) bool {
	var frames uint64
	for _, r := range rows {
		if r.Has(summary.Grouped) || r.Scope != summary.Fine || r.Prefix == "" {
			return false
		}
		frames += uint64(r.Frames)
	}
	few := len(rows) <= mostPrefixes && 4*frames <= x.To.Offset-x.From.Offset
	return few && len(s.Prefixes) == 0 && !s.WholeSlices
}

// pick reads exactly the frames of some rows of a slice, and passes the slice.
func (s *scanner) pick(x *summary.Slice, rows []*summary.Row) error {
	if len(rows) == 0 {
		s.read = x.To
		return nil
	}
	var o log.ReaderOptions
	for _, r := range rows {
		o.Prefixes = append(o.Prefixes, []byte(r.Prefix))
	}
	return s.frames(x.To, o, func(f *log.Frame) error {
		if !f.Single || !f.Wanted(o.Prefixes) {
			return nil
		}
		kind := summary.KindOf(f)
		if !slices.ContainsFunc(rows, func(r *summary.Row) bool { return r.Kind == kind }) {
			return nil
		}
		return s.visit(f)
	})
}

// readUpTo reads the frames that are unread before a cursor.
func (s *scanner) readUpTo(to log.Cursor) error {
	o := log.ReaderOptions{Prefixes: s.Prefixes, Keys: s.Keys, Groups: s.groups && s.UndoGroups}
	s.groups = false
	return s.frames(to, o, s.visit)
}

// frames calls visit with the frames from s.read up to a cursor, and moves s.read there.
func (s *scanner) frames(to log.Cursor, o log.ReaderOptions, visit func(*log.Frame) error) error {
	if !s.read.Less(to) {
		return nil
	}
	o.Limit, o.End = log.LimitEnd, to
	r, err := s.log.NewReader(s.read, o)
	if err != nil {
		return err
	}
	defer r.Close()
	s.read = to

	for n := uint64(1); ; n++ {
		f, err := r.Next()
		if errors.Is(err, io.EOF) {
			if at := r.Cursor(); at.Less(to) {
				return fmt.Errorf("%w: the log ends at %s, before %s", log.ErrCorrupt, at, to)
			}
			return nil
		}
		if err == nil {
			err = visit(f)
		}
		if err == nil {
			err = s.h.stopped(n)
		}
		if err != nil {
			return err
		}
	}
}

// mostPrefixes is the number of prefixes up to which a reader that compares keys with each one
// pays.
const mostPrefixes = 32
