package upkeep

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/engine/catalog"
	"github.com/kevydb/kevy/internal/engine/diskbudget"
	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// This file collects the facts for package retention, which decides what stays.

// prunePlan says what stays in a directory.
type prunePlan struct {
	retention.Plan
	in       retention.Input // what the plan was made for
	segments retention.Segments
}

// pin returns the cursors from which the log is needed, or nil if only the next start needs log.
func (w *prunePlan) pin() []log.Cursor {
	if w.Pin < 0 {
		return nil
	}
	return w.in.Sets[w.Pin].Cursors()
}

// isOutrun reports whether the set at the pin has lost log since it was surveyed.
func (w *prunePlan) isOutrun(dir *log.Dir) bool {
	return w.Pin >= 0 && w.in.Sets[w.Pin].Reachable && !catalog.IsReachable(dir, w.in.Sets[w.Pin].Set)
}

// survey returns a plan that is not decided yet, with what the files of a directory tell.
func survey(fsys vfs.FS, dir *log.Dir, p *Policy, nowMS int64) (w prunePlan, unreadable, err error) {
	sets, unreadable, err := catalog.Retained(fsys, dir)
	w.segments = retention.SegmentsOf(dir)

	// The largest set counts, not the newest: a mass deletion must not shrink the room for its undo.
	var largest int64
	for i := range sets {
		largest = max(largest, sets[i].Bytes())
	}
	w.in = retention.Input{
		NowMS: nowMS, Sets: sets,
		Count: p.Keep, Time: p.KeepTime, LogTime: p.LogKeepTime, LogBytes: p.LogKeepBytes, History: p.History,
		MaxBytes: cmp.Or(p.HistoryBytes, usualHistory(fsys, dir.Path(), largest)),
		Elastic:  p.HistoryBytes == 0 && hasRoomForFlushes(fsys, dir.Path()),
	}
	for i := range sets {
		if s := &sets[i]; s.Reachable {
			s.AllBytes, _ = w.segments.BytesFrom(s.Cursors())
			s.OldestMS = w.segments.OldestFrom(s.Cursors())
		}
	}
	return w, unreadable, err
}

// PlanPrune decides which snapshot sets of a directory stay. The directory may be open for reading
// only.
func PlanPrune(fsys vfs.FS, dir *log.Dir, p Policy, nowMS int64) ([]snapshot.Decision, error) {
	w, unreadable, err := survey(fsys, dir, &p, nowMS)
	return retention.Decide(w.in).Decisions, errors.Join(unreadable, err)
}

// plan decides what stays in the store's directory.
func (pr *Pruner) plan(p Policy) (w prunePlan, unreadable, err error) {
	in := &w.in
	if w, unreadable, err = survey(pr.fs, pr.dir(), &p, pr.now()); err != nil {
		return w, unreadable, err
	}
	in.MaxAge = removal.AgeLimit(pr.settings.maxAge())
	in.Holds = pr.flushes.holds(in)
	if pr.opt.InGroup {
		in.Holds = append(in.Holds, retention.HoldCopyBase(in.Sets, pr.copyBase(pr.dir(), in.Sets))...)
	}
	in.Holds = append(in.Holds, retention.HoldAudit(in.Sets, *cmp.Or(pr.audited.Load(), &pr.opt.AuditHold)))
	in.Holds = append(in.Holds, pr.repairs.holds(in.Sets)...)
	if p.limit != nil {
		in.Limits = []retention.Limit{p.limit(in)}
	}
	w.Plan = retention.Decide(*in)
	return w, unreadable, nil
}

// HoldForAudit keeps the newest snapshot set that is not after the cursors, and the log from that
// set on. Only an erasure and a full disk remove them. nil ends the hold. The hold is not stored:
// see Options.AuditHold.
func (pr *Pruner) HoldForAudit(from []log.Cursor) {
	pr.pruning.Lock() // an older plan must not move the pin afterwards
	defer pr.pruning.Unlock()
	pr.audited.Store(new(slices.Clone(from)))
	pr.pinWindow()
}

// stepWatch finds out when the log needs the snapshot that the last plan has asked for.
type stepWatch struct {
	mu       sync.Mutex
	dueBytes int64     // retention.Plan.DueBytes
	left     int64     // the log must grow by so much before it is measured again
	appended int64     // bytes of the logs at the last poll
	fastAt   time.Time // when the log last grew by a good part of a step between two polls
}

// expect takes the DueBytes of a new plan.
func (w *stepWatch) expect(dueBytes int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dueBytes, w.left = dueBytes, 0
}

// isDue reports whether the segments that the newest set needs have reached the size of a step.
func (w *stepWatch) isDue(dir *log.Dir) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	var appended int64
	for i := range dir.Shards() {
		appended += dir.Log(i).Bytes()
	}
	grown := appended - w.appended // below 0 with a new log
	w.appended = appended
	w.left -= grown
	if w.dueBytes > 0 && grown > w.dueBytes/16 {
		w.fastAt = time.Now()
	}
	if w.dueBytes == 0 || (w.left > 0 && grown >= 0) {
		return false
	}

	_, at := dir.Snapshot()
	if at = dir.SegmentStarts(at); at == nil {
		at = make([]log.Cursor, dir.Shards())
	}
	bytes, _ := retention.SegmentsOf(dir).BytesFrom(at)
	w.left = w.dueBytes - bytes
	return w.left <= 0
}

// pause shortens the time until the next poll while the log grows fast.
func (w *stepWatch) pause(usual time.Duration) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.fastAt) < 5*time.Second { // writers that pause for a moment come back as fast
		return min(usual, diskbudget.FastPoll)
	}
	return usual
}

// Retained describes the snapshot sets of the directory that can be read.
func (pr *Pruner) Retained() retention.Sets {
	w, _, _ := survey(pr.fs, pr.dir(), &Policy{}, pr.now()) // history can't begin with an unreadable set
	return w.in.Sets
}
