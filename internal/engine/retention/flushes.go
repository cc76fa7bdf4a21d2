package retention

import "time"

// Flush stands for the flushes between two sets. Users want the state before a flush back more than
// any other, so the default size does not apply to that state. Times are unix ms.
type Flush struct {
	BaseMS int64 `json:"base_ms"` // of a set before the flushes
	LastMS int64 `json:"last_ms"` // the newest flush was not later
}

// HoldFlushes returns the flushes of the last keep time that still have a set before them, and a
// hold for each. The set that was newest before a flush may have been thinned out. Then an older
// one serves. REQUIRES: the flushes are in the order of their times.
func HoldFlushes(sets Sets, flushes []Flush, keep time.Duration, nowMS int64) (left []Flush, holds []Hold) {
	for _, f := range flushes {
		base := sets.Newest(func(s *Set) bool { return s.TimeMS <= f.BaseMS })
		if base < 0 || nowMS-f.LastMS > keep.Milliseconds() {
			continue
		}
		if last := len(left) - 1; last >= 0 && holds[last].Set == base {
			left[last].LastMS = max(left[last].LastMS, f.LastMS)
			continue
		}
		left = append(left, Flush{sets[base].TimeMS, f.LastMS})
		holds = append(holds, Hold{base, SetAndLog, Exempt, "the state before a flush is built from it"})
	}
	return left, holds
}
