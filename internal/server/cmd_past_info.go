package server

import (
	"cmp"
	"context"
	"math"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
)

// maxTimeSpans is the most spans of time in which PAST.INFO counts writes.
const maxTimeSpans = 1000

// pastInfoCommand is PAST.INFO [from to [COUNT n] [WRITERS] [EXACT]].
func pastInfoCommand(s *session, args [][]byte) {
	o, bad := parsePast(args[min(3, len(args)):], "COUNT", "WRITERS", "EXACT")
	if len(args) == 2 {
		bad = syntaxAt(args[1], "two times or none")
	}
	if bad != "" {
		s.w.Error(cmp.Or(s.unquotedPoint(args, 1), s.unquotedPoint(args, 2), bad))
		return
	}
	q := history.WritesQuery{Spans: min(max(o.count, 1), maxTimeSpans), Exact: o.exact}
	if o.writers {
		q.Writers = s.mayKnowWriter()
	}
	from, to := "", ""
	if len(args) > 2 {
		from, to = string(args[1]), string(args[2])
	}
	s.askPast(func(ctx context.Context, w *resp.Writer) error {
		info, err := s.srv.past().Info(ctx, from, to, q)
		if err != nil {
			return err
		}
		s.srv.replyPastInfo(w, info, o.writers)
		return nil
	})
}

// mayKnowWriter returns a func that reports whether the session's user may know who wrote a frame.
// That takes the permission to read what the frame has written. The func is for one goroutine.
func (s *session) mayKnowWriter() func(*log.Frame) bool {
	viewer, usable := s.viewer(history.AllDatabases), s.usableDBs()
	var e effect.Effect
	return func(f *log.Frame) bool {
		return (usable == nil || usable(int(f.DB))) && viewer.MaySee(f, &e)
	}
}

// replyPastInfo appends the reply of PAST.INFO.
func (srv *Server) replyPastInfo(w *resp.Writer, info *past.Info, withWriters bool) {
	w.Map(6 + bit(info.Writes != nil) + 2*bit(withWriters))
	w.BulkString("time")
	w.Int(info.NowMS)
	w.BulkString("started")
	w.Int(srv.stats.Start.UnixMilli())
	w.BulkString("earlier-starts")
	w.Array(len(srv.opt.EarlierStarts))
	for _, t := range srv.opt.EarlierStarts {
		w.Int(t.UnixMilli())
	}

	// The console draws its timeline from the rest. Items are arrays with fixed positions, and all
	// times are unix milliseconds.
	w.BulkString("windows")
	w.Array(len(info.Windows))
	for _, x := range info.Windows {
		w.Array(2)
		w.Int(x.FromMS)
		w.Int(x.ToMS)
	}
	w.BulkString("events")
	w.Array(len(info.Events))
	for _, e := range info.Events {
		w.Array(2 + 2*bit(withWriters))
		w.Int(e.TimeMS)
		w.BulkString(e.Cause.String())
		if withWriters {
			w.BulkString(e.User)
			w.BulkString(e.Client)
		}
	}
	w.BulkString("snapshots")
	w.Array(len(info.Snapshots))
	for i := range info.Snapshots {
		set := &info.Snapshots[i]
		w.Array(4)
		w.BulkString(set.ID)
		w.Int(set.TimeMS)
		w.Uint(set.Keys)
		w.Int(set.Bytes)
	}
	if info.Writes != nil {
		replyWrites(w, info.Writes)
	}
	if withWriters {
		w.BulkString("databases")
		w.Int(int64(srv.eng.Databases()))
		replyWriters(w, info.Writes)
	}
}

// replyWriters replies who has written how much. x may be nil.
func replyWriters(w *resp.Writer, x *history.Writes) {
	var list []*history.Writer
	if x != nil {
		list = x.Writers
	}
	w.BulkString("writers")
	w.Array(len(list))
	for _, by := range list {
		w.Map(8)
		w.BulkString("cause")
		w.BulkString(by.Cause.String())
		w.BulkString("user")
		w.BulkString(by.User)
		w.BulkString("client")
		w.BulkString(by.Client)
		w.BulkString("first")
		w.Int(by.FirstMS)
		w.BulkString("last")
		w.Int(by.LastMS)
		w.BulkString("total")
		w.Int(int64(math.Round(by.Total)))
		w.BulkString("databases")
		w.Array(len(by.Databases))
		for _, db := range by.Databases {
			w.Int(int64(db))
		}
		w.BulkString("counts")
		replyCounts(w, by.Counts)
	}
}

// replyCounts replies numbers of frames, which may be estimates.
func replyCounts(w *resp.Writer, counts []float64) {
	w.Array(len(counts))
	for _, n := range counts {
		w.Int(int64(math.Ceil(n)))
	}
}

// replyWrites replies how many writes there were in each span of time.
func replyWrites(w *resp.Writer, x *history.Writes) {
	w.BulkString("writes")
	w.Map(5)
	w.BulkString("from")
	w.Int(x.FromMS)
	w.BulkString("to")
	w.Int(x.ToMS)
	w.BulkString("sampled")
	w.Int(int64(bit(x.Sampled)))
	w.BulkString("causes")
	w.Array(log.FrameCauses)
	for c := range log.FrameCauses {
		w.BulkString(log.FrameCause(c).String())
	}
	w.BulkString("counts")
	w.Array(len(x.Counts))
	for _, span := range x.Counts {
		replyCounts(w, span)
	}
}
