package log

// Frames carry the time of the clock, and that time never decreases within a segment. If the clock
// is set back, new frames get the time of the newest frame. If the clock is more than clockSlack
// behind that frame, because it was ahead for a while, a new segment begins soon. Frames in the new
// segment carry the clock's time again, so they can be found by time. A segment's header has the
// greatest time before the segment. Consumers of the feed never see a smaller time than that, so
// for them time never decreases (shownMS).

// clockSlack is how far, in milliseconds, the clock may be behind the newest frame before a new
// segment begins.
const clockSlack = 1000

// NewestMS returns the time, in unix ms, that the next frame has at least.
func (l *Log) NewestMS() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.enc.time
}

// noteClock asks the committer for a new segment if timeMS, the clock's time, is more than
// clockSlack behind the newest frame.
//
// REQUIRES: mu.
func (l *Log) noteClock(timeMS int64) {
	if timeMS+clockSlack < l.enc.time && !l.setBack.Swap(true) {
		l.kick()
	}
}

// resumeClock lets the next frames carry the clock's time again after the clock was set back.
//
// REQUIRES: smu and wmu; the newest segment has no frames.
func (l *Log) resumeClock() {
	if l.setBack.Load() {
		l.mu.Lock()
		l.enc.time = 0
		l.setBack.Store(false)
		l.mu.Unlock()
		l.logger.Warn("the clock was set back. New changes have its time again; those written meanwhile have a later one",
			"shard", l.shard)
	}
}

// shownMS returns the time that consumers see for frame f of the segment. For them time never
// decreases.
func (s *segment) shownMS(f *Frame) int64 { return max(f.TimeMS, s.lastTimeMS) }

// before returns a time by which everything before the segment had been written. Usually that is
// the time of the newest frame before it. If the clock was set back since, it is the time at which
// the segment was created.
func (s *segment) before() int64 {
	if s.createdMS > 0 && s.createdMS+clockSlack < s.lastTimeMS {
		return s.createdMS
	}
	return s.lastTimeMS
}

// endTimes returns for each segment the latest time, in unix ms, at which it can have ended. A time
// from before the clock was set back is replaced by that of a later segment which began at an
// earlier time. The last segment has not ended and gets 0.
func endTimes(segs []*segment) []int64 {
	ends := make([]int64, len(segs))
	for i := len(segs) - 2; i >= 0; i-- {
		ends[i] = segs[i+1].before()
		if later := ends[i+1]; i+2 < len(segs) && later < ends[i] {
			ends[i] = later
		}
	}
	return ends
}
