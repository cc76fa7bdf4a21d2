package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
)

// Limits for objects that are kept on this machine while nobody uses them: their bytes and their
// number.
const (
	cacheBytes   = 1 << 30
	cacheObjects = 64
)

// cache keeps fetched objects. Each object is checked against the manifest as a whole. Objects of a
// file store are only checked, and then read in place.
type cache struct {
	ctx    context.Context
	store  Store
	cancel context.CancelFunc
	ahead  sync.WaitGroup        // the downloads that no reader waits for yet
	flawed atomic.Bool           // a bundle remembers the error of one of its parts
	closed atomic.Pointer[error] // see FS.Closed

	mu     sync.Mutex
	total  int64 // bytes of objects kept on this machine
	idle   int   // number of objects that nobody uses
	clock  uint64
	have   map[string]*cached
	outage error // see FS.Outage

	spool     *os.File // nil until it is needed
	spoolUsed int64
}

// cached is one object in the cache.
type cached struct {
	object
	data interface {
		io.ReaderAt
		io.Closer
	}
	here int64 // bytes that it takes on this machine
	refs int
	used uint64
	once sync.Once
	err  error
}

func newCache(ctx context.Context, s Store) *cache {
	ctx, cancel := context.WithCancel(ctx)
	return &cache{ctx: ctx, cancel: cancel, store: forReader(s), have: make(map[string]*cached)}
}

// get returns an object, and fetches it if necessary. Each get needs a release.
func (c *cache) get(o object) (*cached, error) { return c.getWith(o, c.fetch) }

// getWith is get with another way to fetch.
func (c *cache) getWith(o object, fetch func(*cached) error) (*cached, error) {
	c.mu.Lock()
	x := c.have[o.Name]
	switch {
	case x == nil:
		x = &cached{object: o}
		c.have[o.Name] = x
	case x.refs == 0 && !x.isSpooled():
		c.idle--
	}
	x.refs++
	c.mu.Unlock()

	// Fetch without the lock: readers of this object wait for one download, and others don't wait.
	x.once.Do(func() { x.err = fetch(x) })
	if x.err != nil {
		c.release(x)
		return nil, x.err
	}
	return x, nil
}

// release ends the use of an object. If too much is kept, the objects that were unused for longest
// are removed.
func (c *cache) release(x *cached) {
	c.mu.Lock()
	defer c.mu.Unlock()
	x.refs--
	switch {
	case x.refs > 0 || x.isSpooled():
		return
	case x.err != nil:
		delete(c.have, x.Name) // the next get tries again
		return
	}

	c.clock++
	x.used = c.clock
	c.idle++
	for c.idle > cacheObjects || c.total > cacheBytes && c.idle > 0 {
		c.dropOldest()
	}
}

// dropOldest removes the object that was unused for longest. REQUIRES: c.mu, and an unused object.
func (c *cache) dropOldest() {
	var oldest *cached
	for _, x := range c.have {
		if x.refs == 0 && !x.isSpooled() && (oldest == nil || x.used < oldest.used) {
			oldest = x
		}
	}
	delete(c.have, oldest.Name)
	_ = oldest.data.Close() // only read
	c.idle--
	c.total -= oldest.here
}

// fetch makes the bytes of an object available, and checks them.
func (c *cache) fetch(x *cached) error {
	// An object of a file store is on a disk already. A copy would only use temporary space.
	if s := fileStoreOf(c.store); s != nil {
		f, err := s.fs.Open(s.path(x.Name))
		if err != nil {
			return c.missing(x, err)
		}
		n, crc, err := sum(io.NewSectionReader(f, 0, x.Size+1))
		if err = c.checked(x, n, crc, err); err != nil {
			return errors.Join(err, f.Close())
		}
		x.data = f
		return nil
	}

	to, err := c.roomFor(x.Size)
	if err != nil {
		return c.fail(err)
	}
	if err := c.download(x, to); err != nil {
		return errors.Join(err, to.Close())
	}
	x.data = to
	c.count(x)
	return nil
}

// download writes at most x.Size bytes of an object, and checks the object.
func (c *cache) download(x *cached, to io.Writer) error {
	if err := c.failed(); err != nil {
		return err
	}
	r, err := c.store.Get(c.ctx, x.Name, 0, -1)
	if err != nil {
		return c.missing(x, err)
	}

	// One byte more than expected is enough to notice an object that is too long.
	n, crc, err := sum(io.MultiReader(io.TeeReader(io.LimitReader(r, x.Size), to), io.LimitReader(r, 1)))
	return errors.Join(c.checked(x, n, crc, err), r.Close())
}

// count records that an object takes space on this machine.
func (c *cache) count(x *cached) {
	c.mu.Lock()
	defer c.mu.Unlock()
	x.here = x.Size
	c.total += x.Size
}

// fileStoreOf returns the file store behind s, if its objects can be read in place, or else nil.
func fileStoreOf(s Store) *fileStore {
	if w, ok := s.(*watchedStore); ok {
		s = w.Store
	}
	files, _ := s.(*fileStore)
	return files
}

// room holds the bytes of a fetched object.
type room interface {
	io.Writer
	io.ReaderAt
	io.Closer
}

// roomFor returns room for an object. Outside the spool that is memory for a small one, and a file
// for others.
func (c *cache) roomFor(size int64) (room, error) {
	if r := c.roomInSpool(size); r != nil {
		return r, nil
	}
	if size <= smallObject {
		return new(memory), nil
	}
	return tempFile()
}

// memory holds a small object.
type memory []byte

func (m *memory) Write(p []byte) (int, error) {
	*m = append(*m, p...)
	return len(p), nil
}

func (m *memory) ReadAt(p []byte, off int64) (int, error) { return bytes.NewReader(*m).ReadAt(p, off) }

func (m *memory) Close() error { return nil }

// tempFile creates a file and removes its name at once. So nothing is left after the process has
// ended, even by a crash.
func tempFile() (*os.File, error) {
	f, err := os.CreateTemp("", "kevy-archive-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// checked returns an error if the size or checksum of an object is wrong.
func (c *cache) checked(x *cached, n int64, crc uint32, err error) error {
	if err != nil {
		return c.missing(x, err)
	}
	if n != x.Size || crc != x.CRC {
		return fmt.Errorf("%w: object %s/%s is damaged: %d bytes or more with checksum %08x, the archive's manifest has "+
			"%d with %08x",
			ErrCorrupt, c.store, x.Name, n, crc, x.Size, x.CRC)
	}
	return nil
}

// missing reports a missing object as corruption. Other errors are passed on.
func (c *cache) missing(x *cached, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: object %s/%s is missing (or the archive's retention has removed it since it was opened)",
			ErrCorrupt, c.store, x.Name)
	}
	err = fmt.Errorf("reading %s/%s: %w", c.store, x.Name, err)
	if isClosed(err) && !isGuide(x.object) {
		c.closed.CompareAndSwap(nil, &err)
	}
	if errors.Is(err, ErrCorrupt) || fileStoreOf(c.store) != nil { // a bad sector is damage
		return err
	}
	return c.fail(err)
}

// fail records an error that says nothing about the archive's objects, and returns it. Later
// downloads fail at once, so that each of a thousand objects does not wait for a dead network.
func (c *cache) fail(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.outage = cmp.Or(c.outage, err)
	return err
}

// failed returns the first error that fail has recorded, or nil.
func (c *cache) failed() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.outage
}

// has reports whether an object is fetched already, or is being fetched.
func (c *cache) has(o object) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.have[o.Name] != nil
}

// read reads a part of an object without fetching the rest.
func (c *cache) read(o object, p []byte, off int64) (int, error) {
	if err := c.failed(); err != nil {
		return 0, err
	}
	r, err := c.store.Get(c.ctx, o.Name, off, int64(len(p)))
	if err != nil {
		return 0, c.missing(&cached{object: o}, err)
	}
	n, err := io.ReadFull(r, p)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("%w: object %s/%s ends at byte %d of %d", ErrCorrupt, c.store, o.Name, off+int64(n), o.Size)
	} else if err != nil {
		err = c.missing(&cached{object: o}, err)
	}
	return n, errors.Join(err, r.Close())
}

// close removes all objects.
func (c *cache) close() {
	c.cancel()
	c.ahead.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, x := range c.have {
		if x.data != nil {
			_ = x.data.Close() // only read
		}
	}
	if c.spool != nil {
		_ = c.spool.Close() // it has no name
	}
	c.have, c.spool = nil, nil
}
