package archive

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
)

// Store stores objects by name. Names may contain slashes. A Store is safe for concurrent use.
type Store interface {
	// Put creates or replaces an object with the size bytes of src. When Put returns nil, the
	// object is durable. An incomplete object is never visible. src may be a *stream.
	Put(ctx context.Context, name string, src io.ReaderAt, size int64) error
	// Get opens the size bytes from off on. A size of -1 means all of them.
	// If the object does not exist, the error is fs.ErrNotExist.
	Get(ctx context.Context, name string, off, size int64) (io.ReadCloser, error)
	// List calls each for every object whose name begins with prefix.
	List(ctx context.Context, prefix string, each func(Entry)) error
	// ListRange is List for the names after from and before to.
	ListRange(ctx context.Context, from, to string, each func(Entry)) error
	// Folders returns the top folders whose names begin with prefix, without listing their objects.
	Folders(ctx context.Context, prefix string) ([]string, error)
	// Delete deletes an object. If there is none, it does nothing.
	Delete(ctx context.Context, name string) error
	// Load returns an object of at most limit bytes, and its version. Each change of the object
	// gives it another version. If the object does not exist, b is nil and the version is "".
	Load(ctx context.Context, name string, limit int64) (b []byte, version string, err error)
	// Version returns the same version as Load.
	Version(ctx context.Context, name string) (string, error)
	// Swap creates or replaces an object if its version is still was, and returns the new version.
	// Otherwise it changes nothing and returns ErrChanged.
	Swap(ctx context.Context, name string, b []byte, was string) (version string, err error)
	// Guarded reports whether Swap is safe if two writers call it at the same time.
	Guarded(ctx context.Context) (bool, error)
	// Verifies reports whether the store has proven that it refuses an object of this size if the
	// object is damaged on its way. If not, the writer must read the object back.
	Verifies(ctx context.Context, size int64) bool
	// KeepsVersions reports whether the store has shown so far that it keeps the old versions of
	// objects that are deleted or replaced.
	KeepsVersions() bool
	// Abandoned deletes unfinished uploads that began before a time, if wanted returns true for
	// their names.
	Abandoned(ctx context.Context, before time.Time, wanted func(name string) bool) (removed int, err error)
	// String returns the address of the store, without secrets.
	String() string
}

// Entry is an object in a listing.
type Entry struct {
	Name string
	Size int64
	Cold bool // its storage class allows no reads
}

// ErrChanged is returned by Swap if another writer has changed the object.
var ErrChanged = errors.New("archive: the object was changed by somebody else")

// IsURL reports whether a command-line argument names an archive.
func IsURL(place string) bool {
	return strings.HasPrefix(place, "file://") || strings.HasPrefix(place, "s3://")
}

// SplitHistory removes the parameter history=N from a URL. The parameter names one of the histories
// of an archive. The id is 0 if there is no such parameter.
func SplitHistory(text string) (url string, id int, err error) {
	place, query, _ := strings.Cut(text, "?")
	var rest []string
	for p := range strings.SplitSeq(query, "&") {
		value, ok := strings.CutPrefix(p, "history=")
		switch {
		case !ok && p != "":
			rest = append(rest, p)
		case ok:
			if id, err = strconv.Atoi(value); err != nil || id < 1 {
				return "", 0, fmt.Errorf("archive: %q: want history=N, a number from 1 on", p)
			}
		}
	}
	if len(rest) > 0 {
		place += "?" + strings.Join(rest, "&")
	}
	return place, id, nil
}

// OpenStore returns the store for a URL: file:///dir or s3://bucket/prefix. An s3 URL may have the
// parameters endpoint (host:port or a URL; the default is AWS), region, and addressing (path or
// virtual). OpenStore does not connect.
func OpenStore(text string) (Store, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil:
		return nil, fmt.Errorf("archive: %q is not a URL", text)
	case u.User != nil:
		return nil, errors.New("archive: credentials don't belong into the URL: set AWS_ACCESS_KEY_ID and " +
			"AWS_SECRET_ACCESS_KEY")
	case u.Scheme == "file" && (u.Host == "" || u.Host == "localhost") && len(u.Path) > 1 && u.RawQuery == "":
		return NewFileStore(vfs.OS(), path.Clean(u.Path)), nil
	case u.Scheme == "file":
		return nil, fmt.Errorf("archive: %q: want file:///dir, an absolute path and no parameters", text)
	case u.Scheme == "s3":
		return newS3Store(u)
	}
	return nil, fmt.Errorf("archive: %q: want file:///dir or s3://bucket/prefix", text)
}

// baseOf returns the folder or the bucket behind a store.
func baseOf(s Store) Store {
	switch wrapper := s.(type) {
	case *watchedStore:
		return baseOf(wrapper.Store)
	case *encryptedStore:
		return baseOf(wrapper.Store)
	case *undecidedStore:
		return baseOf(wrapper.Store)
	}
	return s
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// copyBytes is how much of an object is in memory while it is copied.
const copyBytes = 1 << 20

var copyBuffers = sync.Pool{New: func() any { return new([copyBytes]byte) }}

// copyAll copies r to w, with a pooled buffer.
func copyAll(w io.Writer, r io.Reader) (int64, error) {
	buf := copyBuffers.Get().(*[copyBytes]byte)
	defer copyBuffers.Put(buf)
	return io.CopyBuffer(w, r, buf[:])
}

// sum reads all of r and returns its size and CRC32C.
func sum(r io.Reader) (size int64, crc uint32, err error) {
	h := crc32.New(castagnoli)
	size, err = copyAll(h, r)
	return size, h.Sum32(), err
}

// sumObject reads an object and returns its size and CRC32C.
func sumObject(ctx context.Context, s Store, name string) (size int64, crc uint32, err error) {
	r, err := s.Get(ctx, name, 0, -1)
	if err != nil {
		return 0, 0, err
	}
	size, crc, err = sum(r)
	return size, crc, errors.Join(err, r.Close())
}

// readObject reads an object of at most limit bytes.
func readObject(ctx context.Context, s Store, name string, limit int64) ([]byte, error) {
	r, err := s.Get(ctx, name, 0, -1)
	if err != nil {
		return nil, err
	}
	b, err := readLimited(r, s, name, limit)
	return b, errors.Join(err, r.Close())
}

// readLimited reads the rest of an object. It returns an error if there are more than limit bytes.
func readLimited(r io.Reader, s Store, name string, limit int64) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err == nil && int64(len(b)) > limit {
		err = fmt.Errorf("%w: %s/%s is longer than %d bytes", ErrCorrupt, s, name, limit)
	}
	return b, err
}
