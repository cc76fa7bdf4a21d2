package log

import (
	"errors"
	"sort"
)

// Base returns the first offset of the current generation that the feed serves. That is where the
// feed window begins (see Options.Window), or the oldest frame on disk if that is newer.
func (l *Log) Base() uint64 {
	if l.serveAll {
		return l.oldestOfCurrent()
	}

	// The window's index is coarse: the frame that it names may lie in a segment that has been
	// dropped.
	return max(l.indexedBase(), l.oldestOfCurrent())
}

// WindowBytes returns the size of the feed window, and how much of it the current generation fills.
// Base begins to move when the window is full. Both are 0 if the feed has no window.
func (l *Log) WindowBytes() (size, used int64) {
	if l.serveAll {
		return 0, 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	free := max(l.win.oldest.pos-l.win.unheld(l.bytes.Load()), 0)
	return l.win.size, l.win.size - free
}

// ServesHistory returns Options.ServeHistory.
func (l *Log) ServesHistory() bool { return l.serveHistory }

// indexedBase returns the first offset that the window's index names. The frames there may have
// been dropped already.
func (l *Log) indexedBase() uint64 {
	if off, ok := l.windowBase(); ok {
		return off
	}
	l.resolving.Lock()
	defer l.resolving.Unlock()
	for {
		if off, ok := l.windowBase(); ok {
			return off
		}
		// After ErrGone the next round does without the segment that was dropped.
		if err := l.resolveWindow(); err != nil && !errors.Is(err, ErrGone) {
			l.logger.Error("feed window: segment can't be read", "shard", l.shard, "err", err)
			return 0 // for now: a reader there gets the error itself
		}
	}
}

func (l *Log) windowBase() (uint64, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.win.base(l.bytes.Load())
}

func (l *Log) oldestOfCurrent() uint64 {
	g := l.gen.Load().id
	l.segMu.RLock()
	defer l.segMu.RUnlock()
	i := sort.Search(len(l.segs), func(i int) bool { return l.segs[i].generation >= g })
	if i == len(l.segs) || l.segs[i].generation != g {
		return 0 // the generation is just beginning
	}
	return l.segs[i].base
}

// resolveWindow indexes more of what was on disk when the log was opened: segments before the
// newest one, from that with the window's boundary on. The boundary may move further back when
// their large groups are known, so the caller repeats this until the base is known. The window ends
// at damage.
//
// REQUIRES: l.resolving is held.
func (l *Log) resolveWindow() error {
	l.mu.Lock()
	known, boundary, gen := l.win.known, l.win.boundary(l.bytes.Load()), l.gen.Load().id
	scan := window{most: l.win.most, granule: l.win.granule}
	l.mu.Unlock()

	// Index the segments between the boundary and the part that is known, without the lock.
	var err error
	for _, s := range l.segments() {
		next := s.genPos + s.end.Load() - headerBytes
		if s.generation != gen || next <= boundary || s.genPos >= known.pos {
			continue
		}
		if len(scan.entries) == 0 {
			first := indexEntry{s.base, s.genPos}
			scan.begin(first, first)
		}
		if err = s.indexWindow(&scan); err != nil {
			break
		}
	}

	if err != nil && !errors.Is(err, ErrCorrupt) {
		return err
	}

	// Use the result, unless a new generation has begun since.
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.gen.Load().id != gen || l.win.known != known:
	case err != nil:
		l.logger.Error("feed window: segment can't be read", "shard", l.shard, "err", err)
		l.win.oldest = known // serve only what is certainly readable
	case len(scan.entries) == 0:
		l.win.oldest = known // the rest has been dropped
	default:
		l.win.prepend(&scan)
		l.win.trim(l.bytes.Load())
	}
	return nil
}

// indexWindow adds the frames of a segment to w.
func (s *segment) indexWindow(w *window) error {
	h, err := s.acquire()
	if err != nil {
		return err
	}
	defer h.release()
	st := NewStream(h.src, h.name, s.shard, s.start(), headerBytes, s.end.Load())
	defer st.Close()
	for {
		off, pos, first := st.off, st.pos, !st.inGroup
		if err := st.skip(); err != nil {
			return ignoreEOF(err)
		}
		w.add(off, s.genPos+pos-headerBytes, st.pos-pos, first)
	}
}

// resolveWindows completes the index of the feed's windows, so that retention can drop what they
// don't need.
func (d *Dir) resolveWindows() {
	for _, l := range d.logs {
		if !l.serveAll {
			l.indexedBase()
		}
	}
}
