package upkeep

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/kevydb/kevy/internal/engine/snapwriter"
)

var errWaiting = errors.New("still waiting")

// attempt starts a job, and returns a function that says what has become of it.
func attempt(l *maintenanceLock, mode lockMode) (result func() error) {
	var outcome atomic.Pointer[error]
	outcome.Store(&errWaiting)
	go func() { outcome.Store(new(l.do(mode, func() error { return nil }))) }()
	return func() error {
		synctest.Wait()
		return *outcome.Load()
	}
}

// heldLock returns a lock that a snapshot or a job holds.
func heldLock(t *testing.T, bySnapshot bool) (l *maintenanceLock, release func()) {
	succeed := func() error { return nil }
	l = newMaintenanceLock(succeed, func() {})
	var err error
	if bySnapshot {
		err = l.beginSnapshot(unlessSnapshot, ErrSaving, succeed)
		release = func() { l.endSnapshot(func() {}) }
	} else {
		release, err = l.acquire(unlessSnapshot)
	}
	if err != nil {
		t.Fatal(err)
	}
	return l, release
}

func TestLockModes(t *testing.T) {
	for _, c := range []struct {
		bySnapshot     bool
		mode           lockMode
		held, released error
	}{
		{true, afterSnapshot, errWaiting, nil},
		{true, unlessSnapshot, ErrSaving, ErrSaving},
		{true, unlessCommitted, ErrSaving, ErrSaving},
		{true, besideSnapshot, nil, nil},
		{false, afterSnapshot, errWaiting, nil},
		{false, unlessSnapshot, errWaiting, nil},
		{false, unlessCommitted, errWaiting, nil},
		{false, besideSnapshot, errLocked, errLocked},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, release := heldLock(t, c.bySnapshot)
			result := attempt(l, c.mode)
			held := result()
			release()
			if released := result(); held != c.held || released != c.released {
				t.Errorf("by a snapshot %v, mode %d: %v while held, then %v", c.bySnapshot, c.mode, held, released)
			}
		})
	}
}

func TestCommittedSnapshotIsNotCanceled(t *testing.T) {
	l, _ := heldLock(t, true)
	l.allowCancel(func() bool { return false })
	if _, err := l.acquire(unlessCommitted); err != ErrSaving {
		t.Errorf("got %v", err)
	}
}

func TestJobFollowsTheSnapshotThatItCancels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, release := heldLock(t, true)
		l.allowCancel(func() bool { return true })
		var ran atomic.Bool
		job := func() error {
			ran.Store(true)
			return nil
		}
		go func() { _ = l.do(unlessCommitted, job) }()
		if synctest.Wait(); ran.Load() {
			t.Error("the job has run beside the snapshot")
		}

		release()
		if err := l.beginSnapshot(unlessSnapshot, ErrSaving, func() error { return nil }); err != nil || !ran.Load() {
			t.Errorf("the next snapshot got %v, and the job has run before it: %v", err, ran.Load())
		}
		l.endSnapshot(func() {})
	})
}

func TestCloseWaitsForTheHolder(t *testing.T) {
	for _, bySnapshot := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			l, release := heldLock(t, bySnapshot)
			result := attempt(l, afterSnapshot)
			var closed atomic.Bool
			go func() {
				l.close()
				closed.Store(true)
			}()
			if synctest.Wait(); closed.Load() {
				t.Error("close has not waited")
			}
			release()
			if err := result(); err != snapwriter.ErrClosed || !closed.Load() {
				t.Errorf("closed is %v, and the waiting job got %v", closed.Load(), err)
			}
		})
	}
}

func TestSecondReleaseLeavesTheNextHolder(t *testing.T) {
	l, release := heldLock(t, false)
	release()
	err := l.do(unlessSnapshot, func() error {
		release()
		_, err := l.acquire(besideSnapshot)
		return err
	})
	if err != errLocked {
		t.Errorf("got %v, want the lock to be held", err)
	}
}
