package vfs

import (
	"io"
	"io/fs"
	"slices"
)

// LostFound is the directory that ext2, ext3 and ext4 have at the top of each file system. Only
// root may read it.
const LostFound = "lost+found"

// OfVolume reports whether an entry of a directory belongs to the file system itself: lost+found,
// or the folder in which a file server, Btrfs, Ceph or ZFS shows its snapshots.
func OfVolume(name string) bool {
	return slices.Contains([]string{LostFound, ".snapshot", ".snapshots", ".snap", ".zfs"}, name)
}

// FS is a file system. Paths are slash-separated. All methods are safe for concurrent use.
//
// Durability: the content of a file is durable after File.Sync. A directory entry (creation,
// rename, removal) is durable after SyncDir of the directory. Until then a power failure may lose
// any of them, in any combination.
type FS interface {
	// Create makes a new file for reading and writing. It fails with fs.ErrExist if there is one.
	Create(name string) (File, error)
	// Open opens an existing file for reading only.
	Open(name string) (File, error)
	// OpenReadWrite opens an existing file for reading and writing.
	OpenReadWrite(name string) (File, error)
	// Rename atomically replaces newname by oldname.
	Rename(oldname, newname string) error
	// Remove removes a file or an empty directory. Open files stay readable.
	Remove(name string) error
	// RemoveAll removes a tree. It is no error if there is none.
	RemoveAll(name string) error
	// MkdirAll makes a directory and its parents. It is no error if they exist.
	MkdirAll(name string) error
	// ReadDir lists the names in a directory, sorted.
	ReadDir(name string) ([]string, error)
	// Stat describes a file.
	Stat(name string) (fs.FileInfo, error)
	// SyncDir makes the entries of a directory durable.
	SyncDir(name string) error
	// Lock takes an exclusive lock on the named file, and creates the file if needed. Close of the
	// result ends the lock. If another process, or another user of the FS, holds the lock, Lock
	// fails at once with ErrLocked.
	Lock(name string) (io.Closer, error)
}

// DirKeeper is an FS whose SyncDir needs a free file descriptor, unless the directory is kept open.
type DirKeeper interface {
	// KeepDir keeps the directory open until Close of the result.
	KeepDir(name string) (io.Closer, error)
}

// KeepDir keeps a directory open, so that SyncDir can't fail for lack of a file descriptor. It does
// nothing if fsys does not need that.
func KeepDir(fsys FS, name string) (io.Closer, error) {
	if k, ok := fsys.(DirKeeper); ok {
		return k.KeepDir(name)
	}
	return nopCloser{}, nil
}

type nopCloser struct{}

func (nopCloser) Close() error { return nil }

// File is an open file. ReadAt may run at the same time as all other methods. The writing methods
// must not run at the same time as each other, with one exception: Sync may run during WriteAt. It
// then covers the writes that ended before it began.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Sync makes the file's bytes and size durable (fdatasync where there is one).
	Sync() error
	// Truncate sets the size.
	Truncate(size int64) error
	// Size returns the current size in bytes.
	Size() (int64, error)
	// Preallocate reserves disk space for the bytes [off, off+n) without changing the size. So a
	// full disk shows here, as syscall.ENOSPC, and not at a later WriteAt. It may do nothing if the
	// system can't do this.
	Preallocate(off, n int64) error
	// WriteBack asks the system to begin writing the bytes [off, off+n) to the disk, so that the
	// next Sync has less to do. It promises nothing, and errors show at Sync. It may run during
	// WriteAt. It may do nothing if the system can't do this.
	WriteBack(off, n int64)
}

// CacheReleaser is a File whose pages can be dropped from the system's cache.
type CacheReleaser interface {
	// ReleaseCache tells the system that the bytes [off, off+n) will not be read soon. It changes no
	// content and promises nothing. REQUIRES: n > 0.
	ReleaseCache(off, n int64)
}
