// Package aside keeps the aside directories of a data directory. An aside directory has history
// that the log itself can't keep: what a full copy or a rewind has replaced, or what precedes a
// long series of flushes. On disk and in INFO they have the released name "former".
//
//	former/TIME/         a cleanly closed data directory; its files begin as hard links
//	former/TIME/FORMER   a [Dir] as JSON, and a checksum
//	former/tmp/          is being made or removed
//
// An aside directory is complete before the log gives anything up. So a crash leaves the history
// in one place or in both.
package aside

import (
	"errors"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

const (
	folder     = "former"
	nameLayout = "2006-01-02T15-04-05.000Z" // some file systems allow no colon
)

// Dir describes an aside directory. Times are unix ms.
type Dir struct {
	Path string `json:"-"`
	AtMS int64  `json:"-"` // when it was set aside

	Reason removal.Reason `json:"reason"` // Copy, Rewind or Flushes
	Seed   uint64         `json:"hash_seed"`
	Starts []log.Cursor   `json:"starts"` // of the oldest frames or snapshot set, by shard
	Ends   []log.Cursor   `json:"ends"`
	FromMS int64          `json:"from_ms"` // the oldest state
	ToMS   int64          `json:"to_ms"`   // the newest state
	Bytes  int64          `json:"bytes"`

	// OwnSinceMS is when the server took this history by a full copy, or 0. Its earlier states are
	// those of another server.
	OwnSinceMS int64 `json:"own_since_ms,omitempty"`
	MaxAgeMS   int64 `json:"max_age_ms,omitempty"` // history-max-age when it was set aside
}

// List returns the aside directories of the data directory data, oldest first. One with a damaged
// record counts as having all times before it was set aside.
func List(fsys vfs.FS, data string) (list []Dir, err error) {
	names, err := fsys.ReadDir(path.Join(data, folder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, name := range names {
		at, err := time.Parse(nameLayout, name)
		if err != nil {
			continue
		}
		dir := path.Join(data, folder, name)
		f, err := sidefile.Read[Dir](fsys, dir, sidefile.Aside)
		if err != nil {
			f = Dir{Reason: removal.Copy, ToMS: at.UnixMilli()}
		}
		f.Path, f.AtMS = dir, at.UnixMilli()
		list = append(list, f)
	}
	return list, err
}

// Names returns the paths of aside directories within their data directory, separated by commas.
func Names(list []Dir) string {
	names := make([]string, len(list))
	for i := range list {
		names[i] = path.Join(folder, path.Base(list[i].Path))
	}
	return strings.Join(names, ",")
}

// Tidy removes what an interrupted Create or Remove has left in the data directory data.
func Tidy(fsys vfs.FS, data string) error {
	if _, err := fsys.Stat(tempOf(data)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return removal.DiscardAll(removal.Unfinished, fsys, tempOf(data))
}

func tempOf(data string) string { return path.Join(data, folder, "tmp") }

// Create durably makes the aside directory from an excerpt of a log and from snapshot sets. It
// sets f.Path. REQUIRES: no other aside directory has the time f.AtMS.
func (f *Dir) Create(fsys vfs.FS, dir *log.Dir, x *log.Excerpt, sets []string) error {
	data := dir.Path()
	if err := Tidy(fsys, data); err != nil {
		return err
	}

	f.Path = tempOf(data)
	err := dir.WriteExcerpt(f.Path, x)
	for _, id := range sets {
		if err == nil {
			err = linkFolder(fsys, snapshot.Dir(data, id), snapshot.Dir(f.Path, id))
		}
	}
	if err == nil {
		err = f.Save(fsys)
	}
	if err != nil {
		return errors.Join(err, Tidy(fsys, data))
	}

	f.Path = path.Join(data, folder, time.UnixMilli(f.AtMS).UTC().Format(nameLayout))
	if err := fsys.Rename(tempOf(data), f.Path); err != nil {
		return err
	}
	return errors.Join(fsys.SyncDir(path.Dir(f.Path)), fsys.SyncDir(data))
}

// linkFolder durably makes a folder with the files of another one.
func linkFolder(fsys vfs.FS, from, to string) error {
	names, err := fsys.ReadDir(from)
	if err = errors.Join(err, fsys.MkdirAll(to)); err != nil {
		return err
	}
	for _, name := range names {
		if err := vfs.LinkOrCopy(fsys, path.Join(from, name), path.Join(to, name)); err != nil {
			return err
		}
	}
	return errors.Join(fsys.SyncDir(to), fsys.SyncDir(path.Dir(to)))
}

// Save measures the directory and writes its record.
func (f *Dir) Save(fsys vfs.FS) error {
	f.Bytes = sizeOf(fsys, f.Path)
	return sidefile.Write(fsys, f.Path, sidefile.Aside, f)
}

// sizeOf returns the bytes of a file or a folder. What can't be read does not count.
func sizeOf(fsys vfs.FS, name string) (bytes int64) {
	if info, err := fsys.Stat(name); err == nil && !info.IsDir() {
		return info.Size()
	}
	names, _ := fsys.ReadDir(name)
	for _, n := range names {
		bytes += sizeOf(fsys, path.Join(name, n))
	}
	return bytes
}

// Remove durably removes the directory. It returns vfs.ErrLocked if a server runs in the directory.
func (f *Dir) Remove(fsys vfs.FS, gate *removal.Gate, why removal.Reason) error {
	// A full disk may have no room for the lock's file, and must not keep the directory.
	if lock, err := fsys.Lock(path.Join(f.Path, "LOCK")); err == nil {
		_ = lock.Close() // only the answer was needed
	} else if errors.Is(err, vfs.ErrLocked) {
		return err
	}

	// The rename comes first, so that a crash leaves no directory that lacks some files.
	data := path.Dir(path.Dir(f.Path))
	span := removal.Span{What: f.Path, FromMS: f.FromMS, ToMS: f.ToMS, Bytes: f.Bytes}
	return gate.Remove(why, span, func() error {
		if err := errors.Join(Tidy(fsys, data), fsys.Rename(f.Path, tempOf(data))); err != nil {
			return err
		}
		return errors.Join(fsys.SyncDir(path.Dir(f.Path)), Tidy(fsys, data), fsys.SyncDir(path.Dir(f.Path)))
	})
}
