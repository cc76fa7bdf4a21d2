package engine

import (
	"errors"

	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// candidates returns the snapshot sets of a directory in the order of their ids. A set that can't
// be read is left out, so it is never removed. unreadable says which sets these are, and why.
func candidates(fsys vfs.FS, dir *log.Dir) (sets []snapshot.Candidate, unreadable, err error) {
	ids, err := snapshot.List(fsys, dir.Path())
	if err != nil {
		return nil, nil, err
	}
	inUse, _ := dir.Snapshot()
	for _, id := range ids {
		set, err := snapshot.ReadSet(fsys, dir.Path(), id)
		if err != nil {
			unreadable = errors.Join(unreadable, err)
			continue
		}
		c := candidate(dir, set)
		c.InUse = id == inUse
		sets = append(sets, c)
	}
	return sets, unreadable, nil
}

// candidate returns a set with the amount of log after it. The set is reachable if that log is
// complete.
func candidate(dir *log.Dir, set snapshot.Set) snapshot.Candidate {
	c := snapshot.Candidate{Set: set, Reachable: len(set.Shards) == dir.Shards()}
	for i, from := range set.Cursors() {
		if !c.Reachable {
			break
		}
		bytes, ok := dir.Log(i).BytesFrom(from)
		if i == 0 || bytes < c.LogBytes {
			c.LogBytes = bytes
		}
		c.AllBytes += bytes
		c.Reachable = ok
	}
	for _, g := range dir.Lineage(0) {
		if g.Generation > set.Shards[0].Generation {
			c.Generations++
		}
	}
	return c
}

// emptyStore returns the candidate that stands for the empty store before the very first frames.
// first has the cursors of these frames.
func emptyStore(dir *log.Dir, first []log.Cursor) snapshot.Candidate {
	set := snapshot.Set{TimeMS: dir.Lineage(0)[0].TimeMS}
	for _, c := range first {
		set.Shards = append(set.Shards, snapshot.ShardSet{Generation: c.Generation, Offset: c.Offset})
	}
	return candidate(dir, set)
}

// beginning returns the cursors of the very first frames, or nil if these are no longer on disk.
// From them every point can be restored without a snapshot set.
func beginning(dir *log.Dir) (first []log.Cursor) {
	for i := range dir.Shards() {
		c, err := startOf(dir.Log(i), nil)
		if err != nil {
			return nil
		}
		first = append(first, c)
	}
	return first
}

// CarryOut removes the sets that a plan does not keep, oldest first.
func CarryOut(gate *removal.Gate, why removal.Reason, fsys vfs.FS, data string, plan []snapshot.Decision) (err error) {
	for _, d := range plan {
		if !d.Keep {
			err = errors.Join(err, removeSet(gate, why, fsys, data, d.ID))
		}
	}
	return err
}

// Prune decides which sets stay. Unless dry is set, it removes the others and the log that nobody
// needs any more. keep changes the policy for this call; it may be nil. Prune returns ErrSaving or
// ErrRewriting while a set is being written.
func (e *Engine) Prune(dry bool, keep func(*SnapshotPolicy)) ([]snapshot.Decision, error) {
	c := &e.checkpoint
	if e.opt.Log.Ephemeral {
		return nil, ErrNoDirectory
	}
	if dry {
		w, unreadable, err := c.plan(c.with(keep))
		return w.Decisions, errors.Join(unreadable, err)
	}
	if err := c.beginPrune(); err != nil {
		return nil, err
	}
	defer c.endPrune()
	plan, _, err := c.prune(c.with(keep), 0)
	return plan, err
}

// beginPrune takes the right to remove sets, until endPrune. It waits for others who have the
// right, and returns an error while a set is being written.
func (c *checkpointer) beginPrune() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.prunes && !c.closed {
		c.idle.Wait()
	}
	if err := c.refusal(); err != nil {
		return err
	}
	c.prunes = true
	return nil
}

// endPrune gives back the right that beginPrune took.
func (c *checkpointer) endPrune() {
	sets, bytes := c.onDisk()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.prunes, c.status.Sets, c.status.SetBytes = false, sets, bytes
	c.idle.Broadcast()
}

// with returns the policy, changed by keep if keep is not nil.
func (c *checkpointer) with(keep func(*SnapshotPolicy)) SnapshotPolicy {
	c.mu.Lock()
	p := c.policy
	c.mu.Unlock()
	p = c.e.retention.withFound(p)
	if keep != nil {
		keep(&p)
	}
	return p
}

// prune removes the sets that p does not keep and the log segments that nobody needs any more. If
// giveUp is above 0, it also removes as many segments of the feed's window as have that many bytes.
// It returns how many bytes of log and sets were removed.
// REQUIRES: the right that begin, beginPrune or beginGiving gives.
func (c *checkpointer) prune(p SnapshotPolicy, giveUp int64) (plan []snapshot.Decision, freed int64, err error) {
	c.pruning.Lock()
	defer c.pruning.Unlock()
	e := c.e
	w, unreadable, err := c.plan(p)
	if err != nil {
		return nil, 0, errors.Join(unreadable, err)
	}
	for _, r := range w.Removals {
		freed += r.Bytes
	}

	// The pin is part of the manifest, which needs some space. If there is none at all, the sets go
	// first. Until the pin moves, too much of the log is kept.
	err = c.setPin(p, &w)
	full := errors.Is(err, log.ErrDiskFull)
	if full {
		unreadable = errors.Join(unreadable, c.remove(w.Removals))
		err = c.setPin(p, &w)
	}
	if err != nil {
		if !full { // nothing is removed
			freed = 0
		}
		return nil, freed, errors.Join(unreadable, err)
	}

	dropped, err := e.Dir().GiveUpWindow(giveUp)
	if !full {
		err = errors.Join(err, c.remove(w.Removals))
	}
	c.noteHistory(&w)
	return w.Decisions, freed + dropped, errors.Join(unreadable, err)
}

// remove removes the sets that a plan does not keep.
func (c *checkpointer) remove(removals []retention.Removal) (err error) {
	for _, r := range removals {
		err = errors.Join(err, c.e.removeSet(r.Reason, r.ID))
	}
	return err
}

// pruneNow is prune with the policy in force. An error is logged and shown in SaveStatus, and the
// next call tries again.
func (c *checkpointer) pruneNow() {
	_, _, err := c.prune(c.with(nil), 0)
	if err != nil && !errors.Is(err, log.ErrClosed) {
		c.e.logger.Error("old snapshots or log segments could not be removed", "error", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.status.PruneError = err
}

// pruneOld removes what has become too old, if the policy goes by time.
func (c *checkpointer) pruneOld() {
	if p := c.with(nil); p.KeepTime == 0 && p.window() == 0 && p.foundMS == 0 {
		return
	}
	if c.beginPrune() != nil {
		return
	}
	defer c.endPrune()
	c.pruneNow()
}
