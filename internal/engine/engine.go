package engine

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/background"
	"github.com/kevydb/kevy/internal/base/lockorder"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/catalog"
	"github.com/kevydb/kevy/internal/engine/diskbudget"
	"github.com/kevydb/kevy/internal/engine/pace"
	"github.com/kevydb/kevy/internal/engine/snapwriter"
	"github.com/kevydb/kevy/internal/engine/summary"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
	"github.com/kevydb/kevy/state"
)

// Options configure an Engine. The zero value of each field is its default.
type Options struct {
	// Log names the directory and says how its logs behave; see log.Options.
	Log log.Options
	// Now is the clock in unix ms; nil means the system's.
	Now func() int64
	// Limits are the bounds for OBJECT ENCODING; nil means Redis's defaults.
	Limits *state.Limits
	// Databases is how many databases clients may select, at most keyspaces.MaxDatabases. 0 means one.
	// Keys in databases beyond that number stay, and clients can't reach them.
	Databases int
	// Snapshots says when snapshots are taken and which sets stay. nil means only on request, and
	// only the newest set stays.
	Snapshots *upkeep.Policy
	// Chosen is set by the owner of a store: a server, or a program that embeds the store. The
	// directory then stores its Retention. With nil the stored Retention only lengthens Snapshots.
	Chosen *upkeep.Chosen
	// PinFor, if not empty, names a retention pin of an archive, which moves the pin. If no
	// earlier start has left that pin, Open sets one that keeps everything, before anything is
	// removed from the log.
	PinFor string
	// AuditHold is in force from the start, until the first call of Pruner.HoldForAudit.
	AuditHold []log.Cursor
	// DigestSets records the digest of all keys in each snapshot set. That takes a pass over the
	// keys while the views are open. So it is for tools, where nobody writes meanwhile.
	DigestSets bool
	// Collect, if set, is called on a goroutine of its own when much of the Go heap has become
	// garbage: after the state was loaded, and after each try to write a snapshot set.
	Collect func()
	// Rounds makes the store a node of a replica group. Nothing is then safe before its round is
	// committed: see EndRound and Commit.
	Rounds bool
	// AwaitOldValues keeps the expirer from deleting keys until SetOldValues is called. Keys that have
	// expired while the store was closed then get their old values too.
	AwaitOldValues bool
	// NoActiveExpiry opens the store as after SetActiveExpire(false). To call that after Open is too
	// late for keys that have expired while the store was closed: the expirer has already begun.
	NoActiveExpiry bool
	// Loading, if set, shows the progress of Open and can stop it.
	Loading *Loading
	// Ceiling, if set, measures how far the process is from being killed. A start or a full copy that
	// would go beyond that ends with a *MemoryError.
	Ceiling func() spare.Reading
	// Logger gets what operators should know. nil drops it.
	Logger *slog.Logger

	readOnly bool // see OpenReadOnly
}

// Engine is an open data directory with the state folded from it. All exported methods are safe
// for concurrent use unless they say otherwise.
type Engine struct {
	opt       Options
	gatherer  gatherer
	clock     clock
	logger    *slog.Logger
	fs        vfs.FS
	dir       atomic.Pointer[log.Dir] // replaced with all shard locks held; see replica_switch.go
	shards    []*shard
	keyspaces []*state.Keyspace // of database 0, by shard; element i is guarded by shard i's lock
	txns      txns
	safe      safety
	rounds    rounds
	markers   markers
	format    format
	old       oldValues
	maxBulk   atomic.Int64
	limits    atomic.Pointer[state.Limits]
	bursts    atomic.Int32 // calls of Burst that have not ended

	isReplica    atomic.Bool  // the store is a replica: effects come only from its primary
	primaryPoint primaryPoint // newest consistent point of the primary
	replacing    atomic.Bool  // the logs are closed and others are about to replace them

	spareMemory atomic.Pointer[func() spare.Reading] // see SetSpareMemory

	listening     atomic.Pointer[Listener] // see Listen
	wanted        atomic.Uint32            // what the listener wants to know; see SetWanted
	notifications pendingNotifications     // groups that the listener hears of when they are safe

	broken   atomic.Pointer[error] // first failure of any log: writes are refused from then on
	repaired chan struct{}         // closed when the keyspaces match the log again after that failure

	consistency consistency

	expirer         *expirer
	nextExpiry      atomic.Int64 // when the expirer looks next, unix ms
	activeExpiryOff atomic.Bool
	expiryPaused    atomic.Bool // see PauseExpiry

	ctxs       sync.Pool     // *command.Ctx, for the commands of waiters
	readyClock atomic.Uint64 // orders the keys that became ready for waiters
	waitTimed  atomic.Int64  // waiters with a timeout

	evictor evictor
	large   largeGroups
	quick   quickSyncs
	brake   brake

	loopWriter *loopWriter
	late       lateWriter

	// Housekeeping: see upkeep.go.
	disk   *diskbudget.Budget
	writer *snapwriter.Writer
	pacer  *pace.Pacer
	keeper *upkeep.Keeper
	gate   *removal.Gate

	loaded    int // number of keys at start
	closeOnce sync.Once
}

// Report says what Open found and did.
type Report struct {
	Log      *log.Recovery
	Snapshot string // set the state was loaded from; empty if from the log alone
	Keys     int
	Frames   uint64 // frames folded
	Took     time.Duration
}

// Open opens or creates the data directory, recovers its logs and folds them into keyspaces.
// Errors name the file and what can be done.
func Open(o Options) (*Engine, *Report, error) {
	began := time.Now()
	e := &Engine{opt: o, clock: clock{source: o.Now}, logger: o.Logger, repaired: make(chan struct{})}
	e.loopWriter = newLoopWriter()
	if o.Now == nil {
		e.clock.source = func() int64 { return time.Now().UnixMilli() }
	}
	if e.logger == nil {
		e.logger = slog.New(slog.DiscardHandler)
	}
	e.consistency.logger, e.consistency.failed = e.logger, make(chan error, 1)

	if o.Log.Shards > MaxShards {
		return nil, nil, fmt.Errorf("engine: shards = %d: at most %d", o.Log.Shards, MaxShards)
	}
	o.Log.Now, o.Log.Logger = e.now, e.logger
	o.Log.Background = background.Run
	o.Log.Summarize = func() log.Summarizer { return summary.NewBuilder(nil) }
	if o.Log.FS == nil {
		o.Log.FS = vfs.OS()
	}
	e.fs = o.Log.FS
	e.setUpKeeper()

	dir, rec, err := e.keeper.OpenLog(o.Log)
	if err != nil {
		return nil, nil, advise(err, o.Log.Dir)
	}
	if !o.readOnly {
		e.logTruncated(rec)
	}

	e.dir.Store(dir)
	e.format.created = rec.Created
	rep := &Report{Log: rec}
	if err := e.start(rep); err != nil {
		// Nothing was added to the log, so it closes cleanly. Otherwise each further try would end
		// a generation.
		return nil, nil, advise(errors.Join(err, dir.Close(true)), o.Log.Dir)
	}

	// A replica has ended within a full copy, and starts as a primary.
	if e.Copying() && !e.IsReplica() {
		if err = e.BecomeReplica(); err == nil {
			err = e.Promote()
		}
		if err != nil {
			return nil, nil, errors.Join(err, e.Close(true))
		}
	}

	rep.Took = time.Since(began)
	e.collect()
	return e, rep, nil
}

// logTruncated logs what recovery has truncated.
func (e *Engine) logTruncated(rec *log.Recovery) {
	for i, sh := range rec.Shards {
		if sh.Reason == "" {
			continue
		}
		kept := sh.CutFile
		if kept == "" {
			kept = "nowhere: they are zeros"
		}
		e.logger.Warn("the log ended within a change, and was cut off there", "shard", i, "bytes", sh.CutBytes,
			"frames", sh.CutFrames, "kept", kept, "reason", sh.Reason)
	}
}

// advise adds to err what can be done about it, if err reports damage.
func advise(err error, dir string) error {
	if errors.Is(err, log.ErrCorrupt) || errors.Is(err, snapshot.ErrCorrupt) {
		return log.Advise(err, dir)
	}
	return err
}

// collect calls Options.Collect, if that is set.
func (e *Engine) collect() {
	if e.opt.Collect != nil {
		go e.opt.Collect()
	}
}

// start folds the state from the open directory and starts the background work.
func (e *Engine) start(rep *Report) error {
	if n := e.Dir().Shards(); n > MaxShards {
		return fmt.Errorf("engine: the directory has %d shards: this version serves at most %d", n, MaxShards)
	}

	e.safe.policy.Store(int32(e.opt.Log.Policy))
	if limits := state.DefaultLimits(); e.opt.Limits == nil {
		e.opt.Limits = &limits
	}
	e.limits.Store(e.opt.Limits)
	e.txns.e = e
	e.large.slots = make(chan struct{}, largeSlots)
	e.txns.last.Store(e.Dir().LastTxn())
	e.txns.settled.Store(e.Dir().LastTxn())
	e.isReplica.Store(e.opt.Log.Follower && e.Dir().Follower())

	e.keyspaces = make([]*state.Keyspace, e.Dir().Shards())
	for i := range e.keyspaces {
		e.shards = append(e.shards, &shard{
			unsafe: pendingKeys{safe: &e.safe},
			id:     i, cap: ^uint64(0), readyClock: &e.readyClock, first: e.keyspaces, markers: &e.markers,
		})
		lockorder.Number(&e.shards[i].mu)
		e.shards[i].lg.Store(e.Dir().Log(i))
	}
	if err := e.load(rep, log.LimitWritten, e.opt.Loading, spare.NewGauge(e.opt.Ceiling)); err != nil {
		return err
	}

	if e.changesFiles() {
		if err := catalog.QuarantineForeign(e.fs, e.Dir(), e.logger); err != nil {
			return err
		}
	}

	e.loaded = rep.Keys
	if e.opt.Rounds {
		e.startRounds()
		if err := e.BecomeReplica(); err != nil { // the group decides who is the primary
			return err
		}
	}
	if e.isReplica.Load() {
		if err := e.loadPoint(); err != nil {
			return err
		}
	}

	// Without this pin, frames could be removed before they are archived.
	if name := e.opt.PinFor; name != "" && e.Dir().Pins()[name] == nil {
		if err := e.Dir().SetPin(name, make([]log.Cursor, len(e.shards))); err != nil {
			return err
		}
	}

	if err := e.keeper.Start(rep.Log.Created); err != nil {
		return err
	}
	if e.opt.readOnly {
		e.isReplica.Store(true) // nothing is written, expired or evicted
	}
	e.activeExpiryOff.Store(e.opt.NoActiveExpiry)
	e.expirer = newExpirer(e)
	e.nextExpiry.Store(0)
	go e.expirer.run()
	return nil
}

// Close stops the engine. With clean, it flushes and syncs all logs and marks the directory as
// clean, so that the next Open continues at the same cursors. If a log has failed, Close returns
// why, and does not mark the directory. REQUIRES: no other method is running, and none is called
// afterwards.
func (e *Engine) Close(clean bool) (err error) {
	e.closeOnce.Do(func() {
		e.OnRoundWanted(nil)
		e.SetCommitPatience(0)
		e.expirer.close()
		e.keeper.Close()
		e.quick.close()
		e.loopWriter.Close()
		e.late.wait()
		if e.broken.Load() != nil {
			<-e.repaired
		}
		var failed error
		if clean {
			failed = e.brokenErr()
		}
		err = errors.Join(failed, e.primaryPoint.close(), e.Dir().Close(clean && failed == nil))
		e.gate.Flush()
		for _, sh := range e.shards {
			sh.dbs.Release()
		}
	})
	return err
}

// NewCtx returns a context for Run and Exec. A Ctx is not safe for concurrent use.
func (e *Engine) NewCtx() *command.Ctx {
	return &command.Ctx{Shards: e.keyspaces, Databases: databases{e}, Seed: e.Dir().HashSeed()}
}

// SetMaxBulk sets the length in bytes of the longest string that a command may build
// (proto-max-bulk-len). The limit is never above state.MaxValue, and 0 stands for that value.
func (e *Engine) SetMaxBulk(n int64) { e.maxBulk.Store(min(n, state.MaxValue)) }

// Limits returns what SetLimits has set.
func (e *Engine) Limits() state.Limits { return *e.limits.Load() }

// SetLimits sets the bounds for OBJECT ENCODING. They apply to what is written from now on.
func (e *Engine) SetLimits(l state.Limits) {
	e.lock(e.all())
	defer e.unlock(e.all())
	e.limits.Store(&l)
	for _, sh := range e.shards {
		sh.dbs.Configure(func(ks *state.Keyspace) { ks.Limits = l })
	}
}

// SetActiveExpire switches the deletion of keys at their deadline on or off (DEBUG
// SET-ACTIVE-EXPIRE). In both cases keys past their deadline are hidden, and deleted when a command
// touches them.
func (e *Engine) SetActiveExpire(on bool) {
	e.activeExpiryOff.Store(!on)
	e.expirer.awaken()
}

// PauseExpiry stops the deletion of keys and fields past their deadline while hold is true, unless
// a write touches them. So the log does not grow by itself while clients' writes are paused. The
// keys and fields are hidden all the same.
func (e *Engine) PauseExpiry(hold bool) {
	e.expiryPaused.Store(hold)
	e.expirer.awaken()
}

// Shards returns the number of shards.
func (e *Engine) Shards() int { return len(e.shards) }

// Seed returns the directory's hash seed.
func (e *Engine) Seed() uint64 { return e.Dir().HashSeed() }

// Dir returns the open log directory. A full copy from a primary or a rewind opens another one in
// its place.
func (e *Engine) Dir() *log.Dir { return e.dir.Load() }

// FS returns the file system that the directory is on.
func (e *Engine) FS() vfs.FS { return e.fs }

// Now returns the engine's clock in unix ms.
func (e *Engine) Now() int64 { return e.now() }

// all returns the mask of all shards.
func (e *Engine) all() log.ShardSet { return 1<<len(e.shards) - 1 }

// shardOf returns the shard of a key.
func (e *Engine) shardOf(key []byte) int {
	if len(e.shards) == 1 {
		return 0
	}
	return command.ShardOfHash(state.Hash(e.Dir().HashSeed(), key), len(e.shards))
}

// brokenErr returns why a log has failed for good, or nil. It also notices a log that has failed
// since the last call.
func (e *Engine) brokenErr() error {
	if p := e.broken.Load(); p != nil {
		return *p
	}
	if e.Dir().Err() == nil {
		return nil
	}
	for _, sh := range e.shards {
		if err := e.logErr(sh.id, sh.log()); err != nil {
			e.markBroken(err)
			return err
		}
	}
	return nil
}

// markBroken refuses all writes from now on. In the background it folds the keyspaces again, up to
// what readers of the log may see. What was folded but did not reach the log was never acknowledged
// and must not be read.
func (e *Engine) markBroken(err error) {
	if !e.broken.CompareAndSwap(nil, &err) {
		return
	}
	e.logger.Error("log failed: writes are refused from now on, reads still work", "error", err)
	go func() {
		defer close(e.repaired)
		e.lock(e.all())
		defer e.unlock(e.all())
		var rep Report
		if err := e.load(&rep, log.LimitVisible, nil, nil); err != nil {
			e.logger.Error("can't undo writes in memory that the log has refused: reads may show them until the restart",
				"error", err)
		}
	}()
}

// isRepaired reports whether the keyspaces match the log again after a failure of the log.
func (e *Engine) isRepaired() bool {
	select {
	case <-e.repaired:
		return true
	default:
		return false
	}
}

// Err returns why writes are refused, or nil.
func (e *Engine) Err() error {
	if err := e.consistency.err(); err != nil {
		return err
	}
	return e.brokenErr()
}

// crash ends the process and does not return. The log is complete, but the state in memory is not.
// The panic is on a goroutine of its own, where nobody recovers it.
func crash(err error) {
	fmt.Fprintln(os.Stderr, "kevy: fatal:", err)
	go func() { panic(err) }()
	select {}
}
