package history

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kevydb/kevy/log"
)

// Listing is what a directory holds.
type Listing struct {
	Dir     string         `json:"dir"`
	Clean   bool           `json:"clean"` // closed cleanly; also false while it is in use
	Shards  []ShardListing `json:"shards"`
	Sets    []SetListing   `json:"snapshots"`
	Windows []TimeWindow   `json:"windows"` // times that can be restored, over all shards
	Gaps    []TimeWindow   `json:"gaps"`    // times between and before them that can't be restored
	Held    []HeldLog      `json:"held,omitempty"`
}

// HeldLog is log that stays for somebody who has not read it yet, such as an archive.
type HeldLog struct {
	For   string       `json:"for"`
	From  []log.Cursor `json:"from"`  // of each shard
	Bytes int64        `json:"bytes"` // of the segments
}

// ShardListing is one shard's log.
type ShardListing struct {
	Shard       int                 `json:"shard"`
	Tail        log.Cursor          `json:"tail"`
	TailMS      int64               `json:"tail_ms"` // unix ms of the newest frame
	Bytes       int64               `json:"bytes"`
	Segments    []log.SegmentInfo   `json:"segments"`
	Generations []GenerationListing `json:"generations"` // oldest first
	Windows     []CursorWindow      `json:"windows"`     // cursors that can be restored
	Gaps        []CursorWindow      `json:"gaps"`        // cursors of the history on record that can't
	UncleanTail string              `json:"unclean_tail,omitempty"`
	Damage      []string            `json:"damage,omitempty"`
}

// GenerationListing is a generation and its place in the tree of generations.
type GenerationListing struct {
	log.Lineage
	CauseName string `json:"cause_name"`
	End       uint64 `json:"end"` // frames below this offset are part of the history
	Depth     int    `json:"depth"`
	Segments  int    `json:"segments"` // on disk
}

// SetListing is a snapshot set.
type SetListing struct {
	ID      string       `json:"id"`
	TimeMS  int64        `json:"time_ms"`
	Keys    uint64       `json:"keys"`
	Bytes   int64        `json:"bytes"`
	Cursors []log.Cursor `json:"cursors"`
	InUse   bool         `json:"in_use"` // the manifest names it: the next start loads it
	Err     string       `json:"error,omitempty"`
}

// CursorWindow is a range of cursors of a shard. A window includes From and To, a gap does not.
type CursorWindow struct {
	From log.Cursor `json:"from"`
	To   log.Cursor `json:"to"`
	Base string     `json:"base,omitempty"` // what it is restored from
	Why  string     `json:"why,omitempty"`  // why there is a gap
}

// TimeWindow is a range of times in unix ms. As in CursorWindow, a window includes both ends and a
// gap does not.
type TimeWindow struct {
	FromMS int64  `json:"from_ms"`
	ToMS   int64  `json:"to_ms"`
	Latest bool   `json:"latest,omitempty"` // ToMS is the time of the newest frame: later times name the same state
	Base   string `json:"base,omitempty"`
}

// DescribeWindows names the times that can be restored.
func DescribeWindows(windows []TimeWindow) string {
	var list []string
	for _, w := range windows {
		text := "the times from " + FormatMS(w.FromMS) + " to " + FormatMS(w.ToMS)
		if w.Latest {
			text = "the times since " + FormatMS(w.FromMS)
		} else if w.isMoment() {
			text = "the moment " + FormatMS(w.FromMS)
		}
		list = append(list, text)
	}
	if len(list) == 0 {
		return "no times"
	}
	return strings.Join(list, " and ")
}

// List describes what the directory holds and which points can be restored. It reads no frames.
func (h *History) List() *Listing {
	l := &Listing{Dir: h.dir.Path(), Clean: h.rec.Clean, Sets: []SetListing{}}
	for i := range h.chains {
		l.Shards = append(l.Shards, h.listShard(i))
	}

	inUse, _ := h.dir.Snapshot()
	for _, b := range h.bases {
		if b.set != nil {
			l.Sets = append(l.Sets, SetListing{
				ID: b.set.ID, TimeMS: b.timeMS, Keys: b.set.Keys(), Bytes: b.set.Bytes(), Cursors: b.cursors,
				InUse: b.set.ID == inUse,
			})
		}
	}

	// Damaged sets are listed too: they take disk space, and the next start may need one.
	for _, b := range h.bad {
		l.Sets = append(l.Sets, SetListing{ID: b.ID, InUse: b.ID == inUse, Err: b.Err.Error()})
	}
	slices.SortFunc(l.Sets, func(a, b SetListing) int { return cmp.Compare(a.ID, b.ID) })

	l.Windows, l.Gaps = h.timeWindows()
	l.Windows, l.Gaps = listed(l.Windows), listed(l.Gaps)

	// Pins explain why a log is longer than its settings allow.
	for name, from := range h.dir.Pins() {
		held := HeldLog{For: name, From: from}
		for i, c := range from {
			held.Bytes += bytesFrom(l.Shards[i].Segments, c)
		}
		l.Held = append(l.Held, held)
	}
	slices.SortFunc(l.Held, func(a, b HeldLog) int { return cmp.Compare(a.For, b.For) })
	return l
}

// listed returns list, or an empty list for nil, so that JSON shows [].
func listed[T any](list []T) []T {
	if list == nil {
		list = []T{}
	}
	return list
}

// bytesFrom returns the size of the segments from the one with the cursor c on. If no segment has
// c, it returns the size of all.
func bytesFrom(segments []log.SegmentInfo, c log.Cursor) (n int64) {
	at := slices.IndexFunc(segments, func(s log.SegmentInfo) bool {
		return s.Start.Generation == c.Generation && s.Start.Offset <= c.Offset && c.Offset <= s.End
	})
	for _, s := range segments[max(at, 0):] {
		n += s.Bytes
	}
	return n
}

// listShard describes the log of one shard.
func (h *History) listShard(i int) ShardListing {
	s := ShardListing{
		Shard: i, Tail: h.chains[i].tail(), Segments: h.dir.Log(i).SegmentList(), UncleanTail: h.uncleanTail(i),
	}
	for _, seg := range s.Segments {
		s.Bytes += seg.Bytes
		s.TailMS = max(s.TailMS, seg.LastMS)
	}
	s.Generations = h.generations(i, s.Segments)
	s.Windows, s.Gaps = h.cursorWindows(i)
	s.Windows, s.Gaps = listed(s.Windows), listed(s.Gaps)
	for _, err := range h.rec.Shards[i].Damage {
		s.Damage = append(s.Damage, err.Error())
	}
	return s
}

// generations describes all generations on record, also those that are not part of the history.
func (h *History) generations(i int, segments []log.SegmentInfo) (gs []GenerationListing) {
	depth := make(map[uint64]int)
	for _, l := range h.dir.Lineage(i) {
		g := GenerationListing{Lineage: l, CauseName: l.Cause.String()}
		if d, ok := depth[l.Parent]; ok {
			g.Depth = d + 1
		}
		depth[l.Generation] = g.Depth
		if n := h.chains[i].index(l.Generation); n >= 0 {
			g.End = h.chains[i][n].End
		}
		for _, s := range segments {
			if s.Start.Generation == l.Generation {
				g.Segments++
			}
		}
		gs = append(gs, g)
	}
	return gs
}

// reach is how far frames can be read from a base without a gap, according to the headers of the
// segments.
type reach struct {
	from, to log.Cursor
	toMS     int64 // time of the newest frame up to there
	tail     bool  // to is the end of the log
	why      error // why the frames end there, if to is not the end of the log
}

// reach finds out how far frames can be read from the base b in the shard i.
func (h *History) reach(i int, b *base) reach {
	c := b.cursors[i]
	r := reach{from: c, to: c, toMS: b.timeMS}

	// A base at the end of the log needs no segment.
	if c == h.chains[i].tail() {
		r.tail = h.lost(i) == nil
		return r
	}

	list := h.dir.Log(i).SegmentList()
	at := slices.IndexFunc(list, func(s log.SegmentInfo) bool {
		return s.Start.Generation == c.Generation && s.Start.Offset <= c.Offset && c.Offset <= s.End
	})
	if at < 0 {
		r.why = log.ErrGone
		if len(list) == 0 || h.afterLostEnd(i, c) {
			r.why = h.lost(i)
		}
		return r
	}

	// Broken says that a segment does not continue the one before. That does not matter for the
	// segment in which the base is.
	for n := at; n < len(list); n++ {
		s := &list[n]
		if n > at && s.Broken != nil {
			r.why = s.Broken
			return r
		}
		r.to, r.toMS = log.Cursor{Generation: s.Start.Generation, Offset: s.End}, max(r.toMS, s.LastMS)
	}

	r.why = h.lost(i)
	r.tail = r.why == nil
	return r
}

// cursorWindows returns the cursors of a shard's history on record that can be restored, and those
// that can't.
func (h *History) cursorWindows(i int) (windows, gaps []CursorWindow) {
	c := h.chains[i]
	// Everything before the position done, which is that of at, is in a window or a gap.
	done, at := uint64(0), log.Cursor{Generation: c[0].Generation}
	first := true
	why := "nothing that is on disk leads there"

	// The bases are in the order of their positions. Windows that touch become one.
	for _, b := range h.bases {
		r := h.reach(i, &b)
		from, err1 := c.pos(r.from)
		to, err2 := c.pos(r.to)
		if err1 != nil || err2 != nil {
			continue
		}
		if n := len(windows); n > 0 && from <= done {
			if to > done {
				windows[n-1].To, done, at = r.to, to, r.to
			}
		} else {
			if from > done || first && from > 0 {
				gaps = append(gaps, CursorWindow{From: at, To: r.from, Why: why})
			}
			windows = append(windows, CursorWindow{From: r.from, To: r.to, Base: b.name()})
			done, at = to, r.to
		}
		first = false
		if r.why != nil {
			why = r.why.Error()
		}
		if r.tail {
			break
		}
	}

	if end, _ := c.pos(c.tail()); first || end > done {
		gaps = append(gaps, CursorWindow{From: at, To: c.tail(), Why: why})
	}
	return windows, gaps
}

// timeWindows returns the times that can be restored. A window goes from the time of a base to the
// end of the shard whose frames end first.
func (h *History) timeWindows() (windows, gaps []TimeWindow) {
	last := h.chains[0][0].TimeMS
	for _, b := range h.bases {
		// Once a window reaches the end, later sets add nothing. Each would cost a look at every segment.
		if n := len(windows); n > 0 && windows[n-1].Latest {
			windows[n-1].ToMS = max(windows[n-1].ToMS, b.timeMS)
			continue
		}

		// A state needs all shards, so the first shard whose frames break off ends the window. If
		// none does, the window reaches the newest frame of any shard.
		w := TimeWindow{FromMS: b.timeMS, Latest: true, Base: b.name()}
		newest, least := b.timeMS, int64(0)
		for i := range h.chains {
			r := h.reach(i, &b)
			newest = max(newest, r.toMS)
			if !r.tail && (least == 0 || r.toMS < least) {
				least = r.toMS
			}
			w.Latest = w.Latest && r.tail
		}

		if w.ToMS = newest; !w.Latest {
			w.ToMS = max(least, b.timeMS)
		}

		// Windows that overlap become one. Otherwise the time since the last window is a gap.
		if n := len(windows); n > 0 && w.FromMS <= windows[n-1].ToMS {
			windows[n-1].ToMS, windows[n-1].Latest = max(windows[n-1].ToMS, w.ToMS), w.Latest
			continue
		}

		if from := last; w.FromMS > from {
			gaps = append(gaps, TimeWindow{FromMS: from, ToMS: w.FromMS})
		}
		windows = append(windows, w)
		last = w.ToMS
	}

	// Frames after the last window are on disk, but no base leads to them.
	if n := len(windows); n == 0 || !windows[n-1].Latest {
		end := last
		for i := range h.chains {
			if list := h.segments(i); len(list) > 0 {
				end = max(end, list[len(list)-1].LastMS)
			}
		}
		gaps = append(gaps, TimeWindow{FromMS: last, ToMS: end})
	}
	return windows, gaps
}
