package history

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kevydb/kevy/log"
)

// A moment is a snapshot set whose log has gone. Its state can be read, but only at the set's own
// millisecond.

func (w *TimeWindow) isMoment() bool { return !w.Latest && w.FromMS == w.ToMS }

// FormatMoments spells times in unix ms as points, separated by commas.
func FormatMoments(times []int64) string {
	texts := make([]string, len(times))
	for i, ms := range times {
		texts[i] = FormatMS(ms)
	}
	return strings.Join(texts, ",")
}

// planMoment plans the state of the snapshot set that was taken at a time. Without such a set, it
// returns lacking.
func (h *History) planMoment(bases []base, ms int64, lacking error) (*Plan, error) {
	for _, b := range slices.Backward(bases) {
		if b.set != nil && b.timeMS == ms {
			return h.planCursors([]base{b}, b.cursors)
		}
	}
	return nil, lacking
}

// GapError is the error for a time after a moment, of which the log has gone. It matches
// ErrNoPoint.
type GapError struct {
	BeforeMS, AfterMS int64 // the nearest states that are kept
}

func (e *GapError) Error() string {
	return fmt.Sprintf("the changes of that time are no longer kept; the nearest states are those of %s and %s",
		FormatMS(e.BeforeMS), FormatMS(e.AfterMS))
}

// Is makes the error match ErrNoPoint.
func (*GapError) Is(target error) bool { return target == ErrNoPoint }

// gapAt returns a GapError for a time from a moment up to the next window, and else nil. Where the
// log is damaged it returns nil too, because another error has the cause.
func (h *History) gapAt(windows []TimeWindow, ms int64) error {
	next := slices.IndexFunc(windows, func(w TimeWindow) bool { return w.FromMS > ms })
	if next < 1 || !windows[next-1].isMoment() || h.blockingDamage() != "" {
		return nil
	}
	return &GapError{windows[next-1].FromMS, windows[next].FromMS}
}

// checkLogFrom returns an error if the cursors are those of a moment, so that no change after them
// can be read.
func (h *History) checkLogFrom(at []log.Cursor) error {
	i := slices.IndexFunc(h.bases, func(b base) bool { return slices.Equal(b.cursors, at) })
	if i < 0 || h.dir.SegmentStarts(at) != nil {
		return nil
	}
	windows, _ := h.timeWindows()
	return h.gapAt(windows, h.bases[i].timeMS)
}
