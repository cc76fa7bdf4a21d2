package engine

import (
	"cmp"
	"errors"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// keep returns the part of the policy that decides which sets stay.
func (p *SnapshotPolicy) keep() snapshot.Keep {
	return snapshot.Keep{
		Count: p.Keep, Time: p.KeepTime, LogTime: p.LogKeepTime, LogBytes: p.LogKeepBytes, History: p.History,
		Most: p.HistoryBytes,
	}
}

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

// PlanPrune decides which snapshot sets of a directory stay. The directory may be open for reading
// only. hold has the cursors from which the log is needed for its window, or is nil if there is no
// window.
func PlanPrune(
	fsys vfs.FS, dir *log.Dir, p SnapshotPolicy, nowMS int64,
) (plan []snapshot.Decision, hold []log.Cursor, unreadable, err error) {
	w, unreadable, err := planPrune(fsys, dir, p, nowMS, func([]snapshot.Candidate) {})
	return w.sets, w.hold, unreadable, err
}

// prunePlan says what stays in a directory.
type prunePlan struct {
	candidates []snapshot.Candidate // what the plan was made for

	sets   []snapshot.Decision
	hold   []log.Cursor // from there on the log is needed for its window; nil if there is none
	fromMS int64        // when that window begins, unix ms

	limit removal.Reason // why the window does not begin earlier
}

// plan decides what stays in the engine's directory.
func (c *checkpointer) plan(p SnapshotPolicy) (w prunePlan, unreadable, err error) {
	e := c.e
	w, unreadable, err = planPrune(e.fs, e.Dir(), p, e.now(), func(sets []snapshot.Candidate) { c.flushes.mark(e, sets) })
	e.ager.keepSteps(&w, cmp.Or(p.HistoryBytes, usualHistory(e.fs, e.Dir().Path())))
	if e.InGroup() && !p.noCopyBase {
		e.keepCopyBase(&w)
	}
	return w, unreadable, err
}

// planPrune decides what stays in a directory. markFlushes sets BeforeFlush where that is known.
func planPrune(
	fsys vfs.FS, dir *log.Dir, p SnapshotPolicy, nowMS int64, markFlushes func([]snapshot.Candidate),
) (w prunePlan, unreadable, err error) {
	sets, unreadable, err := candidates(fsys, dir)
	if err != nil {
		return w, unreadable, err
	}

	if first := beginning(dir); first != nil {
		sets = append([]snapshot.Candidate{emptyStore(dir, first)}, sets...)
	}

	// A bound that the user has set holds for the state before a flush too.
	keep := p.keep()
	if p.History > 0 {
		markFlushes(sets)
		if p.HistoryBytes == 0 {
			keep.Most, keep.Flushes = usualHistory(fsys, dir.Path()), hasRoomForFlushes(fsys, dir.Path())
		}
	}
	plan, window, _ := snapshot.Plan(sets, keep, nowMS)
	w.candidates, w.sets = sets, plan
	w.limit = limitOf(sets, keep, nowMS, window)
	if window >= 0 {
		w.hold, w.fromMS = sets[window].Cursors(), sets[window].TimeMS
	}
	return w, unreadable, nil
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
		return w.sets, errors.Join(unreadable, err)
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
	for _, d := range w.sets {
		if !d.Keep {
			freed += d.Bytes
		}
	}

	// The pin is part of the manifest, which needs some space. If there is none at all, the sets go
	// first. Until the pin moves, too much of the log is kept.
	err = c.setPin(p, &w)
	full := errors.Is(err, log.ErrDiskFull)
	if full {
		unreadable = errors.Join(unreadable, CarryOut(e.gate, c.dropReason(), e.fs, e.Dir().Path(), w.sets))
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
		err = errors.Join(err, CarryOut(e.gate, c.dropReason(), e.fs, e.Dir().Path(), w.sets))
	}
	c.noteHistory(&p, w.fromMS)
	return w.sets, freed + dropped, errors.Join(unreadable, err)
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
