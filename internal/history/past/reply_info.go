package past

import (
	"math"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// replyInfo appends the reply of PAST.INFO.
func (p *Past) replyInfo(w *resp.Writer, info *Info, starts Starts, withWriters bool) {
	w.Map(7 + bit(info.Writes != nil) + 2*bit(withWriters))
	w.BulkString("time")
	w.Int(info.NowMS)
	w.BulkString("started")
	w.Int(starts.Newest.UnixMilli())
	w.BulkString("earlier-starts")
	w.Array(len(starts.Earlier))
	for _, t := range starts.Earlier {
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
		w.BulkString(e.Kind)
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
		w.Int(int64(p.Engine.Databases()))
		replyWriters(w, info.Writes)
	}
	replyEventDatabases(w, info.Events)
}

// replyEventDatabases replies the databases that each event concerns. They are a field of their
// own, because an event is an array of a fixed length.
func replyEventDatabases(w *resp.Writer, events []history.Event) {
	w.BulkString("event-databases")
	w.Array(len(events))
	for _, e := range events {
		w.Array(len(e.Databases))
		for _, db := range e.Databases {
			w.Int(int64(db))
		}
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
