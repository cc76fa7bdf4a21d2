package engine

import (
	"fmt"
	"slices"
	"time"
)

// SnapshotDue reports whether a snapshot is due or is being written. Tests leave its start to the
// scheduler: if both saw that one is due, two would be taken.
func (e *Engine) SnapshotDue() bool {
	_, due := e.Snapshots().Due()
	return due || e.Snapshots().Status().Running
}

// SnapshotCancelled reports whether Close has told the running snapshot to stop.
func (e *Engine) SnapshotCancelled() bool { return e.writer.Closed() }

// StopExpirer ends the expirer's goroutine. The test runs the rounds itself until StartExpirer.
func (e *Engine) StopExpirer() {
	e.expirer.close()
	e.expirer = newExpirer(e)
}

// StartExpirer starts the expirer's goroutine again after StopExpirer.
func (e *Engine) StartExpirer() { go e.expirer.run() }

// ExpireIdle is how long the expirer sleeps if no key is due.
const ExpireIdle = expireIdle

// ExpireRound runs one round of the expirer, and returns how long the expirer would sleep.
func (e *Engine) ExpireRound() time.Duration { return e.expirer.deleteDue() }

// ExpirerWoken reports whether the expirer was woken and has not run since.
func (e *Engine) ExpirerWoken() bool { return len(e.expirer.wake) > 0 }

// HoldAll keeps all shards locked until release is called.
func (e *Engine) HoldAll() (release func()) {
	e.lock(e.all())
	return func() { e.unlock(e.all()) }
}

// WakeScheduler makes the scheduler measure the disk and start what is due. It does not wait.
func (e *Engine) WakeScheduler() { e.keeper.Poll() }

// Check verifies all keyspaces.
func (e *Engine) Check() error {
	e.lock(e.all())
	defer e.unlock(e.all())
	for _, sh := range e.shards {
		if e.keyspaces[sh.id] != sh.dbs.First() {
			return fmt.Errorf("shard %d: planners read another keyspace of database 0", sh.id)
		}
		for db, ks := range sh.dbs.All() {
			if err := ks.Check(); err != nil {
				return fmt.Errorf("shard %d, database %d: %w", sh.id, db, err)
			}
		}
	}
	return nil
}

// StopHousekeeping ends the goroutine that takes snapshots and removes history by the system's
// timers. The test calls SaveIfDue, RemoveExpired and Prune by its own clock.
func (e *Engine) StopHousekeeping() { e.keeper.StopScheduler() }

// HideKeys blanks the watch's own list of keys until show is called. Code that reads the keys in
// that list meanwhile panics.
func (w *Watch) HideKeys() (show func()) {
	hidden := slices.Clone(w.keys)
	clear(w.keys)
	return func() { copy(w.keys, hidden) }
}
