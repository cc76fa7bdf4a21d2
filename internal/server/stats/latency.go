package stats

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// latencySamples is the greatest number of samples that are kept of an event, as in Redis.
const latencySamples = 160

// Latency has the data of LATENCY: the events that took at least latency-monitor-threshold. It is
// safe for concurrent use.
type Latency struct {
	threshold atomic.Int64

	mu     sync.Mutex
	events map[string]*Event
}

// Event has the newest latency spikes of one kind, at most one for each second.
type Event struct {
	Name    string
	Samples []Sample // oldest first, never empty
	MaxMS   int64    // the longest spike, also among samples that have been dropped
}

// Sample is the longest spike in one second.
type Sample struct {
	At int64 // unix time in seconds
	MS int64
}

// Threshold returns the least duration of a spike in milliseconds, or 0 if none are recorded.
func (l *Latency) Threshold() int64 { return l.threshold.Load() }

// SetThreshold changes the threshold.
func (l *Latency) SetThreshold(ms int64) { l.threshold.Store(ms) }

// Add records that an event took ms milliseconds. at is the unix time in seconds.
func (l *Latency) Add(name string, at, ms int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.events[name]
	if e == nil {
		if l.events == nil {
			l.events = make(map[string]*Event)
		}
		e = &Event{Name: name}
		l.events[name] = e
	}
	e.MaxMS = max(e.MaxMS, ms)

	// Spikes of one second share a sample, so that a burst does not push out the older ones.
	if n := len(e.Samples); n > 0 && e.Samples[n-1].At == at {
		e.Samples[n-1].MS = max(e.Samples[n-1].MS, ms)
		return
	}
	e.Samples = append(e.Samples, Sample{at, ms})
	if over := len(e.Samples) - latencySamples; over > 0 {
		e.Samples = append(e.Samples[:0], e.Samples[over:]...)
	}
}

// Reset removes the named events, or all if none is named, and returns how many it has removed.
func (l *Latency) Reset(names [][]byte) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := len(l.events)
	if len(names) == 0 {
		clear(l.events)
	}
	for _, name := range names {
		delete(l.events, string(name))
	}
	return before - len(l.events)
}

// Event returns a copy of an event. ok is false if the event has no samples.
func (l *Latency) Event(name string) (e Event, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.events[name]; p != nil {
		return p.clone(), true
	}
	return e, false
}

// Events returns copies of all events, ordered by name.
func (l *Latency) Events() (out []Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(l.events)) {
		out = append(out, l.events[name].clone())
	}
	return out
}

func (e *Event) clone() Event { return Event{e.Name, slices.Clone(e.Samples), e.MaxMS} }
