package toredis

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path"

	"github.com/zeebo/xxh3"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
)

const (
	// recordName is the file in the data directory that describes the RDB file.
	recordName = sidefile.RDBFile
	// recordVersion 2 has added all but the identity. Version 1 has no number, and ignores the rest.
	recordVersion = 2
)

// record is the content of recordName.
type record struct {
	identity     // of the last file that the store wrote; only the name if there is none
	Version  int `json:"version"`

	// These are digests of the files that the store has written, is about to put in place, and has
	// found at a start. Any other file was put there by somebody else.
	Written string `json:"written,omitempty"`
	Next    string `json:"next,omitempty"`
	Found   string `json:"found,omitempty"`

	// The written file has the state at this point.
	Cursors []log.Cursor `json:"cursors,omitempty"`
	Frames  uint64       `json:"frames,omitempty"`
	TimeMS  int64        `json:"time,omitempty"`
}

// readRecord returns the record of a directory. A missing or damaged one knows no file.
func readRecord(fsys vfs.FS, dir string) record {
	r, _ := sidefile.Read[record](fsys, dir, recordName)
	return r
}

// write replaces the record atomically. vfs.ReplaceRecord would use tempName, which is taken.
func (r *record) write(fsys vfs.FS, dir string) error {
	name := path.Join(dir, recordName)
	if err := vfs.WriteRecord(fsys, name+".new", r); err != nil {
		return err
	}
	return errors.Join(fsys.Rename(name+".new", name), fsys.SyncDir(dir))
}

// identity tells a file from others, and from a copy that was put in its place.
type identity struct {
	Name     string `json:"name"`
	Size     int64  `json:"size"`
	Modified int64  `json:"modified"` // unix ns
	Checksum string `json:"checksum"`
}

func identify(fsys vfs.FS, file string) (id identity, err error) {
	info, err := fsys.Stat(file)
	if err != nil {
		return id, err
	}
	f, err := fsys.Open(file)
	if err != nil {
		return id, err
	}
	sum := make([]byte, checksumBytes)
	_, err = f.ReadAt(sum, max(0, info.Size()-checksumBytes))
	id = identity{path.Base(file), info.Size(), info.ModTime().UnixNano(), fmt.Sprintf("%x", sum)}
	return id, errors.Join(err, f.Close())
}

// digestOf returns a hash of a file. The file's own checksum is 0 with Redis's rdbchecksum no.
func digestOf(fsys vfs.FS, file string) (string, error) {
	f, err := fsys.Open(file)
	if err != nil {
		return "", err
	}
	hash := xxh3.New()
	_, err = io.Copy(hash, io.NewSectionReader(f, 0, math.MaxInt64))
	return fmt.Sprintf("%x", hash.Sum128().Bytes()), errors.Join(err, f.Close())
}

// WroteLast reports whether a file in a data directory is the last one that a DumpFile wrote there.
// In doubt it returns false.
func WroteLast(fsys vfs.FS, file string) bool {
	r := readRecord(fsys, path.Dir(file))
	id, err := identify(fsys, file)
	if err != nil || id.Name != r.Name {
		return false
	}
	if id == r.identity {
		return true
	}

	// The file has another time in a copy of the volume, and after a crash within a save.
	digest, err := digestOf(fsys, file)
	return err == nil && (digest == r.Written || digest == r.Next)
}

// Origin says how the RDB file has come into a data directory.
type Origin int

// The origins.
const (
	Unknown  Origin = iota // the store has not kept track of a file with this name
	Known                  // the store has written or adopted the file, or there is no file
	Replaced               // somebody else has put the file there since
)

// OriginOf judges the RDB file of a data directory by its content.
func OriginOf(fsys vfs.FS, file string) (Origin, error) {
	r := readRecord(fsys, path.Dir(file))
	if r.Version != recordVersion || r.Name != path.Base(file) {
		return Unknown, nil
	}
	switch digest, err := digestOf(fsys, file); {
	case errors.Is(err, fs.ErrNotExist):
		return Known, nil
	case err != nil:
		return Unknown, err
	case digest == r.Written, digest == r.Next, digest == r.Found:
		return Known, nil
	}
	return Replaced, nil
}

// Adopt makes the present RDB file of a data directory Known. The file need not exist.
func Adopt(fsys vfs.FS, file string) (err error) {
	r := record{Version: recordVersion, Name: path.Base(file)}
	r.Found, err = digestOf(fsys, file)
	if err == nil && WroteLast(fsys, file) {
		r.Written = r.Found
		r.identity, err = identify(fsys, file)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return r.write(fsys, path.Dir(file))
}
