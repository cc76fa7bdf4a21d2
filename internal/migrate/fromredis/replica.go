package fromredis

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/resync"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/script"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
)

// noOffset is the offset that INFO shows while a replica has no data of its primary yet. Redis
// shows the same. It cannot be a real offset, because the shortest command in a stream has more
// bytes.
const noOffset = 1

// Replica makes a running store the replica of a Redis or Valkey server. REPLICAOF uses it if the
// primary is not a kevy. Only one goroutine at a time may use a Replica.
type Replica struct {
	// LeaveOut, if not nil, is asked for each connection whether to skip what kevy does not have.
	LeaveOut func() bool
	// OnFollow, if not nil, is called for each connection once the store has the primary's keys. An
	// error ends the connection.
	OnFollow func(host, port string) error
	// LeftOutKeys has the keys that were skipped. Any goroutine may use it.
	LeftOutKeys LeftOutKeys

	eng    *engine.Engine
	logger *slog.Logger
	to     *store
	s      stream
	at     position
	offset atomic.Int64 // offset that the present link has reached

	links       linkFile
	checkpoints checkpoints // since the start or the last full copy
	streams     resync.Streams

	advanced chan struct{} // see Advanced
	undosMu  sync.Mutex    // guards undosFile

	loaded bool // loadPosition has run
}

// NewReplica returns a Replica that has no position in a server's stream yet.
func NewReplica(eng *engine.Engine, logger *slog.Logger) *Replica {
	r := &Replica{eng: eng, logger: discard(logger), to: newStore(eng), advanced: make(chan struct{}, 1)}
	r.to.replays, r.to.leftOutKeys = true, &r.LeftOutKeys
	r.s, r.links.eng = r.newStream(), eng
	r.LeftOutKeys.onUnknown = func() { r.logger.Warn("replication: " + errUnknownKeys.Error()) }
	return r
}

// newStream returns a stream that takes all databases which the store has.
func (r *Replica) newStream() stream {
	dbs := &databases{count: r.eng.Databases()}
	return stream{to: r.to, dbs: dbs, leaveOut: r.to.leaveOut, leftOutKeys: &r.LeftOutKeys}
}

// noteLeftOut counts something that is left out. The log names the first one of each full copy.
func (r *Replica) noteLeftOut(what string) {
	if r.at.LeftOut++; r.at.LeftOut == 1 {
		r.logger.Warn("replication: leaving out what kevy does not have; repl_left_out in INFO counts it", "first", what)
	}
}

// Replicate replicates over one connection, which is logged in, until an error occurs or ctx ends.
// It continues at the store's position in the primary's stream. If the primary no longer has the
// data after this position, Replicate makes a full copy. REQUIRES: the store is a replica.
func (r *Replica) Replicate(
	ctx context.Context, c *client.Conn, o *replica.Options, note func(func(*replica.Status)),
) error {
	if err := r.loadPosition(); err != nil {
		return err
	}

	r.to.leaveOut = nil
	if r.LeaveOut != nil && r.LeaveOut() {
		r.to.leaveOut = r.noteLeftOut
	}
	r.s.leaveOut = r.to.leaveOut

	// The position holds only while nothing else has written to the logs, as a time as primary would.
	replid, next := "?", int64(-1)
	if r.at.at(r.to.tails()) {
		replid, next = r.at.Replid, r.at.Offset+1
	}

	// Only the preview of an undo needs this, and a replica's user may lack the permission.
	ahead, _ := ClockAhead(c, r.eng.Now)
	note(func(s *replica.Status) { s.ClockAheadMS = ahead })

	info, gap := askInfo(c), r.openGap()
	host, port := o.Announce()
	l, err := openLink(c, o.Timeout(), host, port, replid, next)
	if err != nil {
		return err
	}

	// The primary decides. With CONTINUE it may name a new replication ID, which it has after a
	// failover.
	if l.answer[0] == "CONTINUE" && replid != "?" {
		if len(l.answer) > 1 {
			r.at.Replid = l.answer[1]
		}
	} else if err := r.copy(ctx, l, info, note); err != nil {
		return classify(err)
	}
	if err := r.links.connected(r.at.Replid, info["run_id"], gap); err != nil {
		r.logger.Warn("replication: after a restart, kevy will not know when the link was down", "error", err)
	}

	// The store is stale until it has what the primary had just now. An offset of another stream, as
	// after a failover between INFO and PSYNC, might never be reached.
	goal, _ := info.Int("master_repl_offset")
	if info["master_replid"] != r.at.Replid {
		goal = 0
	}
	note(func(s *replica.Status) { s.PrimaryGoal = goal })
	if l.answer[0] != "CONTINUE" {
		r.settled(note)
	}
	if r.OnFollow != nil {
		if err := r.OnFollow(o.Host, o.Port); err != nil {
			return err
		}
	}

	// The link counts as up at the first settled, when the input first pauses.
	r.logger.Info("replication: following a Redis or Valkey server", "id", r.at.Replid, "offset", r.offset.Load())
	note(func(s *replica.Status) { s.Connects++ })
	err = (&applier{
		link: l, s: &r.s, to: r.to, offset: &r.offset,
		settled: func() { r.settled(note) },
		rest:    func(int64) error { return nil },
	}).run(ctx)
	r.linkEnded(ctx, err, o.Timeout())
	return classify(err)
}

// classify marks errors about data that kevy refuses as replica.ErrRefused. Another attempt would
// meet the same data again.
func classify(err error) error {
	// INFO shows this error, also to users who may read no key.
	if refusal, ok := errors.AsType[*CommandError](err); ok {
		refusal.Command, refusal.Reply = fmt.Sprintf("command %.40q", refusal.Name), words.OneLine(refusal.Reply)
		return fmt.Errorf("%w: %w", replica.ErrRefused, refusal)
	}
	if short, ok := errors.AsType[*engine.MemoryError](err); ok {
		return fmt.Errorf("%w: the full resync: %w. It needs room for the old and the new keys: raise that limit",
			replica.ErrRefused, short)
	}
	var bad *rdb.FileError
	unreadable := errors.As(err, &bad) && !isLost(bad.Err)
	if unreadable || errors.As(err, new(*DatabaseError)) {
		return fmt.Errorf("%w: %w", replica.ErrRefused, err)
	}
	return err
}

// loadPosition reads the position that Remember has written. It does this only once.
func (r *Replica) loadPosition() (err error) {
	if r.loaded {
		return nil
	}
	if r.at, err = takeRecord(r.eng.FS(), r.eng.Dir().Path()); err != nil {
		return err
	}
	r.loaded = true
	if r.at.Taken != 0 || r.at.Which == oneDatabase { // left by kevy import --db: other databases are missing
		r.at = position{}
	}

	// An older kevy has not saved the names. A full copy finds them now, before an undo needs them.
	r.LeftOutKeys.restore(r.at.LeftOutKeys)
	if r.at.LeftOut > 0 && r.at.LeftOutKeys == nil {
		r.LeftOutKeys.setUnknown(true)
		if r.LeaveOut != nil && r.LeaveOut() {
			r.at.Replid = ""
		}
	}
	r.at.LeftOutKeys = nil
	r.offset.Store(r.at.Offset)
	r.s.begin(r.at.DB)
	return nil
}

// Remember writes the store's position in the primary's stream to disk, for the next start.
// REQUIRES: Replicate has returned, and nothing more is appended to the log before it is closed.
func (r *Replica) Remember() error {
	if !r.at.at(r.to.tails()) {
		return nil
	}
	if r.at.LeftOut > 0 {
		r.at.LeftOutKeys = r.LeftOutKeys.save()
	}
	return r.at.write(r.eng.FS(), r.eng.Dir().Path())
}

// settled records the position that is now safe.
func (r *Replica) settled(note func(func(*replica.Status))) {
	r.at.Tails, r.at.Offset, r.at.DB = r.to.tails(), r.offset.Load(), r.s.rested
	r.checkpoints.add(checkpoint{r.at.Offset, r.eng.Now(), r.at.Tails})
	note(func(s *replica.Status) {
		s.Up, s.Err, s.LastIO, s.DownSince = true, "", time.Now(), time.Time{}
		s.FromRedis, s.PrimaryID, s.PrimaryOffset = true, r.at.Replid, r.at.Offset
		s.Frames, s.LeftOut = r.s.applied, r.at.LeftOut
	})
	select {
	case r.advanced <- struct{}{}:
	default: // nobody has taken the last signal
	}
}

// showProgress returns a meter for a full copy. Its numbers reach the status until stop is called.
func showProgress(ctx context.Context, note func(func(*replica.Status))) (meter *history.Meter, stop func()) {
	meter = new(history.Meter)
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for more := true; more; more = retry.Sleep(ctx, 200*time.Millisecond) == nil {
			_, done, total := meter.Read()
			note(func(s *replica.Status) { s.SyncBytes, s.SyncTotal = int64(done), int64(total) })
		}
	})
	return meter, func() { cancel(); wg.Wait() }
}

// copy makes a full copy of the primary's data, and replaces the store's state by it.
func (r *Replica) copy(ctx context.Context, l *link, info client.Info, note func(func(*replica.Status))) error {
	// Forget the old position first, so that the next attempt asks for a full copy if this one fails.
	ownsLog := r.at.at(r.to.tails())
	r.at = position{}
	r.s = r.newStream()
	note(func(s *replica.Status) { s.FromRedis, s.Syncing, s.PrimaryOffset = true, true, noOffset })

	// The primary may have sent everything long before the copy is in place here. From then on it
	// drops a replica that is silent for its repl-timeout.
	defer (&acker{nc: l.nc}).run()()
	if err := r.doubtUndos(); err != nil {
		return err
	}
	b, err := newNextState(ctx, r.eng)
	if err != nil {
		return err
	}

	// Clients read the old state while the copy arrives.
	meter, stop := showProgress(ctx, note)
	defer stop()
	r.LeftOutKeys.setUnknown(false)
	o, result := &Options{From: new(Source), Now: r.eng.Now, LeaveOut: r.s.leaveOut != nil, Meter: meter}, newResult()
	at, err := l.copy(&reading{ctx: ctx, o: o, r: result, dbs: r.s.dbs, to: b, leftOutKeys: &r.LeftOutKeys})
	if err != nil || ctx.Err() != nil {
		b.l.Abandon()
		return errors.Join(err, ctx.Err())
	}

	defer r.explainCopy(ctx, b.l, info, at.Replid)()
	if err := r.install(ctx, b.l, ownsLog); err != nil {
		return err
	}
	r.checkpoints = nil

	// Frames get the time of their arrival, so no earlier state can change. A new log has voided that.
	r.eng.SetReached(math.MaxInt64)
	if result.LeftOut > 0 {
		r.noteLeftOut(result.LeftOutNames[0])
		r.at.LeftOut = result.LeftOut
	}
	r.at.Replid, r.at.Which = at.Replid, allDatabases
	r.offset.Store(at.Offset)
	r.s.begin(at.DB)
	note(func(s *replica.Status) { s.Syncing, s.FullCopies = false, s.FullCopies+1 })
	return nil
}

// install makes a full copy the store's state. For ownsLog, see engine.Loader.LogDifferences.
func (r *Replica) install(ctx context.Context, l *engine.Loader, ownsLog bool) error {
	if !l.CanLogDifferences() {
		return l.Finish(foreign)
	}
	d, err := l.LogDifferences(ctx, ownsLog)
	if err == nil {
		r.logger.Info("replication: the full resync is logged as its differences",
			"keys_added", d.Added, "keys_changed", d.Changed, "keys_removed", d.Removed)
	}
	return err
}

// nextState is a target that builds the store's next state while the old one is still served.
type nextState struct {
	l *engine.Loader
	c *command.Ctx
	w resp.Writer
}

// newNextState returns a new target. It waits while a snapshot is being written.
func newNextState(ctx context.Context, e *engine.Engine) (*nextState, error) {
	const loaderPoll = 50 * time.Millisecond
	for {
		l, err := e.NewLoader()
		if err == nil {
			b := &nextState{l: l, c: l.NewCtx()}
			b.c.KeepExpired, b.c.NoTouch = true, true
			return b, nil
		}
		if !errors.Is(err, upkeep.ErrSaving) && !errors.Is(err, upkeep.ErrRewriting) {
			return nil, err
		}
		if err := retry.Sleep(ctx, loaderPoll); err != nil {
			return nil, err
		}
	}
}

func (b *nextState) apply(_ log.FrameCause, cmds []request) error {
	for i := range cmds {
		if args := cmds[i].args; string(args[0]) == "FUNCTION" { // LOAD REPLACE code
			if err := b.function(args); err != nil {
				return err
			}
			continue
		}
		if err := runOne(b.c, &b.w, &cmds[i], func() error { return b.l.Run(b.c) }); err != nil {
			return err
		}
	}
	return nil
}

// function adds a library of functions.
func (b *nextState) function(args [][]byte) error {
	if bad := script.CheckLibrary(string(args[3])); bad != "" {
		return refused(args, bad)
	}
	return b.l.Fold(&command.Planned{Effect: effect.Effect{Op: effect.Function, Args: args[1:]}}, b.c.Now)
}

func (b *nextState) settle() error { return nil }
