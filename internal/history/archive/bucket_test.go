package archive_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/google/btree"

	"github.com/kevydb/kevy/internal/history/archive"
)

// bucket is a store in memory that counts what S3 would bill. It is quick with many objects.
type bucket struct {
	archive.Store // nil: the methods that are missing here are not called

	mu      sync.Mutex
	objects *btree.BTreeG[stored]
	bill
}

type stored struct {
	name, version string
	data          []byte
}

// bill counts requests, and their bytes in both directions. writes includes deletes, and bytes
// includes uploaded.
type bill struct{ writes, deletes, reads, bytes, uploaded, setBytes int64 }

// One request lists so many objects, with about so much XML for each.
const listedAtOnce, listedBytes = 250, 250

func newBucket() *bucket {
	return &bucket{objects: btree.NewG(32, func(a, b stored) bool { return a.name < b.name })}
}

func (b *bucket) size() (n int64) {
	b.objects.Ascend(func(o stored) bool {
		n += int64(len(o.data))
		return true
	})
	return n
}

func (b *bucket) KeepsVersions() bool                   { return false }
func (b *bucket) String() string                        { return "/bucket" }
func (b *bucket) Guarded(context.Context) (bool, error) { return true, nil }
func (b *bucket) Verifies(context.Context, int64) bool  { return true }

func (b *bucket) Abandoned(context.Context, time.Time, func(string) bool) (int, error) { return 0, nil }

func (b *bucket) write(name string, data []byte) (version string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.writes++
	b.bytes += int64(len(data))
	b.uploaded += int64(len(data))
	if strings.HasPrefix(name, "snapshots/") {
		b.setBytes += int64(len(data))
	}
	version = fmt.Sprint(b.writes)
	b.objects.ReplaceOrInsert(stored{name, version, data})
	return version
}

func (b *bucket) read(name string, off, size int64) stored {
	b.mu.Lock()
	defer b.mu.Unlock()
	o, _ := b.objects.Get(stored{name: name})
	o.data = o.data[min(off, int64(len(o.data))):]
	if size >= 0 {
		o.data = o.data[:min(size, int64(len(o.data)))]
	}
	b.reads++
	b.bytes += int64(len(o.data))
	return o
}

func (b *bucket) Put(_ context.Context, name string, src io.ReaderAt, size int64) error {
	data := make([]byte, size)
	_, err := io.ReadFull(io.NewSectionReader(src, 0, size), data)
	b.write(name, data)
	return err
}

// Swap is for one writer.
func (b *bucket) Swap(_ context.Context, name string, data []byte, _ string) (string, error) {
	return b.write(name, data), nil
}

func (b *bucket) Get(_ context.Context, name string, off, size int64) (io.ReadCloser, error) {
	o := b.read(name, off, size)
	if o.version == "" {
		return nil, os.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(o.data)), nil
}

func (b *bucket) Load(_ context.Context, name string, _ int64) ([]byte, string, error) {
	o := b.read(name, 0, -1)
	return bytes.Clone(o.data), o.version, nil
}

func (b *bucket) Version(_ context.Context, name string) (string, error) {
	return b.read(name, 0, 0).version, nil
}

func (b *bucket) Delete(_ context.Context, name string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.writes++
	b.deletes++
	b.objects.Delete(stored{name: name})
	return nil
}

func (b *bucket) List(ctx context.Context, prefix string, each func(archive.Entry)) error {
	return b.ListRange(ctx, prefix, prefix+"~", each)
}

func (b *bucket) ListRange(_ context.Context, from, to string, each func(archive.Entry)) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	var n int64
	b.objects.AscendRange(stored{name: from}, stored{name: to}, func(o stored) bool {
		n++
		each(archive.Entry{Name: o.name, Size: int64(len(o.data))})
		return true
	})
	b.reads += 1 + n/listedAtOnce
	b.bytes += n * listedBytes
	return nil
}
