package history

import (
	"cmp"
	"errors"
	"io"

	"github.com/kevydb/kevy/internal/engine/summary"
	"github.com/kevydb/kevy/log"
)

const (
	// readWhole is the most frames that Writes reads one by one.
	readWhole = 50_000
	// samples is in how many places, at least, Writes looks at longer parts of the log. sampleRun is
	// the number of frames that it reads there.
	samples   = 128
	sampleRun = 32
	// spreadSpans is the most spans of time over which Writes spreads frames that it has not read.
	spreadSpans = 3
)

// Writes says how many frames the log has in each span of time, by their causes.
type Writes struct {
	FromMS, ToMS int64
	// Counts has the spans in order. All have the same length.
	Counts [][]float64
	// Sampled reports that the counts are estimates. They come from samples of the log.
	Sampled bool
	// Writers has the counts of each writer, if they were asked for. The busiest writer is first.
	Writers []*Writer

	query   WritesQuery
	writers map[writerID]*Writer
}

// WritesQuery says which frames Writes counts, and how.
type WritesQuery struct {
	FromMS, ToMS int64
	Spans        int
	// Exact reads every frame, however long the log is.
	Exact bool
	// Writers reports whether the caller may know who wrote a frame. nil counts no writers.
	Writers func(*log.Frame) bool
	// AllWriters says that Writers is true for every frame.
	AllWriters bool
}

// Writes counts the frames between two times in spans of equal length. Of a long log it reads only
// summaries and samples.
//
// REQUIRES: q.FromMS < q.ToMS and q.Spans > 0.
func (h *History) Writes(q WritesQuery) (*Writes, error) {
	w := &Writes{FromMS: q.FromMS, ToMS: q.ToMS, Counts: make([][]float64, q.Spans)}
	w.query, w.writers = q, map[writerID]*Writer{}
	for i := range w.Counts {
		w.Counts[i] = make([]float64, log.FrameCauses)
	}

	// Find the frames of that time.
	parts, total := make([][]part, h.Shards()), uint64(0)
	for i := range parts {
		var err error
		if parts[i], err = h.partsBetween(i, q.FromMS, q.ToMS); err != nil {
			return nil, err
		}
		for _, p := range parts[i] {
			total += p.to.Offset - p.from.Offset
		}
	}

	w.Sampled = total > readWhole && !q.Exact
	for i := range parts {
		for _, p := range parts[i] {
			if err := h.count(w, i, p, total/samples); err != nil && !errors.Is(err, log.ErrGone) {
				return nil, err
			}
		}
	}
	w.rankWriters()
	return w, nil
}

// count adds the frames of p, a part of a segment, to w. If w is sampled, it leaves at most gap
// frames in a row unread.
func (h *History) count(w *Writes, shard int, p part, gap uint64) error {
	if !w.Sampled {
		return h.run(shard, p.from, p.to, func(f *log.Frame) bool {
			w.add(f.TimeMS, f.TimeMS, w.originOf(f), 1)
			return true
		})
	}
	if w.query.Writers == nil || w.query.AllWriters {
		for _, x := range summary.Decode(h.dir.Log(shard).Summary(p.segment), p.segment) {
			if len(x.Rows) == 0 || x.From.Less(p.from) || p.to.Less(x.To) || x.TickMS() > spreadSpans*w.spanMS() {
				continue
			}
			if err := h.estimate(w, shard, part{from: p.from, to: x.From}, gap); err != nil {
				return err
			}
			w.addSlice(&x)
			p.from = x.To
		}
	}
	return h.estimate(w, shard, p, gap)
}

// addSlice counts the frames of a slice of a summary.
func (w *Writes) addSlice(x *summary.Slice) {
	for i := range x.Rows {
		r := &x.Rows[i]
		o := origin{cause: r.Cause}
		if w.query.Writers != nil {
			o = w.originIn(r)
		}
		for t := range x.Ticks(r) {
			w.add(t.FirstMS, t.LastMS, o, float64(t.Weight*r.Frames)/float64(r.Weight))
		}
	}
}

func (w *Writes) spanMS() int64 { return (w.ToMS - w.FromMS) / int64(len(w.Counts)) }

// estimate is count by samples.
func (h *History) estimate(w *Writes, shard int, p part, gap uint64) error {
	if p.from == p.to {
		return nil
	}
	endMS, ok := h.timeBefore(shard, p.to)
	if !ok {
		return log.ErrGone
	}
	s := sampler{h: h, w: w, shard: shard, gap: gap}
	_, err := s.sample(p.from, p.to, endMS)
	return err
}

// sampler estimates the frames of one segment. Times never decrease within a segment, so unread
// frames lie between the times of the samples around them.
type sampler struct {
	h     *History
	w     *Writes
	shard int
	gap   uint64
}

// sample counts the first frames between two cursors, and estimates the others, which are not later
// than endMS. It returns the time of the first frame.
func (s *sampler) sample(from, to log.Cursor, endMS int64) (firstMS int64, err error) {
	rest := log.Cursor{Generation: from.Generation, Offset: min(from.Offset+sampleRun, to.Offset)}
	var mix []origin
	var lastMS int64
	err = s.h.run(s.shard, from, rest, func(f *log.Frame) bool {
		if s.w.span(f.TimeMS)-s.w.span(lastMS) >= spreadSpans {
			mix = mix[:0] // the frames before a pause say nothing about those after it
		}
		firstMS, lastMS = cmp.Or(firstMS, f.TimeMS), f.TimeMS
		mix = append(mix, s.w.originOf(f))
		s.w.add(lastMS, lastMS, mix[len(mix)-1], 1)
		return true
	})

	// Take a sample in the middle of the unread frames while they are too many, or cover too long a
	// time. So a pause in the writes is found, and stays empty.
	unread := to.Offset - rest.Offset
	for err == nil && unread > 0 && (unread > s.gap || s.w.span(endMS)-s.w.span(lastMS) >= spreadSpans) {
		unread /= 2
		middle := log.Cursor{Generation: rest.Generation, Offset: rest.Offset + unread}
		endMS, err = s.sample(middle, to, endMS)
		to = middle
	}
	if err != nil {
		return 0, err
	}

	// Assume that the unread frames have the sample's mix of causes and writers.
	for _, o := range mix {
		s.w.add(lastMS, endMS, o, float64(unread)/float64(len(mix)))
	}
	return firstMS, nil
}

// run calls f with the frames between two cursors of a generation, until f returns false.
func (h *History) run(shard int, from, to log.Cursor, f func(*log.Frame) bool) error {
	r, err := h.dir.Log(shard).NewReader(from, log.ReaderOptions{Limit: log.LimitEnd, End: to})
	if err != nil {
		return err
	}
	defer r.Close()
	for n := uint64(0); ; n++ {
		if err := h.stopped(n); err != nil {
			return err
		}
		fr, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil || !f(fr) {
			return err
		}
	}
}

// add counts frames that are spread evenly over the time from fromMS to toMS.
func (w *Writes) add(fromMS, toMS int64, o origin, frames float64) {
	if int(o.cause) >= log.FrameCauses {
		return
	}
	first, last := w.span(fromMS), w.span(max(fromMS, toMS))
	for i := first; i <= last; i++ {
		share := frames / float64(last-first+1)
		w.Counts[i][o.cause] += share
		if o.writer != nil {
			o.writer.Counts[i] += share
			o.writer.Total += share
		}
	}
}

// span returns the index of the span that has a time.
func (w *Writes) span(ms int64) int {
	i := int(float64(ms-w.FromMS) / float64(w.ToMS-w.FromMS+1) * float64(len(w.Counts)))
	return min(max(i, 0), len(w.Counts)-1)
}
