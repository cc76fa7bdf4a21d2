package log

import (
	"errors"
	"math"
	"syscall"
	"time"
)

// LacksSpace reports whether a log refuses writes because the disk or a quota is full.
func (d *Dir) LacksSpace() bool {
	for _, l := range d.logs {
		if l.lacksSpace() {
			return true
		}
	}
	return false
}

func (l *Log) lacksSpace() bool {
	why := l.refusing.Load()
	return why != nil && (errors.Is(*why, syscall.ENOSPC) || errors.Is(*why, syscall.EDQUOT))
}

// RetrySpace makes the logs that refuse writes for lack of space try again now. It reports whether
// a log was refused again.
func (d *Dir) RetrySpace() (refused bool) {
	if !d.readOnly { // a standby ends with Resume
		for _, l := range d.logs {
			if l.lacksSpace() {
				l.retry()
			}
		}
	}
	return d.LacksSpace()
}

// retry does again what the log was refused: it makes the written frames durable, writes the
// others, and reserves space ahead. If this succeeds, the log takes writes again.
func (l *Log) retry() {
	l.wmu.Lock()
	l.w.retryAt, l.w.rewriteAt = time.Time{}, time.Time{}
	l.wmu.Unlock()
	if l.suspect.Load() != nil && l.Sync() != nil {
		return
	}

	l.wmu.Lock()
	defer l.wmu.Unlock()
	if l.flush() == nil {
		_ = l.grow(0) // an error is sticky, or LacksSpace tells it
	}
}

// Ahead returns how much disk space the logs may reserve after their tails.
func (d *Dir) Ahead() (bytes int64) {
	for _, l := range d.logs {
		bytes += l.step
	}
	return bytes
}

// Spare returns how many bytes of log could be dropped by giving up the feed window, KeepBytes,
// KeepTime and the named retention pin. Spare drops nothing.
func (d *Dir) Spare(pin string) (bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, l := range d.logs {
		r := d.retention(l)
		delete(r.pins, pin)
		r.bytes, r.since, r.giveUp = 0, 0, math.MaxInt64
		bytes += r.plan().freed
	}
	return bytes
}

// GiveUpWindow removes the oldest segments that only the feed's window needs, until the given
// number of bytes is free. It returns how many bytes it has freed. Consumers that read there get a
// ResyncError.
func (d *Dir) GiveUpWindow(bytes int64) (freed int64, err error) {
	gone, err := d.detachSegments(bytes)
	for _, segments := range gone {
		for _, s := range segments {
			freed += s.diskBytes()
		}
	}
	_, err = d.removeAll(gone, err)
	return freed, err
}
