package vfs

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
)

// WriteRecord writes a record, durably, and replaces an older one. A record is what a clean stop
// leaves in a data directory for the next start. Its file has v as JSON, and a line with the
// checksum. After a crash there may be no record.
func WriteRecord(fsys FS, name string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if err := RemoveIfThere(fsys, name); err != nil {
		return err
	}
	if err := WriteFile(fsys, name, AddChecksum(append(b, '\n'))); err != nil {
		return err
	}
	return fsys.SyncDir(path.Dir(name))
}

// TakeRecord reads a record of at most limit bytes, and durably removes its file. If there is no
// record, or if it is damaged, TakeRecord returns the zero T.
func TakeRecord[T any](fsys FS, name string, limit int64) (v T, err error) {
	b, err := ReadFile(fsys, name, limit)
	if errors.Is(err, fs.ErrNotExist) {
		return v, nil
	}
	if err == nil {
		if text, ok := CutChecksum(b); !ok || json.Unmarshal(text, &v) != nil {
			v = *new(T)
		}
	}
	return v, errors.Join(err, RemoveIfThere(fsys, name), fsys.SyncDir(path.Dir(name)))
}

// HasRecord reports whether a record has a file.
func HasRecord(fsys FS, name string) bool {
	_, err := fsys.Stat(name)
	return err == nil
}

// RemoveIfThere removes a file. It is no error if there is none.
func RemoveIfThere(fsys FS, name string) error {
	err := fsys.Remove(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// ErrBadRecord is returned by ReadRecord for a damaged file.
var ErrBadRecord = errors.New("the file is damaged")

// maxRecord only keeps a stray file out of memory.
const maxRecord = 1 << 20

// ReplaceRecord is WriteRecord for a record that stays. A crash leaves the old or the new record.
func ReplaceRecord(fsys FS, name string, v any) error {
	if err := WriteRecord(fsys, name+".tmp", v); err != nil {
		return err
	}
	if err := fsys.Rename(name+".tmp", name); err != nil {
		return err
	}
	return fsys.SyncDir(path.Dir(name))
}

// ReadRecord reads a record, and leaves its file.
func ReadRecord[T any](fsys FS, name string) (v T, err error) {
	b, err := ReadFile(fsys, name, maxRecord)
	if err != nil {
		return v, err
	}
	if text, ok := CutChecksum(b); !ok || json.Unmarshal(text, &v) != nil {
		return v, fmt.Errorf("%s: %w", name, ErrBadRecord)
	}
	return v, nil
}
