package log

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/vfs"
)

// Under everysec and no, a FLUSHALL waits for no fsync. Its generation begins in files that are
// only written, like any frame. The generation then passes through three states:
//
//	unsynced     a power failure may take the generation away, with all later ones
//	unpublished  the ended segments and the new headers of all shards are durable
//	published    the manifest on disk names the generation
//
// Recovery finds a generation of the first two states by its segments (stray.go). No frame counts
// as durable while a generation is unsynced, and every manifest is published after the sync.

// unsyncedFiles bounds the ended segments that stay open until their sync, over all shards. It also
// bounds the generations that recovery has to find without the manifest.
const unsyncedFiles = 64

// leastUnsynced raises that bound for many shards. Their flushes would otherwise hardly share the
// fsyncs of the newest segments and of the directories.
const leastUnsynced = 16

// firstAlloc is the space that an unsynced generation reserves at first. Test suites flush again
// after a few writes, and so little space need not be given back.
const firstAlloc = 16 << 10

// unsynced has the generations that are not durable, or not in the manifest on disk.
type unsynced struct {
	unpublished atomic.Int32 // number of generations; stored under Dir.mu

	syncing sync.Mutex // held while forks are synced; taken after all other locks except mu
	mu      sync.Mutex // guards forks
	forks   []fork     // oldest first
}

// fork is the beginning of an unsynced generation, by shard.
type fork struct {
	ended []*handle      // the last segments of the parent; acquired
	begun []*nextSegment // open until a later sync, as the newest segments or as those of a later fork
}

// mostUnpublished returns how many generations the manifest on disk may lack.
func (d *Dir) mostUnpublished() int32 { return int32(max(leastUnsynced, unsyncedFiles/len(d.logs))) }

// mayDeferSync reports whether the next generation may begin unsynced. An fsync that fails later
// stops the log, so nothing is deferred while a disk refuses writes.
func (d *Dir) mayDeferSync() bool {
	for _, l := range d.logs {
		if l.Policy() == Always || l.refusing.Load() != nil {
			return false
		}
	}
	return d.unsynced.unpublished.Load() < d.mostUnpublished()
}

// PrepareFlush does the syncs that BeginAfterFlush would need now, and takes no lock that appends
// need. So the caller holds the shards' locks for a shorter time. If the disk stalls, it is this
// call that waits, also on a quiet server where nothing else has met the stall.
func (d *Dir) PrepareFlush() {
	d.mu.Lock() // held while a manifest is published
	err := d.writable()
	d.mu.Unlock()
	if err != nil {
		return
	}

	// BeginAfterFlush meets the same errors.
	if !d.mayDeferSync() {
		_ = d.publishGenerations()
	}
	if !d.mayDeferSync() {
		for _, l := range d.logs {
			_ = l.Sync()
		}
		d.logs[0].syncMark()
	}
	for _, l := range d.logs {
		l.touch()
	}
}

// BeginAfterFlush is BridgeGeneration with the cause CauseFlush. If the bridge has no second part
// and the policy is not Always, BeginAfterFlush usually waits for no fsync. The old generation and
// the beginning of the new one then survive the end of the process at once, and a power failure
// after a second or the next Sync.
func (d *Dir) BeginAfterFlush(b *Bridge) error {
	lineage := d.childAtTail(CauseFlush)
	return d.withoutWriters(func() error {
		if b.After == nil && d.mayDeferSync() {
			// The files of unsynced generations may be the reason for a lack of descriptors.
			if err := d.newUnsynced(b); !errors.Is(err, ErrDiskFull) || d.Err() != nil {
				return err
			}
		}
		return d.newGeneration(b, lineage, nil)
	})
}

// newUnsynced begins an unsynced generation on every shard. Its errors are those of
// BridgeGeneration.
//
// REQUIRES: the locks of withoutWriters.
func (d *Dir) newUnsynced(b *Bridge) error {
	// Take disk space and files while everything can still be undone.
	f := fork{begun: make([]*nextSegment, len(d.logs))}
	for i, l := range d.logs {
		err := l.flush()
		if err == nil {
			f.begun[i], err = l.openNextWith(firstAlloc)
		}
		if err != nil {
			return d.undo(f.begun, err)
		}
	}

	// The headers come first. So a killed process leaves no whole FLUSHALL without its generation.
	d.before(b)
	m := d.man.clone()
	for i, l := range d.logs {
		s := &m.Shards[i]
		h := l.forked(d.next(s.current(), CauseFlush, l.Tail()))
		s.Lineage = append(s.Lineage, h.lineage())
		if err := f.begun[i].writeHeader(h); err != nil {
			return d.failAll("new generation", err)
		}
	}
	for _, l := range d.logs {
		if err := l.flush(); err != nil {
			return d.failAll("new generation", err)
		}
	}

	// From here on, whoever syncs a log or publishes a manifest syncs this generation first.
	d.addFork(f)
	d.setManifest(m)
	if d.unsynced.unpublished.Add(1) == d.mostUnpublished()/2 {
		d.logs[0].kick()
	}
	return d.useGenerations(f.begun, m)
}

// addFork records that the newest segments end without a sync.
//
// REQUIRES: smu and wmu of all logs.
func (d *Dir) addFork(f fork) {
	for _, l := range d.logs {
		f.ended = append(f.ended, l.w.handle.share())

		// Only roll reads durableTxn, after a Sync and while no generation can begin.
		l.durableTxn.Store(l.writtenTxn.Load())
	}

	u := &d.unsynced
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, l := range d.logs {
		durable := l.DurableTail()
		l.durableEarlier.Store(&durable)
	}
	u.forks = append(u.forks, f)
}

// syncGenerations makes all generations durable that have begun. An error is sticky on all shards.
func (d *Dir) syncGenerations() error {
	u := &d.unsynced
	u.syncing.Lock()
	defer u.syncing.Unlock()
	u.mu.Lock()
	forks := u.forks
	u.mu.Unlock()
	if len(forks) == 0 {
		return nil
	}

	// A failed fsync is never repeated (resync.go).
	if err := d.Err(); err != nil {
		return err
	}
	if err := parallel(len(d.logs), func(i int) error { return d.logs[i].syncForks(forks) }); err != nil {
		return d.failAll("sync", err)
	}
	d.dropForks(len(forks))
	return nil
}

// syncForks makes the log's files of the given forks durable.
func (l *Log) syncForks(forks []fork) error {
	var files []vfs.File
	for _, f := range forks {
		files = append(files, f.ended[l.shard].file)
	}
	for _, file := range append(files, forks[len(forks)-1].begun[l.shard].file) {
		if err := file.Sync(); err != nil {
			return &syncError{l.path, err}
		}
	}
	if err := l.fs.SyncDir(l.path); err != nil {
		return &syncError{l.path, err}
	}
	return nil
}

// dropForks forgets the oldest n forks, which are durable, and closes their ended segments.
func (d *Dir) dropForks(n int) {
	u := &d.unsynced
	u.mu.Lock()
	forks := u.forks[:n]
	u.forks = u.forks[n:]
	for i, l := range d.logs {
		var durable *Cursor
		if len(u.forks) > 0 {
			durable = &Cursor{Generation: forks[n-1].begun[i].seg.generation}
		}
		l.durableEarlier.Store(durable)
	}
	u.mu.Unlock()
	releaseForks(forks)
}

// closeUnsynced closes the files of the unsynced generations.
//
// REQUIRES: the logs are closed.
func (d *Dir) closeUnsynced() {
	u := &d.unsynced
	u.syncing.Lock()
	defer u.syncing.Unlock()
	u.mu.Lock()
	forks := u.forks
	u.forks = nil
	u.mu.Unlock()
	releaseForks(forks)
}

func releaseForks(forks []fork) {
	for _, f := range forks {
		for _, h := range f.ended {
			h.release()
		}
	}
}

// publishGenerations makes the manifest on disk name all generations that have begun.
func (d *Dir) publishGenerations() error {
	if d.unsynced.unpublished.Load() == 0 {
		return nil
	}

	// Most of the syncing is done without d.mu, which the next FLUSHALL needs.
	if err := d.syncGenerations(); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.writable(); err != nil || d.unsynced.unpublished.Load() == 0 {
		return err
	}
	return d.publish(d.man.clone())
}

// maintainGenerations publishes the new generations once a second, and as soon as there are many.
// After a failure that is not sticky, the next call tries again.
func (d *Dir) maintainGenerations(second bool) {
	if second || d.unsynced.unpublished.Load() >= d.mostUnpublished()/2 {
		_ = d.publishGenerations()
	}
}
