package log

import (
	"slices"
	"time"
	"weak"
)

// windowHold keeps the feed window from moving on. Log.mu guards it.
type windowHold struct {
	boundary int64  // the window begins here at the latest
	end      uint64 // the offset after the burst; 0 while the burst lasts

	// A consumer advances if it asks for an offset that nobody asked for in the period before. A
	// period lasts from one look of expireHold to the next.
	advanced           bool
	asked, askedBefore []uint64
}

// mostAsked is how many offsets a hold remembers of a period. Only consumers that advance ask for
// so many.
const mostAsked = 64

// ask records that a consumer reads from an offset on.
func (h *windowHold) ask(offset uint64) {
	if slices.Contains(h.asked, offset) {
		return
	}
	h.advanced = h.advanced || !slices.Contains(h.askedBefore, offset)
	if len(h.asked) < mostAsked {
		h.asked = append(h.asked, offset)
	}
}

// beginPeriod begins a period, and has expireHold look at its end. REQUIRES: l.mu held.
func (l *Log) beginPeriod(h *windowHold, patience time.Duration) {
	h.advanced, h.asked, h.askedBefore = false, nil, h.asked

	// The timer must not keep a closed store in memory.
	ref := weak.Make(l)
	time.AfterFunc(patience, func() {
		if l := ref.Value(); l != nil {
			l.expireHold(h, patience)
		}
	})
}

// HoldWindow prepares for a burst of frames that consumers can't read as fast as it is written,
// such as the undo of a FLUSHALL. The feed then serves everything from the present base on, however
// much is appended.
//
// Call end after the burst. The hold lasts until no consumer has advanced in the burst for the
// time patience, or until a new generation begins. A disk that runs full takes the frames away all
// the same.
func (l *Log) HoldWindow(patience time.Duration) (end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := &windowHold{boundary: l.win.boundary(l.bytes.Load())}
	l.win.holds = append(l.win.holds, h)

	return func() {
		tail := l.Tail()
		l.mu.Lock()
		defer l.mu.Unlock()
		h.end = tail.Offset
		l.beginPeriod(h, patience)
	}
}

// expireHold ends a hold, unless a consumer still advances in its frames.
func (l *Log) expireHold(h *windowHold, patience time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !h.advanced {
		l.dropHold(h)
		return
	}
	l.beginPeriod(h, patience)
}

// dropHold ends a hold. REQUIRES: l.mu held.
func (l *Log) dropHold(h *windowHold) {
	l.win.holds = slices.DeleteFunc(l.win.holds, func(other *windowHold) bool { return other == h })
}

// groupPatience is how long a consumer may pause within a large group.
const groupPatience = 30 * time.Second

// noteConsumer records that a consumer reads the current generation from an offset on. If that is
// within a large group, the window is held, so that the consumer gets the rest of the group.
func (l *Log) noteConsumer(offset uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	covered := false
	for _, h := range l.win.holds {
		if offset < h.end || h.end == 0 {
			h.ask(offset)
		}
		covered = covered || offset < h.end
	}

	l.win.trim(l.bytes.Load()) // no hold may move the boundary back
	at := slices.IndexFunc(l.win.large, func(g largeGroup) bool { return g.first < offset && offset < g.next })
	if at >= 0 && !covered {
		h := &windowHold{boundary: l.win.large[at].pos, end: l.win.large[at].next, asked: []uint64{offset}}
		l.win.holds = append(l.win.holds, h)
		l.beginPeriod(h, groupPatience)
	}
}
