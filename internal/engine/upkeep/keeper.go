package upkeep

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/kevydb/kevy/internal/engine/diskbudget"
	"github.com/kevydb/kevy/internal/engine/pace"
	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/engine/snapwriter"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
)

// Options configure a Keeper. The first five fields are required.
type Options struct {
	FS     vfs.FS
	Logger *slog.Logger
	Gate   *removal.Gate      // every removal passes it
	Disk   *diskbudget.Budget // the Keeper is its poller
	Writer *snapwriter.Writer // the Keeper closes it
	Pacer  *pace.Pacer        // hears of the progress of snapshots

	InMemory bool // the store has no disk
	ReadOnly bool // another process may own the directory
	InGroup  bool // the store is a node of a replica group

	// Policy is the policy at the start. With nil, the disk is not polled.
	Policy *Policy
	// Chosen makes the directory store its Retention. With nil the stored one only lengthens Policy.
	Chosen *Chosen
	// AuditHold is in force until the first call of Pruner.HoldForAudit.
	AuditHold []log.Cursor
	// DigestSets records the digest of all keys in each snapshot set.
	DigestSets bool
	// AfterSave, if set, is called after each try to write a set. It must not block.
	AfterSave func()
}

// Keeper owns the housekeeping of one store. The store calls New, OpenLog, Start and Close, in
// that order. Between Start and Close, its parts are safe for concurrent use.
type Keeper struct {
	*env
	Pruner    *Pruner
	Snapshots *Snapshotter
	Eraser    *Eraser
	Memory    *MemorySets // nil unless the store lives in memory and has a Policy

	space     spaceMonitor
	scheduler worker
}

// New returns a Keeper. It does not use the store yet.
func New(store Store, o Options) *Keeper {
	e := newEnv(store, o)
	pruner := &Pruner{env: e, asideDirs: asideDirs{env: e}, flushes: flushBases{env: e}}
	snapshots := &Snapshotter{env: e, pruner: pruner}
	snapshots.SetMaxGenerations(retention.StepGenerations)
	return &Keeper{
		env: e, Pruner: pruner, Snapshots: snapshots,
		Eraser: &Eraser{
			env: e, pruner: pruner, snapshots: snapshots,
			ager: ager{env: e, pruner: pruner, snapshots: snapshots},
		},
		space: spaceMonitor{env: e, pruner: pruner},
	}
}

// OpenLog is log.Open for a log whose old segments the Keeper decides about. If the disk is full,
// the log may be in standby until the Keeper calls Store.Resume.
func (k *Keeper) OpenLog(o log.Options) (*log.Dir, *log.Recovery, error) {
	k.Pruner.feedWindow = o.Window
	o.SegmentBytes = diskbudget.SegmentBytes(&o)
	o.WantsSealing, o.SealsEarly = k.Pruner.keepsLog.Load, k.Pruner.crowded.Load
	if !k.opt.InMemory {
		o.Gate, o.DropReason = k.gate, k.Pruner.dropReason
	}
	if p := k.opt.Policy; p != nil {
		o.KeepBytes, o.KeepTime = p.LogKeepBytes, p.LogKeepTime
	}

	if k.opt.ReadOnly {
		return log.OpenStandby(o) // the logs of log.OpenReadOnly would count as failed
	}
	dir, rec, err := log.Open(o)
	if lacksSpace(err) {
		return k.space.openFull(&o, err)
	}
	return dir, rec, err
}

// Start begins the background work, once the store has loaded its keys. created says that the
// directory is new. After an error the Keeper needs no Close.
func (k *Keeper) Start(created bool) (err error) {
	policy := *cmp.Or(k.opt.Policy, new(Policy))
	k.settings.policy.Store(&policy)
	k.Snapshots.load()

	// The pin must be in place before the log begins to drop segments.
	if k.changesFiles() {
		if err := k.settings.load(created); err != nil {
			return err
		}
		k.settings.set(policy)
		k.Pruner.asideDirs.load()
		k.Pruner.pinWindow()
		k.scheduler.start(k.schedule)
	}
	if !k.opt.ReadOnly {
		k.dir().Maintain()
	}

	k.Eraser.start()
	if k.opt.InMemory && k.opt.Policy != nil {
		k.Memory, err = startMemorySets(k.env)
	}
	return err
}

// Close interrupts a running snapshot, waits for all work and refuses any more.
func (k *Keeper) Close() {
	k.opt.Writer.Close()
	k.lock.close()
	k.scheduler.stop()
	if k.Memory != nil {
		k.Memory.worker.stop()
	}
	k.Eraser.close()
}

// Poll makes the scheduler measure the disk and start what is due. It does not wait.
func (k *Keeper) Poll() { k.wake() }

// schedule is the scheduler. It polls the disk, starts the snapshots that are requested or due,
// and removes what is too old.
func (k *Keeper) schedule(quit <-chan struct{}) {
	t := time.NewTimer(pollPeriod)
	defer t.Stop()
	aged := time.Now()
	for {
		select {
		case <-quit:
			return
		case <-t.C:
		case <-k.wakeups:
		}

		if k.disk.Standby() && !k.space.resume() {
			t.Reset(standbyPause)
			continue
		}

		save, next := k.space.poll()
		k.Snapshots.startNext(save, k.space.onBallast)
		k.Eraser.ager.poll()
		t.Reset(k.Pruner.steps.pause(next))
		if time.Since(aged) >= ageEvery {
			aged = time.Now()
			k.settings.save()
			k.Pruner.pruneOld()
		}
	}
}
