package log

import (
	"errors"

	"github.com/kevydb/kevy/internal/vfs"
)

// NewGeneration begins a new generation on every shard, at offset 0. Its parent is the current
// generation, and it forks off at the tail. Everything appended is made durable first.
//
// After an error that matches ErrDiskFull nothing has changed. Any other error is sticky on all
// shards, and either the old or the new generation is the current one on disk.
//
// REQUIRES: no appends are running, because the caller holds all shards' locks, and no group over
// several shards is unfinished.
func (d *Dir) NewGeneration(cause Cause) error { return d.BridgeGeneration(cause, nil) }

// BridgeGeneration is NewGeneration at the end of a group, or in the middle of one: see Bridge. If
// it returns ErrDiskFull and no shard has a sticky error, b.Before was not called.
func (d *Dir) BridgeGeneration(cause Cause, b *Bridge) error {
	return d.begin(b, d.childAtTail(cause), nil)
}

// lineageFunc returns the next generation of shard i, whose log is l.
type lineageFunc func(i int, l *Log, current uint64) (Lineage, error)

// childAtTail returns a function that makes new generations, which fork off at the tails.
func (d *Dir) childAtTail(cause Cause) lineageFunc {
	return func(_ int, l *Log, current uint64) (Lineage, error) { return d.next(current, cause, l.Tail()), nil }
}

// next returns a new generation that forks off at the cursor at. Its id is greater than current.
func (d *Dir) next(current uint64, cause Cause, at Cursor) Lineage {
	now := d.o.Now()
	return Lineage{
		Generation: newGeneration(now, d.o.Rand(), current), Cause: cause, Parent: at.Generation,
		ParentOffset: at.Offset, TimeMS: now,
	}
}

// begin begins a new generation on every shard. lineage returns the generation of one shard. change
// may be nil; else it is applied to the manifest that names the new generations.
func (d *Dir) begin(b *Bridge, lineage lineageFunc, change func(*manifest)) error {
	return d.withoutWriters(func() error { return d.newGeneration(b, lineage, change) })
}

// withoutWriters calls f while nobody else writes or syncs a segment or the manifest.
func (d *Dir) withoutWriters(f func() error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.writable(); err != nil {
		return err
	}
	d.rolling.Lock()
	defer d.rolling.Unlock()
	for _, l := range d.logs {
		l.smu.Lock()
		l.wmu.Lock()
	}
	err := f()
	for _, l := range d.logs {
		l.wmu.Unlock()
		l.smu.Unlock()
	}
	return err
}

// newGeneration is begin with all locks held.
func (d *Dir) newGeneration(b *Bridge, lineage lineageFunc, change func(*manifest)) error {
	m := d.man.clone()

	// Take disk space and files before anything is changed. So a full disk is found while all of
	// this can still be undone.
	made, temp, err := d.room(m)
	if err != nil {
		return d.undo(made, err)
	}
	defer func() { _ = temp.Close() }() // publishIn has closed the file, unless there was an error before

	// The first part of a group that spans the generations goes into the old ones.
	if b != nil {
		d.before(b)
	}

	// Now the old generations are complete, and the new ones can fork off at their ends.
	begun := make([]Lineage, len(d.logs))
	for i, l := range d.logs {
		if begun[i], err = lineage(i, l, m.Shards[i].current()); err == nil {
			continue
		}
		if b != nil {
			return d.failAll("new generation", err) // frames are appended already: this can't be undone
		}
		return d.removeMade(made, err)
	}

	if change != nil {
		change(m)
	}

	// Write the headers of the new segments, and the second part of the group. No manifest refers
	// to these segments yet.
	err = parallel(len(d.logs), func(i int) error {
		l, s := d.logs[i], &m.Shards[i]
		h := l.forked(begun[i])
		s.Lineage = append(s.Lineage, h.lineage())
		err := l.complete(made[i], h)
		if err == nil && b != nil && b.After != nil {
			err = l.writeSecond(made[i], b.After)
		}
		return err
	})

	// Only now does the first part reach the disk: Bridge explains this order.
	if err == nil && b != nil {
		err = d.flushAndSyncAll()
	}

	if err != nil && b != nil {
		return d.failAll("new generation", err)
	}
	if err != nil {
		return d.undo(made, err)
	}

	// The new manifest makes the new generations current on disk.
	if state, err := d.publishIn(temp, m); err != nil {
		if b == nil && state == untouched && errors.Is(err, ErrDiskFull) {
			return d.undo(made, err)
		}
		return d.failAll("new generation", err)
	}

	defer d.kickMaintenance()
	return d.useGenerations(made, m)
}

// useGenerations makes the logs continue in the given segments, whose generations m names.
func (d *Dir) useGenerations(made []*nextSegment, m *manifest) error {
	for i, l := range d.logs {
		if err := l.beginGeneration(made[i], m.Shards[i].Lineage); err != nil {
			return d.failAll("new generation", err)
		}
	}
	return nil
}

// room makes everything appended durable. Then it takes the disk space and file descriptors for new
// generations: the files of the next segments, and a file for a manifest like m. After an error the
// caller must still undo what was made.
func (d *Dir) room(m *manifest) (made []*nextSegment, temp vfs.File, err error) {
	made = make([]*nextSegment, len(d.logs))
	if err := d.flushAndSyncAll(); err != nil {
		return made, nil, err
	}
	err = parallel(len(d.logs), func(i int) (err error) {
		made[i], err = d.logs[i].openNext()
		return err
	})
	if err != nil {
		return made, nil, err
	}
	if temp, err = reserveManifest(d.o.FS, d.o.Dir, m); passes(err) {
		err = waiting(err)
	}
	return made, temp, err
}

// undo removes segments that did not become part of the log. That is possible only after a full
// disk, and if no shard has failed. Else all shards fail.
func (d *Dir) undo(made []*nextSegment, err error) error {
	if !errors.Is(err, ErrDiskFull) || d.Err() != nil {
		return d.failAll("new generation", err)
	}
	return d.removeMade(made, err)
}

// removeMade removes segments that did not become part of the log, and returns err, the reason.
func (d *Dir) removeMade(made []*nextSegment, err error) error {
	for i, n := range made {
		if n == nil {
			continue
		}
		_ = n.file.Close() // the file is removed
		if err := d.logs[i].dropNext(n.seg.path()); err != nil {
			return d.failAll("removal of a half-made generation", err)
		}
	}
	return err
}

// failAll makes err the sticky error of all shards.
func (d *Dir) failAll(op string, err error) error {
	for _, l := range d.logs {
		_ = l.fail(op, err) // one error for all shards is returned below
	}
	return &failedError{op, err}
}

// beginGeneration makes next the first segment of the new current generation.
//
// REQUIRES: smu and wmu; the generation is published, or recorded as unsynced.
func (l *Log) beginGeneration(next *nextSegment, lineage []Lineage) error {
	lin := append([]Lineage(nil), lineage...)
	l.lineage.Store(&lin)
	err := l.use(next, 0)

	// No cap applies to the old generation any more: all of it becomes visible.
	l.marks.mu.Lock()
	l.marks.cap = noCap
	l.marks.mu.Unlock()
	l.marks.advance(l.gen.Load())

	l.mu.Lock()
	l.w.bytes = 0
	l.resetBytes(0)
	l.win.begin(indexEntry{}, indexEntry{})
	l.enc.reset(l.shard, Cursor{next.seg.generation, 0}, l.enc.time)
	l.w.tail.off = 0
	l.gen.Store(newGenerationAt(next.seg.generation, 0))
	l.mu.Unlock()

	l.admit()
	l.marks.wakeAll()
	return err
}
