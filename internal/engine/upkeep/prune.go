package upkeep

import (
	"cmp"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// Pruner keeps the history that the Policy asks for, and removes the rest. It collects the facts
// for package retention, which decides, and carries the plan out.
type Pruner struct {
	*env
	feedWindow int64 // log.Options.Window
	asideDirs  asideDirs
	flushes    flushBases
	reasons    dropReasons
	steps      stepWatch

	// pruning is held while a plan is carried out. The maintenance lock is not enough, because a
	// snapshot and a full disk may share it.
	pruning sync.Mutex

	keepsLog atomic.Bool // log stays beyond the next snapshot, so compressing it is worth the CPU time
	crowded  atomic.Bool // see retention.Plan

	audited     atomic.Pointer[[]log.Cursor]                // see HoldForAudit; nil before the first call
	archiveEnds atomic.Pointer[func() ([]log.Cursor, bool)] // see SetArchiveEnds
}

// Prune decides which sets stay. Unless dry is set, it removes the others and the log that nobody
// needs any more. keep changes the policy for this call; it may be nil. Prune returns ErrSaving or
// ErrRewriting while a set is being written.
func (pr *Pruner) Prune(dry bool, keep func(*Policy)) (plan []snapshot.Decision, err error) {
	if pr.opt.InMemory {
		return nil, ErrNoDirectory
	}
	if dry {
		w, unreadable, err := pr.plan(pr.policyWith(keep))
		return w.Decisions, errors.Join(unreadable, err)
	}
	err = pr.lock.do(unlessSnapshot, func() error {
		plan, _, err = pr.prune(pr.policyWith(keep), 0)
		return err
	})
	return plan, err
}

// policyWith returns the policy in force, changed by change unless that is nil.
func (pr *Pruner) policyWith(change func(*Policy)) Policy {
	p := pr.settings.current()
	if change != nil {
		change(&p)
	}
	return p
}

// prune removes the sets that p does not keep and the log segments that nobody needs any more. If
// giveUp is above 0, it also removes as many segments of the feed's window as have that many bytes.
// It returns how many bytes of log and sets were removed.
// REQUIRES: the maintenance lock.
func (pr *Pruner) prune(p Policy, giveUp int64) (plan []snapshot.Decision, freed int64, err error) {
	pr.pruning.Lock()
	defer pr.pruning.Unlock()
	w, unreadable, err := pr.plan(p)
	if err != nil {
		return nil, 0, errors.Join(unreadable, err)
	}

	// The pin is part of the manifest, which needs some space. If there is none at all, the sets go
	// first. Until the pin moves, too much of the log is kept.
	err = pr.secure(p, &w)
	for _, r := range w.Removals {
		freed += r.Bytes
	}
	full := errors.Is(err, log.ErrDiskFull)
	if full {
		unreadable = errors.Join(unreadable, pr.remove(w.Removals))
		err = pr.secure(p, &w)
	}
	if err != nil {
		if !full { // nothing is removed
			freed = 0
		}
		return nil, freed, errors.Join(unreadable, err)
	}

	dropped, err := pr.dir().GiveUpWindow(giveUp)
	if !full {
		err = errors.Join(err, pr.remove(w.Removals))
	}
	pr.noteHistory(&w)
	return w.Decisions, freed + dropped, errors.Join(unreadable, err)
}

// remove removes the sets that a plan does not keep.
func (pr *Pruner) remove(removals []retention.Removal) (err error) {
	for _, r := range removals {
		err = errors.Join(err, pr.removeSet(r.Reason, r.ID))
	}
	return err
}

// pruneNow is prune with the policy in force. An error is logged and shown in Status, and the
// next call tries again.
func (pr *Pruner) pruneNow() {
	_, _, err := pr.prune(pr.settings.current(), 0)
	if err != nil && !errors.Is(err, log.ErrClosed) {
		pr.logger.Error("old snapshots or log segments could not be removed", "error", err)
	}
	pr.status.update(func(s *Status) { s.PruneError = err })
}

// pruneOld removes what has become too old, if the policy goes by time.
func (pr *Pruner) pruneOld() {
	if p := pr.settings.current(); p.KeepTime == 0 && p.window() == 0 && p.foundMS == 0 {
		return
	}
	_ = pr.lock.do(unlessSnapshot, func() error { // a running snapshot prunes when it ends
		pr.pruneNow()
		return nil
	})
}

// windowPin is the name of the retention pin at the set with which the log's window begins.
const windowPin = "snapshots"

// pinWindow pins the part of the log that the policy keeps.
func (pr *Pruner) pinWindow() {
	p := pr.settings.current()
	if !pr.changesFiles() {
		return
	}
	w, unreadable, err := pr.plan(p)
	if err == nil {
		if unreadable == nil {
			err = pr.secure(p, &w)
		}
		pr.noteHistory(&w)
	}
	if err = errors.Join(unreadable, err); err != nil {
		pr.logger.Error("can't update which part of the log the snapshots need", "error", err)
	}
}

// secure pins the log that a plan keeps. Until then the log drops segments in the background, for
// example when an archive catches up. A plan that has lost its beginning in this way is replaced,
// because it would report states that are gone, and keep the wrong sets.
func (pr *Pruner) secure(p Policy, w *prunePlan) error {
	for {
		if err := pr.setPin(p, w); err != nil || !w.isOutrun(pr.dir()) {
			return err
		}

		// A plan without one of the sets would give up that set's log.
		next, unreadable, err := pr.plan(p)
		if err = errors.Join(unreadable, err); err != nil {
			return err
		}
		*w = next
	}
}

// setPin makes the log keep what p says, and pins it where the plan's window begins. Without a
// window, it removes the pin.
func (pr *Pruner) setPin(p Policy, w *prunePlan) error {
	pr.reasons.planned.Store(new(w.Reason))
	if w.Reason == removal.Flushes && pr.dropReason() != removal.Disk {
		if err := pr.asideDirs.beforeFlushesGo(w); err != nil {
			return err
		}
	}

	// Another pin, such as the archive's, can hold log for long too.
	others := pr.dir().Pins()
	delete(others, windowPin)
	pr.keepsLog.Store(p.History > 0 || p.LogKeepTime > 0 || p.LogKeepBytes > 0 || p.GrowthPercent == 0 || len(others) > 0)

	pr.crowded.Store(w.Crowded)
	pr.steps.expect(w.DueBytes)

	// The log knows these two settings by itself, and would keep what a limit takes from them.
	if p.limit != nil {
		p.LogKeepBytes, p.LogKeepTime = 0, 0
	}
	pr.dir().SetKeep(p.LogKeepBytes, p.LogKeepTime)
	if w.pin() == nil {
		return pr.dir().ClearPin(windowPin)
	}
	return pr.dir().SetPin(windowPin, w.pin())
}

// noteHistory records since when every state can be restored, and why that is a shorter time than
// asked for.
func (pr *Pruner) noteHistory(w *prunePlan) {
	why := pr.dropReason()
	needed := w.in.NeededBytes(func(s *retention.Set) int64 {
		_, packed := w.segments.BytesFrom(s.Cursors())
		return packed
	})
	pr.status.update(func(s *Status) { pr.describeHistory(s, w, why, needed) })
}

// describeHistory enters the history that a plan leaves into the status.
func (pr *Pruner) describeHistory(status *Status, w *prunePlan, why removal.Reason, needed int64) {
	s, asked := &status.Space, pr.settings.policy.Load().History
	if asked == 0 || pr.opt.InMemory {
		s.HistoryFromMS, s.HistoryMost = 0, 0
		s.HistoryCut = ""
		s.HistoryNeeded, s.Moments = 0, nil
		return
	}

	s.HistoryMost, s.HistoryNeeded = w.in.MaxBytes, needed
	s.Moments = w.Moments
	fromMS := status.LastMS
	if w.Start >= 0 {
		fromMS = w.in.Sets[w.Start].TimeMS
	}

	// History became shorter than asked for: say so once.
	begin := pr.now() - asked.Milliseconds()
	lost := why == removal.Copy || (why != removal.Unfinished && fromMS > s.HistoryFromMS)
	if s.HistoryFromMS != 0 && lost && fromMS > begin {
		if s.HistoryCut == "" {
			reach := time.Duration(pr.now()-fromMS) * time.Millisecond
			pr.logger.Warn("history is kept for a shorter time than asked for", "asked", asked, "since", time.UnixMilli(fromMS),
				"because", why, "reaches", reach.Round(time.Second), "history_max_bytes", s.HistoryMost,
				"history_needed_bytes", needed)
		}
		s.HistoryCut, s.cutMS = string(why), fromMS
	}

	if s.cutMS <= begin {
		s.HistoryCut = ""
	}
	s.HistoryFromMS = fromMS
}

// dropReasons says why old log and snapshot sets go. The log drops segments in the background, and
// knows only that a retention pin has moved.
type dropReasons struct {
	forced  atomic.Pointer[removal.Reason] // see dropFor; takes precedence
	planned atomic.Pointer[removal.Reason] // of the plan that has moved the pin last
}

// dropReason returns why history goes now.
func (pr *Pruner) dropReason() removal.Reason {
	if why := cmp.Or(pr.reasons.forced.Load(), pr.reasons.planned.Load()); why != nil {
		return *why
	}
	return removal.Retention
}

// dropFor gives all removals a reason, until the caller calls done.
// REQUIRES: the maintenance lock.
func (pr *Pruner) dropFor(why removal.Reason) (done func()) {
	pr.reasons.forced.Store(&why)
	return func() { pr.reasons.forced.Store(nil) }
}
