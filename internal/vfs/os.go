package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

const (
	fileMode = 0o640
	dirMode  = 0o750
)

// OS returns the file system of the operating system.
func OS() FS { return osFS{} }

type osFS struct{}

func (osFS) Create(name string) (File, error) {
	return openOS(name, os.O_RDWR|os.O_CREATE|os.O_EXCL)
}

func (osFS) Open(name string) (File, error) { return openOS(name, os.O_RDONLY) }

func (osFS) OpenReadWrite(name string) (File, error) { return openOS(name, os.O_RDWR) }

func (osFS) Rename(oldname, newname string) error {
	return os.Rename(filepath.FromSlash(oldname), filepath.FromSlash(newname))
}

func (osFS) Remove(name string) error { return os.Remove(filepath.FromSlash(name)) }

func (osFS) RemoveAll(name string) error { return os.RemoveAll(filepath.FromSlash(name)) }

func (osFS) MkdirAll(name string) error { return os.MkdirAll(filepath.FromSlash(name), dirMode) }

func (osFS) ReadDir(name string) ([]string, error) {
	entries, err := os.ReadDir(filepath.FromSlash(name))
	if err != nil {
		return nil, err
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, nil
}

func (osFS) Stat(name string) (fs.FileInfo, error) { return os.Stat(filepath.FromSlash(name)) }

// SyncDir syncs the directory. A file system that can't sync directories always returns EINVAL.
// That is not a failure of the disk, and the caller could do nothing about it, so it is ignored.
func (osFS) SyncDir(name string) error {
	if done, err := syncKept(name); done {
		return err
	}
	d, err := os.Open(filepath.FromSlash(name))
	if err != nil {
		return err
	}
	return errors.Join(syncDir(d), d.Close())
}

func syncDir(d *os.File) error {
	err := d.Sync()
	if errors.Is(err, syscall.EINVAL) {
		err = nil
	}
	return err
}

// Lock takes an flock. The system releases it when the process ends, however it ends. The file gets
// the process id, for people who look at it.
func (osFS) Lock(name string) (io.Closer, error) {
	f, err := os.OpenFile(filepath.FromSlash(name), os.O_RDWR|os.O_CREATE, fileMode)
	if err != nil {
		return nil, err
	}
	if err := lockFile(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	// The lock holds with or without the id in the file. A full disk must not keep a store from
	// opening.
	if f.Truncate(0) == nil {
		_, _ = f.WriteString(strconv.Itoa(os.Getpid()) + "\n")
	}
	return f, nil
}

type osFile struct{ f *os.File }

func openOS(name string, flag int) (File, error) {
	f, err := os.OpenFile(filepath.FromSlash(name), flag, fileMode)
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

func (o osFile) ReadAt(p []byte, off int64) (int, error) { return o.f.ReadAt(p, off) }

// WriteAt writes all of p or returns an error: os.File.WriteAt continues after short writes.
func (o osFile) WriteAt(p []byte, off int64) (int, error) { return o.f.WriteAt(p, off) }

func (o osFile) Close() error { return o.f.Close() }

func (o osFile) Sync() error { return datasync(o.f) }

func (o osFile) Truncate(size int64) error { return o.f.Truncate(size) }

func (o osFile) Size() (int64, error) {
	fi, err := o.f.Stat()
	if err != nil {
		return 0, err
	}
	return fi.Size(), nil
}

func (o osFile) Preallocate(off, n int64) error {
	if n <= 0 {
		return nil
	}
	return preallocate(o.f, off, n)
}

func (o osFile) WriteBack(off, n int64) {
	if n > 0 {
		writeBack(o.f, off, n)
	}
}

// control runs a system call on the file's descriptor, and repeats it after EINTR. The descriptor
// can't be closed and reused while the call runs.
func control(f *os.File, op string, call func(fd int) error) error {
	rc, err := f.SyscallConn()
	if err != nil {
		return &fs.PathError{Op: op, Path: f.Name(), Err: err}
	}
	var callErr error
	err = rc.Control(func(fd uintptr) {
		callErr = syscall.EINTR
		for errors.Is(callErr, syscall.EINTR) {
			callErr = call(int(fd))
		}
	})
	switch {
	case err != nil: // Control itself has only this error
		err = fs.ErrClosed
	case callErr == nil:
		return nil
	default:
		err = callErr
	}
	return &fs.PathError{Op: op, Path: f.Name(), Err: err}
}
