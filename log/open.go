package log

import (
	"errors"
	"fmt"
	"io"
	"path"
	"sync"

	"github.com/kevydb/kevy/internal/vfs/removal"
)

// Open opens a data directory and recovers it (see Recovery in the package documentation). If
// there is no directory, Open creates one. The directory is locked for this process until Close.
//
// Damage is a *CorruptError, and the log stays as it is. Damage that lies wholly before the newest
// snapshot does not keep a directory from opening: ShardRecovery.Damage names it. Other errors are
// ErrVersion for a directory that an unknown version wrote, vfs.ErrLocked for one that is in use,
// and ErrNoManifest for one that holds data but no manifest.
func Open(o Options) (*Dir, *Recovery, error) {
	opts, err := o.withDefaults()
	if err != nil {
		return nil, nil, err
	}
	lock, err := prepare(&opts)
	if err != nil {
		return nil, nil, fmt.Errorf("log: opening %s: %w", opts.Dir, err)
	}
	return openLocked(opts, lock)
}

// openLocked is Open for a directory that is locked. After an error it closes the lock.
func openLocked(opts Options, lock io.Closer) (*Dir, *Recovery, error) {
	d := newDir(opts)
	d.lock = lock
	rec, err := d.open()
	if err != nil {
		for _, l := range d.logs {
			_ = l.close() // err is what the caller must know
		}
		d.closeDirs()
		return nil, nil, errors.Join(err, lock.Close())
	}
	for _, l := range d.logs {
		l.warnSkipped()
		l.trimQuarantine()
		l.done = make(chan struct{})
		go l.commit()
	}
	return d, rec, nil
}

// newDir returns a Dir without logs.
func newDir(o Options) *Dir {
	d := &Dir{o: o, maintenance: maintenance{kicked: make(chan struct{}, 1), quit: make(chan struct{})}}
	d.stopTold = make(chan struct{})
	d.tellStop = sync.OnceFunc(func() { close(d.stopTold) })
	d.keepBytes.Store(o.KeepBytes)
	d.keepTime.Store(int64(o.KeepTime))
	d.sealMemory = sync.OnceValue(func() *sealMemory { return newSealMemory(o.sealSizes) })
	return d
}

// open loads the manifest, recovers all shards and makes their logs.
func (d *Dir) open() (*Recovery, error) {
	rec := &Recovery{}
	if err := d.load(rec); err != nil {
		return nil, err
	}

	shards, err := d.recovered(rec)
	if err != nil {
		return nil, err
	}
	for _, s := range shards {
		d.lastTxn = max(d.lastTxn, s.maxTxn)
	}

	if err := d.settleShards(shards, rec); err != nil {
		return nil, err
	}

	// Record that the directory is in use before anything is appended: after a crash it must not
	// look like one that was closed cleanly.
	m := d.man.clone()
	m.dirty()
	m.Follower = d.follows()
	for i, s := range shards {
		m.Shards[i].Lineage = s.man.Lineage
	}
	if err := d.publish(m); err != nil {
		return nil, err
	}

	if err := d.openDirs(); err != nil {
		return nil, err
	}
	for _, s := range shards {
		if err := d.attach(s); err != nil {
			return nil, err
		}
	}
	return rec, nil
}

// recovered scans all shards and decides where the log of each ends (steps 2 to 4 of Recovery
// in doc.go).
func (d *Dir) recovered(rec *Recovery) (shards []*shardScan, err error) {
	if err := d.adoptSealedAhead(); err != nil {
		return nil, err
	}

	for {
		if shards, err = d.scanAll(); err != nil {
			return nil, err
		}
		if rec.Clean, err = checkEnds(d.man, shards); err != nil || rec.Clean {
			return shards, err
		}

		if err := cutGroups(shards); err != nil {
			return nil, err
		}
		if err := checkEndedGroups(shards); err != nil {
			return nil, err
		}

		// A generation may have begun that the manifest does not name yet. Then the manifest gets that
		// generation, and the scan starts again.
		m, err := rollForward(d.man, shards)
		if err != nil || m == nil {
			return shards, err
		}
		for _, s := range shards {
			if err := s.syncAhead(s.newest().path(), s.strays[0].name); err != nil {
				return nil, err
			}
		}
		if err := d.publish(m); err != nil {
			return nil, err
		}
	}
}

// load reads the manifest, or creates the directory's files (step 1). It also finishes what a crash
// interrupted after it was recorded in the manifest.
func (d *Dir) load(rec *Recovery) error {
	fsys, dir := d.o.FS, d.o.Dir
	m, err := readManifest(fsys, dir)
	if err != nil {
		return err
	}

	// A process that was killed may have published the manifest without syncing the directory. A
	// power failure must not bring the old manifest back once files are changed to fit this one.
	if err := fsys.SyncDir(dir); err != nil {
		return err
	}

	if m == nil {
		if m, err = d.create(); err != nil {
			return err
		}
		rec.Created = true
	}

	d.setManifest(m)
	d.hashSeed, d.lastTxn = m.HashSeed, m.LastTxn
	for i := range m.Shards {
		s := &m.Shards[i]
		if s.Rewound {
			if err := finishRewind(fsys, shardDir(dir, i), i, s); err != nil {
				return fmt.Errorf("log: shard %d: taking the log back: %w", i, err)
			}
		}

		if s.Unborn == 0 {
			continue
		}
		unborn := path.Join(shardDir(dir, i), segmentName(s.Unborn))
		if err := removal.Discard(removal.Unfinished, fsys, unborn); err != nil {
			return err
		}
		if err := fsys.SyncDir(shardDir(dir, i)); err != nil {
			return err
		}
	}
	return removal.Discard(removal.Unfinished, fsys, path.Join(dir, manifestTemp))
}

// create makes the files of a new directory. It returns ErrNoManifest if the directory holds data.
func (d *Dir) create() (*manifest, error) {
	fresh, err := isNew(d.o.FS, d.o.Dir)
	if err != nil {
		return nil, err
	}
	if !fresh {
		return nil, noManifest(d.o.FS, d.o.Dir)
	}

	for i := range MaxShards {
		if err := removal.DiscardAll(removal.Unfinished, d.o.FS, shardDir(d.o.Dir, i)); err != nil {
			return nil, err
		}
	}
	m, err := create(&d.o)
	if err != nil {
		return nil, fmt.Errorf("log: creating %s: %w", d.o.Dir, err)
	}
	return m, nil
}

// scanAll lists and scans every shard (steps 2 and 3). It changes nothing.
func (d *Dir) scanAll() ([]*shardScan, error) {
	shards, err := d.newScans(false)
	if err != nil {
		return nil, err
	}
	return shards, d.scanShards(shards)
}

// newScans prepares the scans of all shards. With tolerant, scans note damage and continue. The
// durable marks are read before any segment: in a directory that another process is writing to, a
// mark that was read later could be ahead of what was read of the log.
func (d *Dir) newScans(tolerant bool) (shards []*shardScan, err error) {
	for i := range d.man.Shards {
		s := &shardScan{fs: d.o.FS, shard: i, dir: shardDir(d.o.Dir, i), man: &d.man.Shards[i], tolerant: tolerant}
		if d.man.Snapshot != nil {
			s.snapshot = &d.man.Snapshot.Cursors[i]
		}
		if s.mark, err = readMark(s.fs, s.dir); err != nil {
			return nil, err
		}
		shards = append(shards, s)
	}
	return shards, nil
}

// scanShards lists and scans the segments of all shards, in parallel.
func (d *Dir) scanShards(shards []*shardScan) error {
	return parallel(len(shards), func(i int) error {
		s := shards[i]
		if err := s.list(); err != nil {
			return err
		}
		if d.man.Clean || d.follows() {
			s.win = d.windowFor(s)
		}
		return s.scan()
	})
}

// windowFor returns the feed window of a shard that continues in its generation. It also sets
// genPos of that generation's segments.
func (d *Dir) windowFor(s *shardScan) *window {
	w := d.o.windowOf()
	var oldest *segment
	start := int64(0)
	for _, seg := range s.segs {
		if seg.generation != s.generation() {
			continue
		}
		if oldest == nil {
			oldest = seg
		}
		seg.genPos = start
		start += seg.end.Load() - headerBytes
	}
	w.begin(indexEntry{oldest.base, 0}, indexEntry{s.newest().base, s.newest().genPos})
	return &w
}

// checkEnds compares the logs that were found with what the manifest and the durable marks say. It
// reports whether every shard was closed cleanly.
func checkEnds(m *manifest, shards []*shardScan) (clean bool, err error) {
	clean = m.Clean
	for _, s := range shards {
		whole, err := s.checkEnd(m.Clean)
		if err != nil {
			return false, err
		}
		clean = clean && whole
	}
	return clean, nil
}

// settleShards brings the files of all shards into the state in which they continue (steps 5 and
// 6): the tail is truncated, leftover files are removed, and a new generation gets its first
// segment.
func (d *Dir) settleShards(shards []*shardScan, rec *Recovery) error {
	for _, s := range shards {
		r := ShardRecovery{Found: Cursor{s.generation(), s.end.off}, Damage: s.skippedDamage}
		if !rec.Clean {
			if err := s.truncate(&r); err != nil {
				return err
			}
			if err := s.tidy(&r); err != nil {
				return err
			}
		}

		// A directory that copied a primary and no longer does begins a history of its own. After a
		// crash the generation ends too, unless a primary still has what was lost.
		switch {
		case d.man.Follower && !d.o.Follower:
			if err := d.fork(s, CausePromotion); err != nil {
				return err
			}
		case !rec.Clean && !d.follows():
			if err := d.fork(s, CauseCrash); err != nil {
				return err
			}
		}

		r.Tail = Cursor{s.generation(), s.end.off}
		r.Generation = r.Tail.Generation
		rec.Shards = append(rec.Shards, r)
	}
	return nil
}

// tidy removes what lies after the newest segment, and makes the directory's entries durable. The
// newest segment may have been made by a process that died before it synced the directory. It must
// not be missing when there is a segment after it.
func (s *shardScan) tidy(r *ShardRecovery) error {
	if err := s.removeStrays(r); err != nil {
		return err
	}
	return s.fs.SyncDir(s.dir)
}

// fork makes the first segment of a new generation.
//
// REQUIRES: tidy is done, or the directory was closed cleanly.
func (d *Dir) fork(s *shardScan, cause Cause) error {
	old := s.newest()
	h := segmentHeader{
		shard: s.shard, number: old.number + 1, cause: cause, createdMS: d.o.Now(),
		generation: newGeneration(d.o.Now(), d.o.Rand(), s.generation()),
		parent:     s.generation(), parentOff: s.end.off,
		prev: old.number, prevSize: s.end.pos, prevCRC: s.end.crc,
		lastTxn: s.end.txn, lastTimeMS: max(old.lastTimeMS, s.end.timeMS),
	}

	next, err := createSegment(s.fs, s.dir, h)
	if err != nil {
		return err
	}
	if err := next.file.Close(); err != nil {
		return err
	}

	man := *s.man
	man.Lineage = append(append([]Lineage(nil), man.Lineage...), h.lineage())
	s.man = &man
	s.segs = append(s.segs, next.seg)
	s.end = tailState{headerBytes, 0, 0, s.end.timeMS, s.end.txn}
	s.win, s.index = nil, seekIndex{}
	return nil
}

// attach makes the Log of a recovered shard and opens its files.
func (d *Dir) attach(s *shardScan) error {
	l := d.newLog(s)
	d.logs = append(d.logs, l)
	if err := sweep(s.fs, s.dir, s.man.FirstLive); err != nil {
		return err
	}
	f, err := s.fs.OpenReadWrite(s.newest().path())
	if err != nil {
		return err
	}
	l.w.handle, l.w.file = s.newest().adopt(f), f
	if l.markFile, err = openMark(s.fs, s.dir); err != nil {
		return err
	}

	l.wmu.Lock()
	defer l.wmu.Unlock()
	if err := l.grow(0); err != nil && !errors.Is(err, ErrDiskFull) {
		return err
	}
	return nil
}

// newLog makes the Log of a shard, without opening its files.
func (d *Dir) newLog(s *shardScan) *Log {
	o := &d.o
	l := &Log{
		dir: d, fs: o.FS, shard: s.shard, path: s.dir, segmentBytes: o.SegmentBytes,
		step:      min(preallocStep, max(o.SegmentBytes, 64<<10)),
		zeroAhead: !o.Ephemeral,
		serveAll:  o.ServeAll, serveHistory: o.ServeHistory, now: o.Now, logger: o.Logger,
		segs: s.segs, pins: make(map[*Reader]uint64), skipped: s.skipped, skippedDamage: s.skippedDamage,
		kicked: make(chan struct{}, 1), quit: make(chan struct{}),
	}
	l.onRoll = d.kickMaintenance
	if o.Ephemeral {
		l.onRoll = d.dropAfterRoll
	} else {
		l.keys.most, l.filters.done = maxFilters/len(d.man.Shards), l.keys.append
		l.unindexed = Cursor{s.generation(), s.end.off}
	}

	lin := append([]Lineage(nil), s.man.Lineage...)
	l.lineage.Store(&lin)
	for _, seg := range s.segs {
		seg.cache = &d.cache
	}

	// All watermarks begin at the end of the log that was found.
	l.gen.Store(newGenerationAt(s.generation(), s.end.off))
	l.lastTxn.Store(s.end.txn)
	l.writtenTxn.Store(s.end.txn)
	l.durableTxn.Store(s.end.txn)
	l.marks.cap = noCap
	l.marks.policy.Store(int64(o.Policy))

	seg := s.newest()
	bytes := seg.genPos + s.end.pos - headerBytes

	// A shard that continues in its generation keeps the window that the scan has filled.
	if s.win != nil {
		l.win = *s.win
		l.win.end(bytes)
		l.win.trim(bytes)
	} else {
		l.win = o.windowOf()
		l.win.begin(indexEntry{}, indexEntry{})
	}

	l.resetBytes(bytes)
	l.enc.reset(s.shard, Cursor{s.generation(), s.end.off}, s.end.timeMS)

	// The scan's index may have entries after the end, of groups that were truncated.
	seg.index = s.index
	seg.index.end(s.end.pos)
	seg.end.Store(s.end.pos)
	seg.noteEnd(s.end.off, s.end.timeMS)

	l.w.seg, l.w.bytes, l.w.alloc, l.w.tail = seg, bytes, s.end.pos, s.end
	if n := len(seg.index.entries); n > 0 {
		l.w.nextIdx = seg.index.entries[n-1].pos + seekGranule
	} else {
		l.w.nextIdx = headerBytes + seekGranule
	}
	return l
}
