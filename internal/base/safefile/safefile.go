// Package safefile replaces small files as a whole: after a crash a file has its old or its new
// content, never a part.
package safefile

import (
	"errors"
	"os"
	"path/filepath"
)

// newMode is the mode of a file that was not there before. What kevy writes this way may hold
// secrets.
const newMode = 0o600

// Replace gives the file at path a new content. It keeps the file's mode and, as far as the process
// may, its owner. A symbolic link stays, and the file that it leads to is replaced.
func Replace(path string, data []byte) error { return replace(path, data, false) }

// ReplaceSecret is Replace, but a file that everybody could read is left to its owner.
func ReplaceSecret(path string, data []byte) error { return replace(path, data, true) }

func replace(path string, data []byte, secret bool) (err error) {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".tmp-*")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = os.Remove(f.Name())
		}
	}()

	// Who may read the file is settled before there is anything to read.
	mode := os.FileMode(newMode)
	if old, serr := os.Stat(path); serr == nil {
		mode = old.Mode().Perm()
		keepOwner(f, old)
	}
	if secret && mode&0o004 != 0 {
		mode &^= 0o077
	}
	err = f.Chmod(mode)
	if err == nil {
		_, err = f.Write(data)
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err = os.Rename(f.Name(), path); err != nil {
		return err
	}
	return syncDir(filepath.Dir(path))
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
