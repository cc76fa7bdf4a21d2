package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// Cursors don't say which log a set was taken from. After a backup is unpacked over a directory,
// the log grows again over the same cursors, with other frames. So a set has the file ANCHOR.
const (
	anchorFile    = "ANCHOR"
	anchorVersion = 1
)

// anchor is the content of the file ANCHOR.
type anchor struct {
	Version int `json:"version"`
	// Sums has the checksum of the frame before each shard's cursor. 0: it is not known.
	Sums []uint32 `json:"sums"`
}

// Anchor records that the set was taken from the log of dir. tmp is the directory that Begin
// returned. It is for kevy's own engine.
func (s *Set) Anchor(fsys vfs.FS, tmp string, dir *log.Dir) error {
	a := anchor{Version: anchorVersion}
	for i, c := range s.Cursors() {
		a.Sums = append(a.Sums, sumBefore(dir.Log(i), c))
	}
	return vfs.WriteRecord(fsys, path.Join(tmp, anchorFile), a)
}

// CheckAnchor returns an error if the frames before the set's cursors are not those that the set
// was taken after. Frames that can't be read prove nothing, and are no error. It is for kevy's own
// packages.
//
// REQUIRES: the set has as many shards as dir.
func (s *Set) CheckAnchor(fsys vfs.FS, dir *log.Dir) error {
	// The manifest belongs to the log, and vouches for the set that it names.
	inUse, _ := dir.Snapshot()
	if s.ID == inUse {
		return nil
	}
	a, err := vfs.ReadRecord[anchor](fsys, s.anchorPath(dir))
	anchored := err == nil && a.Version == anchorVersion && len(a.Sums) == len(s.Shards)

	for i, c := range s.Cursors() {
		foreign := false
		switch l := dir.Log(i); {
		case anchored:
			sum := sumBefore(l, c)
			foreign = sum != 0 && a.Sums[i] != 0 && sum != a.Sums[i]
		case s.ID > inUse:
			// Older versions write no anchor, but a set can't have a frame of a later time. A clock that
			// was set back looks the same, so only a set that the store has never used is judged by times.
			foreign = timeBefore(l, c) > s.TimeMS
		}
		if !foreign {
			continue
		}
		err := fmt.Errorf("it was taken from another log: shard %d has other frames before %s", i, c)
		if anchored { // that file may be the one that is out of place
			err = fmt.Errorf("%w, according to %s", err, s.anchorPath(dir))
		}
		return err
	}
	return nil
}

// VerifyAnchor reads the set's file ANCHOR, and returns an error if that file is damaged. The sets
// of older versions and of archives lack the file, and pass. It is for kevy's own packages.
func (s *Set) VerifyAnchor(fsys vfs.FS, dir *log.Dir) error {
	_, err := vfs.ReadRecord[anchor](fsys, s.anchorPath(dir))
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return fmt.Errorf("%s is damaged; it has no keys, and can be deleted: %w", s.anchorPath(dir), err)
}

func (s *Set) anchorPath(dir *log.Dir) string { return path.Join(Dir(dir.Path(), s.ID), anchorFile) }

// sumBefore returns the checksum of the frame before c, or 0 if there is none to read.
func sumBefore(l *log.Log, c log.Cursor) uint32 {
	if c.Offset == 0 {
		return 0
	}
	sum, _ := l.SumBefore(c) // 0 after an error
	return sum
}

// timeBefore returns the unix ms of the frame before c, or 0 if there is none to read.
func timeBefore(l *log.Log, c log.Cursor) int64 {
	if c.Offset == 0 {
		return 0
	}
	c.Offset--
	r, err := l.NewReader(c, log.ReaderOptions{Limit: log.LimitWritten})
	if err != nil {
		return 0
	}
	defer r.Close()
	f, err := r.Next()
	if err != nil {
		return 0
	}
	return f.TimeMS
}
