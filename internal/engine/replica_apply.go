package engine

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// PrimaryFrames is a run of frames of one shard, as the primary has them.
type PrimaryFrames struct {
	Shard      int
	Generation log.Lineage // of the frames
	Offset     uint64      // of the first frame
	// Raw may begin and end within a group, but not within a frame. It may be empty. The Applier
	// owns it after Apply was called.
	Raw []byte
}

// maxQueued is how many bytes of a shard may wait for parts of other shards. Above it, no more of
// the shard should be asked for.
const maxQueued = 16 << 20

// applyBytes is about how many bytes of frames are applied before a shard's lock is released.
const applyBytes = 64 << 10

// Applier appends the primary's frames to the logs and folds them, in the order of each shard. A
// group over several shards is applied when all its parts are there, under the locks of all these
// shards. An Applier belongs to one goroutine. After an error it is of no use; a new one continues
// where the logs end.
type Applier struct {
	// Needed, if not nil, reports whether the commits of a replica group wait for this store. Frames
	// may then use all reserves of the disk.
	Needed func() bool
	// Pause, if not nil, is called by Apply after about applyBytes of frames, with no lock held. One
	// reply can have enough SETRANGEs to copy every key that a view sees.
	Pause func()

	needed       bool // what Needed has said for the present parts
	e            *Engine
	shards       []shardQueue
	frames       uint64
	unpaused     int           // bytes applied since Pause
	full         []atomic.Bool // by shard
	spare        chan []byte   // buffers of parts that are applied
	ahead        keyspaces.Lookahead
	freezePoints []freezePoint // see FreezeAt
	atOnce       bool          // ApplyAtOnce holds the locks of all shards
}

// NewApplier returns an Applier that begins where the logs end. REQUIRES: the store is a replica;
// no other Applier is in use.
func (e *Engine) NewApplier() *Applier {
	// Three replies have buffers at a time: one is applied, one waits, and one is being read.
	n := len(e.shards)
	return &Applier{e: e, shards: make([]shardQueue, n), full: make([]atomic.Bool, n), spare: make(chan []byte, 3*n)}
}

// Frames returns how many frames have been applied.
func (a *Applier) Frames() uint64 { return a.frames }

// Full reports whether so much of a shard waits for parts of other shards that those parts should
// come first. There is always a shard that is not full: among the shards that wait, the one with
// the smallest transaction id waits for a shard that does not wait. Any goroutine may call Full.
func (a *Applier) Full(shard int) bool { return a.full[shard].Load() }

// Apply takes parts and applies all complete groups that can be applied. The rest waits for more
// parts. When Apply returns, what it has applied is in the log files. It returns an error if a part
// does not fit the log, or if the log fails.
func (a *Applier) Apply(parts []PrimaryFrames) error { return a.apply(parts, false) }

// ApplyAtOnce is Apply, but holds the locks of all shards throughout. So no reader sees the new
// frames of one shard without those of another.
func (a *Applier) ApplyAtOnce(parts []PrimaryFrames) error { return a.apply(parts, true) }

func (a *Applier) apply(parts []PrimaryFrames, atOnce bool) (err error) {
	a.needed = a.Needed != nil && a.e.disk.Counting() && a.Needed()
	defer func() { a.e.noteNeed(parts, err) }()
	for i := range parts {
		if err := a.enqueue(&parts[i], parts[i+1:]); err != nil {
			return err
		}
	}
	if err := a.steps(atOnce); err != nil {
		return err
	}

	// Reuse buffers, and say which shards have too much waiting.
	for i := range a.shards {
		in := &a.shards[i]
		a.release(in)
		a.full[i].Store((in.ready || a.atFork(i) || a.atFreezePoint(i)) && in.queued() > maxQueued)
	}

	e := a.e
	if err := e.flush(e.all()); err != nil {
		return err
	}
	e.txns.settle()
	e.hurryAll()
	return nil
}

// steps applies all that can be applied.
func (a *Applier) steps(atOnce bool) (err error) {
	if atOnce {
		a.e.lock(a.e.all())
		defer func() { a.e.finish(a.e.all(), a.e.now()) }()
	}
	a.atOnce = atOnce
	for more := true; more && err == nil; {
		more, err = a.step()
		a.pause()
	}
	return err
}

func (a *Applier) pause() {
	if a.Pause != nil && !a.atOnce && a.unpaused >= applyBytes {
		a.unpaused = 0
		a.Pause()
	}
}

// lockWide is Engine.lockWide, but locks nothing if ApplyAtOnce holds the locks.
func (a *Applier) lockWide(mask log.ShardSet) log.ShardSet {
	if a.atOnce {
		return 0
	}
	return a.e.lockWide(mask)
}

// step applies the groups that lie on one shard alone. Then it applies one group over several
// shards or a FLUSHALL, or begins a new generation, if all that belongs to it is there. It reports
// whether there may be more to apply.
func (a *Applier) step() (more bool, err error) {
	forks, flushes := 0, 0
	txn := uint64(0)

	// Apply what needs no other shard, and see what each shard comes to next.
	for i := range a.shards {
		if err := a.applySingle(i); err != nil {
			return false, err
		}
		in := &a.shards[i]
		switch {
		case in.ready && in.head.flushes():
			flushes++
		case in.ready && (txn == 0 || in.head.txn < txn):
			txn = in.head.txn
		case !in.ready && a.atFork(i):
			forks++
		}
	}

	if a.freeze() {
		return true, nil
	}
	if forks == len(a.shards) {
		locked := a.lockWide(a.e.all())
		defer a.e.unlock(locked)
		return true, a.generations()
	}

	switch {
	case txn != 0:
		return a.applyTransaction(txn)
	case flushes == len(a.shards):
		return a.flush()
	}
	return false, nil
}

// applySingle applies the groups at the head of a shard's queue that lie on that shard alone.
func (a *Applier) applySingle(i int) error {
	for {
		more, err := a.batch(i)
		if err != nil || !more {
			return err
		}
		a.pause()
	}
}

// batch is applySingle for as much as may be applied before the lock is released: see applyBytes.
// It reports whether there may be more.
func (a *Applier) batch(i int) (more bool, err error) {
	e, sh, in := a.e, a.e.shards[i], &a.shards[i]
	if err := a.decode(i); err != nil || !in.isSingle() {
		return false, err
	}

	if in.large() && !a.atOnce {
		defer a.prepare(log.OneShard(i))()
	}
	locked := a.lockWide(log.OneShard(i))
	now := e.now()
	defer func() { e.finish(locked, now) }()

	for size := 0; size < applyBytes; {
		g := &in.head
		if err := g.admit(a, sh); err != nil {
			return false, err
		}
		if err := a.appendGroup(sh, g, now); err != nil {
			return false, err
		}
		g.reclaim(sh, now)
		size += len(g.raw)
		in.ready = false
		if size >= threshold.LargeFrames || in.mayBeLarge() {
			break // a large group is decoded and prepared without the lock
		}
		if err := a.decode(i); err != nil || !in.isSingle() {
			return false, err
		}
	}
	return true, nil
}

// applyTransaction applies the group over several shards with the given id, if all its parts are
// there.
func (a *Applier) applyTransaction(txn uint64) (done bool, err error) {
	e := a.e
	var mask log.ShardSet
	for i := range a.shards {
		if in := &a.shards[i]; in.ready && in.head.txn == txn {
			mask |= in.head.mask
		}
	}

	// If a part is missing, it may still arrive, unless its shard has come to something else.
	for i := range mask.Each() {
		if in := &a.shards[i]; !in.ready || in.head.txn != txn {
			if in.ready || a.atFork(i) {
				return false, fmt.Errorf("engine: group %d has no part on shard %d", txn, i)
			}
			return false, nil
		}
	}

	if a.someLarge(mask) && !a.atOnce {
		defer a.prepare(mask)()
	}
	locked := a.lockWide(mask)
	now := e.now()
	defer func() { e.finish(locked, now) }()

	// Ask all logs for room before anything changes.
	for i := range mask.Each() {
		if err := a.shards[i].head.admit(a, e.shards[i]); err != nil {
			return false, err
		}
	}

	e.txns.begin(txn, mask)
	defer e.txns.finish(txn)
	for i := range mask.Each() {
		in := &a.shards[i]
		if err := a.appendGroup(e.shards[i], &in.head, now); err != nil {
			return false, err
		}
		in.ready = false
	}
	return true, nil
}

// appendGroup appends a group's part to the log of its shard, byte for byte, and folds it.
// REQUIRES: the lock of sh is held.
func (a *Applier) appendGroup(sh *shard, g *primaryGroup, now int64) error {
	for i := range g.n {
		sh.noteChange(&g.effects[i])
	}
	if _, err := sh.log().AppendRaw(g.start, g.raw); err != nil {
		return err
	}
	a.fold(sh, g, now)
	return nil
}

// fold folds a group's part that is in the log already. REQUIRES: the lock of sh is held.
func (a *Applier) fold(sh *shard, g *primaryGroup, now int64) {
	defer endIfPanicked()
	sh.dbs.SetClock(now)
	n := a.e.notesIfHeard(0)
	for i := range g.n {
		if i%keyspaces.KeysAhead == 0 && g.staged == nil {
			a.ahead.BeforeEffects(g.effects[i:g.n], &sh.dbs)
		}
		if n == nil {
			g.fold(sh, i)
			continue
		}
		// A Redis replica gets commands without their causes: an expired key comes as a DEL.
		ef := &g.effects[i]
		n.observe(sh, &command.Planned{Shard: sh.id, Effect: *ef, Cmd: rowOf(ef)}, log.ByClient, func() { g.fold(sh, i) })
		// A DEL may only make room for the effect after it. Then both are one command.
		if ef.Op != effect.Del {
			n.commandEnds()
		}
		if i+1 >= g.first {
			n.deliver(log.OneShard(sh.id))
		}
	}
	a.frames += uint64(g.n)
	a.unpaused += len(g.raw)
	a.e.measure(log.OneShard(sh.id))
}

// fold folds effect i of the group. REQUIRES: the lock of sh is held.
func (g *primaryGroup) fold(sh *shard, i int) {
	if g.staged != nil && g.staged.covers(i, &g.effects[i]) {
		return
	}
	if err := sh.fold(&g.effects[i]); err != nil {
		crash(fmt.Errorf("engine: frame %d of the group at %s, from the store that is followed, does not fold: %s: %w", i,
			g.start, g.effects[i].Op, err))
	}
}

// reclaim compacts a little for each eviction, as the primary does. A cache can replace all its
// keys between two rounds of the expirer. Groups without one are left to the expirer, because most
// keys that a mass deletion would move are about to go too. REQUIRES: the lock of sh is held.
func (g *primaryGroup) reclaim(sh *shard, now int64) {
	if !g.evicts {
		return
	}
	for i := range min(g.n, runFrames) {
		if ef := &g.effects[i]; ef.Op == effect.Del {
			sh.reclaim(sh.dbs.In(int(ef.DB)), evictReclaim, now)
		}
	}
}

// rowOf returns the row in the command table for the command that spells the effect.
func rowOf(ef *effect.Effect) *command.Command {
	row := command.Lookup([]byte(ef.Op.String()))
	if row != nil && len(row.Sub) > 0 && len(ef.Args) > 0 {
		return row.Subcommand(ef.Args[0])
	}
	return row
}

// generations begins the next generation on all shards, which have all come to it. REQUIRES: all
// shard locks are held.
func (a *Applier) generations() error {
	e := a.e
	lineage := make([]log.Lineage, len(a.shards))
	for i := range a.shards {
		lineage[i] = a.shards[i].queue[0].Generation
		if err := forksAt(i, &lineage[i], e.shards[i].log().Tail()); err != nil {
			return err
		}
	}
	if err := e.flush(e.all()); err != nil {
		return err
	}
	e.txns.settle()
	return e.beginGeneration(func(d *log.Dir, _ func()) error { return d.FollowGenerations(lineage, nil) })
}

// forksAt returns an error unless generation g begins where the log of its shard ends.
func forksAt(shard int, g *log.Lineage, end log.Cursor) error {
	if at := (log.Cursor{Generation: g.Parent, Offset: g.ParentOffset}); at != end {
		return fmt.Errorf("engine: shard %d: generation %d forks off at %s, the log ends at %s", shard, g.Generation, at, end)
	}
	return nil
}

// noteNeed records whether a node has found no room for parts. err is the result of applying them.
func (e *Engine) noteNeed(parts []PrimaryFrames, err error) {
	if !e.InGroup() || len(parts) == 0 {
		return
	}
	var need int64
	if errors.Is(err, log.ErrDiskFull) {
		for i := range parts {
			need += int64(len(parts[i].Raw))
		}
	}
	e.disk.SetNeed(need)
}
