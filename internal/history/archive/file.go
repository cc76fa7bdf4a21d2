package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/vfs"
)

// putSuffix ends the name of a file that is still being written.
const putSuffix = ".put"

// lockSuffix ends the name of the file that writers lock while they replace the manifest.
const lockSuffix = ".lock"

// fileStore stores objects as files in a directory.
type fileStore struct {
	fs  vfs.FS
	dir string
}

// NewFileStore returns the store of a directory. The first Put creates the directory.
func NewFileStore(fsys vfs.FS, dir string) Store { return &fileStore{fsys, dir} }

func (s *fileStore) String() string { return s.dir }

func (s *fileStore) path(name string) string { return path.Join(s.dir, name) }

// makeDir creates a directory with its parents, durably.
func (s *fileStore) makeDir(dir string) error {
	if _, err := s.fs.Stat(dir); err == nil || !errors.Is(err, fs.ErrNotExist) || dir == path.Dir(dir) {
		return err
	}
	if err := s.makeDir(path.Dir(dir)); err != nil {
		return err
	}
	if err := s.fs.MkdirAll(dir); err != nil {
		return err
	}
	return s.fs.SyncDir(path.Dir(dir))
}

// lockWait is how long to wait for another writer's lock.
const lockWait = 10 * time.Second

// Swap compares and replaces the file under a lock. The operating system releases the lock when its
// holder ends.
func (s *fileStore) Swap(ctx context.Context, name string, b []byte, was string) (string, error) {
	if err := s.makeDir(path.Dir(s.path(name))); err != nil {
		return "", err
	}
	lock, err := s.lock(ctx, s.path(name)+lockSuffix)
	if cannotLock(err) {
		lock, err = io.NopCloser(nil), nil // continue without protection: see Guarded
	}
	if err != nil {
		return "", err
	}

	now, err := s.Version(ctx, name)
	if err == nil && now != was {
		err = ErrChanged
	}
	if err == nil {
		err = s.Put(ctx, name, bytes.NewReader(b), int64(len(b)))
	}
	return versionOf(b), errors.Join(err, lock.Close())
}

// lock waits for a lock file.
func (s *fileStore) lock(ctx context.Context, name string) (io.Closer, error) {
	for began := time.Now(); ; {
		lock, err := s.fs.Lock(name)
		if !errors.Is(err, vfs.ErrLocked) || time.Since(began) > lockWait {
			return lock, err
		}
		if err := retry.Sleep(ctx, 5*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

// versionOf returns the version of a file with the content b.
func versionOf(b []byte) string { return fmt.Sprintf("%x", sha256.Sum256(b)) }

func (s *fileStore) Load(ctx context.Context, name string, limit int64) ([]byte, string, error) {
	b, err := readObject(ctx, s, name, limit)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, "", nil
	case err != nil:
		return nil, "", err
	}
	return b, versionOf(b), nil
}

func (s *fileStore) Version(ctx context.Context, name string) (string, error) {
	_, version, err := s.Load(ctx, name, maxManifest)
	return version, err
}

// cannotLock reports whether err says that the file system has no locks. Some network file systems
// have none.
func cannotLock(err error) bool {
	return errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.ENOLCK)
}

// Guarded reports whether the file system has locks.
func (s *fileStore) Guarded(ctx context.Context) (bool, error) {
	if err := s.makeDir(s.dir); err != nil {
		return false, err
	}
	lock, err := s.lock(ctx, s.path(manifestName)+lockSuffix)
	if cannotLock(err) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, lock.Close()
}

// Abandoned does nothing. An interrupted Put leaves a file that List shows.
func (s *fileStore) Abandoned(context.Context, time.Time, func(string) bool) (int, error) {
	return 0, nil
}

// Put writes the file under a temporary name, syncs it, renames it and syncs the directory.
func (s *fileStore) Put(ctx context.Context, name string, src io.ReaderAt, size int64) error {
	to := s.path(name)
	if err := s.makeDir(path.Dir(to)); err != nil {
		return err
	}

	// A crash may have left the temporary file, and Create refuses a file that exists.
	temp := to + putSuffix
	if err := vfs.RemoveIfThere(s.fs, temp); err != nil {
		return err
	}

	// Sync before the rename, or a power failure could leave an incomplete object under its name.
	f, err := s.fs.Create(temp)
	if err != nil {
		return err
	}
	err = s.write(ctx, f, io.NewSectionReader(src, 0, size))
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = s.fs.Rename(temp, to)
	}
	if err != nil {
		_ = s.fs.Remove(temp) // the next Put of this name or the sweep removes it
		return err
	}
	return s.fs.SyncDir(path.Dir(to))
}

// write copies src to f.
func (s *fileStore) write(ctx context.Context, f vfs.File, src *io.SectionReader) error {
	buf := make([]byte, min(copyBytes, src.Size()))
	for off := int64(0); off < src.Size(); {
		if err := ctx.Err(); err != nil {
			return err
		}
		n, err := io.ReadFull(src, buf[:min(int64(len(buf)), src.Size()-off)])
		if err != nil {
			return err
		}
		if _, err := f.WriteAt(buf[:n], off); err != nil {
			return err
		}
		off += int64(n)
	}
	return nil
}

// fileReader reads a part of an open file.
type fileReader struct {
	io.Reader
	io.Closer
}

func (s *fileStore) Get(_ context.Context, name string, off, size int64) (io.ReadCloser, error) {
	f, err := s.fs.Open(s.path(name))
	if err != nil {
		return nil, err
	}
	if size < 0 {
		total, err := f.Size()
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
		size = total - off
	}
	return fileReader{io.NewSectionReader(f, off, size), f}, nil
}

func (s *fileStore) List(_ context.Context, prefix string, each func(Entry)) error {
	return s.walk("", nameRange{prefix, prefix + "\xff"}, each)
}

func (s *fileStore) ListRange(_ context.Context, from, to string, each func(Entry)) error {
	return s.walk("", nameRange{from, to}, each)
}

func (s *fileStore) Folders(_ context.Context, prefix string) ([]string, error) {
	names, err := s.fs.ReadDir(s.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return slices.DeleteFunc(names, func(name string) bool {
		info, err := s.fs.Stat(s.path(name)) // a read of the folder reports the error
		return !strings.HasPrefix(name, prefix) || (err == nil && !info.IsDir())
	}), err
}

// walk calls each for the files below dir whose names are in a range.
func (s *fileStore) walk(dir string, r nameRange, each func(Entry)) error {
	names, err := s.fs.ReadDir(s.path(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, n := range names {
		if vfs.OfVolume(n) {
			continue // the archive may be the root of a volume, and only root can read lost+found
		}
		name := path.Join(dir, n)
		if name >= r.to || (name < r.from && !strings.HasPrefix(r.from, name)) {
			continue
		}
		fi, e := s.fs.Stat(s.path(name))
		switch {
		case errors.Is(e, fs.ErrNotExist): // deleted meanwhile
		case e != nil:
			err = errors.Join(err, e)
		case fi.IsDir():
			err = errors.Join(err, s.walk(name, r, each))
		case name >= r.from && !strings.HasSuffix(name, lockSuffix):
			each(Entry{Name: name, Size: fi.Size()})
		}
	}
	return err
}

// Delete deletes the file. If the file was the last one in its directory, the directory is deleted
// too.
func (s *fileStore) Delete(_ context.Context, name string) error {
	err := s.fs.Remove(s.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil { // a forgotten object must not come back after a power failure
		if err = s.fs.SyncDir(path.Dir(s.path(name))); errors.Is(err, fs.ErrNotExist) {
			return nil // another writer has removed the empty directory
		}
	}
	if dir := path.Dir(name); err == nil && dir != "." {
		if left, e := s.fs.ReadDir(s.path(dir)); e == nil && len(left) == 0 {
			_ = s.fs.Remove(s.path(dir)) // the next object creates it again
		}
	}
	return err
}

// Verifies implements Store. A file system takes no checksum.
func (s *fileStore) Verifies(context.Context, int64) bool { return false }

// KeepsVersions implements Store. Snapshots of the file system can't be seen from here.
func (s *fileStore) KeepsVersions() bool { return false }
