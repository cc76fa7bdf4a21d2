package log

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
)

// keepLineage is how many generations stay on record after their frames are dropped.
const keepLineage = 256

// SetKeep changes Options.KeepBytes and Options.KeepTime.
func (d *Dir) SetKeep(bytes int64, age time.Duration) {
	d.keepBytes.Store(bytes)
	d.keepTime.Store(int64(age))
	d.kickMaintenance()
}

func (d *Dir) keepTimeNow() time.Duration { return time.Duration(d.keepTime.Load()) }

// SetPin sets a retention pin, durably: the log of each shard is kept from the given cursor on,
// also after a restart, until ClearPin. It replaces a pin of the same name. A cursor that is not
// in the log, such as the zero cursor, keeps the whole log. Pins are for users of the log that are
// not always running, such as an archive that has not copied the frames yet.
func (d *Dir) SetPin(name string, from []Cursor) error {
	if name == "" || len(from) != len(d.logs) {
		return fmt.Errorf("log: pin %q with %d cursors for %d shards", name, len(from), len(d.logs))
	}
	return d.setPin(name, append([]Cursor(nil), from...))
}

// ClearPin removes a retention pin. It is no error if there is none of that name.
func (d *Dir) ClearPin(name string) error { return d.setPin(name, nil) }

// setPin sets a retention pin, or removes it if from is nil.
func (d *Dir) setPin(name string, from []Cursor) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.writable(); err != nil && !d.standby {
		return err
	}
	if slices.Equal(d.man.Pins[name], from) {
		return nil
	}

	m := d.man.clone()
	if from == nil {
		delete(m.Pins, name)
	} else {
		if m.Pins == nil {
			m.Pins = make(map[string][]Cursor)
		}
		m.Pins[name] = from
	}

	if d.standby { // Resume publishes it
		d.setManifest(m)
		return nil
	}
	err := d.publish(m)
	return err
}

// Pins returns the retention pins by name.
func (d *Dir) Pins() map[string][]Cursor { return d.shown.Load().clone().Pins }

// DropUnneeded removes the segments that are not needed any more, and returns how many it has
// removed. It may be called at any time. It keeps
//
//   - everything from the newest snapshot's cursor on; everything if there is no snapshot. This
//     rule does not apply to an ephemeral directory;
//   - everything from the retention pins on (SetPin);
//   - the feed window;
//   - what KeepBytes and KeepTime ask for;
//   - what open readers still have to read;
//   - the newest segment.
//
// The manifest names the first segment to keep before any file is removed. After a crash in
// between, the next Open removes the files.
func (d *Dir) DropUnneeded() (segments int, err error) {
	return d.removeAll(d.detachSegments(0))
}

// removeAll removes the files of the segments that leaveOut has returned. err is leaveOut's error.
func (d *Dir) removeAll(gone [][]*segment, err error) (segments int, _ error) {
	for i := range gone {
		n, dropErr := d.logs[i].remove(gone[i])
		segments += n
		err = errors.Join(err, dropErr)
	}
	return segments, err
}

// detachSegments takes the segments that are not needed any more out of the logs, and returns them
// by shard. It also takes the oldest segments that only the feed's window needs, until it has found
// giveUp bytes.
//
// It does not remove the files. They may be many, and the beginning of a new generation, which
// holds all shard locks, must not wait for that.
func (d *Dir) detachSegments(giveUp int64) (gone [][]*segment, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.writable(); err != nil {
		return nil, err
	}

	m := d.man.clone()
	changed := false
	for i, l := range d.logs {
		r := d.retention(l)
		r.giveUp = giveUp
		p := r.plan()
		giveUp = max(0, giveUp-p.freed)
		if p.keep > m.Shards[i].FirstLive {
			m.Shards[i].FirstLive, changed = p.keep, true
			m.Shards[i].Lineage = l.trimLineage(p.keep, m.Shards[i].Lineage)
			d.o.Logger.Debug("dropping segments", "shard", i, "drop", p.drop, "keep", p.keep, "because", p.why)
		}
	}

	if changed {
		if err := d.publishShorter(m); err != nil {
			return nil, err
		}
	}

	for i, l := range d.logs {
		gone = append(gone, l.detachSegments(m.Shards[i].FirstLive, m.Shards[i].Lineage))
	}
	return gone, nil
}

// dropAfterRoll is DropUnneeded for background work: it logs errors.
func (d *Dir) dropAfterRoll() {
	if _, err := d.DropUnneeded(); err != nil && !errors.Is(err, ErrClosed) {
		d.o.Logger.Warn("old log segments can't be deleted", "err", err)
	}
}

// retention collects the facts about a shard's log.
//
// REQUIRES: d.mu.
func (d *Dir) retention(l *Log) *retention {
	r := &retention{rebuilt: d.o.Ephemeral, bytes: d.keepBytes.Load(), pins: make(map[string]Cursor)}
	if age := d.keepTime.Load(); age > 0 {
		r.since = max(1, d.o.Now()-time.Duration(age).Milliseconds())
	}
	if d.man.Snapshot != nil {
		r.snapshot = &d.man.Snapshot.Cursors[l.shard]
	}
	for name, from := range d.man.Pins {
		r.pins[name] = from[l.shard]
	}

	l.mu.Lock()
	r.window, r.current = l.win.needs(l.bytes.Load()), l.gen.Load().id
	l.mu.Unlock()

	l.segMu.RLock()
	defer l.segMu.RUnlock()
	for _, n := range l.pins {
		r.readers = append(r.readers, n)
	}

	ends := endTimes(l.segs)

	// Damaged segments before the log count as one segment: all or none of them are dropped.
	if len(l.skipped) > 0 {
		r.segments = append(r.segments, segmentFacts{number: l.skipped[0], lastMS: l.segs[0].before()})
	}

	for i, s := range l.segs {
		f := segmentFacts{
			number: s.number, start: s.start(), disk: s.diskBytes(), genEnd: s.genPos + s.end.Load() - headerBytes,
		}
		f.lastMS = ends[i]
		r.segments = append(r.segments, f)
	}
	return r
}

// trimLineage removes the oldest generations from lin if none of their frames is on disk from
// segment keep on. It changes lin in place.
func (l *Log) trimLineage(keep uint64, lin []Lineage) []Lineage {
	oldest := uint64(0)
	for _, s := range l.segments() {
		if s.number == keep {
			oldest = s.generation
		}
	}
	for len(lin) > keepLineage && lin[0].Generation < oldest {
		lin[1].Earlier = lin[0].Earlier + lin[0].ParentOffset
		lin = lin[1:]
	}
	return lin
}

// detachSegments takes the segments below number keep out of the log and returns them. Segments
// that a reader has started to read in the meantime stay until the next time.
func (l *Log) detachSegments(keep uint64, lineage []Lineage) (gone []*segment) {
	l.segMu.Lock()
	defer l.segMu.Unlock()
	for _, n := range l.pins {
		keep = min(keep, n)
	}
	return l.detachLocked(keep, lineage)
}

// detachLocked is detachSegments without regard to readers.
//
// REQUIRES: segMu.
func (l *Log) detachLocked(keep uint64, lineage []Lineage) (gone []*segment) {
	lin := append([]Lineage(nil), lineage...)
	gone = l.dropSkipped(keep)
	for len(l.segs) > 1 && l.segs[0].number < keep {
		l.segs[0].dropped.Store(true)
		gone = append(gone, l.segs[0])
		l.segs = l.segs[1:]
	}
	l.segs = append([]*segment(nil), l.segs...)
	l.lineage.Store(&lin)
	return gone
}

// remove removes the files of segments that are not part of the log any more, and returns how many
// it has removed.
func (l *Log) remove(gone []*segment) (n int, err error) {
	l.fileMu.Lock()
	defer l.fileMu.Unlock()
	for _, s := range gone {
		if e := s.remove(); e != nil {
			err = errors.Join(err, fmt.Errorf("log: dropping a segment: %w", e))
			continue
		}
		n++
	}
	return n, err
}

// remove removes the segment's file. If the segment is sealed, it also removes its summary, and the
// raw file, which may still be there.
func (s *segment) remove() error {
	err := removal.Discard(removal.Unfinished, s.fs, s.path())
	if s.sealed.Load() {
		for _, name := range []string{segmentName(s.number), summaryName(s.number)} {
			err = errors.Join(err, removal.Discard(removal.Unfinished, s.fs, path.Join(s.dir, name)))
		}
	}
	return err
}

// sweep removes the files that are not part of the log: segments below number keep, unfinished
// files, and sealed files whose raw segment is still there. (A crash may have brought that one
// back; it will be sealed again.)
//
// REQUIRES: recovery has accepted the log.
func sweep(fsys vfs.FS, dir string, keep uint64) error {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	raw := make(map[uint64]bool)
	for _, name := range names {
		if n, sealed, ok := segmentNumber(name); ok && !sealed {
			raw[n] = true
		}
	}
	for _, name := range names {
		n, sealed, _ := segmentNumber(name)
		summarized, isSummary := summaryNumber(name)
		if isLeftOver(name, keep) || (sealed && raw[n]) || (isSummary && raw[summarized]) {
			if err := removal.Discard(removal.Unfinished, fsys, path.Join(dir, name)); err != nil {
				return fmt.Errorf("log: removing old files: %w", err)
			}
		}
	}
	return nil
}
