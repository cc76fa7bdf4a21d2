package vfs

import (
	"errors"
	"io"
	"os"
	"path"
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
// REQUIRES: the file is durable, and whoever changes it later calls Unshare first.
func LinkOrCopy(fsys FS, from, to string) error {
	if l, ok := fsys.(Linker); ok && l.Link(from, to) == nil {
		return nil
	}
	return copyFile(fsys, from, to)
}

// Unshare durably replaces a file that has other names by a copy, so that it can be changed in
// place. temp is a free name in the same directory. After an error a file may have that name.
func Unshare(fsys FS, name, temp string) error {
	info, err := fsys.Stat(name)
	if err != nil || !mayHaveLinks(info) {
		return err
	}
	if err := copyFile(fsys, name, temp); err != nil {
		return err
	}
	return errors.Join(fsys.Rename(temp, name), fsys.SyncDir(path.Dir(name)))
}

// copyFile copies a file and syncs the copy. It does not sync the directory entry.
func copyFile(fsys FS, from, to string) error {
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
