package log

import (
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/vfs"
)

// cacheFS calls released with each part of a file that the log gives back.
type cacheFS struct {
	vfs.FS
	released func(off, n int64)
}

type cacheFile struct {
	vfs.File
	fs *cacheFS
}

func (f *cacheFS) Create(name string) (vfs.File, error) {
	file, err := f.FS.Create(name)
	return cacheFile{file, f}, err
}

func (f *cacheFS) OpenReadWrite(name string) (vfs.File, error) {
	file, err := f.FS.OpenReadWrite(name)
	return cacheFile{file, f}, err
}

func (f cacheFile) ReleaseCache(off, n int64) { f.fs.released(off, n) }

// TestReleaseCache: a log gives back the pages of a fast step after they are durable. It keeps them
// if the step was slow, if somebody reads, and if it may not sync.
func TestReleaseCache(t *testing.T) {
	const fast, slow = -time.Hour, time.Hour
	for name, c := range map[string]struct {
		policy     Policy
		took       time.Duration
		read, want bool
	}{
		"fast":         {policy: EverySec, took: fast, want: true},
		"always":       {policy: Always, took: fast, want: true},
		"slow":         {policy: EverySec, took: slow},
		"read":         {policy: EverySec, took: fast, read: true},
		"without sync": {policy: No, took: fast},
	} {
		t.Run(name, func(t *testing.T) {
			fsys := &cacheFS{FS: crashfs.New()}
			o := testOptions(fsys)
			o.Policy = c.policy
			d, _ := mustOpen(t, o)
			l := d.Log(0)
			l.quit <- struct{}{} // the test takes the committer's place
			<-l.done

			var upTo int64
			fsys.released = func(off, n int64) {
				if off > upTo || l.Durable() < l.Appended() {
					t.Errorf("%d bytes at %d after %d; %d of %d frames are durable", n, off, upTo, l.Durable(), l.Appended())
				}
				upTo = off + n
			}
			l.releaseCache()
			for range 3 {
				from := l.Tail()
				putLarge(t, l, cacheStep+pageBytes)
				if c.read {
					readAll(t, l, from, ReaderOptions{})
				}
				l.growing.began = time.Now().Add(-c.took)
				l.releaseCache()
			}
			if got := upTo >= 3*cacheStep; got != c.want || !got && upTo != 0 {
				t.Errorf("gave back %d bytes", upTo)
			}
		})
	}
}

func putLarge(t *testing.T, l *Log, size int) {
	t.Helper()
	if err := l.Reserve(size + 100); err != nil {
		t.Fatal(err)
	}
	l.Begin(1000, ByClient, 0, 0)
	l.Append(set("key", strings.Repeat("v", size)))
	l.End()
	if err := l.Flush(); err != nil {
		t.Fatal(err)
	}
}
