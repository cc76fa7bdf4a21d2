package selfaudit

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/cadence"
	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// State is the value of audit_status in INFO.
type State string

// The states.
const (
	None    State = "none"    // nothing was compared yet, or the last try could not compare
	OK      State = "ok"      // the compared keys agree with the log
	Differs State = "differs" // a snapshot does not agree with the log
)

// Status is what the audit has found.
type Status struct {
	State  State
	TimeMS int64   // unix ms of the last comparison; 0: there was none
	Set    string  // the snapshot set that was compared
	Share  float64 // of that set's keys that were compared, from 0 to 1
}

// Info calls field with the fields for INFO.
func (s Status) Info(field func(name string, value any)) {
	field("audit_status", string(s.State))
	field("audit_last_time", s.TimeMS/1000)
	field("audit_snapshot", s.Set)
	field("audit_covered_perc", int(100*s.Share)) // rounded down, so that 100 means every key
}

// Auditor audits one store. Only its goroutine uses the fields after status.
type Auditor struct {
	// Paused reports whether the audit must leave the CPU and the disk to more urgent work. It may be
	// nil. Set it before Start.
	Paused func() bool

	eng    *engine.Engine
	logger *slog.Logger
	status atomic.Pointer[Status]

	budget budget
	memory func(*history.Comparison) history.Room
	lap    lap

	finding  *finding // nil unless the audit has found a difference
	recorded bool     // the finding has its file
}

// lap is the audit's place in the keys.
type lap struct {
	dir   *log.Dir // a full copy or a rewind replaces the directory
	shard int
	next  []byte

	first *snapshotRef // the set of the lap's first step; nil before that step
	keys  int          // of Status.Set that this lap has compared
	floor []log.Cursor // steps need not go back before these cursors; empty: the first frame
	done  string       // the set for which nothing is left to do
}

// newLap returns the first lap in a directory. It does not go back before the set in use, where it
// could find a difference again that a person has dealt with.
func newLap(dir *log.Dir) lap {
	_, at := dir.Snapshot()
	return lap{dir: dir, floor: at}
}

// snapshotRef names a snapshot set.
type snapshotRef struct {
	id string
	at []log.Cursor
}

// New returns the auditor of a store. It reports a difference that an earlier start has found.
func New(eng *engine.Engine, logger *slog.Logger) *Auditor {
	a := &Auditor{
		eng: eng, logger: logger, memory: memoryOf, lap: newLap(eng.Dir()),
		budget: budget{read: readClocks, last: readClocks()},
	}
	a.status.Store(&Status{State: None})
	if f := readFinding(eng.FS(), eng.Dir().Path()); f != nil {
		a.finding, a.recorded = f, true
		a.report()
	}
	return a
}

// Status returns what the audit has found. A nil Auditor has compared nothing.
func (a *Auditor) Status() Status {
	if a == nil {
		return Status{State: None}
	}
	return *a.status.Load()
}

// Start audits in the background until stop is called. The store may be closed before that.
func (a *Auditor) Start() (stop func()) {
	return cadence.Every(time.Second, a.work)
}

// work takes as many steps as the budget allows.
func (a *Auditor) work(ctx context.Context) {
	if a.finding != nil {
		a.watchFinding()
	}
	if a.Paused != nil && a.Paused() {
		a.budget.passed() // this time earns nothing
		return
	}

	a.budget.earn()
	for a.finding == nil && a.budget.allows() && ctx.Err() == nil {
		if dir := a.eng.Dir(); dir != a.lap.dir {
			a.lap = newLap(dir)
		}
		id, at := a.lap.dir.Snapshot()
		if id == a.lap.done {
			return
		}

		err := a.step(ctx, &snapshotRef{id, at})
		a.budget.pay()
		if err != nil {
			a.failed(ctx, id, err)
			return
		}
	}
}

// errNoBase says that the log before a set is gone, as it is on a store without history.
var errNoBase = errors.New("no log leads to the snapshot")

// step compares the next range of keys with a set, if the budget allows that.
func (a *Auditor) step(ctx context.Context, set *snapshotRef) error {
	l := &a.lap
	h, err := history.Unpinned(ctx, a.eng.FS(), l.dir, set.at)
	if err != nil {
		return err
	}
	c := l.choose(h.Comparisons(set.id))
	if c == nil {
		return errNoBase
	}
	if a.budget.needed = estimate(c, l.shard); !a.budget.allows() {
		return nil
	}

	r, err := c.Range(l.shard, l.next, a.memory(c))
	a.budget.needed = 0
	if err != nil {
		return err
	}

	// A full copy closes the log before it replaces files. What was read may then be of two logs.
	if err := l.dir.Log(l.shard).Err(); err != nil {
		return err
	}
	if r.Differs() {
		_, from := c.Base()
		a.found(&finding{Version: findingVersion, TimeMS: a.eng.Now(), Set: set.id, From: from})
		return nil
	}
	a.agreed(set, r.Keys, c.Set.Keys())
	l.advance(set, r.Next)
	return nil
}

// choose returns the comparison for the next step, or nil. all has the nearest base first.
func (l *lap) choose(all []*history.Comparison) *history.Comparison {
	const cheap = 300 * time.Millisecond
	if len(all) == 0 {
		return nil
	}
	chosen := all[0]
	for _, c := range all[1:] {
		_, from := c.Base()
		covered := len(l.floor) > 0 && !log.AtOrAfter(from, l.floor)
		if covered || logCost(c, l.shard) > logCost(all[0], l.shard)+cheap {
			break
		}
		chosen = c
	}
	return chosen
}

// advance moves past a range that was compared with a set. next is Compared.Next.
func (l *lap) advance(set *snapshotRef, next []byte) {
	l.first, l.next = cmp.Or(l.first, set), next
	if next == nil {
		l.shard++
	}
	if l.shard == l.dir.Shards() {
		*l = lap{dir: l.dir, floor: l.first.at, done: l.first.id}
	}
}

// agreed publishes that some more keys of a set agree with the log.
func (a *Auditor) agreed(set *snapshotRef, keys int, total uint64) {
	if a.Status().Set != set.id {
		a.lap.keys = 0
	}
	a.lap.keys += keys

	// An empty set has no keys to count, but each shard's log may have some.
	share := float64(a.lap.shard+1) / float64(len(set.at))
	if total > 0 {
		share = float64(a.lap.keys) / float64(total)
	}
	a.status.Store(&Status{State: OK, TimeMS: a.eng.Now(), Set: set.id, Share: share})
}

// failed handles the error of a step with a set.
func (a *Auditor) failed(ctx context.Context, id string, err error) {
	// The store has moved on, and the next step sees what is left.
	newest, _ := a.lap.dir.Snapshot()
	if ctx.Err() != nil || newest != id || a.lap.dir.Log(0).Err() != nil {
		return
	}

	// Retention has removed the base, and the next step takes another one.
	a.status.Store(&Status{State: None})
	if errors.Is(err, log.ErrGone) || errors.Is(err, fs.ErrNotExist) {
		return
	}

	a.lap.done = id
	if !errors.Is(err, errNoBase) {
		a.logger.Warn("the audit can't compare the snapshot with the log", "set", id, "error", err, "run", a.command())
	}
}

// found keeps the evidence of a difference, and reports the difference.
func (a *Auditor) found(f *finding) {
	a.eng.HoldForAudit(f.From)
	a.finding, a.recorded = f, false
	if err := a.record(); err != nil {
		a.logger.Warn("the audit can't record its finding yet, so a restart would forget it", "error", err)
	}
	a.report()
}

func (a *Auditor) record() error {
	err := vfs.ReplaceRecord(a.eng.FS(), a.file(), a.finding)
	a.recorded = err == nil
	return err
}

func (a *Auditor) report() {
	a.logger.Error("the audit has found a snapshot that differs from the log: keys may be lost or wrong. "+
		"The history before that snapshot is kept until the file is removed",
		"set", a.finding.Set, "run", a.command(), "file", a.file())
	a.status.Store(&Status{State: Differs, TimeMS: a.finding.TimeMS, Set: a.finding.Set})
}

// watchFinding ends the finding when a person has removed its file. The audit then continues with
// the next snapshot.
func (a *Auditor) watchFinding() {
	if !a.recorded {
		_ = a.record() // found has logged the first failure
		return
	}
	if _, err := a.eng.FS().Stat(a.file()); !errors.Is(err, fs.ErrNotExist) {
		return
	}
	a.logger.Warn("the audit's finding was removed, and holds no history any more", "set", a.finding.Set)
	a.eng.HoldForAudit(nil)
	a.finding, a.lap = nil, newLap(a.eng.Dir())
	a.lap.done, _ = a.lap.dir.Snapshot()
	a.status.Store(&Status{State: None})
}

func (a *Auditor) file() string { return findingPath(a.eng.Dir().Path()) }

// command returns the command that shows a difference.
func (a *Auditor) command() string {
	return "kevy verify --deep " + words.ForShell(vfs.AbsPath(a.eng.Dir().Path()))
}
