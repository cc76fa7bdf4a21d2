package vfs

import (
	"errors"
	"io"
	"os"
	"path/filepath"
)

// Linker is an FS that has hard links.
type Linker interface {
	// Link gives a file a second name.
	Link(oldname, newname string) error
}

// Link implements Linker.
func (osFS) Link(oldname, newname string) error {
	return os.Link(filepath.FromSlash(oldname), filepath.FromSlash(newname))
}

// LinkOrCopy gives a file a second name. On a file system without hard links it copies the file.
//
// REQUIRES: the file is durable, and nobody changes it any more.
func LinkOrCopy(fsys FS, from, to string) error {
	if l, ok := fsys.(Linker); ok && l.Link(from, to) == nil {
		return nil
	}
	return CopyFile(fsys, from, to)
}

// CopyFile copies a file and syncs the copy. It does not sync the directory entry.
func CopyFile(fsys FS, from, to string) error {
	src, err := fsys.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = src.Close() }() // opened for reading only
	size, err := src.Size()
	if err != nil {
		return err
	}

	dst, err := fsys.Create(to)
	if err != nil {
		return err
	}
	if _, err = io.Copy(io.NewOffsetWriter(dst, 0), io.NewSectionReader(src, 0, size)); err == nil {
		err = dst.Sync()
	}
	return errors.Join(err, dst.Close())
}
