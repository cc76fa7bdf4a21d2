package log

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/kevydb/kevy/internal/vfs/removal"
)

// stray is a segment file after the generations that the manifest names. A crash has interrupted
// its creation, or has come before the manifest was published (unsynced.go, Bridge).
type stray struct {
	name   string
	number uint64
	size   int64
	seg    *segment // nil if the header is bad
	err    error    // what is wrong with the header
}

// takeStrays moves the stray files at the end of numbers to s.strays, and returns the other
// numbers. The first file is never a stray.
func (s *shardScan) takeStrays(numbers []uint64) []uint64 {
	s.strays = nil
	for len(numbers) > 1 {
		n := numbers[len(numbers)-1]
		x := stray{name: path.Join(s.dir, segmentName(n)), number: n}
		x.seg, x.size, x.err = s.openHeader(x.name, n) // fails for a sealed segment
		if !s.isStray(&x) {
			break
		}
		s.strays, numbers = append(s.strays, x), numbers[:len(numbers)-1]
	}
	slices.Reverse(s.strays)
	return numbers
}

// isStray reports whether a crash can explain the file, which comes before all in s.strays.
func (s *shardScan) isStray(x *stray) bool {
	halfMade := len(s.strays) == 0 && x.size <= headerBytes
	if x.err == nil {
		return x.seg.generation > s.generation() && (halfMade || x.seg.cause == CauseFlush)
	}

	// A power failure can take the header of an unsynced generation and leave its frames.
	unsynced := s.man.End == nil && x.number > s.mark.segment && (x.size < headerBytes || s.blankHeader(x.name))
	return errors.Is(x.err, ErrCorrupt) && (halfMade || unsynced)
}

// blankHeader reports whether the file has zeros in the place of its header.
func (s *shardScan) blankHeader(name string) bool {
	f, err := s.fs.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // opened for reading only
	end, err := trimZeros(f, 0, headerBytes, make([]byte, headerBytes))
	return err == nil && end == 0
}

// strayErr returns what is wrong with the header of the first stray file, if there is one.
func (s *shardScan) strayErr() error {
	if len(s.strays) == 0 {
		return nil
	}
	return s.strays[0].err
}

// checkAhead returns a *CorruptError unless the first stray file continues where the log ends.
//
// REQUIRES: there is a stray file.
func (s *shardScan) checkAhead() error {
	x, n := &s.strays[0], s.newest()
	if x.err != nil {
		return x.err
	}
	a := x.seg
	if a.prev == n.number && a.prevSize == s.end.pos && a.prevCRC == s.end.crc &&
		a.parent == s.generation() && a.parentOff == s.end.off {
		return nil
	}
	return &CorruptError{File: a.path(), Position: 0, Err: corruptf(
		"segment of %v, which the manifest does not know, does not continue %d:%d", a.start(), s.generation(), s.end.off)}
}

// hasFlushAhead reports whether a generation begins in the next file, and the log has the FLUSHALL
// before it.
func (s *shardScan) hasFlushAhead() bool {
	if len(s.strays) == 0 {
		return false
	}
	a := s.strays[0].seg
	return a != nil && a.number == s.newest().number+1 && a.cause == CauseFlush && a.begins() &&
		s.end.off >= a.parentOff
}

// rollForward returns a manifest with one more generation, if a FLUSHALL and the first segment
// after it are there on all shards. Else it returns nil.
//
// REQUIRES: cutGroups is done.
func rollForward(m *manifest, shards []*shardScan) (*manifest, error) {
	whole := !slices.ContainsFunc(shards, func(s *shardScan) bool { return !s.hasFlushAhead() })
	for _, s := range shards {
		// The durable mark advances to a generation only after its beginning is durable. Then a file
		// that does not continue the log is damage, and not the result of a crash.
		durable := s.mark.cursor.Generation > s.generation() && s.mark.segment > s.newest().number
		if whole || durable && len(s.strays) > 0 && s.lost == nil {
			if err := s.checkAhead(); err != nil {
				return nil, err
			}
		}
	}
	if !whole {
		return nil, nil
	}

	m = m.clone()
	m.dirty()
	for i, s := range shards {
		m.Shards[i].Lineage = append(m.Shards[i].Lineage, s.strays[0].seg.lineage())
	}
	return m, nil
}

// syncAhead makes segment files durable as they were found, because a manifest is about to rely on
// them. A killed process may have written them without an fsync.
func (s *shardScan) syncAhead(names ...string) error {
	for _, name := range names {
		f, err := s.fs.OpenReadWrite(name)
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return s.fs.SyncDir(s.dir)
}

// removeStrays removes the files that did not become part of the log. Frames in them are copied to
// the quarantine directory.
func (s *shardScan) removeStrays(r *ShardRecovery) error {
	for _, x := range slices.Backward(s.strays) {
		if x.size > headerBytes {
			f, err := s.fs.Open(x.name)
			if err != nil {
				return err
			}
			dir := path.Join(s.dir, "cut")
			name := path.Join(dir, fmt.Sprintf("%020d-%d", x.number, headerBytes))
			kept, err := quarantine(s.fs, f, headerBytes, x.size, s.dir, dir, name)
			if err = errors.Join(err, f.Close()); err != nil {
				return fmt.Errorf("log: keeping the frames of %s: %w", x.name, err)
			}
			if kept && r.CutFile == "" {
				r.CutFile = name
			}
		}
		if err := removal.Discard(removal.Duplicate, s.fs, x.name); err != nil {
			return err
		}
	}
	return nil
}
