package archive

import (
	"io"
	"os"
	"slices"
	"sync"
)

// mostHeld is the number of parts from which a segment is read as a bundle.
const mostHeld = 4

// isBundled reports whether object i of a file is read in a bundle. The first has the header.
func (e *entry) isBundled(i int) bool { return i > 0 && len(e.objects) >= mostHeld }

// bundle caches the parts of a raw segment as one entry. A busy shard has hundreds of parts. Cached
// separately, each would cost a round trip and an open file, and they would evict each other. Each
// part is still verified separately, so the frames before a damaged part stay readable.
type bundle struct {
	cache  *cache
	parts  []object
	starts []int64 // the position of each part in the bundle

	// spool has the fetched parts at these positions. It is nil for a file store, which is read in
	// place.
	spool   *os.File
	batches []sync.Once // each fetches parallelReads parts
	errs    []error     // of each part, once its batch is fetched
}

// getBundle is get for the parts of a segment. They are fetched when they are read.
func (c *cache) getBundle(parts []object) (*cached, error) {
	all := object{Name: parts[0].Name + " to " + parts[len(parts)-1].Name, Size: size(parts)}
	return c.getWith(all, func(x *cached) (err error) {
		b := &bundle{
			cache: c, parts: parts, starts: []int64{0},
			batches: make([]sync.Once, len(parts)/parallelReads+1), errs: make([]error, len(parts)),
		}
		for i, o := range parts {
			b.starts = append(b.starts, b.starts[i]+o.Size)
		}
		if fileStoreOf(c.store) == nil {
			if b.spool, err = tempFile(); err != nil {
				return c.fail(err)
			}
			c.count(x)
		}
		x.data = b
		return nil
	})
}

// ReadAt implements io.ReaderAt. REQUIRES: the bytes lie in one part.
func (b *bundle) ReadAt(p []byte, off int64) (int, error) {
	next, _ := slices.BinarySearch(b.starts, off+1)
	i := next - 1
	b.batches[i/parallelReads].Do(func() {
		first := i - i%parallelReads
		inParallel(min(parallelReads, len(b.parts)-first), func(n int) { b.errs[first+n] = b.fetch(first + n) })
	})

	switch {
	case b.errs[i] != nil:
		return 0, b.errs[i]
	case b.spool == nil:
		return b.cache.read(b.parts[i], p, off-b.starts[i])
	}
	return b.spool.ReadAt(p, off)
}

// fetch checks a part, and copies it to the spool if there is one.
func (b *bundle) fetch(i int) error {
	to := io.Discard
	if b.spool != nil {
		to = io.NewOffsetWriter(b.spool, b.starts[i])
	}
	err := b.cache.download(&cached{object: b.parts[i]}, to)
	if err != nil {
		b.cache.flawed.Store(true)
	}
	return err
}

// Close implements io.Closer.
func (b *bundle) Close() error {
	if b.spool == nil {
		return nil
	}
	return b.spool.Close()
}
