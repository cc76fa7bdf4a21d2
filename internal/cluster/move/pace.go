package move

import (
	"time"

	"github.com/kevydb/kevy/log"
)

const (
	// pollEvery is the time between two questions for the source's tails.
	pollEvery = 100 * time.Millisecond
	// While the keys are copied, the target may be this far behind before writers are slowed down.
	tolerance = time.Second
	// The slots are released when the target is at most this far behind, in time or in bytes.
	shortLap, smallLap = 10 * time.Millisecond, 64 << 10
	// After this many laps at the hardest brake, the slots are released in any case.
	lastLaps = 3
	// The limits of the brake, which is a delay for each write.
	softestBrake, hardestBrake = 500 * time.Nanosecond, time.Millisecond
)

// pace makes a copy converge. If the source's clients write faster than the target follows, it
// brakes them, twice as hard each time, until the lag shrinks.
type pace struct {
	brake time.Duration
	off   bool // the slots are released

	tails  []log.Cursor // of the source, at the last poll
	behind uint64       // frames, at the last poll

	// The age of the goal is a lower bound for the lag in time.
	goal      []log.Cursor
	goalTaken time.Time

	lap     time.Duration // see closeEnough
	hardest int           // laps at the hardest brake
}

// steer adjusts the brake after a poll.
func (p *pace) steer(s *copyState, tails []log.Cursor, now time.Time) {
	behind, age := s.behind(tails), now.Sub(p.goalTaken)
	switch {
	case p.off: // nobody writes to the slots any more
	case s.reached(p.goal):
		// The copy has reached the tails of an earlier poll. If that was quick, the writers may go
		// faster, but not once the last laps have begun.
		if age < tolerance/4 && p.lap == 0 {
			p.brake /= 2
		}
		p.goal, p.goalTaken = tails, now
	case age > tolerance && behind > p.behind:
		p.harder() // the copy is far behind, and still loses ground
	}
	p.tails, p.behind = tails, behind
}

func (p *pace) harder() { p.brake = min(max(2*p.brake, softestBrake), hardestBrake) }

// closeEnough reports whether the slots can be released. In the last lap the target has committed
// what the source had at the lap's beginning. A lap with few bytes is slow only because of the
// network or the disk, and no brake would shorten it.
func (p *pace) closeEnough(lap time.Duration, bytes int64) bool {
	if lap <= shortLap || bytes <= smallLap {
		return true
	}

	// Each lap must be at least a quarter shorter than the last one, or the writers are too fast.
	if p.lap != 0 && lap > p.lap*3/4 {
		p.harder()
	}

	// If not even the hardest brake helps, a longer pause is better than a move that never ends.
	p.lap = lap
	if p.brake == hardestBrake {
		p.hardest++
	}
	return p.hardest > lastLaps
}
