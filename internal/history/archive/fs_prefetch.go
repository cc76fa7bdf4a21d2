package archive

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/vfs"
)

const (
	// parallelReads is how many requests one reader has under way.
	parallelReads = 16
	// mergeGap is how many bytes between two ranges cost less than another request.
	mergeGap = 32 << 10
	// mostRounds is how often readers wait for parts of one segment before all of it is fetched.
	mostRounds = 16
)

// piece is a part of an object, in memory.
type piece struct {
	off   int64
	bytes []byte
}

type pieces []piece

// read fills p from the position off on, if one piece has all those bytes.
func (all pieces) read(p []byte, off int64) bool {
	for _, x := range all {
		if skip := off - x.off; skip >= 0 && skip <= int64(len(x.bytes)-len(p)) {
			copy(p, x.bytes[skip:])
			return true
		}
	}
	return false
}

// guide returns the guide that may stand in for parts of the file, or nil.
func (f *file) guide() *guide {
	if !f.fs.guided || f.entry.guide == nil {
		return nil
	}
	return f.entry.guide()
}

// readNear fills p from the guide or from the prefetched pieces, if they have the bytes.
func (f *file) readNear(p []byte, off int64) bool {
	g := f.guide()
	if g == nil {
		return false
	}
	f.mu.Lock()
	ahead := f.ahead
	f.mu.Unlock()
	return ahead.read(p, off) || g.read(p, off)
}

// mayAskAgain counts a request for a part of the file, and reports whether it still pays. A scan
// can reopen a segment for each of its slices.
func (f *file) mayAskAgain() bool { return f.guide() == nil || f.entry.rounds.Add(1) <= mostRounds }

// Prefetch implements vfs.Prefetcher. It leaves ranges alone that make up much of the object.
func (f *file) Prefetch(plan func() []vfs.Range) {
	if f.guide() == nil || f.fs.cache.has(f.entry.objects[0]) {
		return
	}
	o := f.entry.objects[0]
	ranges, total := mergeRanges(plan())
	if total == 0 || total > min(o.Size/2, probeBytes) || !f.mayAskAgain() {
		return
	}

	ahead := make(pieces, len(ranges))
	inParallel(len(ranges), func(i int) {
		x := piece{ranges[i].Off, make([]byte, ranges[i].Size)}
		if _, err := f.fs.cache.read(o, x.bytes, x.off); err == nil {
			ahead[i] = x
		}
	})
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ahead = ahead
}

// mergeRanges joins ascending ranges that are close to each other. total is the size of the result.
func mergeRanges(ranges []vfs.Range) (merged []vfs.Range, total int64) {
	for _, r := range ranges {
		if len(merged) == 0 || r.Off-merged[len(merged)-1].End() > mergeGap {
			merged = append(merged, vfs.Range{Off: r.Off})
		}
		last := &merged[len(merged)-1]
		total += r.End() - last.End()
		last.Size = r.End() - last.Off
	}
	return merged, total
}

// useGuides fetches the guides, and lets them stand in for the tables of their segments. A lost
// segment then shows only when its frames are read, so kevy verify does without.
func (f *FS) useGuides() {
	f.guided = true
	entries := slices.Collect(maps.Values(f.files))
	inParallel(len(entries), func(i int) {
		if fetch := entries[i].guide; fetch != nil {
			fetch()
		}
	})
}

// openSummary opens the summary of a segment. It returns nil unless name is an existing summary.
func (f *FS) openSummary(name string) *file {
	stem, isSummary := strings.CutSuffix(name, summarySuffix)
	e := f.files[stem+sealedSuffix]
	if !isSummary || e == nil || e.guide == nil || e.guide() == nil {
		return nil
	}
	b := e.guide().summary()
	if b == nil {
		return nil
	}
	return &file{fs: f, entry: &entry{bytes: b, size: int64(len(b))}}
}

// inParallel calls f with the numbers below n, parallelReads at a time.
func inParallel(n int, f func(i int)) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(n, parallelReads) {
		workers.Go(func() {
			for i := next.Add(1) - 1; i < int64(n); i = next.Add(1) - 1 {
				f(int(i))
			}
		})
	}
	workers.Wait()
}
