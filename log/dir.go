package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/vfs"
)

// Dir is an open data directory: the logs of all shards, and the manifest. It is safe for
// concurrent use.
type Dir struct {
	o        Options
	lock     io.Closer // the lock on the directory; nil: read-only
	readOnly bool
	standby  bool // see OpenStandby
	logs     []*Log
	hashSeed uint64
	lastTxn  uint64 // highest transaction id seen at Open

	rolling sync.Mutex // held while a segment ends or a generation begins
	cache   chunkCache // decoded pieces of sealed segments

	keepBytes atomic.Int64 // see Options
	keepTime  atomic.Int64 // nanoseconds

	unsynced unsynced
	pace     pace

	maintenance  maintenance
	sealing      sync.Mutex         // held while segments are sealed; taken before any other lock
	sealMemory   func() *sealMemory // made when it is first needed
	sealMemoryMu sync.Mutex         // guards that memory; taken after sealing, and before any other lock

	mu     sync.Mutex // guards the manifest, in memory and on disk; taken before any lock of a Log
	man    *manifest  // changed by setManifest only
	closed bool

	shown    atomic.Pointer[manifest] // man, for readers: mu is held over fsyncs
	version  atomic.Int64             // of man
	features atomic.Uint32            // of man
	stopped  atomic.Bool              // a log has had a sticky error

	stopTold chan struct{} // see Stopped
	tellStop func()        // closes stopTold, once

	dirs []io.Closer // directories kept open, so that a new segment needs only the file descriptor of its file
}

// openDirs keeps those directories open in which new files are made.
func (d *Dir) openDirs() error {
	names := []string{d.o.Dir}
	for i := range d.man.Shards {
		names = append(names, shardDir(d.o.Dir, i))
	}
	for _, name := range names {
		c, err := vfs.KeepDir(d.o.FS, name)
		if err != nil {
			return err
		}
		d.dirs = append(d.dirs, c)
	}
	return nil
}

// closeDirs closes the directories that holdDirs has opened.
func (d *Dir) closeDirs() {
	for _, c := range d.dirs {
		_ = c.Close() // opened for reading only
	}
	d.dirs = nil
}

// Path returns the name of the directory.
func (d *Dir) Path() string { return d.o.Dir }

// Shards returns the number of shards.
func (d *Dir) Shards() int { return len(d.logs) }

// HashSeed returns the seed of the hash that assigns keys to shards.
func (d *Dir) HashSeed() uint64 { return d.hashSeed }

// Log returns the log of a shard, 0 <= i < Shards().
func (d *Dir) Log(i int) *Log { return d.logs[i] }

// LastTxn returns the highest transaction id ever seen, also in frames that were truncated. New ids
// must be greater.
func (d *Dir) LastTxn() uint64 {
	last := d.lastTxn
	for _, l := range d.logs {
		last = max(last, l.LastTxn())
	}
	return last
}

// Lineage returns the generations of a shard that are on record, oldest first.
func (d *Dir) Lineage(shard int) []Lineage { return d.logs[shard].Lineage() }

// SetPolicy changes the policy of all shards. For Always it also syncs the generations that began
// without a sync, because no reply would wait for them.
func (d *Dir) SetPolicy(p Policy) {
	d.mu.Lock() // no generation begins meanwhile
	for _, l := range d.logs {
		l.SetPolicy(p)
	}
	d.mu.Unlock()
	if p == Always {
		_ = d.syncGenerations() // the error is sticky
	}
}

// Err returns the sticky error of the first shard that has one.
func (d *Dir) Err() error {
	if !d.stopped.Load() { // every write asks, so the usual answer must not depend on the number of shards
		return nil
	}
	for _, l := range d.logs {
		if err := l.Err(); err != nil {
			return fmt.Errorf("shard %d: %w", l.shard, err)
		}
	}
	return nil
}

// Stopped returns a channel that is closed when Err has begun to return an error.
func (d *Dir) Stopped() <-chan struct{} { return d.stopTold }

// publish makes m the manifest, durably. The error of a cause that may pass matches ErrDiskFull.
//
// REQUIRES: d.mu.
func (d *Dir) publish(m *manifest) error {
	f, err := createTemp(d.o.FS, d.o.Dir)
	if passes(err) {
		err = waiting(err)
	}
	if err == nil {
		_, err = d.publishIn(f, m)
	}
	return err
}

// publishIn is publish with a file that reserveManifest or createTemp has made.
func (d *Dir) publishIn(f vfs.File, m *manifest) (replaced, error) {
	if err := d.syncGenerations(); err != nil {
		return untouched, errors.Join(err, f.Close())
	}
	m.LastTxn = d.LastTxn()
	state, err := replaceManifest(d.o.FS, d.o.Dir, f, m)
	if err == nil {
		d.setManifest(m)
		if d.unsynced.unpublished.Swap(0) > 0 {
			d.kickMaintenance()
		}
		return state, nil
	}
	if state == untouched && passes(err) {
		err = waiting(err)
	}
	return state, err
}

// setManifest makes m the manifest in memory.
//
// REQUIRES: d.mu, or nobody else uses d yet.
func (d *Dir) setManifest(m *manifest) {
	d.man = m
	d.shown.Store(m)
	d.version.Store(int64(m.Version))
	d.features.Store(uint32(m.features()))
}

// Snapshot returns the newest snapshot set on record and its cursor for each shard. Without a set
// the id is "".
func (d *Dir) Snapshot() (id string, cursors []Cursor) {
	set := d.shown.Load().Snapshot
	if set == nil {
		return "", nil
	}
	return set.ID, append([]Cursor(nil), set.Cursors...)
}

// SetSnapshot records the newest snapshot set; "" records that there is none. If it fails, either
// the old or the new record is found after a restart.
//
// REQUIRES: the set is durable, and so is the log up to the cursors (Sync). Otherwise the set could
// hold changes that a power loss removes from the log.
func (d *Dir) SetSnapshot(id string, cursors []Cursor) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.writable(); err != nil {
		return err
	}
	if id != "" && len(cursors) != len(d.logs) {
		return fmt.Errorf("log: snapshot set %q has %d cursors for %d shards", id, len(cursors), len(d.logs))
	}
	m := d.man.clone()
	m.Snapshot = nil
	if id != "" {
		m.Snapshot = &snapshotRef{id, append([]Cursor(nil), cursors...)}
	}
	err := d.publish(m)
	return err
}

func (d *Dir) writable() error {
	switch {
	case d.readOnly:
		return ErrReadOnly
	case d.closed:
		return ErrClosed
	}
	return nil
}

// Close ends the use of the directory. Readers get errors from then on.
//
// With clean, everything is made durable first, and the manifest records where each shard ended, so
// that the next Open continues there. The error is that of the first step that failed; the
// directory then counts as not closed cleanly. Without clean, Close leaves the directory as if the
// process had been killed.
//
// REQUIRES: no appends are running.
func (d *Dir) Close(clean bool) error {
	d.mu.Lock()
	if d.closed {
		d.mu.Unlock() // the keeper or a committer may be waiting for the lock
		return nil
	}
	d.closed = true
	d.mu.Unlock() // the keeper or a committer may be waiting for it

	d.stopMaintenance()
	for _, l := range d.logs {
		if l.done != nil {
			close(l.quit)
			<-l.done
		}
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	var err error
	if clean && !d.readOnly {
		err = d.closeClean()
	}

	for _, l := range d.logs {
		err = errors.Join(err, l.close())
	}
	d.closeUnsynced()
	d.closeDirs()
	if d.lock != nil {
		err = errors.Join(err, d.lock.Close())
	}
	return err
}

// closeClean makes all shards durable and records their ends in the manifest.
func (d *Dir) closeClean() error {
	m := d.man.clone()
	m.Clean = true
	for i, l := range d.logs {
		end, err := l.finish()
		if err != nil {
			return fmt.Errorf("shard %d: %w", i, err)
		}
		m.Shards[i].End = end
	}
	err := d.publish(m)
	return err
}

// finish makes everything durable, gives back the space reserved ahead, and returns the end of the
// log.
func (l *Log) finish() (*shardEnd, error) {
	l.smu.Lock()
	defer l.smu.Unlock()
	l.wmu.Lock()
	defer l.wmu.Unlock()
	if err := l.flushAndSync(); err != nil {
		return nil, err
	}
	s := l.w.seg
	end := s.end.Load()
	if err := l.w.file.Truncate(end); err != nil {
		return nil, l.fail("truncation of "+s.path(), err)
	}
	l.w.alloc = end
	l.limit.Store(closedLimit)
	if err := l.w.file.Sync(); err != nil {
		return nil, l.fail("sync", &syncError{s.path(), err})
	}
	return &shardEnd{s.number, end, l.Tail()}, nil
}

// close closes the log's files.
func (l *Log) close() error {
	l.shut(ErrClosed)
	l.smu.Lock()
	defer l.smu.Unlock()
	l.wmu.Lock()
	defer l.wmu.Unlock()
	var err error
	if l.w.file != nil {
		l.w.handle.release()
		l.w.file = nil
	}
	if l.markFile != nil {
		err = l.markFile.Close()
		l.markFile = nil
	}
	return err
}

// parallel calls f for 0 to n-1 at the same time, and returns their errors joined. Most of the work
// that it is used for is waiting for the disk.
func parallel(n int, f func(i int) error) error {
	errs := make([]error, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { errs[i] = f(i) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// create makes the files of a new directory and publishes its manifest, which is that of an empty
// store that was closed cleanly.
func create(o *Options) (*manifest, error) {
	m := &manifest{Version: manifestVersion, HashSeed: o.HashSeed, Clean: true}
	for m.HashSeed == 0 {
		m.HashSeed = o.Rand()
	}

	for i := range o.Shards {
		dir := shardDir(o.Dir, i)
		if err := o.FS.MkdirAll(dir); err != nil {
			return nil, err
		}

		h := segmentHeader{
			shard: i, number: 1, generation: newGeneration(o.Now(), o.Rand(), 0),
			cause: CauseCreate, createdMS: o.Now(),
		}
		if o.RestoredFrom != nil {
			c := o.RestoredFrom[i]
			h.cause, h.parent, h.parentOff = CauseRestore, c.Generation, c.Offset
			h.generation = newGeneration(o.Now(), o.Rand(), c.Generation)
		}
		if i < len(o.Predecessors) {
			p := o.Predecessors[i]
			h.prevCRC = p.sum
			h.lastTxn, h.lastTimeMS = p.txn, p.timeMS
		}

		next, err := createSegment(o.FS, dir, h)
		if err != nil {
			return nil, err
		}
		if err := next.file.Close(); err != nil {
			return nil, err
		}

		m.Shards = append(m.Shards, shardManifest{
			FirstLive: 1,
			End:       &shardEnd{1, headerBytes, h.start()},
			Lineage:   []Lineage{h.lineage()},
		})
	}
	err := writeManifest(o.FS, o.Dir, m)
	return m, err
}

// lineage returns the record of the generation that the header names.
func (h *segmentHeader) lineage() Lineage {
	return Lineage{
		Generation: h.generation, Cause: h.cause, Parent: h.parent, ParentOffset: h.parentOff, TimeMS: h.createdMS,
	}
}

// prepare makes the directory itself, durably, and locks it.
func prepare(o *Options) (io.Closer, error) {
	var missing []string
	for dir := path.Clean(o.Dir); ; dir = path.Dir(dir) {
		if _, err := o.FS.Stat(dir); !errors.Is(err, fs.ErrNotExist) || dir == path.Dir(dir) {
			break
		}
		missing = append(missing, dir)
	}

	if len(missing) > 0 {
		if err := o.FS.MkdirAll(o.Dir); err != nil {
			return nil, err
		}
	}
	for _, dir := range missing {
		if err := o.FS.SyncDir(path.Dir(dir)); err != nil {
			return nil, err
		}
	}
	return o.FS.Lock(path.Join(o.Dir, "LOCK"))
}
