package log

import (
	"cmp"

	"github.com/kevydb/kevy/internal/vfs/removal"
)

// publishShorter publishes a manifest whose logs begin with later segments. This step takes the
// history away. The files of the older segments are only leftovers afterwards.
//
// REQUIRES: d.mu.
func (d *Dir) publishShorter(m *manifest) error {
	span := removal.Span{What: "log"}
	for i, l := range d.logs {
		segs := l.segments()
		for n, s := range segs[:len(segs)-1] {
			if s.number < d.man.Shards[i].FirstLive || s.number >= m.Shards[i].FirstLive {
				continue
			}
			fromMS := cmp.Or(s.firstMS.Load(), s.createdMS) // opening a sealed file would hold up a flush
			span.Add(removal.Span{FromMS: fromMS, ToMS: segs[n+1].lastTimeMS, Bytes: s.diskBytes()})
		}
	}
	return d.o.Gate.Remove(d.o.DropReason(), span, func() error { return d.publish(m) })
}

// spanFrom describes the segments from a number on, for their removal.
func (l *Log) spanFrom(number uint64) (span removal.Span) {
	for _, s := range l.SegmentList() {
		if s.Number >= number {
			span.Add(removal.Span{FromMS: s.FirstMS, ToMS: s.LastMS, Bytes: s.Bytes})
		}
	}
	return span
}
