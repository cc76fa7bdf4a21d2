package vfs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// datasync makes the file's bytes and size durable, but not its times.
func datasync(f *os.File) error { return control(f, "fdatasync", unix.Fdatasync) }

// writeBack starts writing dirty pages to the disk and does not wait. Without its WAIT flags
// sync_file_range does not consume an earlier write error of the file, so fdatasync still reports
// all of them.
func writeBack(f *os.File, off, n int64) {
	_ = control(f, "sync_file_range", func(fd int) error {
		return unix.SyncFileRange(fd, off, n, unix.SYNC_FILE_RANGE_WRITE)
	})
}

// ReleaseCache implements CacheReleaser. Linux drops the clean pages of the range, and keeps the
// dirty ones.
func (o osFile) ReleaseCache(off, n int64) {
	_ = control(o.f, "fadvise", func(fd int) error { return unix.Fadvise(fd, off, n, unix.FADV_DONTNEED) })
}

// preallocate reserves blocks without changing the file's size. If the file system can't do that,
// it is no error.
func preallocate(f *os.File, off, n int64) error {
	err := control(f, "fallocate", func(fd int) error {
		return unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, off, n)
	})
	if errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOSYS) {
		return nil
	}
	return err
}

// Space measures the file system that has the named directory.
func (osFS) Space(name string) (Space, error) {
	var st unix.Statfs_t
	err := unix.Statfs(name, &st)
	for errors.Is(err, unix.EINTR) {
		err = unix.Statfs(name, &st)
	}
	if err != nil {
		return Space{}, &os.PathError{Op: "statfs", Path: name, Err: err}
	}
	unit := st.Frsize
	if unit == 0 {
		unit = st.Bsize
	}
	return Space{Free: int64(st.Bavail) * unit, Total: int64(st.Blocks) * unit}, nil
}
