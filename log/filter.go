package log

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"
	"sort"

	"github.com/kevydb/kevy/internal/vfs"
)

// matchFinder finds the frames of a sealed segment that a reader with prefixes wants, without
// decoding the others.
type matchFinder struct {
	prefixes [][]byte
	cached   bool // it shares what it finds: a consumer reads a chunk in many requests
	view     *sealedView
	chunk    int // the chunk that list belongs to, -1: none
	list     []match
	at       int        // list[at:] is not returned yet
	streamed indexEntry // a group at which reading in order has stopped: the next such reading can start there
}

// match is a wanted frame of a chunk.
type match struct {
	n     uint32 // number of the frame in the chunk
	frame []byte // its bytes; nil: the chunk is plain, so the frame must be read in order
}

// open begins to search a segment at an offset. It returns false if a consumer wants so much there
// that it had better read all frames, from the cache of whole chunks.
func (x *matchFinder) open(v *sealedView, off uint64) bool {
	x.view, x.chunk, x.list, x.at, x.streamed = v, -1, nil, 0, indexEntry{}
	if i := v.index.of(off); x.cached && i < len(v.index.chunks) {
		if found, err := x.share(i); err == nil && found.dense { // next reports the error
			x.view = nil
		}
	}
	return x.view != nil
}

// prefetch tells a remote file which buckets have the wanted frames from off up to limit.
func (x *matchFinder) prefetch(off, limit uint64) {
	remote, ok := x.view.file.(vfs.Prefetcher)
	if !ok {
		return
	}
	remote.Prefetch(func() (ranges []vfs.Range) {
		chunks := x.view.index.chunks
		for i := x.view.index.of(off); i < len(chunks) && chunks[i].off < limit; i++ {
			buckets, _ := x.view.table(&chunks[i]) // load reports the error
			for _, k := range buckets {
				if k.mayHold(x.prefixes) {
					ranges = append(ranges, vfs.Range{Off: chunks[i].pos + int64(k.at), Size: int64(k.stored)})
				}
			}
		}
		return ranges
	})
}

// next returns the offset of the first wanted frame at or after off, and the frame's bytes. The
// bytes are nil if the frame must be read from its chunk. io.EOF means that the segment has no such
// frame. If there is none below limit, next may return limit instead.
func (x *matchFinder) next(off, limit uint64) (at uint64, frame []byte, err error) {
	i := x.view.index.of(off)
	for ; i < len(x.view.index.chunks); i++ {
		c := &x.view.index.chunks[i]
		if c.frames == 0 {
			continue
		}
		if c.off >= limit {
			return limit, nil, nil
		}
		if x.chunk != i {
			if err := x.load(i); err != nil {
				return 0, nil, err
			}
			x.at = sort.Search(len(x.list), func(j int) bool { return c.off+uint64(x.list[j].n) >= off })
		}
		for ; x.at < len(x.list); x.at++ {
			if h := &x.list[x.at]; c.off+uint64(h.n) >= off {
				return c.off + uint64(h.n), h.frame, nil
			}
		}
	}
	return 0, nil, io.EOF
}

// load finds the wanted frames of chunk i.
func (x *matchFinder) load(i int) error {
	x.chunk = -1
	if x.cached {
		if found, err := x.share(i); err == nil && !found.dense {
			x.chunk, x.list = i, found.list
			return nil
		}
		x.list = nil // others may use the last one
	}
	buckets, err := x.view.table(&x.view.index.chunks[i])
	if err != nil {
		return err
	}
	return x.decode(i, buckets)
}

// decode fills the list from the buckets of chunk i.
func (x *matchFinder) decode(i int, buckets []bucket) error {
	c := &x.view.index.chunks[i]
	x.list = x.list[:0]
	for j := range buckets {
		k := &buckets[j]
		switch {
		case !k.mayHold(x.prefixes):
		case c.plain:
			x.list = append(x.list, match{})
		default:
			if err := x.collect(c, k); err != nil {
				return err
			}
		}
	}

	slices.SortFunc(x.list, func(a, b match) int { return cmp.Compare(a.n, b.n) })
	x.chunk = i
	return nil
}

// collect adds the wanted frames of bucket k to the list.
func (x *matchFinder) collect(c *chunk, k *bucket) error {
	pos := c.pos + int64(k.at)
	stored := make([]byte, k.stored)
	if err := x.view.read(stored, pos, x.view.cursor(c)); err != nil {
		return err
	}
	_, err := x.view.bucket(nil, c, k, stored, func(n uint32, frame []byte) error {
		if key, single := frameKey(frame); !single || hasPrefix(key, x.prefixes) {
			x.list = append(x.list, match{n, frame})
		}
		return nil
	})
	if err != nil {
		return x.view.damaged(pos, x.view.cursor(c), err)
	}
	return nil
}

func hasPrefix(key []byte, prefixes [][]byte) bool {
	for _, p := range prefixes {
		if bytes.HasPrefix(key, p) {
			return true
		}
	}
	return false
}

// Wanted reports whether a reader with the given prefixes must get the frame: the frame's key has
// one of the prefixes, or the frame does not have the single-key shape. Without prefixes every
// frame is wanted.
func (f *Frame) Wanted(prefixes [][]byte) bool {
	return len(prefixes) == 0 || !f.Single || hasPrefix(f.Key, prefixes)
}

// filtered reports whether the reader jumps from one wanted frame to the next in its segment.
func (r *Reader) filtered() bool { return r.matches.view != nil && !r.s.inGroup }

// nextMatch returns the next wanted frame of a sealed segment. If there is none below the limit, it
// returns nil and places the reader at the limit. If there is none in the segment and the limit
// lies after it, the error is io.EOF.
func (r *Reader) nextMatch() (*Frame, error) {
	off, frame, err := r.matches.next(r.s.off, r.limit)
	if err == io.EOF { //nolint:errorlint // the function's own, never wrapped
		end := r.matches.view.end()
		r.moveTo(min(end, r.limit))
		if end < r.limit {
			return nil, io.EOF
		}
		return nil, nil
	}

	switch {
	case err != nil:
		return nil, err
	case off >= r.limit:
		r.moveTo(r.limit)
		return nil, nil

	// The frame, or its group, must be read in order.
	case frame == nil || (r.o.Groups && frame[posFlags]&(flagFirst|flagLast) != flagFirst|flagLast):
		return r.stream(off)
	}

	r.s.off = off
	if err := r.s.frame.decode(r.s.seed, r.gen, off, frame); err != nil {
		c := &r.matches.view.index.chunks[r.matches.chunk]
		return nil, r.matches.view.damaged(c.pos, Cursor{r.gen, off}, err)
	}
	r.moveTo(off + 1)
	r.s.whole = frame
	return &r.s.frame, nil
}

// moveTo places the reader at offset off. At the end of the segment it also sets what checkLink
// compares with the next segment.
func (r *Reader) moveTo(off uint64) {
	r.s.off = off
	if v := r.matches.view; off == v.end() {
		r.s.pos, r.s.lastCRC = v.head.seal.rawSize, v.head.seal.lastCRC
	}
}

// stream reads the frame at off in the segment's order. It is for frames whose group must be known,
// or whose bytes are spread over several chunks.
func (r *Reader) stream(off uint64) (*Frame, error) {
	at := r.s.off
	r.s.ahead = 0 // most groups are short
	if err := r.seg.seek(&r.s, r.handle, off, r.seg.end.Load(), r.matches.streamed); err != nil {
		err = endIsDamage(&r.s, err)
		r.s.off, r.s.inGroup = at, false
		return nil, err
	}
	if !r.s.inGroup {
		r.matches.streamed = indexEntry{r.s.off, r.s.pos}
	}
	return r.s.Next()
}

// endIsDamage turns io.EOF into a *CorruptError, where the segment must have more frames.
func endIsDamage(s *Stream, err error) error {
	if errors.Is(err, io.EOF) {
		return s.located(corruptf("the segment ends before it should"))
	}
	return err
}
