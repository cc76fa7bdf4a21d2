package upkeep

import (
	"errors"
	"time"

	"github.com/kevydb/kevy/internal/engine/snapwriter"
	"github.com/kevydb/kevy/log"
)

// ErrUncommitted is the error of Store.AwaitCommit if the commit does not come.
var ErrUncommitted = errors.New("the replica group has not confirmed the writes: their outcome is unknown")

// Store is all that housekeeping needs of the engine. Its methods are called concurrently.
type Store interface {
	// Dir returns the open log. Only Resume and the holder of a Replacement replace it.
	Dir() *log.Dir
	// Now returns the store's time in unix ms.
	Now() int64
	// State takes no lock.
	State() State
	// Err returns why the store refuses writes and snapshots for good, or nil.
	Err() error
	// TakeFlush returns the time of the newest flush since the last call, or 0. A time in the future
	// stands for now. It takes no lock.
	TakeFlush() (ms int64)

	// Usage locks each shard for a moment.
	Usage() Usage
	// Capture freezes all shards at one instant.
	Capture() *Frozen
	// EndSegments calls log.Dir.EndSegments while nothing is appended.
	EndSegments() error
	// Resume replaces the logs that are in standby, and ends the standby of the disk budget.
	Resume(next *log.Dir, rec *log.Recovery)

	// AwaitCommit returns when the replica group has committed all that is in the logs now.
	AwaitCommit() error
	// PrimaryPoint returns the present as a durable, committed point. It fails on a replica.
	PrimaryPoint() ([]log.Cursor, error)
	// ConfirmPrimary fails unless the replica group confirms that this node is its primary.
	ConfirmPrimary() error
}

// State is what the store is doing.
type State struct {
	Replica  bool
	Copying  bool // the log ends within a full copy from Redis
	Bursting bool // a bulk operation is logging many writes in a row
	Failed   bool // a log has failed for good
}

// Usage is the size of the store, over all shards.
type Usage struct {
	Keys     int
	KeyBytes int64  // memory accounted to the keys
	Changes  uint64 // effects logged since the newest set was frozen
	LogBytes int64  // of their frames
}

// Frozen is the store at the instant of a snapshot.
type Frozen struct {
	snapwriter.Image
	Copying bool          // the instant lies within a full copy, so the keys are a mixture
	Locked  time.Duration // how long freezing has held the shard locks
	// Close closes a shard's views, and returns how long that has held its lock. It may be repeated.
	Close func(shard int) time.Duration
	// Saved makes the store count its changes and its log from this instant on.
	Saved func()
}
