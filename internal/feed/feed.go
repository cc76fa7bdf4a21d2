package feed

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/feed/search"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// Feed serves the logs of a directory to consumers. All methods are safe for concurrent use. They
// take shard locks only through the functions that their callers pass.
type Feed struct {
	dirNow  func(after *log.Dir) *log.Dir
	enabled bool
	flusher Flusher

	sums     lastSums
	lanes    lanes
	index    atomic.Pointer[search.Index] // nil while nobody reads the log's files
	tailer   atomic.Pointer[tailer]       // nil until a consumer has come to the tail
	starting sync.Mutex                   // held while the tailer is replaced

	consumers atomic.Int64
	blocked   atomic.Int64
	frames    atomic.Uint64
	resyncs   atomic.Uint64
}

// Flusher makes the appended frames of a shard visible, as far as the policy allows. So a poll sees
// the writes of its own pipeline. Its methods must not need a shard lock.
type Flusher interface {
	Flush(shard int) error
	// TryFlush is Flush for an event loop, and only Call.Try uses it. It returns false rather than
	// wait for the disk.
	TryFlush(shard int) (done bool)
}

// New returns the feed of the directory that dir returns. Called with a closed directory, dir
// returns the one that replaces it, if there is one.
func New(dir func(after *log.Dir) *log.Dir, enabled bool, flusher Flusher) *Feed {
	return &Feed{dirNow: dir, enabled: enabled, flusher: flusher, lanes: newLanes()}
}

// flush may wait for the disk. If it fails, the writer gets the error.
func (f *Feed) flush(shard int) (done bool) { return f.flusher.Flush(shard) == nil }

func (f *Feed) dir() *log.Dir { return f.dirNow(nil) }

// Enabled reports whether the feed may be read.
func (f *Feed) Enabled() bool { return f.enabled }

// Counters returns how many reads are under way and how many of them wait, and how many frames and
// resyncs were served so far.
func (f *Feed) Counters() (reading, blocked int64, frames, resyncs uint64) {
	return f.consumers.Load(), f.blocked.Load(), f.frames.Load(), f.resyncs.Load()
}

// Shards answers FEED.SHARDS.
func (f *Feed) Shards(w *resp.Writer) { w.Int(int64(f.dir().Shards())) }

// Tail answers FEED.TAIL. Within a transaction, pending counts the frames planned for the shard so
// far. Otherwise pending is nil. REQUIRES: len(args) == 2.
func (f *Feed) Tail(args [][]byte, w *resp.Writer, pending func(shard int) uint64) {
	l, shard, err := f.shard(args[1])
	if err != nil {
		w.Error(err.Error())
		return
	}
	c := l.Tail()
	if pending != nil {
		c.Offset += pending(shard)
	}
	w.Array(2)
	w.Uint(c.Generation)
	w.Uint(c.Offset)
}

// shard returns the log and the number of the shard that a request names.
func (f *Feed) shard(arg []byte) (*log.Log, int, error) {
	n, err := unsigned(arg, errShard)
	if err != nil {
		return nil, 0, err
	}
	if err := f.check(n); err != nil {
		return nil, 0, err
	}
	return f.dir().Log(int(n)), int(n), nil
}

// check returns an error if there is no such shard or the feed is disabled.
func (f *Feed) check(shard uint64) error {
	if shard >= uint64(f.dir().Shards()) {
		return errShardRange
	}
	if !f.enabled {
		return ErrDisabled
	}
	return nil
}

// Caller says what the client that sent a request may do.
type Caller struct {
	MayBlock bool // BLOCK waits; within MULTI and scripts a read answers at once
	Only     bool // see Filter.Only
	DB       int  // see Filter.DB
	// Usable is Filter.Usable.
	Usable func(db int) bool
	// CatchUp is set on a node of a replica group. It waits until the store has everything that the
	// group has committed so far, and reports whether it has. It gives up when ctx ends.
	CatchUp func(ctx context.Context) bool
	// AfterWait, if set, is called after each wait for frames, with the duration of the wait. It may
	// change Only and Usable, because permissions can change meanwhile. Its error ends the request.
	AfterWait func(by *Caller, took time.Duration) error
	// Client is the connection that has sent the request, or nil.
	Client *Client

	// Only FEED.FOLLOW uses the next four.

	// Tails returns the directory and the tails of its logs, under the locks of all shards. It is nil
	// if the caller holds these locks, as a transaction does.
	Tails func() (*log.Dir, []log.Cursor)
	// MayLack reports whether the store is a replica that may still lack frames which its primary had
	// at time t. It may be nil. Otherwise a position after the end of the log is of another history.
	MayLack func(t time.Time) bool
	// AwaitCommit is set on a node of a replica group, unless the caller holds locks. It returns when
	// everything in the logs is committed.
	AwaitCommit func() error
	// Marker returns the newest marker in the logs, or nil. It changes only under the locks of all
	// shards. Marker may be nil.
	Marker func() *slot.Marker
	// Status, if not nil, returns the Status of a reply that has caught up.
	Status func() Status
}

// limit restricts a filter to what the caller may see.
func (by *Caller) limit(f *Filter) { f.Only, f.DB, f.Usable = by.Only, by.DB, by.Usable }

// waited is called after a wait. It applies the permissions again, since they may have changed.
func (by *Caller) waited(began time.Time, f *Filter) error {
	if by.AfterWait == nil {
		return nil
	}
	err := by.AfterWait(by, time.Since(began))
	by.limit(f)
	return err
}

// reply returns the error reply for an error of the reader.
func (f *Feed) reply(err error) string {
	var resync *log.ResyncError
	var own Error
	switch {
	case errors.As(err, &resync):
		f.resyncs.Add(1)
		return fmt.Sprintf("FEEDRESYNC %d %d", resync.Generation, resync.Tail)
	case errors.Is(err, log.ErrAhead):
		return errAhead.Error()
	case errors.As(err, &own):
		return own.Error()
	case errors.Is(err, log.ErrClosed):
		return ErrStoreClosed.Error()
	}
	return "ERR reading the log: " + err.Error()
}

// Info answers FEED.INFO [shard]. With a shard the reply is one map, otherwise an array with the
// maps of all shards. REQUIRES: len(args) >= 1.
func (f *Feed) Info(args [][]byte, w *resp.Writer, from Upstream) {
	if len(args) > 2 {
		w.Error(errInfoArity.Error())
		return
	}
	if len(args) == 2 {
		n, err := unsigned(args[1], errShard)
		if err == nil && n >= uint64(f.dir().Shards()) {
			err = errShardRange
		}
		if err != nil {
			w.Error(err.Error())
			return
		}
		f.info(int(n), w, from)
		return
	}
	w.Array(f.dir().Shards())
	for i := range f.dir().Shards() {
		f.info(i, w, from)
	}
}

// ShardInfo is the reply of FEED.INFO for one shard.
type ShardInfo struct {
	Shard      int              `resp:"shard"`
	Generation uint64           `resp:"generation"`
	Base       uint64           `resp:"base"`
	Tail       uint64           `resp:"tail"`
	Durable    uint64           `resp:"durable"`
	Bytes      int64            `resp:"bytes"`
	OldestMS   int64            `resp:"oldest_time"`
	Segments   int              `resp:"segments"`
	Sealed     int              `resp:"sealed_segments"`
	Lineage    []GenerationInfo `resp:"lineage"`
	WindowSize int64            `resp:"window_size"`
	WindowUsed int64            `resp:"window_used"`
	Retention  string           `resp:"retention"`
	Upstream
}

// Upstream is what FEED.INFO says about the server that the log's changes come from.
type Upstream struct {
	Stale     string `resp:"stale"`      // why a replica lacks changes of its primary, or ""
	FromRedis bool   `resp:"from_redis"` // the store follows a Redis, or once did
	Replid    string `resp:"replid"`     // master_replid, which a replica shares with its primary
}

// GenerationInfo is an entry of a shard's lineage.
type GenerationInfo struct {
	Generation   uint64 `resp:"generation"`
	Cause        string `resp:"cause"`
	Parent       uint64 `resp:"parent_generation"`
	ParentOffset uint64 `resp:"parent_offset"`
	TimeMS       int64  `resp:"time"`
}

// info writes the map of one shard.
func (f *Feed) info(shard int, w *resp.Writer, from Upstream) {
	l := f.dir().Log(shard)
	tail, st := l.Tail(), l.Stats()
	r := ShardInfo{
		Shard: shard, Generation: tail.Generation, Base: l.Base(), Tail: tail.Offset, Durable: l.Durable(),
		Bytes: st.Bytes, OldestMS: st.OldestMS, Segments: st.Segments, Sealed: st.Sealed, Retention: retentionOf(l),
		Upstream: from,
	}
	for _, g := range f.dir().Lineage(shard) {
		r.Lineage = append(r.Lineage, GenerationInfo{g.Generation, g.Cause.String(), g.Parent, g.ParentOffset, g.TimeMS})
	}
	r.WindowSize, r.WindowUsed = l.WindowBytes()
	respmap.Write(w, r)
}

// The values of the setting feed-retention.
const (
	RetentionAuto   = "auto"   // FEED.FOLLOW reads all log on the disk, and FEED.READ the window
	RetentionWindow = "window" // both read the window
	RetentionLog    = "log"    // both read all log on the disk
)

// retentionOf returns the value of feed-retention with which a log was opened.
func retentionOf(l *log.Log) string {
	if size, _ := l.WindowBytes(); size == 0 {
		return RetentionLog
	}
	if l.ServesHistory() {
		return RetentionAuto
	}
	return RetentionWindow
}
