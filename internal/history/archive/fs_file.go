package archive

import (
	"io"
	"io/fs"
	"sync"
)

// The first reads of an open file go directly to the store. There may be up to probes of them, with
// at most probeBytes each. So headers and indexes are read without the rest. Later reads fetch
// whole objects. Objects of up to smallObject bytes are always fetched.
const (
	probes      = 6
	probeBytes  = 4 << 20
	smallObject = 64 << 10
)

// file is an open file.
type file struct {
	fs     *FS
	entry  *entry
	mu     sync.Mutex
	probed int       // number of direct reads so far
	held   []*cached // fetched objects; nil if not fetched
	ahead  pieces    // what Prefetch has fetched last
	closed bool
}

// Size returns the size in bytes.
func (f *file) Size() (int64, error) { return f.entry.size, nil }

// ReadAt reads from the file, and fetches the objects that it needs.
func (f *file) ReadAt(p []byte, off int64) (n int, err error) {
	if off >= f.entry.size {
		return 0, io.EOF
	}
	switch e := f.entry; {
	case e.bytes != nil:
		n = copy(p, e.bytes[off:])
	case e.uncompressed != nil:
		return e.uncompressed.ReadAt(p, off)
	case f.readNear(p, off):
		return len(p), nil
	default:
		n, err = f.readObjects(p, off)
	}
	if err == nil && n < len(p) {
		err = io.EOF
	}
	return n, err
}

// readObjects reads from objects that follow each other.
func (f *file) readObjects(p []byte, off int64) (n int, err error) {
	for i, o := range f.entry.objects {
		if off >= o.Size {
			off -= o.Size
			continue
		}
		want := int(min(int64(len(p)-n), o.Size-off))
		if want == 0 {
			break
		}
		m, err := f.readObject(p[n:n+want], i, off)
		if n += m; err != nil {
			return n, err
		}
		off = 0
	}
	return n, nil
}

// readObject fills p from object i.
func (f *file) readObject(p []byte, i int, off int64) (int, error) {
	f.mu.Lock()
	if f.closed {
		f.mu.Unlock()
		return 0, fs.ErrClosed
	}
	if f.held == nil {
		f.held = make([]*cached, len(f.entry.objects))
	}

	// kevy log list needs only the header of each segment, and must not download the whole archive. A
	// reader that keeps reading gets the whole object, which is then checked against the manifest.
	objects := f.entry.objects
	c, o := f.held[i], objects[i]
	bundled := f.entry.isBundled(i)
	probe := c == nil && !bundled && int64(len(p)) <= min(probeBytes, o.Size/2) && f.probed < probes &&
		o.Size > smallObject && !f.entry.unsealed && !f.fs.cache.has(o) && f.mayAskAgain()
	if probe {
		f.probed++
	}
	var err error
	if c == nil && !probe {
		if off > 0 || i > 0 { // more than the header is read
			f.fs.readAhead(f.entry)
		}
		if bundled {
			c, err = f.fs.cache.getBundle(objects[1:])
		} else {
			c, err = f.fs.cache.get(o)
		}
		f.held[i] = c
	}
	f.mu.Unlock()

	if err != nil {
		return 0, err
	}
	if probe {
		return f.fs.cache.read(o, p, off)
	}

	if bundled {
		off += size(objects[1:i])
	}
	n, err := c.data.ReadAt(p, off)
	if n == len(p) {
		err = nil // the end of this object is not the end of the file
	}
	return n, err
}

// Close closes the file.
func (f *file) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	for _, c := range f.held {
		if c != nil {
			f.fs.cache.release(c)
		}
	}
	f.held = nil
	return nil
}

// WriteAt fails.
func (f *file) WriteAt([]byte, int64) (int, error) { return 0, readOnly("write", f.fs.dir) }

// Sync fails.
func (f *file) Sync() error { return readOnly("sync", f.fs.dir) }

// Truncate fails.
func (f *file) Truncate(int64) error { return readOnly("truncate", f.fs.dir) }

// WriteBack does nothing.
func (f *file) WriteBack(int64, int64) {}

// Preallocate fails.
func (f *file) Preallocate(_, _ int64) error { return readOnly("preallocate", f.fs.dir) }
