package log

import (
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
)

const (
	defaultSegmentBytes = 64 << 20
	defaultWindow       = 64 << 20
	defaultSealAfter    = 10 * time.Minute
)

// Options say how a directory is opened. A field with its zero value gets the default.
type Options struct {
	FS  vfs.FS // nil: the operating system's
	Dir string // slash-separated path

	Shards   int    // used when the directory is created; 0: 1; at most MaxShards
	HashSeed uint64 // used when the directory is created; 0: random

	// RestoredFrom is used when the directory is created, and has one cursor for each shard. It
	// says that the directory will get the state that another directory had at these cursors. The
	// first generation then has the cause restore, and the cursor as its parent.
	RestoredFrom []Cursor
	// Predecessors, with RestoredFrom, links each shard's first segment to the end of the other
	// directory's log. It is for kevy's own packages.
	Predecessors []Predecessor

	// Follower says that the directory will copy a primary's log. A directory that did so before
	// then continues in its generations, even after a crash: the primary still has what was lost.
	// Without Follower, such a directory begins a new generation with the cause promotion, because
	// from now on it may have a history of its own.
	Follower bool
	// Demote, with Follower, makes the directory of a primary a follower already in Open. It then
	// begins no generation after a crash, which it would have to rewind to follow its successor.
	Demote bool

	SegmentBytes int64 // a new segment begins when the newest one is this long; 0: 64 MiB
	Window       int64 // how many bytes before the tail the feed serves, per shard; 0: 64 MiB
	ServeAll     bool  // the feed serves everything of the current generation that is on disk
	ServeHistory bool  // as ServeAll, but only for readers with ReaderOptions.History
	Ephemeral    bool  // keep only what the window needs: for stores in memory
	Policy       Policy

	KeepBytes int64         // bytes of log to keep on disk per shard although a snapshot covers them
	KeepTime  time.Duration // age up to which log is kept on disk although a snapshot covers it

	// SealAfter is how long ago a segment must have ended before Maintain seals it. 0 means 10
	// minutes; negative means that all ended segments are sealed at once. At a high rate of writes
	// the next snapshot makes segments unneeded before that time, and compressing them would be
	// wasted work.
	SealAfter time.Duration

	// WantsSealing reports whether Maintain seals segments at all. Sealing is wasted work if no
	// segment is kept beyond the next snapshot. Safe for concurrent use; nil: always true.
	WantsSealing func() bool

	// SealsEarly reports whether Maintain ignores SealAfter, because the log is short of space. Safe
	// for concurrent use; nil: never.
	SealsEarly func() bool

	// Summarize begins the summary of a segment that is being sealed; nil: sealing makes none.
	Summarize func() Summarizer

	// Background runs work that takes CPU for long and can wait, such as sealing. It returns when
	// fn has returned. fn calls giveWay after each small piece of work. nil: fn just runs.
	Background func(fn func(giveWay func()))

	// Gate logs each removal of history; nil: nothing is logged. DropReason says why the log's owner
	// gives up old segments now. It is safe for concurrent use; nil: because of retention.
	Gate       *removal.Gate
	DropReason func() removal.Reason

	Now    func() int64  // unix ms, safe for concurrent use; nil: the system's clock
	Rand   func() uint64 // nil: crypto/rand
	Logger *slog.Logger  // nil: nothing is logged

	sealSizes sealSizes // for tests
}

func (o *Options) withDefaults() (Options, error) {
	c := *o
	if c.FS == nil {
		c.FS = vfs.OS()
	}
	if c.Shards == 0 {
		c.Shards = 1
	}
	if c.SegmentBytes == 0 {
		c.SegmentBytes = defaultSegmentBytes
	}
	if c.Window == 0 {
		c.Window = defaultWindow
	}
	if c.SealAfter == 0 {
		c.SealAfter = defaultSealAfter
	}
	if c.Now == nil {
		c.Now = unixMS
	}
	if c.Rand == nil {
		c.Rand = randomUint64
	}
	if c.sealSizes == (sealSizes{}) {
		c.sealSizes = defaultSealSizes
	}
	if c.WantsSealing == nil {
		c.WantsSealing = func() bool { return true }
	}
	if c.DropReason == nil {
		c.DropReason = func() removal.Reason { return removal.Retention }
	}
	if c.Background == nil {
		c.Background = func(fn func(giveWay func())) { fn(func() {}) }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c, c.validate()
}

func (o *Options) validate() error {
	switch {
	case o.Dir == "":
		return errors.New("log: Options.Dir is empty")
	case o.Shards < 1 || o.Shards > MaxShards:
		return fmt.Errorf("log: Options.Shards is %d, want 1..%d", o.Shards, MaxShards)
	case o.RestoredFrom != nil && len(o.RestoredFrom) != o.Shards:
		return fmt.Errorf("log: Options.RestoredFrom has %d cursors for %d shards", len(o.RestoredFrom), o.Shards)
	case o.SegmentBytes < headerBytes:
		return fmt.Errorf("log: Options.SegmentBytes is %d, want at least %d", o.SegmentBytes, headerBytes)
	case o.Window < 1:
		return fmt.Errorf("log: Options.Window is %d, want at least 1", o.Window)
	case o.KeepBytes < 0 || o.KeepTime < 0:
		return fmt.Errorf("log: Options.KeepBytes is %d, KeepTime %v: want none below 0", o.KeepBytes, o.KeepTime)
	case o.Policy < EverySec || o.Policy > No:
		return fmt.Errorf("log: Options.Policy is %v", o.Policy)
	}
	return nil
}

func randomUint64() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return le.Uint64(b[:])
}
