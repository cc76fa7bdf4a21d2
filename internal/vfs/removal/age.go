package removal

import "time"

// AgeLimit is the setting history-max-age; 0 means no limit. A value that was deleted that long ago
// must be gone a quarter of the time later, and newer states must stay.
//
// Only whole segments can go, and a snapshot must follow them. So the quarter has three parts. For
// a limit of 16 days, and a segment whose first frame is from day 0:
//
//	day 2    Step: the segment is ended and a snapshot begins
//	day 3    Slack: that snapshot has been frozen at the latest
//	day 19   Cutoff: the segment goes; the snapshot is at least 16 days old
//	day 20   Overdue: the removal must have ended
type AgeLimit time.Duration

func (a AgeLimit) sixteenths(n int64) int64 { return time.Duration(a).Milliseconds() * n / 16 }

// StepMS returns how old a frame may get before a snapshot is due that needs none of its segment.
func (a AgeLimit) StepMS() int64 { return a.sixteenths(2) }

// SlackMS returns how long after a frame that snapshot may be frozen, without a loss of newer
// states.
func (a AgeLimit) SlackMS() int64 { return a.sixteenths(3) }

// CutoffMS returns the time before which a frame makes its segment go.
func (a AgeLimit) CutoffMS(nowMS int64) int64 { return nowMS - a.sixteenths(19) }

// OverdueMS returns the time before which no frame may be left.
func (a AgeLimit) OverdueMS(nowMS int64) int64 { return nowMS - a.sixteenths(20) }
