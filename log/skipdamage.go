package log

import (
	"errors"
	"slices"
	"syscall"
)

// A start needs the newest snapshot and the log after it. So damage in segments that lie wholly
// before the snapshot's cursor does not keep a directory from opening: the log then begins after
// the damage. All files stay where they are, also the undamaged ones before the damage, and the
// manifest still names them. So tools can find what is damaged and what can still be restored.
// Retention treats these files as the oldest segment.

// list finds the segments with which the shard's log continues. It changes nothing.
func (s *shardScan) list() error {
	err := s.listAll()
	if s.tolerant || s.snapshot == nil || !isDamage(err) {
		return err
	}

	// Scan again, and note all damage instead of stopping at the first.
	all := &shardScan{
		fs: s.fs, shard: s.shard, dir: s.dir, man: s.man, mark: s.mark, liveLimit: s.liveLimit, snapshot: s.snapshot,
		tolerant: true,
	}
	if all.listAll() != nil || all.lost != nil || !all.skipDamage() {
		return err
	}
	*s = *all
	return nil
}

// isDamage reports whether err says that stored bytes are wrong, missing or unreadable. Other
// errors say that the files can't be reached.
func isDamage(err error) bool { return errors.Is(err, ErrCorrupt) || errors.Is(err, syscall.EIO) }

// skipDamage makes the log begin after its last damaged or missing segment. It returns false, and
// changes nothing, if a start would then lack frames after the snapshot.
//
// REQUIRES: listAll has noted the damage, and none of it at the end of the log.
func (s *shardScan) skipDamage() bool {
	if !allDamage(s.damage) {
		return false // a file that can't be opened, or an unknown version, must not be skipped
	}

	// Walk back from the newest segment while each one continues its predecessor.
	first := len(s.segs) - 1
	for first > 0 && s.segs[first-1].number+1 == s.segs[first].number && checkNext(s.segs[first-1], s.segs[first]) == nil {
		first--
	}

	// A start folds the frames from the snapshot's cursor on, so this run must contain the cursor.
	if !s.leadsInto(*s.snapshot, s.segs[first].start()) {
		return false
	}

	// Retention must remove the skipped files some day. The numbers come from the directory, because
	// s.segs lacks files with a bad header. FirstLive is listed even if its file is missing: the
	// manifest keeps naming it until retention drops it.
	numbers, err := s.numbers()
	if err != nil {
		return false
	}
	s.skipped = append(s.skipped, s.man.FirstLive)
	for _, n := range numbers {
		if n > s.man.FirstLive && n < s.segs[first].number {
			s.skipped = append(s.skipped, n)
		}
	}

	// From here on the scan is strict again: damage in the remaining segments refuses the start.
	s.segs = slices.Clone(s.segs[first:])
	s.skippedDamage, s.damage, s.tolerant = s.damage, nil, false
	return true
}

func allDamage(errs []error) bool {
	return !slices.ContainsFunc(errs, func(err error) bool { return !isDamage(err) })
}

// leadsInto reports whether a log that begins at start has all frames from c on.
func (s *shardScan) leadsInto(c, start Cursor) bool {
	for _, g := range s.man.Lineage {
		if g.Parent == c.Generation && g.ParentOffset == c.Offset && c.Generation < start.Generation {
			c = Cursor{g.Generation, 0} // the same state
		}
	}
	return Before(s.man.Lineage, start, c)
}

// dropSkipped takes out and returns the segments that were left out, if they are before segment
// keep. The caller must remove their files.
//
// REQUIRES: segMu.
func (l *Log) dropSkipped(keep uint64) (gone []*segment) {
	if len(l.skipped) == 0 || l.skipped[0] >= keep {
		return nil
	}
	for _, n := range l.skipped {
		s := &segment{number: n, fs: l.fs, dir: l.path}
		s.sealed.Store(true) // so that remove removes both the sealed and the raw file
		gone = append(gone, s)
	}
	l.skipped, l.skippedDamage = nil, nil
	return gone
}

// warnSkipped logs the damage that did not keep the log from opening.
func (l *Log) warnSkipped() {
	for _, err := range l.skippedDamage {
		l.logger.Warn("damage in the log before the newest snapshot: no key is lost, but older states can be "+
			"restored only as far as kevy log list shows", "shard", l.shard, "err", err)
	}
}

// pinChild is Log.pin for a cursor at the end of a generation whose segments are gone. The state
// there is also that at the beginning of the next generation, so the reader moves there. pinChild
// reports whether that position is on disk.
func (r *Reader) pinChild() bool {
	for r.o.Follow && !r.o.Feed {
		end, child, ok := r.l.endOf(r.gen)
		if !ok || child == 0 || r.off != end {
			return false
		}
		r.gen, r.off = child, 0
		if r.l.pin(r) {
			return true
		}
	}
	return false
}
