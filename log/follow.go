package log

import (
	"errors"
	"fmt"
	"path"
	"sort"

	"github.com/kevydb/kevy/internal/vfs/removal"
)

// A follower is a directory that copies the log of a primary. Its frames come through AppendRaw,
// and its generations through FollowGenerations. It begins no generation by itself. After a crash
// it continues in its generation from the end of its log, because the primary still has what was
// lost. An unclean tail is truncated as in any other directory.

// follows reports whether the directory continues as a follower.
func (d *Dir) follows() bool { return d.o.Follower && (d.man.Follower || d.o.Demote) }

// Follower reports whether the manifest says that the directory is a follower.
func (d *Dir) Follower() bool { return d.shown.Load().Follower }

// Follow records that the directory is a follower from now on. A follower is the directory of a
// replica.
//
// REQUIRES: from now on, frames are appended only with AppendRaw.
func (d *Dir) Follow() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.standby && d.man.Follower {
		return nil
	}
	if err := d.writable(); err != nil || d.man.Follower {
		return err
	}
	m := d.man.clone()
	m.Follower = true
	err := d.publish(m)
	return err
}

// Promote begins a generation with the cause promotion on every shard, and records that the
// directory is no longer a follower. The requirements and errors are those of NewGeneration.
func (d *Dir) Promote() error {
	return d.begin(nil, func(_ int, l *Log, current uint64) (Lineage, error) {
		return d.next(current, CausePromotion, l.Tail()), nil
	}, func(m *manifest) { m.Follower = false })
}

// FollowGenerations begins the generations that the primary has begun. lineage has one for each
// shard, and each must fork off where the shard's log ends.
//
// With a bridge b, which may be nil, the logs end where b.Before has appended the first part. If a
// generation does not fork off at the end of its shard's log, FollowGenerations returns an error
// and changes nothing. But if b.Before was already called, the error is sticky. All other
// requirements and errors are those of BridgeGeneration.
func (d *Dir) FollowGenerations(lineage []Lineage, b *Bridge) error {
	if len(lineage) != len(d.logs) {
		return fmt.Errorf("log: %d generations for %d shards", len(lineage), len(d.logs))
	}
	for i, l := range d.logs {
		g, t := lineage[i], l.Tail()
		if g.Parent != t.Generation || g.ParentOffset < t.Offset || g.Generation <= t.Generation ||
			g.Generation > maxGeneration {
			return forkError(i, g, t)
		}
	}

	return d.begin(b, func(i int, l *Log, _ uint64) (Lineage, error) {
		g, t := lineage[i], l.Tail()
		if g.ParentOffset != t.Offset {
			return g, forkError(i, g, t)
		}
		return g, nil
	}, nil)
}

// forkError returns the error for a generation that does not fork off at the end of the log.
func forkError(shard int, g Lineage, tail Cursor) error {
	return fmt.Errorf("log: shard %d: generation %d forks off at %d:%d, the log ends at %v", shard, g.Generation, g.Parent,
		g.ParentOffset, tail)
}

// Restored returns a new lineage for each shard, for use in Base.Lineage. Restored changes nothing.
// Each lineage is one generation with the cause restore. The generation's parent is the given
// cursor, and its id is greater than those of all generations that the shard has had.
func (d *Dir) Restored(from Cursor) [][]Lineage {
	d.mu.Lock()
	defer d.mu.Unlock()
	out := make([][]Lineage, len(d.logs))
	for i := range out {
		out[i] = []Lineage{d.next(max(d.man.Shards[i].current(), from.Generation), CauseRestore, from)}
	}
	return out
}

// Base is a state from which a log continues, in place of its own state: a snapshot set with its
// cursors.
type Base struct {
	HashSeed uint64
	LastTxn  uint64 // new transaction ids are greater
	Set      string // id of the snapshot set, which is durably in its place
	TimeMS   int64  // unix ms of the set: frames appended after it are not older
	Cursors  []Cursor
	Lineage  [][]Lineage // for each shard, up to the generation of its cursor
	// Quarantine has a cursor for each shard, or is nil. The old frames from these cursors on are
	// copied to the shards' quarantine directories, segment by segment. If a cursor is the shard's
	// tail, nothing is copied.
	Quarantine []Cursor
	// Deprecated: Use Quarantine.
	Aside []Cursor
	// Sums has for each shard the checksum of the frame before its cursor, or 0 if that is not known.
	// It may be nil. With it the log can prove which history it continues.
	Sums []uint32
}

func (b *Base) validate(shards int) error {
	wrongQuarantine := b.quarantine() != nil && len(b.quarantine()) != shards
	if b.Set == "" || len(b.Cursors) != shards || len(b.Lineage) != shards || wrongQuarantine {
		return fmt.Errorf("log: base %q of %d cursors and %d lineages for %d shards", b.Set, len(b.Cursors),
			len(b.Lineage), shards)
	}
	for i, lin := range b.Lineage {
		if n := len(lin); n == 0 || lin[n-1].Generation != b.Cursors[i].Generation {
			return fmt.Errorf("log: base %q: the lineage of shard %d does not end with the generation of %v", b.Set, i,
				b.Cursors[i])
		}
	}
	return nil
}

// Replace closes d and opens the directory again as a follower that continues from another base.
// The old frames, segments and lineage are then not part of the log any more. A crash at any time
// leaves either the old or the new state. Readers of d end with ErrClosed. Replace returns the
// names of the files that it has copied to quarantine directories.
//
// After an error d is closed too, unless the base was refused as invalid.
//
// REQUIRES: no appends are running.
func (d *Dir) Replace(b *Base) (next *Dir, kept []string, err error) {
	if err := b.validate(len(d.logs)); err != nil {
		return nil, nil, err
	}
	return d.reopen(func() ([]string, error) { return d.replace(b) })
}

// reopen closes d, changes its files, and opens the directory again as a follower.
func (d *Dir) reopen(change func() (kept []string, err error)) (next *Dir, kept []string, err error) {
	o := d.o
	o.Policy, o.Follower = d.logs[0].Policy(), true
	o.KeepBytes, o.KeepTime = d.keepBytes.Load(), d.keepTimeNow()

	// The new Dir takes over the lock, so that no other process can take the directory in between.
	d.mu.Lock()
	lock := d.lock
	d.lock = nil
	d.mu.Unlock()

	next = newDir(o)
	next.lock = lock
	if err = d.Close(true); err == nil {
		if kept, err = change(); err == nil {
			_, err = next.open()
		}
	}

	if err != nil {
		for _, l := range next.logs {
			_ = l.close() // err is what the caller must know
		}
		next.closeDirs()
		if lock != nil {
			err = errors.Join(err, lock.Close())
		}
		return nil, kept, err
	}

	for _, l := range next.logs {
		l.trimQuarantine()
		l.done = make(chan struct{})
		go l.commit()
	}
	return next, kept, nil
}

// replace makes the files of a new base in a closed directory, and publishes their manifest.
func (d *Dir) replace(b *Base) (kept []string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	// Before the new segments are made, record that they are not part of the log yet. Their numbers
	// leave a gap after the old log, so that the two can't be taken for one.
	announced := d.man.clone()
	for i, l := range d.logs {
		announced.Shards[i].Unborn = l.w.seg.number + 2
		if from := b.quarantine(); from != nil {
			names, err := l.quarantineFrom(from[i])
			kept = append(kept, names...)
			if err != nil {
				return kept, err
			}
		}
	}

	if err := d.publish(announced); err != nil {
		return kept, err
	}

	m := announced.clone()
	m.HashSeed, m.Follower, m.Clean, m.Pins = b.HashSeed, true, true, nil
	m.Snapshot = &snapshotRef{b.Set, append([]Cursor(nil), b.Cursors...)}

	span := removal.Span{What: "log"}
	for i, l := range d.logs {
		span.Add(l.spanFrom(0))
		s := &m.Shards[i]
		if err := d.makeBase(i, s.Unborn, b); err != nil {
			return kept, err
		}
		*s = shardManifest{
			FirstLive: s.Unborn, End: &shardEnd{s.Unborn, headerBytes, b.Cursors[i]},
			Lineage: append([]Lineage(nil), b.Lineage[i]...),
		}
	}

	d.lastTxn = max(d.lastTxn, b.LastTxn)
	return kept, d.o.Gate.Remove(d.o.DropReason(), span, func() error { return d.publish(m) })
}

// makeBase makes the first segment of a shard for a new base. The header names a segment before it
// that does not exist, as if retention had dropped that one.
func (d *Dir) makeBase(shard int, number uint64, b *Base) error {
	c, lin, dir := b.Cursors[shard], b.Lineage[shard], d.logs[shard].path
	h := segmentHeader{
		shard: shard, number: number, generation: c.Generation, base: c.Offset, parent: c.Generation, parentOff: c.Offset,
		prev: number - 1, prevSize: headerBytes, cause: lin[len(lin)-1].Cause, createdMS: d.o.Now(), lastTimeMS: b.TimeMS,
	}
	if shard < len(b.Sums) {
		h.prevCRC = b.Sums[shard]
	}
	if err := removal.Discard(removal.Unfinished, d.o.FS, path.Join(dir, segmentName(number))); err != nil {
		return err
	}
	seg, err := createSegment(d.o.FS, dir, h)
	if err != nil {
		return err
	}
	if err := seg.file.Close(); err != nil {
		return err
	}
	return lowerMark(d.o.FS, dir) // an old durable mark must not make the new log look damaged
}

// quarantineFrom copies the segments with frames from c on to the quarantine directory, durably,
// and returns the names of the copies.
//
// REQUIRES: the log is closed.
func (l *Log) quarantineFrom(c Cursor) (names []string, err error) {
	if l.Tail() == c {
		return nil, nil
	}
	segs := l.segments()
	first := sort.Search(len(segs), func(i int) bool { return segs[i].startsBehind(c) }) - 1
	dir := path.Join(l.path, "cut")

	// If retention has dropped the segment with c, some later frames may still be there.
	for _, s := range segs[max(0, first):] {
		if s.end.Load() <= headerBytes {
			continue
		}
		f, err := l.fs.Open(s.path())
		if err != nil {
			return names, err
		}
		name := path.Join(dir, fmt.Sprintf("%s-from-%d-%d", path.Base(s.path()), c.Generation, c.Offset))
		_, err = quarantine(l.fs, f, 0, s.diskBytes(), l.path, dir, name)
		if err = errors.Join(err, f.Close()); err != nil {
			return names, fmt.Errorf("log: moving %s to the quarantine: %w", s.path(), err)
		}
		names = append(names, name)
	}
	return names, nil
}

// Before is the function Before with the log's lineage.
func (l *Log) Before(from, to Cursor) bool { return Before(*l.lineage.Load(), from, to) }

// Before reports whether the cursor "from" is at or before the cursor "to" in the same history. The
// result is false for a cursor after the point where the history forks off its generation.
func Before(lineage []Lineage, from, to Cursor) bool {
	for i := len(lineage) - 1; i >= 0; i-- {
		g := &lineage[i]
		if g.Generation != to.Generation {
			continue
		}
		if g.Generation == from.Generation {
			return from.Offset <= to.Offset
		}
		to = Cursor{g.Parent, g.ParentOffset}
	}
	return false
}
