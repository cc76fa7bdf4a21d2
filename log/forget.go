package log

import (
	"errors"
	"fmt"
	"path"

	"github.com/kevydb/kevy/internal/vfs/removal"
)

// AtOrAfter reports whether no cursor of at is less than the cursor of its shard in point.
func AtOrAfter(at, point []Cursor) bool {
	if len(at) != len(point) {
		return false
	}
	for i, c := range at {
		if c.Less(point[i]) {
			return false
		}
	}
	return true
}

// SegmentStarts returns for each shard the start of the segment that has the frame at its cursor,
// or will have it. It returns nil if one of these segments is not on disk.
func (d *Dir) SegmentStarts(at []Cursor) (starts []Cursor) {
	if len(at) != len(d.logs) {
		return nil
	}
	for i, l := range d.logs {
		s := l.find(at[i])
		if s == nil {
			return nil
		}
		starts = append(starts, s.start())
	}
	return starts
}

// EndSegments ends the newest segment of each shard, unless that segment has no frames. Appends may
// run meanwhile. After an error some shards may have a new segment.
func (d *Dir) EndSegments() error {
	d.mu.Lock()
	err := d.writable()
	d.mu.Unlock()
	for _, l := range d.logs {
		if err == nil {
			err = l.roll()
		}
	}
	return err
}

// DropBefore durably removes the segments that end at or before the cursors. Unlike DropUnneeded,
// it does not respect the feed window, KeepBytes, KeepTime, open readers or the retention pin named
// ignore. A reader of removed frames gets ErrGone when it has finished its segment. The newest
// snapshot set and the other retention pins still keep what they need.
//
// DropBefore returns where the files of each shard begin afterwards. That is the zero cursor if
// damaged segments are left before the log.
func (d *Dir) DropBefore(at []Cursor, ignore string) (oldest []Cursor, err error) {
	if len(at) != len(d.logs) {
		return nil, fmt.Errorf("log: %d cursors for %d shards", len(at), len(d.logs))
	}
	d.sealing.Lock() // a segment that is being sealed has a copy in a temporary file
	defer d.sealing.Unlock()

	keep, err := d.detachBefore(at, ignore)
	if err != nil {
		return nil, err
	}
	for i, l := range d.logs {
		if err := l.removeBelow(keep[i]); err != nil {
			return nil, fmt.Errorf("log: removing old segments: %w", err)
		}
		first := l.segments()[0]
		if oldest = append(oldest, Cursor{}); first.number <= keep[i] {
			oldest[i] = first.start()
		}
	}
	d.kickMaintenance() // for the filters of the key index
	return oldest, nil
}

// detachBefore takes the segments that DropBefore removes out of the manifest and the logs. It
// returns the number of the first segment that stays, by shard.
func (d *Dir) detachBefore(at []Cursor, ignore string) (keep []uint64, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.writable(); err != nil {
		return nil, err
	}

	m, changed := d.man.clone(), false
	for i, l := range d.logs {
		r := d.retention(l)
		r.pins[ignore] = at[i]
		r.readers, r.bytes, r.since, r.current = nil, 0, 0, 0
		if s, first := &m.Shards[i], r.plan().keep; first > s.FirstLive {
			s.FirstLive, s.Lineage, changed = first, l.trimLineage(first, s.Lineage), true
		}
		keep = append(keep, m.Shards[i].FirstLive)
	}
	if changed {
		if err := d.publishShorter(m); err != nil {
			return nil, err
		}
	}

	for i, l := range d.logs {
		l.segMu.Lock()
		l.detachLocked(keep[i], m.Shards[i].Lineage)
		l.segMu.Unlock()
	}
	return keep, nil
}

// removeBelow durably removes the files of the segments below number keep, and unfinished sealed
// files. It goes by the names in the directory, so it also finds what an earlier removal has left.
//
// REQUIRES: Dir.sealing.
func (l *Log) removeBelow(keep uint64) error {
	l.fileMu.Lock()
	defer l.fileMu.Unlock()
	names, err := l.fs.ReadDir(l.path)
	if err != nil {
		return err
	}
	for _, name := range names {
		if isLeftOver(name, keep) {
			if err := removal.Discard(removal.Unfinished, l.fs, path.Join(l.path, name)); err != nil {
				return err
			}
		}
	}
	return l.fs.SyncDir(l.path)
}

// EmptyQuarantine durably removes the quarantine directories of all shards.
//
// REQUIRES: no Rewind or Replace is running.
func (d *Dir) EmptyQuarantine() error {
	for _, l := range d.logs {
		dir := path.Join(l.path, "cut")
		files, err := quarantineFiles(l.fs, dir)
		for _, f := range files {
			err = errors.Join(err, l.removeQuarantined(removal.Forget, f))
		}
		if err == nil {
			err = removal.DiscardAll(removal.Unfinished, l.fs, dir)
		}
		if err != nil {
			return err
		}
		if err := l.fs.SyncDir(l.path); err != nil {
			return err
		}
	}
	return nil
}
