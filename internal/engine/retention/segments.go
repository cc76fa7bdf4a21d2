package retention

import (
	"cmp"
	"math"
	"slices"

	"github.com/kevydb/kevy/log"
)

// Segments has the segments of each shard.
type Segments [][]log.SegmentInfo

// SegmentsOf lists the segments of a directory.
func SegmentsOf(dir *log.Dir) (lists Segments) {
	for i := range dir.Shards() {
		lists = append(lists, dir.Log(i).SegmentList())
	}
	return lists
}

// firstFrameMS returns the time of a segment's first frame, or the greatest time if it has none.
func firstFrameMS(s *log.SegmentInfo) int64 {
	if s.RawBytes <= log.HeaderBytes {
		return math.MaxInt64
	}
	return cmp.Or(s.FirstMS, s.CreatedMS) // a damaged segment has no FirstMS
}

// OldestFrom returns the time of the oldest frame in the segments that a set at the cursors needs.
// With nil cursors, all segments count.
func (lists Segments) OldestFrom(at []log.Cursor) int64 {
	ms := int64(math.MaxInt64)
	for shard, list := range lists {
		for i := range slices.Backward(list) {
			ms = min(ms, firstFrameMS(&list[i]))
			if at != nil && !at[shard].Less(list[i].Start) {
				break
			}
		}
	}
	return ms
}

// After returns for each shard the cursor after its last segment with a frame from before a time.
func (lists Segments) After(ms int64) (at []log.Cursor) {
	for _, list := range lists {
		c := list[0].Start
		for i := range list {
			switch s := &list[i]; {
			case firstFrameMS(s) >= ms: // this segment may stay
			case s.Ended:
				c = list[i+1].Start
			default:
				c = log.Cursor{Generation: s.Start.Generation, Offset: s.End}
			}
		}
		at = append(at, c)
	}
	return at
}

// BytesFrom returns the size of the log after the cursors: on disk, and once all of it is
// compressed as well as the rest. The frames of a segment count as equally large.
func (lists Segments) BytesFrom(at []log.Cursor) (disk, packed int64) {
	var raw, sealed, sealedFrom float64
	for shard, list := range lists {
		for i := range slices.Backward(list) {
			s, share := &list[i], 1.0
			isFirst := !at[shard].Less(s.Start)
			if isFirst {
				share = float64(s.End-min(s.End, at[shard].Offset)) / float64(max(1, s.End-s.Start.Offset))
			}
			if s.Sealed {
				sealed += share * float64(s.Bytes)
				sealedFrom += share * float64(s.RawBytes)
			} else {
				raw += share * float64(s.Bytes-log.HeaderBytes)
			}
			if isFirst {
				break
			}
		}
	}
	return int64(sealed + raw), int64(sealed + raw*(sealed+1)/(sealedFrom+1))
}
