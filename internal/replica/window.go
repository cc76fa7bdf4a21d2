package replica

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/log"
)

const (
	// On a short link one message is applied while the next one travels. Later frames wait, and then
	// share a message, which saves CPU time on both sides.
	nearMessages = 2
	// From this round trip on, that wait would show. Up to perTrip messages then leave in each round
	// trip, evenly spaced.
	farTrip = 2 * time.Millisecond
	perTrip = 16
	// windowBytes bounds the frames that are under way, beyond nearMessages.
	windowBytes = 32 << 20
	// Routes change, so the shortest round trip counts only for a period. That has some samples,
	// because a single one may have waited for a disk.
	tripSamples = 6
	tripMemory  = time.Second
)

// window decides when a sender may send its next message. It is safe for concurrent use.
type window struct {
	mu       sync.Mutex
	underWay []sentMessage // oldest first
	bytes    int

	trip, shortest time.Duration // the estimate, and the shortest round trip of this period
	samples        int
	periodBegan    time.Time
}

// sentMessage is a message that the replica has not acknowledged.
type sentMessage struct {
	number uint64
	at     time.Time
	bytes  int
	point  []log.Cursor // the consistent point that it names; nil for a round
}

// delay returns how long the next message must wait. An acknowledgement can shorten that. open is
// false if only an acknowledgement helps.
func (w *window) delay(now time.Time) (d time.Duration, open bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch n := len(w.underWay); {
	case n < nearMessages:
		return 0, true
	case w.trip < farTrip || n >= 2*perTrip || w.bytes >= windowBytes:
		return 0, false
	default:
		return max(0, w.trip/perTrip-now.Sub(w.underWay[n-1].at)), true
	}
}

func (w *window) add(m sentMessage) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.underWay = append(w.underWay, m)
	w.bytes += m.bytes
}

// acknowledge removes the messages up to a number, and returns the newest of them, if any. wasBusy
// says that the sender may be waiting for the window.
func (w *window) acknowledge(number uint64, now time.Time) (newest sentMessage, wasBusy bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n, wasBusy := 0, len(w.underWay) >= nearMessages
	for ; n < len(w.underWay) && w.underWay[n].number <= number; n++ {
		newest = w.underWay[n]
		w.bytes -= newest.bytes
	}
	if n == 0 {
		return newest, false
	}
	w.underWay = slices.Delete(w.underWay, 0, n)

	took := now.Sub(newest.at)
	w.shortest = min(cmp.Or(w.shortest, took), took)
	w.trip = min(w.trip, took)
	w.samples++
	if w.samples >= tripSamples && now.Sub(w.periodBegan) >= tripMemory {
		w.trip, w.shortest = w.shortest, 0
		w.periodBegan, w.samples = now, 0
	}
	return newest, wasBusy
}
