package archive

import (
	"errors"
	"io"
	"slices"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// activity is what the last writer of a history has recorded about its store. Older versions of
// kevy drop it when they write the manifest. It is never changed in place.
type activity struct {
	WriteMS    int64 `json:"write_ms,omitempty"` // unix ms of the newest write of a client
	Keys       int   `json:"keys"`
	IntervalMS int64 `json:"interval_ms"` // between the writer's passes
	// Promotion is the generation of shard 0 that began with the newest promotion outside a replica
	// group. The lineage can't tell: in a group, each restart has the cause "promotion" too.
	Promotion uint64 `json:"promotion,omitempty"`
	InCluster bool   `json:"in_cluster,omitempty"`
	Cluster   string `json:"cluster,omitempty"` // its id; "" until the group has joined
}

// activity returns the history's activity. Without a record, it returns what may be true at worst.
func (h *history) activity() activity {
	if h.Activity != nil {
		return *h.Activity
	}
	assumed := activity{Promotion: h.newestPromotion(), InCluster: h.Markers}
	if !h.empty() {
		assumed.WriteMS = h.CutMS
	}
	if n := len(h.Sets); n > 0 {
		assumed.Keys = int(h.Sets[n-1].Keys)
	}
	return assumed
}

// newestPromotion returns the newest generation of shard 0 with the cause "promotion", or 0.
func (h *history) newestPromotion() uint64 {
	return max(newest(h.Shards[0].Lineage, log.CausePromotion), newest(h.Choices, log.CausePromotion))
}

// activityAfter returns the activity of h, which is a.own with new frames.
func (a *Archiver) activityAfter(h *history) *activity {
	next := a.own.activity()
	next.IntervalMS, next.InCluster = a.interval().Milliseconds(), a.folder != nil
	if a.src.Describe != nil {
		next.Keys, next.Cluster = a.src.Describe()
	}
	if a.isSolePrimary() {
		next.Promotion = h.newestPromotion()
	}
	for i := range h.Shards {
		next.WriteMS = max(next.WriteMS, lastWriteMS(a.dir.Log(i), a.own.Shards[i].End, h.Shards[i].End))
	}
	return &next
}

// lastWriteMS returns the time of the newest write of a client between two cursors, or 0. That is
// usually the last frame, so lastWriteMS reads back from the end, in steps of growing length.
func lastWriteMS(l *log.Log, from, to log.Cursor) int64 {
	for _, info := range slices.Backward(l.SegmentList()) {
		first, end := info.Start, endOf(&info)
		if first.Less(from) {
			first = from
		}
		if to.Less(end) {
			end = to
		}

		for step := uint64(16); first.Less(end); step *= 8 {
			start := end
			start.Offset -= min(step, end.Offset-first.Offset)
			ms, err := readLastWrite(l, start, end)
			if err != nil {
				return info.LastMS // a frame that can't be read may be a client's
			}
			if ms != 0 {
				return ms
			}
			end = start
		}
	}
	return 0
}

// readLastWrite is lastWriteMS within one segment. It reads all frames.
func readLastWrite(l *log.Log, from, to log.Cursor) (ms int64, err error) {
	r, err := l.NewReader(from, log.ReaderOptions{Limit: log.LimitEnd, End: to, Once: true})
	if err != nil {
		return 0, err
	}
	defer r.Close()
	for {
		f, err := r.Next()
		if errors.Is(err, io.EOF) {
			return ms, nil
		}
		if err != nil {
			return 0, err
		}

		// A server that boots without clients logs these too.
		automatic := f.Cause == log.ByExpiry || f.Cause == log.ByEviction || f.Cause == log.ByMove || f.Op == effect.Marker
		if !automatic {
			ms = f.TimeMS
		}
	}
}
