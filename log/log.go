package log

import (
	"errors"
	"io"
	"log/slog"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
)

// Log is the log of one shard. The append side (Reserve, and Begin to End) needs the shard's lock:
// there is one appender at a time. All other methods are safe for concurrent use.
//
// Lock order: Dir.mu, Dir.rolling, smu, wmu, then one of mu, segMu, marks.mu, segment.mu. The smu
// and wmu of several logs are taken together only under Dir.rolling. keys.mu comes last.
type Log struct {
	dir          *Dir
	fs           vfs.FS
	shard        int
	path         string // directory of the shard
	segmentBytes int64
	step         int64 // how much disk space is reserved at a time
	zeroAhead    bool  // writeAhead makes syncs cheaper: the directory is on a disk
	serveAll     bool  // the feed has no window: it serves the whole current generation
	serveHistory bool  // see Options.ServeHistory
	now          func() int64
	logger       *slog.Logger
	onRoll       func() // the committer calls this after a new segment began; nil: nothing to do

	gen     atomic.Pointer[generation]
	lineage atomic.Pointer[[]Lineage] // stored before gen
	failed  atomic.Pointer[error]     // the sticky error
	limit   atomic.Int64              // frames may be appended up to this byte of the generation
	bytes   atomic.Int64              // bytes appended to the generation; stored under mu
	lastTxn atomic.Uint64             // highest transaction id appended; stored under mu
	marks   watermarks

	syncTime   atomic.Int64  // nanoseconds; stored under smu
	writtenTxn atomic.Uint64 // highest transaction id written; stored under wmu, before the watermark
	durableTxn atomic.Uint64 // highest transaction id known to be durable; stored under smu

	writtenBytes, durableBytes atomic.Int64 // as bytes, up to these watermarks

	durableEarlier atomic.Pointer[Cursor] // the durable tail while a generation is unsynced, else nil

	mu      sync.Mutex // guards the append side; locked while a group is open
	enc     Encoder
	win     window
	filters filterMaker  // adds to keys
	winMark windowMark   // where the open group began in win
	groups  []indexEntry // some of the groups in queued and enc.Buf, and where they start
	crc     uint32       // checksum of the newest frame in enc.Buf
	needs   needs        // transaction ids that other shards must have, from the groups in this log

	queued      [][]byte // frames that come before those in enc.Buf: see AppendPrepared; guarded by mu
	queuedBytes int

	keys      keyIndex
	unindexed Cursor // indexOlder has not looked at the frames before this cursor

	resolving sync.Mutex // held while the older part of the window is being indexed

	wmu sync.Mutex // guards w, the file side
	w   fileSide

	trying      sync.Mutex  // callers of TryFlush wait for each other here, which needs no timer; taken before wmu
	lockAwaited atomic.Bool // see lockSoon

	smu      sync.Mutex // held while syncing; together with wmu while the file changes
	markFile vfs.File   // the durable mark; nil: read-only
	markBuf  [markBytes]byte

	marked    mark // the durable mark that was written last
	markedEnd int64
	markedAt  time.Time

	fileMu sync.Mutex // held while files of ended segments are replaced or removed; taken before segMu

	sealFailures atomic.Uint64
	refusing     atomic.Pointer[error] // why writes are refused for now, nil: they are not; stored under wmu or smu
	suspect      atomic.Pointer[error] // why frames written since the last sync may not reach the disk; see resync.go

	segMu   sync.RWMutex       // guards segs and pins
	segs    []*segment         // ascending, the newest last; never empty
	pins    map[*Reader]uint64 // by reader: the segment from which on it needs the log
	skipped []uint64           // damaged and older segments on disk that are not in segs: see skipdamage.go

	skippedDamage []error // what is damaged in the segments of skipped

	setBack atomic.Bool // the clock has been set back: see clock.go

	growing growthStep  // belongs to the committer: see pagecache.go
	wasRead atomic.Bool // a reader has asked for frames since growing began

	kicked chan struct{} // wakes the committer; holds at most one signal
	asked  atomic.Bool   // SyncThrough has asked for a sync that has not begun
	quit   chan struct{}
	done   chan struct{} // closed when the committer has ended; nil: there is none
}

// fileSide moves frames from the encoder's buffer to the newest segment file.
type fileSide struct {
	seg       *segment
	handle    *handle
	file      vfs.File  // the handle's file, for writing
	bytes     int64     // how many bytes of the generation are written
	alloc     int64     // disk space is reserved up to this position
	writeBack int64     // the system was asked to write the file to the disk up to here
	zeroed    int64     // zeros are written ahead up to here; smaller than the segment's end: there are none
	full      bool      // the last write was refused because the disk is full: out is waiting
	retryAt   time.Time // after a refusal, no write or reservation is tried before this time
	rewriteAt time.Time // rewriteSuspect writes no frames before this time
	zeroAt    time.Time // no zeros are written ahead before this time
	rollAt    time.Time // no new segment is tried before this time
	nextIdx   int64     // the next group at or after this position gets an entry in seg's index

	out       []byte       // frames taken from the encoder and not yet written
	outQueued [][]byte     // frames that come before out, and count as its first part
	outNext   uint64       // offset of the frame after out
	outGroups []indexEntry // some of the groups in out, and where they start
	spare     []byte       // the next buffer of the encoder; until then it has the last bytes of seg
	spareGrps []indexEntry

	tail tailState // the end of the log once out is written
}

// needs has for each shard the highest id of a transaction of which that shard must have a part.
type needs [MaxShards]uint64

func (n *needs) add(txn, mask uint64) {
	for i := range ShardSet(mask).Each() {
		n[i] = max(n[i], txn)
	}
}

// tailState describes the end of a shard's log at the end of a group.
type tailState struct {
	pos    int64  // position in the newest segment
	off    uint64 // offset of the next frame
	crc    uint32 // checksum of the last frame in the newest segment, 0: none
	timeMS int64  // of the shard's last frame, 0: none
	txn    uint64 // last transaction id in the shard, 0: none
}

// Shard returns the shard's number.
func (l *Log) Shard() int { return l.shard }

// Err returns the sticky error: why the log takes no more frames. It is nil as long as the log
// works, and also while the disk is full. After Close it is ErrClosed. After a write or fsync that
// failed for good it matches ErrFailed and the cause.
func (l *Log) Err() error {
	if e := l.failed.Load(); e != nil {
		return *e
	}
	return nil
}

// fail makes err sticky and returns the sticky error, which is that of the first failure. It wakes
// everybody who waits for a watermark.
func (l *Log) fail(op string, err error) error {
	var sticky error = &failedError{op: op, err: err}
	l.dir.stopped.Store(true)
	if l.failed.CompareAndSwap(nil, &sticky) {
		l.logger.Error("log failed: it takes no more writes", "shard", l.shard, "op", op, "err", err)
	}
	l.limit.Store(closedLimit)
	l.marks.wakeAll()
	l.dir.tellStop()
	return l.Err()
}

// shut makes the log take no more frames for a reason that is no failure, such as ErrClosed.
func (l *Log) shut(err error) {
	l.dir.stopped.Store(true)
	l.failed.CompareAndSwap(nil, &err)
	l.limit.Store(closedLimit)
	l.marks.wakeAll()
	l.dir.tellStop()
}

// Bytes returns the size of the current generation's frames, including those just appended. It
// counts from the oldest frame of the generation that was on disk at Open. It grows with each frame
// until the next generation begins.
func (l *Log) Bytes() int64 { return l.bytes.Load() }

// resetBytes sets the size of the current generation, all of which is on disk.
func (l *Log) resetBytes(n int64) {
	l.bytes.Store(n)
	l.writtenBytes.Store(n)
	l.durableBytes.Store(n)
}

// Backlog returns about how many bytes of frames wait for the disk: those that are not durable, or
// under the policy No those that are not written.
func (l *Log) Backlog() int64 {
	done := l.durableBytes.Load()
	if l.Policy() == No {
		done = l.writtenBytes.Load()
	}
	return max(0, l.bytes.Load()-done)
}

// LastTxn returns the highest transaction id in the log.
func (l *Log) LastTxn() uint64 { return l.lastTxn.Load() }

// Lineage returns the generations of the shard that are on record, oldest first.
func (l *Log) Lineage() []Lineage { return append([]Lineage(nil), *l.lineage.Load()...) }

// Oldest returns the cursor of the oldest frame on disk.
func (l *Log) Oldest() Cursor {
	l.segMu.RLock()
	defer l.segMu.RUnlock()
	return l.segs[0].start()
}

// Segments returns how many segments are on disk.
func (l *Log) Segments() int {
	l.segMu.RLock()
	defer l.segMu.RUnlock()
	if l.segs[0].absent {
		return 0
	}
	return len(l.segs)
}

func (l *Log) segments() []*segment {
	l.segMu.RLock()
	defer l.segMu.RUnlock()
	return append([]*segment(nil), l.segs...)
}

// endOf returns where a generation ends: its frames below end are part of this history. child is
// the generation that follows, 0 for the current one. ok is false if the generation is not on
// record.
func (l *Log) endOf(gen uint64) (end uint64, child uint64, ok bool) {
	g := l.gen.Load()
	if gen == g.id {
		return g.written.Load(), 0, true
	}
	lin := *l.lineage.Load()
	for i := range lin {
		if lin[i].Parent == gen && gen != 0 {
			return lin[i].ParentOffset, lin[i].Generation, true
		}
	}
	return 0, 0, false
}

// find returns the segment that holds the frame at c, or will hold it; nil if it is not on disk.
func (l *Log) find(c Cursor) *segment {
	l.segMu.RLock()
	defer l.segMu.RUnlock()
	return l.findLocked(c)
}

func (l *Log) findLocked(c Cursor) *segment {
	i := sort.Search(len(l.segs), func(i int) bool { return l.segs[i].startsBehind(c) })
	if i == 0 || l.segs[i-1].generation != c.Generation {
		return nil
	}
	return l.segs[i-1]
}

// after returns the segment that follows s, or nil if s is the newest.
func (l *Log) after(s *segment) *segment {
	l.segMu.RLock()
	defer l.segMu.RUnlock()
	i := sort.Search(len(l.segs), func(i int) bool { return l.segs[i].number > s.number })
	if i == len(l.segs) {
		return nil
	}
	return l.segs[i]
}

func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
