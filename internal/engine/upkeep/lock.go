package upkeep

import (
	"cmp"
	"errors"
	"sync"

	"github.com/kevydb/kevy/internal/engine/snapwriter"
)

// lockMode says what a caller of the maintenance lock does about other holders.
type lockMode int

const (
	// afterSnapshot waits for every other holder.
	afterSnapshot lockMode = iota
	// unlessSnapshot fails while a snapshot is being written, and waits for any other holder.
	unlessSnapshot
	// unlessCommitted is unlessSnapshot, but ends a snapshot that still waits for its commit.
	unlessCommitted
	// besideSnapshot shares the lock with a snapshot, and fails at once for any other holder. A full
	// disk can't wait for a snapshot, which may need the very space that is to be freed.
	besideSnapshot
)

// errLocked is the error of besideSnapshot.
var errLocked = errors.New("upkeep: other maintenance is running")

// maintenanceLock serializes all that adds or removes snapshot sets, or replaces the log. It has
// two kinds of holders: a snapshot, and a job, which is everything else. Shard locks come after it.
type maintenanceLock struct {
	writable func() error // returns why the directory can't be changed now, or nil
	afterJob func()       // runs before a job releases the lock

	mu       sync.Mutex
	released sync.Cond
	snapshot error       // while a snapshot holds the lock: the error for those who don't wait
	cancel   func() bool // of that snapshot, or nil: see allowCancel
	job      bool
	closed   bool
}

func newMaintenanceLock(writable func() error, afterJob func()) *maintenanceLock {
	l := &maintenanceLock{writable: writable, afterJob: afterJob}
	l.released.L = &l.mu
	return l
}

// do runs a job with the lock held.
func (l *maintenanceLock) do(mode lockMode, job func() error) error {
	release, err := l.acquire(mode)
	if err != nil {
		return err
	}
	defer release()
	return job()
}

// acquire is for a job that outlasts a call. release may be called more than once.
func (l *maintenanceLock) acquire(mode lockMode) (release func(), err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.await(mode); err != nil {
		return nil, err
	}

	// The job has the lock before a canceled snapshot ends, so that the next one can't get ahead.
	l.job = true
	for mode == unlessCommitted && l.snapshot != nil {
		l.released.Wait()
	}

	return sync.OnceFunc(func() {
		l.afterJob()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.job = false
		l.released.Broadcast()
	}), nil
}

// beginSnapshot acquires the lock for a snapshot, unless begin fails. Until endSnapshot, callers
// who don't wait get the error busy.
//
// begin and end run atomically with the change of the holder, and must not block. So a client that
// sees no running snapshot in INFO is not told by BGSAVE that one is in progress.
func (l *maintenanceLock) beginSnapshot(mode lockMode, busy error, begin func() error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.await(mode); err != nil {
		return err
	}
	if err := begin(); err != nil {
		return err
	}
	l.snapshot = busy
	return nil
}

// allowCancel lets unlessCommitted end the running snapshot. cancel reports whether the snapshot
// was still waiting for its commit, and must not block.
func (l *maintenanceLock) allowCancel(cancel func() bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cancel = cancel
}

// endSnapshot releases the lock that beginSnapshot has acquired.
func (l *maintenanceLock) endSnapshot(end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	end()
	l.snapshot, l.cancel = nil, nil
	l.released.Broadcast()
}

// await returns nil when the caller may take the lock. REQUIRES: l.mu held.
func (l *maintenanceLock) await(mode lockMode) error {
	for !l.closed {
		switch {
		case mode == besideSnapshot && l.job:
			return errLocked
		case mode == besideSnapshot:
			return nil
		case l.job, mode == afterSnapshot && l.snapshot != nil:
			l.released.Wait()
		case mode == unlessCommitted && l.cancel != nil && l.writable() == nil && l.cancel():
			return nil
		default:
			return cmp.Or(l.writable(), l.snapshot)
		}
	}
	return snapwriter.ErrClosed
}

// close waits for the holders, and refuses all others.
func (l *maintenanceLock) close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.awaitIdle()
}

// awaitIdle returns when nobody holds the lock.
func (l *maintenanceLock) awaitIdle() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.snapshot != nil || l.job {
		l.released.Wait()
	}
}
