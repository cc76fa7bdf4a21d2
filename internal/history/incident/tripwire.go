package incident

import (
	"time"

	"github.com/kevydb/kevy/internal/history/activity"
)

// tripwire follows one counter of removals. It must trip for all that package activity calls a mass
// removal. Tripping for more costs only CPU time.
type tripwire struct {
	usual  float64 // weight in a period
	excess float64 // weight above the usual, since the counter was last calm
	rise   float64 // the greatest excess since the log was read
	// tolerated is an excess that has turned out harmless. It keeps the rushes of a busy application
	// from having the log read each minute.
	tolerated float64
	beganMS   int64 // when the excess was last 0
}

// In each period, usual moves by this share towards the count, and tolerated fades by that one.
const (
	learning = float64(Period) / float64(2*time.Minute)
	fading   = float64(Period) / float64(10*time.Minute)
)

// add takes the count of a period, and reports whether a suspicious rise goes on.
func (w *tripwire) add(count, sinceMS int64) (tripped bool) {
	if w.excess == 0 {
		w.beganMS = sinceMS
	}
	above := float64(count) - 2*w.usual - 1
	w.excess = max(w.excess+above, 0)
	w.rise = max(w.rise, w.excess)
	w.usual += learning * (float64(count) - w.usual)
	w.tolerated -= fading * w.tolerated
	return above > 0 && w.excess >= max(activity.Mass/2, w.tolerated)
}

// reset begins again after the log was read.
func (w *tripwire) reset(harmless bool) {
	if w.rise < activity.Mass/2 {
		return // a slow removal may still get there
	}
	if harmless {
		w.tolerated = max(w.tolerated, w.rise)
	}
	w.excess, w.rise = 0, 0
}
