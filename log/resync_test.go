package log

import (
	"errors"
	"fmt"
	"sync"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
)

// TestPassing takes something that comes back, such as disk space, from each step of the log. No
// error stays, no accepted frame is lost, and the same step succeeds afterwards.
func TestPassing(t *testing.T) {
	steps := map[string]struct {
		kind faultfs.OpKind
		path string
		act  func(*Log) error
	}{
		"write":                {faultfs.OpWriteAt, ".seg", (*Log).Flush},
		"fsync":                {faultfs.OpSync, ".seg", (*Log).Sync},
		"reserve":              {faultfs.OpPreallocate, ".seg", func(l *Log) error { return l.Reserve(100 << 20) }},
		"roll: create":         {faultfs.OpCreate, ".seg", (*Log).roll},
		"roll: sync":           {faultfs.OpSync, "2.seg", (*Log).roll},
		"generation: create":   {faultfs.OpCreate, ".seg", newGen},
		"generation: sync":     {faultfs.OpSync, "2.seg", newGen},
		"generation: manifest": {faultfs.OpCreate, manifestTemp, newGen},
		"floor": {faultfs.OpCreate, manifestTemp, func(l *Log) error {
			return l.dir.SetPin("x", []Cursor{l.Tail()})
		}},
	}
	for _, cause := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM} {
		for name, step := range steps {
			t.Run(fmt.Sprint(name, ": ", cause), func(t *testing.T) {
				fsys := faultfs.New(vfs.NewMem())
				o := testOptions(fsys)
				d, _ := mustOpen(t, o)
				l := d.Log(0)
				start := l.Tail()
				put(t, l, 2)
				if err := l.Reserve(100); err != nil {
					t.Fatal(err)
				}
				l.Begin(1, ByClient, 0, 0)
				l.Append(set("a", "b"))
				l.End()
				fsys.Inject(faultfs.OnPath(step.path, faultfs.FailFrom(step.kind, 1, cause)))
				if err := step.act(l); !errors.Is(err, ErrDiskFull) || !errors.Is(err, cause) || l.Err() != nil {
					t.Fatalf("%v, sticky %v", err, l.Err())
				}
				fsys.Inject(nil)
				wait.For(t, "the step works", func() bool { return step.act(l) == nil })
				wait.For(t, "space", func() bool { return l.Reserve(100) == nil && !l.Stats().DiskFull })
				put(t, l, 1)
				if n, end := readAll(t, l, start, ReaderOptions{Follow: true}); n != 4 {
					t.Fatalf("%d frames up to %v", n, end)
				}
				if err := d.Close(true); err != nil {
					t.Fatal(err)
				}
				if _, rec := mustOpen(t, o); !rec.Clean {
					t.Fatal("not clean")
				}
			})
		}
	}
}

// TestDurableWhileFull refuses all new writes. The frames written before become durable
// nevertheless.
func TestDurableWhileFull(t *testing.T) {
	fsys := faultfs.New(vfs.NewMem())
	d, _ := mustOpen(t, testOptions(fsys))
	l := d.Log(0)
	put(t, l, 2)
	if err := l.Reserve(100); err != nil {
		t.Fatal(err)
	}
	end := l.w.seg.end.Load()
	fsys.Inject(faultfs.OnPath(".seg", func(op faultfs.Op) error {
		if op.Kind == faultfs.OpWriteAt && op.Offset >= end {
			return syscall.ENOSPC
		}
		return nil
	}))
	l.Begin(1, ByClient, 0, 0)
	l.Append(set("a", "b"))
	l.End()
	wait.For(t, "the log has noticed the fault", func() bool {
		if err := l.Sync(); !errors.Is(err, ErrDiskFull) {
			t.Fatal(err)
		}
		return l.Durable() == 2
	})
	fsys.Inject(nil)
	wait.For(t, "a sync", func() bool { return l.Sync() == nil && l.Durable() == 3 })
}

// forgetful is a file system that forgets, as Linux does, which pages a failed fsync could not
// write. The next fsync succeeds without them.
type forgetful struct {
	vfs.FS
	mu    sync.Mutex
	sync  error             // error of the next fsyncs of segments
	drop  bool              // the pages that could not be written are lost from the cache too
	disks map[string][]byte // what is on the disk
}

type forgetfulFile struct {
	vfs.File
	fs    *forgetful
	name  string
	dirty map[int64][]byte
}

func (f *forgetful) Create(name string) (vfs.File, error) {
	file, err := f.FS.Create(name)
	return &forgetfulFile{File: file, fs: f, name: name, dirty: map[int64][]byte{}}, err
}

func (f *forgetful) OpenReadWrite(name string) (vfs.File, error) {
	file, err := f.FS.OpenReadWrite(name)
	return &forgetfulFile{File: file, fs: f, name: name, dirty: map[int64][]byte{}}, err
}

func (f *forgetfulFile) WriteAt(p []byte, off int64) (int, error) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	f.dirty[off] = append([]byte(nil), p...)
	return f.File.WriteAt(p, off)
}

func (f *forgetfulFile) Sync() error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	dirty := f.dirty
	f.dirty = map[int64][]byte{}
	if f.fs.sync != nil {
		for at, p := range dirty {
			if f.fs.drop {
				if _, err := f.File.WriteAt(make([]byte, len(p)), at); err != nil {
					return err
				}
			}
		}
		return f.fs.sync
	}
	for at, p := range dirty {
		disk := f.fs.disks[f.name]
		if more := int(at) + len(p) - len(disk); more > 0 {
			disk = append(disk, make([]byte, more)...)
		}
		copy(disk[at:], p)
		f.fs.disks[f.name] = disk
	}
	return nil
}

func (f *forgetful) fail(err error, drop bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sync, f.drop = err, drop
}

// TestFailedSync: after an fsync that failed for lack of space, nothing counts as durable until it
// has been written again. If the frames can't be read any more, they are lost, and the failure is
// final.
func TestFailedSync(t *testing.T) {
	for _, drop := range []bool{false, true} {
		fsys := &forgetful{FS: vfs.NewMem(), disks: map[string][]byte{}}
		o := testOptions(fsys)
		o.Policy = No
		d, _ := mustOpen(t, o)
		l := d.Log(0)
		put(t, l, 3)
		if err := l.Sync(); err != nil {
			t.Fatal(err)
		}
		put(t, l, 50)
		fsys.fail(syscall.EDQUOT, drop)
		if err := l.Sync(); !errors.Is(err, ErrDiskFull) || !errors.Is(err, syscall.EDQUOT) || l.Durable() != 3 {
			t.Fatalf("%v, durable %d", err, l.Durable())
		}
		if err := l.Reserve(1); !errors.Is(err, ErrDiskFull) {
			t.Fatalf("a write was admitted: %v", err)
		}
		fsys.fail(nil, false)
		if drop {
			wait.For(t, "the log fails", func() bool { return l.Err() != nil })
			if err := l.Sync(); !errors.Is(err, ErrFailed) || l.Durable() != 3 {
				t.Fatalf("%v, durable %d", err, l.Durable())
			}
			continue
		}
		wait.For(t, "space", func() bool { return l.Reserve(1) == nil })
		if err := l.Sync(); err != nil || l.Durable() != 53 {
			t.Fatalf("%v, durable %d", err, l.Durable())
		}
		// The disk has all of it.
		name := l.w.seg.path()
		st := NewRawStream(fsys.disks[name][headerBytes:], name, 0, l.Oldest())
		for range 53 {
			if _, err := st.Next(); err != nil {
				t.Fatal(err)
			}
		}
		if err := d.Close(true); err != nil {
			t.Fatal(err)
		}
	}
}
