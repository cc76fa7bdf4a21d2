package log

import (
	"fmt"
	"slices"
	"sync"
)

// The matches of a consumer that reads 16 shards in turns fit the cache, unless they are dense.
const (
	matchCacheBytes = 12 << 20
	matchCacheLen   = 256
	denseShare      = 4 // matches are dense if they are more than one in so many frames
	matchCost       = 32
)

// matchCache keeps the frames that consumers with prefixes have found in chunks. Safe for
// concurrent use.
type matchCache struct {
	mu    sync.Mutex
	list  []*chunkMatches // the most recently used last
	bytes int
	small bool
}

// chunkMatches is what some prefixes match in a chunk. It never changes.
type chunkMatches struct {
	chunk    chunkKey
	prefixes string
	dense    bool // the list is left out
	list     []match
	bytes    int
}

// share returns the matches of chunk i from the cache, and puts them there if they are missing.
func (x *matchFinder) share(i int) (*chunkMatches, error) {
	v, c := x.view, &x.view.index.chunks[i]
	m := &chunkMatches{chunk: chunkKey{v.head.shard, v.head.number, i}, prefixes: fmt.Sprintf("%q", x.prefixes)}
	if known := v.cache.matches.get(m); known != nil {
		return known, nil
	}
	buckets, err := v.table(c)
	if err != nil {
		return nil, err
	}

	wanted := 0
	for _, k := range buckets {
		if k.mayHold(x.prefixes) {
			wanted += k.frames
		}
	}
	m.bytes, m.dense = len(m.prefixes), !c.plain && wanted*denseShare > c.frames
	if !m.dense {
		fresh := matchFinder{prefixes: x.prefixes, view: v}
		if err := fresh.decode(i, buckets); err != nil {
			return nil, err
		}
		m.keep(fresh.list)
	}
	v.cache.matches.put(m)
	return m, nil
}

// keep copies the frames out of their buckets, which have other frames too.
func (m *chunkMatches) keep(list []match) {
	size := 0
	for _, h := range list {
		size += len(h.frame)
	}
	room := make([]byte, 0, size)
	for i, h := range list {
		if h.frame != nil {
			room = append(room, h.frame...)
			list[i].frame = slices.Clip(room[len(room)-len(h.frame):])
		}
	}
	m.list = list
	m.bytes += size + matchCost*cap(list)
}

func (x *matchCache) get(like *chunkMatches) *chunkMatches {
	x.mu.Lock()
	defer x.mu.Unlock()
	for i, m := range slices.Backward(x.list) {
		if m.chunk == like.chunk && m.prefixes == like.prefixes {
			x.list = append(slices.Delete(x.list, i, i+1), m)
			return m
		}
	}
	return nil
}

func (x *matchCache) put(m *chunkMatches) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.list = append(x.list, m)
	x.bytes += m.bytes
	x.trim()
}

func (x *matchCache) shrink(small bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.small = small
	x.trim()
}

// trim drops the least recently used matches that have no room. REQUIRES: mu held.
func (x *matchCache) trim() {
	most := matchCacheBytes
	if x.small {
		most /= smallShare
	}
	for x.bytes > most || len(x.list) > matchCacheLen {
		x.bytes -= x.list[0].bytes
		x.list = slices.Delete(x.list, 0, 1)
	}
}
