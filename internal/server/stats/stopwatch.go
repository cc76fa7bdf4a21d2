package stats

import "time"

// Stopwatch times the commands of a loop. Reading the system's clock after each command would slow
// quick commands down. So the stopwatch reads the clock once a turn, and counts the processor's
// ticks from there. It measures the length of a tick between two readings of the clock.
type Stopwatch struct {
	start     time.Time // times count from here
	read      reading   // the newest one
	base      reading   // the reading from which the length of a tick is measured
	tickNanos float64   // length of a tick; 0: not known yet
}

// reading is the system's clock and the processor's counter at one moment.
type reading struct {
	at    time.Duration
	ticks int64
}

const (
	// calibration is the least time over which the length of a tick is measured.
	calibration = 10 * time.Millisecond
	// trustedTicks is for how long ticks are counted before the clock is read again. So a long
	// command is timed by the clock, and a counter that jumps causes no greater error than this.
	trustedTicks = 200 * time.Microsecond
)

// NewStopwatch returns a stopwatch whose times count from start. It is not safe for concurrent use.
func NewStopwatch(start time.Time) Stopwatch { return Stopwatch{start: start} }

// Sync reads the system's clock, and returns the time since the start.
func (w *Stopwatch) Sync() time.Duration {
	w.read = reading{time.Since(w.start), ticks()}
	if passed := w.read.at - w.base.at; passed >= calibration {
		w.tickNanos = 0
		if counted := w.read.ticks - w.base.ticks; counted > 0 && w.base.ticks != 0 {
			w.tickNanos = float64(passed) / float64(counted)
		}
		w.base = w.read
	}
	return w.read.at
}

// Now returns the time since the start. The result may be a little less than an earlier one.
func (w *Stopwatch) Now() time.Duration {
	passed := time.Duration(float64(ticks()-w.read.ticks) * w.tickNanos)
	if passed <= 0 || passed > trustedTicks {
		return w.Sync()
	}
	return w.read.at + passed
}
