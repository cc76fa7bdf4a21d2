package history

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"github.com/kevydb/kevy/internal/engine/summary"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

const (
	// countedWriters bounds the memory of Writes when each connection has a name of its own. Later
	// writers are only in the counts by cause.
	countedWriters = 2000
	// listedWriters is the most writers that Writes returns.
	listedWriters = 100
	// listedHosts is the most hosts of one writer.
	listedHosts = 4
)

// Writer is a user with a client name, or a cause without an author, such as expiry.
type Writer struct {
	writerID
	FirstMS, LastMS int64        // the times of the oldest and the newest frame that was read
	Databases       []int        // of the frames that were read and concern one database, in order
	Hosts           []netip.Addr // the first few of those frames
	Total           float64      // number of frames
	Counts          []float64    // the same for each span of time
}

type writerID struct {
	Cause        log.FrameCause // the frames of a client's scripts count as the client's
	User, Client string         // as in log.Frame.Author
}

// origin says where a frame is counted. writer may be nil.
type origin struct {
	cause  log.FrameCause
	writer *Writer
}

// originOf returns where a frame is counted, and notes its time and database for its writer.
func (w *Writes) originOf(f *log.Frame) origin {
	if w.query.Writers == nil || !w.query.Writers(f) {
		return origin{cause: f.Cause}
	}
	r := summary.Row{Cause: f.Cause, Op: f.Op, DB: f.DB, FirstMS: f.TimeMS, LastMS: f.TimeMS}
	r.User, r.Client = f.Author()
	r.IP = f.Address().Addr()
	return w.originIn(&r)
}

// originIn is originOf for the frames of a row, whose writer the caller may know.
func (w *Writes) originIn(r *summary.Row) origin {
	id := writerID{r.Cause, r.User, r.Client}
	if r.Cause == log.ByScript {
		id.Cause = log.ByClient
	}

	by := w.writers[id]
	if by == nil {
		if len(w.writers) == countedWriters {
			return origin{cause: r.Cause}
		}
		by = &Writer{writerID: id, FirstMS: r.FirstMS, Counts: make([]float64, len(w.Counts))}
		w.writers[id] = by
	}
	by.FirstMS, by.LastMS = min(by.FirstMS, r.FirstMS), max(by.LastMS, r.LastMS)
	if host := r.IP; host.IsValid() && len(by.Hosts) < listedHosts && !slices.Contains(by.Hosts, host) {
		by.Hosts = append(by.Hosts, host)
	}
	inOne := r.Op != effect.FlushAll && r.Op != effect.SwapDB && r.Op != effect.Function
	if at, found := slices.BinarySearch(by.Databases, int(r.DB)); inOne && !found {
		by.Databases = slices.Insert(by.Databases, at, int(r.DB))
	}
	return origin{r.Cause, by}
}

// rankWriters lists the busiest writers.
func (w *Writes) rankWriters() {
	list := slices.SortedFunc(maps.Values(w.writers), func(a, b *Writer) int {
		return cmp.Or(cmp.Compare(b.Total, a.Total), cmp.Compare(a.Client, b.Client), cmp.Compare(a.User, b.User),
			cmp.Compare(a.Cause, b.Cause))
	})
	w.Writers = list[:min(len(list), listedWriters)]
}

// MaySee reports whether the viewer may read a value that a frame has written. It uses the memory
// of e.
func (v *Viewer) MaySee(f *log.Frame, e *effect.Effect) bool {
	if v.SeesAll() {
		return true
	}
	return f.Effect(e) == nil && v.restrict(e, true)
}
