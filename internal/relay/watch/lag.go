package watch

import (
	"slices"
	"time"

	"github.com/kevydb/kevy/log"
)

const (
	// rateSamples is the number of polls over which the write rate is measured.
	rateSamples = 60
	// maxUnsent bounds the memory of a tracker while the sink is down.
	maxUnsent = 1024
)

// lag says how far the relay is behind in one shard.
type lag struct {
	shard string // the shard's number, in a cluster after the group's name and a slash

	frames uint64
	age    time.Duration // since the oldest frame that is not sent was first seen

	hasWindow  bool
	windowLeft float64 // seconds until the window loses the relay's cursor; can be infinite
}

// sample is the tail of a shard at a time.
type sample struct {
	at   time.Time
	tail log.Cursor
}

// lagTracker remembers the tails of one shard. They tell when a frame was written, and the write
// rate, without a permission to read the frames.
type lagTracker struct {
	recent []sample // of the last polls
	unsent []sample // where the tail moved, and the relay has not come yet
}

// observe takes the result of a poll. cursor is where the sink is.
func (t *lagTracker) observe(now time.Time, s *shardInfo, cursor log.Cursor) lag {
	l := lag{frames: s.framesAfter(cursor), hasWindow: s.windowSize > 0}

	// The samples that the sink has reached go. The oldest other one says since when a frame has
	// waited.
	t.unsent = slices.DeleteFunc(t.unsent, func(old sample) bool { return s.framesAfter(old.tail) >= l.frames })
	if l.frames > 0 {
		t.addUnsent(sample{now, s.tail})
		l.age = now.Sub(t.unsent[0].at)
	}

	// The write rate since the oldest recent sample says how long the window will last.
	t.recent = append(t.recent[max(len(t.recent)-rateSamples, 0):], sample{now, s.tail})
	if l.hasWindow {
		rate, first := 0.0, t.recent[0]
		if now.After(first.at) {
			rate = float64(s.framesAfter(first.tail)) / now.Sub(first.at).Seconds()
		}
		l.windowLeft = s.windowLasts(l.frames, rate)
	}
	return l
}

// addUnsent adds a sample if the tail has moved. A full list first drops every other sample.
func (t *lagTracker) addUnsent(s sample) {
	if n := len(t.unsent); n > 0 && t.unsent[n-1].tail == s.tail {
		return
	}
	if len(t.unsent) == maxUnsent {
		for i := range maxUnsent / 2 {
			t.unsent[i] = t.unsent[2*i]
		}
		t.unsent = t.unsent[:maxUnsent/2]
	}
	t.unsent = append(t.unsent, s)
}
