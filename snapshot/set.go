package snapshot

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
)

const (
	dirName   = "snapshots"
	tmpPrefix = "tmp-"
	// SetFile is the name of the file that describes a set, in the set's directory.
	SetFile = "SET"
	maxSet  = 1 << 20 // bytes of a SET file
)

// Set describes a published snapshot set.
type Set struct {
	Version int        `json:"version"`
	ID      string     `json:"id"`
	TimeMS  int64      `json:"time_ms"`
	Shards  []ShardSet `json:"shards"`
	// Digest is the digest of all keys, as PREFIX.DIGEST returns it. It includes keys that have
	// expired but are not removed yet. "": it was not computed.
	Digest string `json:"digest,omitempty"`
	// Databases says that the set has keys of other databases than 0.
	Databases bool `json:"databases,omitempty"`
	// Marker says that each shard's file begins with the marker of a cluster.
	Marker bool `json:"marker,omitempty"`
}

// ShardSet is one shard's part of a set.
type ShardSet struct {
	Generation uint64 `json:"generation"`
	Offset     uint64 `json:"offset"`
	Keys       uint64 `json:"keys"`
	Bytes      int64  `json:"bytes"`       // size of the file
	FrameBytes int64  `json:"frame_bytes"` // size of its frames, uncompressed
}

// Cursors returns the set's cursor for each shard.
func (s *Set) Cursors() []log.Cursor {
	cs := make([]log.Cursor, len(s.Shards))
	for i, p := range s.Shards {
		cs[i] = log.Cursor{Generation: p.Generation, Offset: p.Offset}
	}
	return cs
}

// Keys returns the number of keys in all shards.
func (s *Set) Keys() (n uint64) {
	for i := range s.Shards {
		n += s.Shards[i].Keys
	}
	return n
}

// Bytes returns the size of all shards' files.
func (s *Set) Bytes() (n int64) {
	for i := range s.Shards {
		n += s.Shards[i].Bytes
	}
	return n
}

// FormatID returns a set id as text. That is also the name of the set's directory.
func FormatID(id uint64) string { return fmt.Sprintf("%016x", id) }

// IsID reports whether text is a set id in the form of FormatID.
func IsID(text string) bool {
	_, err := strconv.ParseUint(text, 16, 64)
	return err == nil && len(text) == 16
}

// Dir returns the directory of a set in the data directory data.
func Dir(data, id string) string { return path.Join(data, dirName, id) }

// ShardPath returns the snapshot file of a shard in the set's directory.
func ShardPath(set string, shard int) string {
	return path.Join(set, fmt.Sprintf("shard-%02d.snap", shard))
}

// Begin makes the empty directory in which a set is written before Publish. Here and in the other
// functions, data is the path of the data directory. It first removes what interrupted writers have
// left.
func Begin(fsys vfs.FS, data, id string) (dir string, err error) {
	if err := RemoveLeft(fsys, data); err != nil {
		return "", err
	}
	return Resume(fsys, data, id)
}

// Resume is Begin, but keeps what an interrupted writer of the same set has left.
func Resume(fsys vfs.FS, data, id string) (dir string, err error) {
	if err := removeLeft(fsys, data, tmpPrefix+id); err != nil {
		return "", err
	}
	dir = path.Join(data, dirName, tmpPrefix+id)
	return dir, fsys.MkdirAll(dir)
}

// Left returns the ids of the sets that interrupted writers have left.
func Left(fsys vfs.FS, data string) (ids []string, err error) {
	names, err := leftovers(fsys, data)
	for _, n := range names {
		if id := strings.TrimPrefix(n, tmpPrefix); IsID(id) {
			ids = append(ids, id)
		}
	}
	return ids, err
}

// Publish gives a set its final name, so that it counts as complete. tmp is the directory that
// Begin returned. All shard files must be written and synced.
func Publish(fsys vfs.FS, data, tmp string, set Set) error {
	set.Version = int(versionOf(set.Databases, set.Marker))
	b, err := json.MarshalIndent(set, "", "  ")
	if err != nil {
		return err
	}

	if err := vfs.WriteFile(fsys, path.Join(tmp, SetFile), vfs.AddChecksum(append(b, '\n'))); err != nil {
		return err
	}
	if err := fsys.SyncDir(tmp); err != nil {
		return err
	}

	if err := fsys.Rename(tmp, Dir(data, set.ID)); err != nil {
		return err
	}
	if err := fsys.SyncDir(path.Join(data, dirName)); err != nil {
		return err
	}
	return fsys.SyncDir(data)
}

// ReadSet reads the description of a set.
func ReadSet(fsys vfs.FS, data, id string) (Set, error) {
	var s Set
	name := path.Join(Dir(data, id), SetFile)
	b, err := readFile(fsys, name)
	if err != nil {
		return s, fmt.Errorf("snapshot: set %s: %w", id, err)
	}
	doc, whole := vfs.CutChecksum(b)
	if err := json.Unmarshal(doc, &s); err == nil && s.Version != int(versionOf(s.Databases, s.Marker)) {
		return s, fmt.Errorf("%s: %w %d: this kevy reads versions %d to %d", name, ErrVersion, s.Version, version,
			markersVersion)
	}
	if !whole {
		return s, fmt.Errorf("%s: %w: wrong checksum", name, ErrCorrupt)
	}
	if s.ID != id || len(s.Shards) == 0 {
		return s, fmt.Errorf("%s: %w: describes set %q of %d shards", name, ErrCorrupt, s.ID, len(s.Shards))
	}
	return s, nil
}

// Inspect reads the description of a set, and checks the headers, footers and lengths of its files.
// It does not check their content; Load does.
func Inspect(fsys vfs.FS, data, id string) (Set, error) {
	s, err := ReadSet(fsys, data, id)
	if err != nil {
		return s, err
	}
	for i := range s.Shards {
		if err := s.inspect(fsys, data, i); err != nil {
			return s, fmt.Errorf("%s: %w", ShardPath(Dir(data, id), i), err)
		}
	}
	return s, nil
}

// CheckSet is Inspect, and also reads the files: all their bytes must be as they were written.
func CheckSet(fsys vfs.FS, data, id string) (Set, error) {
	s, err := Inspect(fsys, data, id)
	for i := range s.Shards {
		if err == nil {
			err = checkSum(fsys, ShardPath(Dir(data, id), i))
		}
	}
	return s, err
}

// checkSum compares the bytes of a shard's file with the checksum in its footer.
func checkSum(fsys vfs.FS, name string) error {
	f, err := fsys.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	foot, end, err := readFooter(f)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	h := crc32.New(castagnoli)
	if _, err := io.CopyBuffer(h, io.NewSectionReader(f, 0, end), make([]byte, blockBytes)); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if sum := h.Sum32(); sum != foot.sum {
		return fmt.Errorf("%s: %w: checksum %08x, the footer has %08x", name, ErrCorrupt, sum, foot.sum)
	}
	return nil
}

func (s *Set) inspect(fsys vfs.FS, data string, shard int) error {
	f, err := fsys.Open(ShardPath(Dir(data, s.ID), shard))
	if err != nil {
		return err
	}
	defer f.Close()
	h, err := readHeader(f)
	if err != nil {
		return err
	}
	foot, end, err := readFooter(f)
	if err != nil {
		return err
	}
	want := s.Shards[shard]
	got := ShardSet{h.Cursor.Generation, h.Cursor.Offset, foot.keys, end + footerSize, foot.raw}
	if h.Shard != shard || h.Shards != len(s.Shards) || FormatID(h.Set) != s.ID || got != want {
		return fmt.Errorf("%w: it is shard %d of %d of set %s, %+v; the set has %+v", ErrCorrupt, h.Shard, h.Shards,
			FormatID(h.Set), got, want)
	}
	return nil
}

func readFile(fsys vfs.FS, name string) ([]byte, error) {
	b, err := vfs.ReadFile(fsys, name, maxSet)
	if errors.Is(err, vfs.ErrTooLarge) {
		return nil, fmt.Errorf("%w: %s: %w", ErrCorrupt, name, err)
	}
	return b, err
}

// List returns the ids of the complete sets in a data directory, sorted.
func List(fsys vfs.FS, data string) ([]string, error) {
	names, err := fsys.ReadDir(path.Join(data, dirName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var ids []string
	for _, n := range names {
		if IsID(n) {
			ids = append(ids, n)
		}
	}
	return ids, err
}

// Remove removes a set. It first renames the set's directory, durably. If a crash then leaves a
// part of the set, the next Begin or RemoveLeft removes that.
func Remove(fsys vfs.FS, data, id string) error {
	parent := path.Join(data, dirName)
	gone := path.Join(parent, tmpPrefix+"removed-"+id)
	if err := fsys.RemoveAll(gone); err != nil {
		return err
	}
	if err := fsys.Rename(path.Join(parent, id), gone); err != nil {
		return err
	}
	if err := fsys.SyncDir(parent); err != nil {
		return err
	}
	return fsys.RemoveAll(gone)
}

// RemoveLeft removes what interrupted writers and removals have left.
//
// REQUIRES: no set is being written.
func RemoveLeft(fsys vfs.FS, data string) error { return removeLeft(fsys, data, "") }

// removeLeft is RemoveLeft, but keeps the directory with the name but.
func removeLeft(fsys vfs.FS, data, but string) error {
	names, err := leftovers(fsys, data)
	for _, n := range names {
		if n != but {
			err = errors.Join(err, removal.DiscardAll(removal.Unfinished, fsys, path.Join(data, dirName, n)))
		}
	}
	return err
}

// leftovers returns the names of the directories that interrupted writers and removals have left.
func leftovers(fsys vfs.FS, data string) ([]string, error) {
	names, err := fsys.ReadDir(path.Join(data, dirName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return slices.DeleteFunc(names, func(n string) bool { return !strings.HasPrefix(n, tmpPrefix) }), err
}

// Check returns an error if h is not the header of the set's file for the given shard, in a
// directory with the given hash seed.
func (s *Set) Check(h *Header, shard int, seed uint64) error {
	return h.Check(s.ID, shard, len(s.Shards), s.Cursors()[shard], seed)
}

// Check returns an error if h is not the header of a shard's file in the set id. A file of another
// set, shard or directory may be undamaged, but it is the wrong file.
func (h *Header) Check(id string, shard, shards int, at log.Cursor, seed uint64) error {
	if FormatID(h.Set) != id || h.Shard != shard || h.Shards != shards || h.Cursor != at || h.HashSeed != seed {
		return fmt.Errorf("%w: this is shard %d of %d of set %s at %s (hash seed %x), not shard %d of %d of set %s at %s "+
			"(%x)",
			ErrCorrupt, h.Shard, h.Shards, FormatID(h.Set), h.Cursor, h.HashSeed, shard, shards, id, at, seed)
	}
	return nil
}

// UnpublishedBytes returns the size of the files of sets that are being written or removed. Files
// whose size can't be read don't count.
func UnpublishedBytes(fsys vfs.FS, data string) (bytes int64) {
	dirs, _ := leftovers(fsys, data)
	for _, d := range dirs {
		dir := path.Join(data, dirName, d)
		names, _ := fsys.ReadDir(dir)
		for _, n := range names {
			if fi, err := fsys.Stat(path.Join(dir, n)); err == nil {
				bytes += fi.Size()
			}
		}
	}
	return bytes
}
