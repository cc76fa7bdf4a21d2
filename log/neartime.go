package log

import (
	"errors"
	"io"
	"math"
	"slices"
	"sort"
)

// probeBytes is how much is read for the time of one frame, unless the frame is longer.
const probeBytes = 512

// NearTime returns a cursor from which few frames have to be read to find the first frame after the
// time ms. It looks only in the segment that begins at start. No frame of that segment before the
// cursor is later than ms. ok is false if the segment can't be read.
func (l *Log) NearTime(start Cursor, ms int64) (near Cursor, ok bool) {
	s := l.find(start)
	if s == nil {
		return start, false
	}
	h, err := s.acquire()
	if err != nil {
		return start, false
	}
	defer h.release()
	if h.view == nil {
		return s.nearTimeRaw(h, ms)
	}

	// In a read-only Dir, the sealed file may have chunks after the end of the log.
	chunks, end := h.view.index.chunks, s.end.Load()
	later := sort.Search(len(chunks), func(i int) bool { return chunks[i].timeMS > ms || chunks[i].raw >= end })
	return h.view.cursor(&chunks[max(later-1, 0)]), true
}

// nearTimeRaw is NearTime in a raw file. It searches the groups of the seek index.
func (s *segment) nearTimeRaw(h *handle, ms int64) (near Cursor, ok bool) {
	var st Stream
	defer st.Close()

	// A seek beyond the last frame completes the index.
	end := s.end.Load()
	if err := s.seek(&st, h, math.MaxUint64, end, indexEntry{}); !errors.Is(err, io.EOF) {
		return s.start(), false
	}
	groups := s.indexedBefore(end)

	ok = true
	later := sort.Search(len(groups), func(i int) bool {
		st.open(h.src, h.name, s.shard, Cursor{s.generation, groups[i].off}, groups[i].pos, end)
		st.ahead = probeBytes
		f, err := st.Next()
		ok = ok && err == nil
		return !ok || f.TimeMS > ms
	})
	if later == 0 {
		return s.start(), ok
	}
	return Cursor{s.generation, groups[later-1].off}, ok
}

// indexedBefore returns a copy of the entries of the seek index that lie before a position.
func (s *segment) indexedBefore(pos int64) []indexEntry {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.index
	x.end(pos)
	return slices.Clone(x.entries)
}
