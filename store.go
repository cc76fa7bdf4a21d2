package kevy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/base/goroutine"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/oldvalue"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/loan"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/script"
)

// Store is an open store. All methods are safe for concurrent use.
//
// It reads and writes keys with the methods of [Commands], such as [Commands.Get], [Commands.Set],
// [Commands.Range] and, for any Redis command, [Commands.Do]. Those of [Blocking] wait for data.
type Store struct {
	Commands // reads and writes, each on its own
	Blocking // operations that wait

	cfg     Config
	e       *engine.Engine
	feed    *feed.Feed
	scripts *script.Runtime
	replica *replica.Replica // nil: the store is not a replica
	undoer  undo.Undoer
	waiters engine.Waiters
	loan    atomic.Pointer[loan.Loan] // nil unless the store is served
	calls   sync.Pool                 // *call

	inTx    goroutine.Local[transaction] // of each goroutine that runs the function of an Update or a View
	closing context.Context
	stop    context.CancelFunc // ends closing

	mu     sync.RWMutex // held for reading by every operation, for writing by Close
	closed bool
}

// Open opens the store that cfg describes and recovers its data. It creates the directory if there
// is none.
//
// Open fails with ErrInUse if a process has the directory open, and with ErrDamaged if the data
// can't be read. It never treats unreadable data as an empty store.
func Open(cfg Config) (*Store, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if err := cfg.likeSource(); err != nil {
		return nil, err
	}
	e, _, err := cfg.openEngine()
	if err != nil {
		return nil, failed("opening "+cfg.Dir, err)
	}
	if err := e.SetFormat(cfg.DataFormat); err != nil {
		return nil, failed("opening "+cfg.Dir, errors.Join(err, e.Close(true)))
	}
	if err := e.CheckAllSlots(); err != nil && cfg.ReplicaOf == "" && !cfg.ReadOnly {
		return nil, failed("opening "+cfg.Dir, errors.Join(err, e.Close(true)))
	}
	e.SetOldValues(cfg.OldValues, cmp.Or(cfg.OldValuesMaxSize, oldvalue.DefaultMaxSize))
	s := &Store{cfg: cfg, e: e, scripts: script.New(e)}
	s.closing, s.stop = context.WithCancel(context.Background())
	s.feed = feed.New(e.DirAfter, cfg.Feed, e)
	s.limitMemory()
	s.calls.New = func() any { return &call{ctx: e.NewCtx()} }
	s.Commands, s.Blocking = Commands{on: s}, Blocking{store: s}
	if cfg.ReplicaOf == "" {
		return s, nil
	}
	if s.replica, err = follow(&cfg, e); err != nil {
		return nil, errors.Join(fmt.Errorf("kevy: %w", err), e.Close(true))
	}
	return s, nil
}

// likeSource gives a new replica as many shards as its primary has.
func (c *Config) likeSource() (err error) {
	if c.ReplicaOf == "" || c.Shards != 0 ||
		c.Dir != "" && engine.CheckEmpty(c.options().Log.FS, filepath.ToSlash(c.Dir)) != nil {
		return nil // opening the directory reports what is wrong with it
	}
	if c.Shards, err = c.sourceShards(); err != nil {
		return fmt.Errorf("kevy: asking %s how many shards it has (Config.Shards says it without that): %w", c.ReplicaOf, err)
	}
	return nil
}

// Close waits for running operations, makes everything durable and closes the store. Operations of
// Blocking that wait return ErrClosed. Close also marks the directory as cleanly closed, so that
// cursors stay valid after the next Open.
//
// If a write or fsync of the log has failed, Close returns the reason. The directory is then not
// marked, and writes that Config.Fsync had not yet made durable may be lost.
func (s *Store) Close() error {
	if s.insideTx() {
		return ErrInTx
	}
	if s.stop != nil {
		s.stop()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.e == nil {
		return nil
	}
	s.closed = true
	s.recall()
	if s.replica != nil {
		s.replica.Stop()
	}
	return s.e.Close(true)
}

// Snapshot writes a snapshot of the store into its directory. Then it deletes the part of the log
// that is no longer needed. Snapshot returns when the snapshot is durable; other operations
// continue meanwhile.
//
// If a snapshot is already being written, Snapshot waits for its end and then writes another one.
// So the snapshot always contains everything that was written before the call.
func (s *Store) Snapshot() error {
	if err := s.begin(); err != nil {
		return err
	}
	defer s.mu.RUnlock()
	switch err := s.e.Snapshots().SaveAfter(); {
	case err == nil:
		return nil
	case s.cfg.ReadOnly:
		return ErrReadOnly
	case errors.Is(err, upkeep.ErrNoDirectory):
		return Error(err.Error())
	default:
		return failed("writing a snapshot", err)
	}
}
