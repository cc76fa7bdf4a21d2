package archive

import (
	"maps"
	"slices"
)

// A log of many small segments would cost a round trip for each, so they are fetched ahead.
const (
	// aheadFactor is how much more is fetched ahead than a reader has just read in a row.
	aheadFactor = 8
	// mostAhead limits the bytes that are fetched ahead of one reader, or before an excerpt opens.
	mostAhead = 32 << 20
)

// fetchForOpening fetches the small objects that have no guide. Opening a directory reads the
// header of each file, one after the other.
func (f *FS) fetchForOpening() {
	if fileStoreOf(f.cache.store) != nil {
		return
	}
	var objects []object
	var total int64
	for _, name := range slices.Sorted(maps.Keys(f.files)) {
		e := f.files[name]
		if e.bytes != nil || e.guide != nil || len(e.objects) == 0 {
			continue
		}
		o := e.objects[0]
		isSmall := o.Size <= smallObject || (o.Size <= spooledObject && setOf(o.Name) == "")
		if isSmall && total+o.Size <= mostAhead {
			objects, total = append(objects, o), total+o.Size
		}
	}
	inParallel(len(objects), func(i int) { f.cache.warm(objects[i]) })
}

// readAhead notes that a reader needs all of a segment. If the segment before was needed too, the
// next ones are fetched in the background. A search for one key reads backwards, and causes none.
func (f *FS) readAhead(e *entry) {
	var before int64
	if e.previous != nil {
		before = e.previous.readInRow.Load()
	}
	if e.readInRow.Swap(before+e.size) > e.size || before == 0 || fileStoreOf(f.cache.store) != nil {
		return
	}

	room, n := min(aheadFactor*(before+e.size), mostAhead), 0
	for next := e.next; next != nil && next.bytes == nil && next.size <= room && n < parallelReads; next = next.next {
		room -= next.size
		for i, o := range next.objects {
			if next.isBundled(i) {
				break
			}
			n++
			if !f.cache.has(o) {
				f.cache.ahead.Go(func() { f.cache.warm(o) })
			}
		}
	}
}

// warm fetches an object for later. If that fails, its reader gets the error.
func (c *cache) warm(o object) {
	if x, err := c.get(o); err == nil {
		c.release(x)
	}
}
