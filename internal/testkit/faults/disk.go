package faults

import (
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
)

// Disk returns fsys with files that obey StuckDisk, SlowDisk and PowerCut.
func Disk(fsys vfs.FS) vfs.FS { return disk{fsys} }

type disk struct{ vfs.FS }

func (d disk) Create(name string) (vfs.File, error)        { return wrap(d.FS.Create(name)) }
func (d disk) OpenReadWrite(name string) (vfs.File, error) { return wrap(d.FS.OpenReadWrite(name)) }

func (d disk) Space(name string) (vfs.Space, error) {
	space, _ := vfs.SpaceOf(d.FS, name) // a total of 0 says that it is not known
	return space, nil
}

func wrap(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &file{f}, nil
}

type file struct{ vfs.File }

// before is what a write has replaced.
type before struct {
	size, off int64
	data      []byte
}

// cache has the writes that no fsync has covered, oldest first. A file that is truncated or closed
// counts as synced.
var cache = struct {
	sync.Mutex
	writes map[*file][]*before
}{writes: make(map[*file][]*before)}

func (f *file) WriteAt(p []byte, off int64) (int, error) {
	waitForDisk()
	if rate := Current().SlowDisk; rate > 0 {
		time.Sleep(time.Duration(len(p)) * time.Second / time.Duration(rate))
	}
	if !first().Volatile {
		return f.File.WriteAt(p, off)
	}

	cache.Lock()
	defer cache.Unlock()
	size, err := f.Size()
	if err != nil {
		return 0, err
	}
	old := make([]byte, max(0, min(int64(len(p)), size-off)))
	if _, err := f.ReadAt(old, off); err != nil {
		return 0, err
	}
	cache.writes[f] = append(cache.writes[f], &before{size, off, old})
	return f.File.WriteAt(p, off)
}

func (f *file) Sync() error {
	waitForDisk()
	cache.Lock()
	covered := slices.Clone(cache.writes[f])
	cache.Unlock()
	if err := f.File.Sync(); err != nil || len(covered) == 0 {
		return err
	}

	cache.Lock()
	defer cache.Unlock()
	cache.writes[f] = cache.writes[f][slices.Index(cache.writes[f], covered[len(covered)-1])+1:]
	return nil
}

func (f *file) Truncate(size int64) error {
	f.keepWrites()
	return f.File.Truncate(size)
}

func (f *file) Close() error {
	f.keepWrites()
	return f.File.Close()
}

func (f *file) keepWrites() {
	cache.Lock()
	defer cache.Unlock()
	delete(cache.writes, f)
}

func waitForDisk() {
	for Current().StuckDisk {
		time.Sleep(pollInterval)
	}
}

// cutPower takes the newest unsynced writes of each file back, and kills the process.
func cutPower() {
	cache.Lock() // for good, so nothing more is written
	for f, writes := range cache.writes {
		for _, b := range slices.Backward(writes[rand.IntN(len(writes)/2+1):]) {
			f.File.WriteAt(b.data, b.off)
			f.File.Truncate(b.size)
		}
	}
	self, _ := os.FindProcess(os.Getpid()) // it never fails on Unix
	self.Kill()
	select {}
}
