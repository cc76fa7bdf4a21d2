package log

import (
	"time"

	"github.com/kevydb/kevy/internal/vfs"
)

// Every byte of the log passes through the system's file cache. A log that grows fast would push
// everything else out of that cache, and each write would pay for finding and clearing a page that
// was not used for long. So such a log gives its pages back, and the next writes use the same pages
// again.
//
// Only durable pages are given back, because after a failed fsync the cache has the only copy of
// the others (resync.go). Nothing is given back while somebody reads the log.
const (
	cacheStep = 4 << 20                // bytes that are given back at a time
	fastStep  = 250 * time.Millisecond // see fastEnough
	// folioBytes is the largest unit of Linux's file cache on common processors. A unit stays if
	// only a part of it is given back.
	folioBytes = 2 << 20
)

// growthStep is the start of the step by which the newest segment is growing now.
type growthStep struct {
	seg      *segment
	pos      int64
	began    time.Time
	released int64 // the pages before this position were given back
}

// releaseCache gives back the cached pages of the newest segment, if a fast step has just ended.
// Only the committer calls it.
func (l *Log) releaseCache() {
	l.wmu.Lock()
	step := l.growing
	file, cached := l.w.file.(vfs.CacheReleaser)
	next := growthStep{l.w.seg, l.wholePages(), time.Now(), step.released}
	l.wmu.Unlock()

	switch {
	case !cached:
		return
	case step.seg != next.seg:
		next.pos, next.released = 0, 0
		l.growing = next
		return
	case next.pos-step.pos < cacheStep:
		return
	}
	l.growing = next
	read := l.wasRead.Swap(false)
	if read || !l.fastEnough(next.began.Sub(step.began)) || l.Policy() == No || l.Sync() != nil {
		return
	}

	l.smu.Lock() // smu keeps the file in place
	defer l.smu.Unlock()
	if l.w.seg == step.seg {
		file.ReleaseCache(step.released, next.pos-step.released)
		l.growing.released = next.pos &^ (folioBytes - 1)
	}
}

// fastEnough reports whether a log whose last step took so long grows fast. What counts is the
// growth of all shards together, which usually grow alike. A step of more than a second is always
// slow.
func (l *Log) fastEnough(took time.Duration) bool {
	return took <= min(fastStep*time.Duration(len(l.dir.logs)), time.Second)
}

// noteRead records that a reader has asked for frames.
func (l *Log) noteRead() {
	if !l.wasRead.Load() {
		l.wasRead.Store(true)
	}
}
