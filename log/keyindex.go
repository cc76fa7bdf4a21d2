package log

import (
	"hash/maphash"
	"slices"
	"sort"
	"sync"

	"github.com/kevydb/kevy/log/effect"
)

// The key index lets a reader that wants a few keys pass over most of the log. The log is divided
// into runs of frames, and each run has a Bloom filter of its keys. The index is only in memory. It
// need not be complete: frames without a filter are read.
//
// With these sizes the index takes 2 bytes for each key in a frame. About one filter in 800
// claims a key that its run does not have.
const (
	filterWords  = 256       // size of a filter, in words of 64 bits
	filterKeys   = 1024      // a run ends after this many keys
	bytesPerKey  = 1024      // this many bytes of a frame count as one more key, so that runs stay short
	maxFilters   = 16 << 10  // of a directory: 32 MiB. The oldest filters are dropped beyond this
	probeBatch   = 128       // keys whose bits are set together
	leastIndexed = 512 << 10 // a shorter segment from before Open gets no filters
)

var filterSeed = maphash.MakeSeed()

// probe says which bits stand for a key: a word in each half of a filter, and a bit in each quarter
// of these words. So every key has eight different bits. A key with fewer bits would be claimed by
// many more filters than other keys.
type probe uint64

func probeOf(key []byte) probe { return probe(maphash.Bytes(filterSeed, key)) }

// half returns the word and the bits in half 0 or 1 of a filter.
func (p probe) half(i uint) (word uint, bits uint64) {
	const words = filterWords / 2
	h := uint32(p >> (32 * i))
	return i*words + uint(h>>16)%words, uint64(twoBits[uint8(h)])<<32 | uint64(twoBits[uint8(h>>8)])
}

// twoBits has all numbers with one of the lower 16 bits and one of the upper 16.
var twoBits = func() (t [256]uint32) {
	for i := range t {
		t[i] = 1<<(i%16) | 1<<(16+i/16)
	}
	return t
}()

// keyFilter is the filter of one run.
type keyFilter struct {
	generation uint64
	first, end uint64 // offsets of the run's first frame and of the frame after the run
	words      *[filterWords]uint64
}

func (f *keyFilter) endsAfter(c Cursor) bool {
	return f.generation > c.Generation || f.generation == c.Generation && f.end > c.Offset
}

func (f *keyFilter) mayHold(keys []probe) bool {
	return slices.ContainsFunc(keys, func(p probe) bool {
		i, a := p.half(0)
		j, b := p.half(1)
		return f.words[i]&a == a && f.words[j]&b == b
	})
}

// filterMaker makes the filters of successive frames. Not safe for concurrent use.
type filterMaker struct {
	done   func(keyFilter) // takes each complete filter; nil: no filters are made
	filter keyFilter       // of the run that has not ended yet
	keys   int             // how many keys that run has
	queued []probe         // keys of that run that are not in its filter yet
	args   [32][]byte      // room for decoding an effect
}

// addKey adds a key of the frame at c. A frame that does not continue the run begins a new run.
func (m *filterMaker) addKey(c Cursor, key []byte) {
	f := &m.filter
	if f.end != c.Offset || f.generation != c.Generation {
		*f, m.keys = keyFilter{c.Generation, c.Offset, c.Offset, new([filterWords]uint64)}, 0
		m.queued = m.queued[:0]
	}
	if len(m.queued) == probeBatch {
		m.setBits()
	}
	m.queued = append(m.queued, probeOf(key))
	m.keys++
}

// setBits moves the queued keys into the filter. One loop for many keys costs a writer less than a
// visit to the filter for each key.
func (m *filterMaker) setBits() {
	words := m.filter.words
	for _, p := range m.queued {
		i, a := p.half(0)
		j, b := p.half(1)
		words[i] |= a
		words[j] |= b
	}
	m.queued = m.queued[:0]
}

// endFrame ends a frame of size bytes whose keys were added.
func (m *filterMaker) endFrame(size int) {
	m.filter.end++
	if m.keys += size / bytesPerKey; m.keys >= filterKeys {
		m.setBits()
		m.done(m.filter)
		m.filter = keyFilter{}
	}
}

// add adds the frame at c, which has the effect e and size bytes. An effect without keys, such as
// FLUSHALL, may concern any key. Its frame gets no filter, so every reader reads that frame.
func (m *filterMaker) add(c Cursor, e *effect.Effect, size int) {
	switch layout := e.Op.Keys(); {
	case m.done == nil || layout == effect.NoKeys || layout == effect.Keyless:
		return
	case layout == effect.FirstKey:
		m.addKey(c, e.Args[0])
	default:
		e.EachKey(func(key []byte) { m.addKey(c, key) })
	}
	m.endFrame(size)
}

// addSeveral adds n frames from c on that all have the one key, and size bytes together.
func (m *filterMaker) addSeveral(c Cursor, key []byte, n, size int) {
	if m.done != nil {
		m.addKey(c, key)
		m.filter.end += uint64(n - 1)
		m.endFrame(size)
	}
}

// addStored is add for a frame as it is stored. A frame that can't be decoded gets no filter.
func (m *filterMaker) addStored(c Cursor, frame []byte) {
	if m.done == nil {
		return
	}
	if key, single := frameKey(frame); single {
		m.addKey(c, key)
		m.endFrame(len(frame))
		return
	}

	// Other frames have their keys only in the payload.
	e := effect.Effect{Args: m.args[:0]}
	if f := (Frame{}); f.decodeBody(frame) && effect.Decode(f.Payload, &e) == nil {
		m.add(c, &e, len(frame))
	}
	clear(m.args[:]) // the arguments point into the caller's buffer
}

// keyIndex has the filters of one shard's log. Safe for concurrent use.
type keyIndex struct {
	mu   sync.Mutex
	most int // how many filters it may have
	// filters is in the order of the log. Its elements never change, so readers use a copy of the
	// slice without the lock.
	filters []keyFilter
}

// append adds the filter of the newest run.
func (x *keyIndex) append(f keyFilter) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.filters) >= x.most {
		x.filters = slices.Clone(x.filters[1+x.most/16:])
	}
	x.filters = append(x.filters, f)
}

// resize sets how many filters the index may have, and drops the oldest ones beyond that.
func (x *keyIndex) resize(most int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.most = most; len(x.filters) > most {
		x.filters = slices.Clone(x.filters[len(x.filters)-most:])
	}
}

// prepend adds the filters of older runs, as far as there is room. It reports whether room is left.
func (x *keyIndex) prepend(older []keyFilter) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	room := x.most - len(x.filters)
	x.filters = slices.Concat(older[max(0, len(older)-room):], x.filters)
	return len(older) < room
}

// search returns the index of the first filter whose run ends after c.
//
// REQUIRES: x.mu.
func (x *keyIndex) search(c Cursor) int {
	return sort.Search(len(x.filters), func(i int) bool { return x.filters[i].endsAfter(c) })
}

// dropBefore drops the filters that have only frames before c.
func (x *keyIndex) dropBefore(c Cursor) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if i := x.search(c); i > 0 {
		x.filters = slices.Clone(x.filters[i:])
	}
}

// dropFrom drops the filters that have a frame at c or later.
func (x *keyIndex) dropFrom(c Cursor) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if i := x.search(c); i < len(x.filters) {
		x.filters = slices.Clone(x.filters[:i])
	}
}

// next returns the next frames from c on that may concern the keys: the offset of the first one,
// and the offset after them. Both are at most limit.
func (x *keyIndex) next(c Cursor, limit uint64, keys []probe) (first, end uint64) {
	x.mu.Lock()
	filters := x.filters[x.search(c):]
	x.mu.Unlock()

	first = c.Offset
	for i := range filters {
		switch f := &filters[i]; {
		case f.generation != c.Generation || f.first >= limit:
			return first, limit
		case f.mayHold(keys):
		case f.first > first:
			return first, f.first
		default:
			first = min(f.end, limit)
		}
	}
	return first, limit
}

// indexOlder makes the filters of one raw segment from before Open, the newest that has none. It
// reports whether there was such a segment. Sealed segments are left out: they have an index of
// their own, and decoding them at each start would take long.
//
// REQUIRES: no other call is running.
func (l *Log) indexOlder() bool {
	for _, s := range slices.Backward(l.segments()) {
		end := l.unindexed
		if s.startsBehind(end) || s.start() == end || s.sealed.Load() || s.end.Load() < leastIndexed {
			continue
		}
		l.unindexed = s.start()
		filters := slices.DeleteFunc(l.filtersOf(s), func(f keyFilter) bool { return f.endsAfter(end) })
		if !l.keys.prepend(filters) {
			l.unindexed = Cursor{}
		}
		return true
	}
	return false
}

// filtersOf reads a segment and returns its filters. It also fills the segment's seek index. After
// an error the rest of the segment gets no filters, so readers meet the error themselves.
func (l *Log) filtersOf(s *segment) (filters []keyFilter) {
	h, err := s.acquire()
	if err != nil {
		return nil
	}
	defer h.release()
	st := NewStream(h.src, h.name, s.shard, s.start(), headerBytes, s.end.Load())
	defer st.Close()

	var groups seekIndex
	m := filterMaker{done: func(f keyFilter) { filters = append(filters, f) }}
	l.dir.o.Background(func(giveWay func()) {
		_, _ = l.dir.walk(st, giveWay, func(f *Frame) error {
			if f.GroupFirst {
				groups.add(f.Cursor.Offset, st.pos-int64(len(st.whole)))
			}
			m.addStored(f.Cursor, st.whole)
			return nil
		})
	})
	for _, g := range groups.entries {
		s.note(g.off, g.pos)
	}
	return filters
}

// maintainKeyIndex drops the filters of dropped segments, and makes those of one older segment of
// each shard. It reports whether there may be more to do.
func (d *Dir) maintainKeyIndex() (more bool) {
	for _, l := range d.logs {
		l.keys.dropBefore(l.Oldest())
		more = l.indexOlder() || more
	}
	return more
}

// skipOthers moves a reader with keys to the next frames below limit that may concern its keys. It
// returns the offset after these frames.
func (r *Reader) skipOthers(limit uint64) uint64 {
	c := r.Cursor()
	first, end := r.l.keys.next(c, limit, r.keys)
	switch {
	case first == c.Offset:
	case r.filtered() && first < r.matches.view.end():
		r.moveTo(first)
	default:
		r.closeSegment()
		r.off, r.s.ahead = first, 0
	}
	return end
}
