package engine

import (
	"slices"
	"sync"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// Queued is a command of a transaction. Args are owned by the queue.
type Queued struct {
	Cmd  *command.Command
	Args [][]byte
}

// Exec runs queue as one group. All locks are held throughout, all commands have the same clock,
// and their effects become durable together or not at all. local runs the commands without a
// planner and appends their replies.
//
// Exec appends the whole EXEC reply to c.W. If w is dirty, the reply is a null array and Exec
// returns false. If a slot is not served or the log refuses the group, the reply is an error.
// Otherwise it is an array.
//
// On an event loop, Exec does nothing if the commands have much work: see command.Ctx.TakeTooLong.
func (e *Engine) Exec(c *command.Ctx, queue []Queued, w *Watch, t *Ticket, local func(*command.Ctx)) bool {
	var mask log.ShardSet
	_, locked := e.lockFor(c, true, func() log.ShardSet {
		mask = e.execMask(c, queue)
		if w == nil {
			return mask
		}
		return mask | w.mask()
	})

	e.setNow(c)
	defer e.finish(locked, c.Now)
	if e.replyUnserved(c, unservedIn(e.markers.limit.Load(), queue), t) {
		return true
	}
	if w != nil && w.dirtyAt(c.Now) {
		c.W.NullArray()
		e.noteRead(w.mask(), t) // the reply shows that a watched key has changed
		return false
	}

	if c.OnLoop && c.Refuses(e.workOf(c, queue, mask)) {
		return false
	}

	start := len(c.W.Buf)
	c.W.Array(len(queue))
	err := e.inGroup(c, t, func(g *group) error {
		for i := range queue {
			c.Cmd, c.Args = queue[i].Cmd, queue[i].Args
			if c.Permit != nil {
				if bad := c.Permit(c.Cmd, c.Args); bad != "" {
					c.W.Error(bad)
					continue
				}
			}
			if err := g.run(c, func(c *command.Ctx) error { local(c); return nil }); err != nil {
				return err
			}
			if err := c.Abort; err != nil {
				c.Abort = nil
				return replyError{err}
			}
			if c.After != nil {
				c.After(queue[i].Cmd, queue[i].Args)
			}
		}
		return nil
	})
	if err != nil {
		e.refuse(c, start, err)
		return true
	}
	e.noteRead(mask, t)
	return true
}

// workOf estimates the work of a transaction from the keys as they are before it. REQUIRES: the
// locks of mask, the shards of all commands, are held.
func (e *Engine) workOf(c *command.Ctx, queue []Queued, mask log.ShardSet) (work int64) {
	for _, q := range queue {
		if q.Cmd.Work == nil {
			continue
		}
		c.Reset()
		c.Cmd, c.Args = q.Cmd, q.Args
		if c.DB != 0 {
			e.bind(c, mask)
		}
		if work += q.Cmd.Work(c); work > threshold.LoopWork {
			break
		}
	}
	return work
}

// inGroup runs fn with a new group, whose clock is c.Now, and commits the group. If fn or the
// commit returns an error or fn panics, the group is undone. REQUIRES: the locks of all shards that
// fn may touch are held.
func (e *Engine) inGroup(c *command.Ctx, t *Ticket, fn func(g *group) error) error {
	g := takeGroup()
	c.Micros = 0
	g.e, g.now, g.cause, g.ticket, g.notes, g.before = e, c.Now, log.ByClient, t, e.newNotes(t.Client), c.Before
	c.Pending, c.Nested = g.hooks.pending, g.hooks.nested
	defer func() { c.Pending, c.Nested, c.Flushed = nil, nil, false }()
	return g.complete(fn)
}

// complete is inGroup for a group that is set up. The group must not be used afterwards.
func (g *group) complete(fn func(g *group) error) error {
	done := false
	defer func() {
		if !done {
			g.rollback()
		}
	}()

	if err := fn(g); err != nil {
		return err
	}
	if err := g.commit(); err != nil {
		return err
	}
	done = true
	g.leave()
	return nil
}

func (e *Engine) execMask(c *command.Ctx, queue []Queued) (mask log.ShardSet) {
	for i := range queue {
		c.Cmd, c.Args = queue[i].Cmd, queue[i].Args
		mask |= e.maskOf(c)
	}
	return mask
}

// group collects the effects of several commands, which become one group of frames. Each command's
// effects are folded at once, so that the next command sees them. commit appends the frames before
// any lock is released. rollback restores the keys as they were.
type group struct {
	groupState

	// The memory of these serves the next group too.
	planned []command.Planned // own copies of the arguments
	undo    undo
	hooks   groupHooks
}

// groupState is the part of a group that is cleared for the next group.
type groupState struct {
	e           *Engine
	now         int64
	cause       log.FrameCause
	fromPrimary bool // the commands come from a Redis primary; see Replay
	ticket      *Ticket
	read        log.ShardSet // the shards that its commands may have seen
	script      bool         // a script calls the commands
	step        uint32       // of the newest command that has written
	notes       *notes       // for listeners, nil if there are none
	before      func(*command.Command, [][]byte, bool)
	head        []command.Planned // after a FLUSHALL: all effects up to and with it; planned has those after it
}

// groupHooks are the methods of a group that its Ctx calls. They are made once for each group.
type groupHooks struct {
	pending func(shard int) uint64
	nested  func(c *command.Ctx, local func(*command.Ctx) error) error
}

// groups keeps ended groups for reuse: a group takes as much memory as the rest of most scripts.
var groups sync.Pool

// takeGroup returns an empty group.
func takeGroup() *group {
	if g, ok := groups.Get().(*group); ok {
		return g
	}
	g := &group{}
	g.hooks = groupHooks{g.pending, g.nested}
	return g
}

// leave empties a committed group and returns it to the pool.
func (g *group) leave() {
	g.groupState, g.planned = groupState{}, g.planned[:0]
	groups.Put(g)
}

// pending counts the frames planned for a shard so far, up to a FLUSHALL. What follows a FLUSHALL
// goes to a generation that has not begun yet.
func (g *group) pending(shard int) (n uint64) {
	planned := g.planned
	if g.head != nil {
		planned = g.head
	}
	for i := range planned {
		if planned[i].Shard == shard || planned[i].Shard == command.AllShards {
			n++
		}
	}
	return n
}

// run executes one command inside the group.
func (g *group) run(c *command.Ctx, local func(*command.Ctx) error) error {
	c.Reset()
	c.Now, c.MaxBulk = g.now, g.e.maxBulk.Load()
	c.CanBlock, c.Waited = false, false
	if g.before != nil {
		g.before(c.Cmd, c.Args, g.script)
	}
	mask := g.e.maskOf(c)
	g.read |= mask
	if c.Cmd.Plan == nil {
		return local(c)
	}
	if m := g.e.markers.limit.Load(); m != nil && g.turnsAway(m, c) {
		return nil
	}
	if g.e.Copying() && hiddenByCopy(c) {
		return nil
	}

	if c.DB != 0 {
		g.e.bind(c, mask)
	}
	if due(c, mask) {
		g.expire(c)
	}
	if g.e.rounds.on && due(c, mask) {
		g.e.showDue(c, mask)
	}
	g.e.noteMisses(c)
	start := len(c.W.Buf)
	c.Cmd.Plan(c)
	g.notes.missed(c)

	planned := c.Planned()
	if len(planned) > 0 && g.refused() {
		g.e.refuse(c, start, ErrReplica)
		return nil
	}
	if tooLarge(planned) {
		g.e.refuse(c, start, errTooLarge)
		return nil
	}

	// A read plans no effects, but the keys past their deadline that it met are deleted.
	if len(planned) == 0 {
		if g.e.mayExpire(c) {
			for _, key := range c.ExpiredSeen() {
				g.expireKey(c.DB, key)
			}
		}
		return nil
	}

	g.step = g.step%log.MaxStep + 1
	if planned[len(planned)-1].Effect.Op == effect.FlushAll {
		c.Flushed = true
		return g.flushAll(planned)
	}
	if err := g.e.Err(); err != nil {
		return err
	}
	if err := g.memory(planned); err != nil {
		return err
	}
	if len(planned) > threshold.ManyEffects {
		g.foldMany(c.TakePlanned())
	} else {
		for i := range planned {
			g.fold(&planned[i])
		}
	}
	g.notes.commandEnds()
	return nil
}

// refused reports whether the group's writes are refused because this store is a replica.
func (g *group) refused() bool {
	return g.e.isReplica.Load() && !g.fromPrimary && g.cause != log.ByCopy
}

// expire folds a DEL for each of the command's keys that is due.
func (g *group) expire(c *command.Ctx) {
	if !g.e.mayExpire(c) {
		return
	}
	for _, i := range c.KeyPositions() {
		g.expireKey(c.DB, c.Args[i])
	}
	g.notes.commandEnds() // the events of the command follow from its own effects alone
}

// expireKey folds the removal of key, or of fields of a hash, if they are due.
func (g *group) expireKey(db int, key []byte) {
	s := g.e.shardOf(key)
	entry, ok := g.e.shards[s].dbs.In(db).Lookup(key)
	if !ok {
		return
	}
	if ms, has := entry.Deadline(); has && ms <= g.now {
		del := effect.Effect{Op: effect.Del, DB: uint16(db), Args: [][]byte{key}}
		g.fold(&command.Planned{Shard: s, Effect: del, Expired: true})
		g.e.shards[s].expired++
	} else if due, ok := dueFields(g.e.shards[s], db, entry, g.now); ok {
		g.fold(&due)
	}
}

// fold is tryFold for planned effects. If one does not fold, its planner has a bug and the process
// ends.
func (g *group) fold(p *command.Planned) {
	if err := g.tryFold(p); err != nil {
		crash(err)
	}
}

// foldMany is fold for the effects of a large command, such as RENAME of a million fields. The
// group takes their arrays over. REQUIRES: no effect is for all shards; a command with such an
// effect has no other.
func (g *group) foldMany(planned []command.Planned) {
	defer endIfPanicked()
	g.planned = slices.Grow(g.planned, len(planned))
	for i := range planned {
		p := &planned[i]
		detach(&p.Effect)
		if err := g.foldCopy(p, p.Effect); err != nil {
			crash(err)
		}
	}
}

// tryFold copies an effect into the group, saves the present values of its keys and folds the
// effect.
func (g *group) tryFold(p *command.Planned) error {
	defer endIfPanicked()
	if p.Shard == command.AllShards { // FLUSHDB or SWAPDB
		g.undo.keepAll(g.e)
		g.planned = append(g.planned, g.foldOnAll(p))
		return nil
	}
	g.undo.copies.makeRoom(&p.Effect)
	return g.foldCopy(p, g.undo.copies.effect(&p.Effect))
}

// foldCopy is tryFold for an effect on one shard. ef is the group's own copy of p.Effect.
func (g *group) foldCopy(p *command.Planned, ef effect.Effect) error {
	sh := g.e.shards[p.Shard]
	g.planned = append(g.planned, command.Planned{
		Shard: p.Shard, Effect: ef, Expired: p.Expired, Script: g.script,
		Cmd: p.Cmd, Step: g.step, Event: p.Event, Whole: p.Whole, Undo: p.Undo, Condition: p.Condition,
	})
	own := &g.planned[len(g.planned)-1]
	if own.Effect.Op == effect.Function {
		g.keepLibraries(sh, &own.Effect)
	}
	own.Effect.EachKey(func(key []byte) { g.undo.keep(sh, own.Effect.DB, key) })

	// With old values, HSETEX comes here with its note. By now its HSET has dropped the former TTL.
	if harm.Removes(own.Effect.Op) && own.Undo == nil {
		g.e.noteHarm(own, g.now, g.cause, len(g.planned) == 1)
	}
	if r := g.e.recorder(g.cause); r != nil {
		own.Old = sh.oldOf(r, sh.dbs.In(int(own.Effect.DB)), &own.Effect, true)
	}
	if err := g.foldOn(sh, own); err != nil {
		g.planned = g.planned[:len(g.planned)-1]
		return err
	}
	sh.setMarks(p.Marks, &own.Effect)
	return nil
}

// foldOn folds an effect of the group on a shard.
func (g *group) foldOn(sh *shard, p *command.Planned) (err error) {
	sh.dbs.SetClock(g.now)
	fold := func() { err = sh.fold(&p.Effect) }
	if g.notes == nil {
		fold()
	} else {
		g.notes.observe(sh, p, g.cause, fold)
	}
	return err
}

// foldOnAll folds an effect that every shard logs, and returns a copy of it.
func (g *group) foldOnAll(p *command.Planned) command.Planned {
	own := *p
	own.Effect, own.Script, own.Step = copyEffect(&p.Effect), g.script, g.step
	for _, sh := range g.e.shards {
		if err := g.foldOn(sh, &own); err != nil {
			crash(err)
		}
	}
	return own
}

// commit appends the group's frames to the logs.
func (g *group) commit() error {
	if g.head != nil {
		return g.commitFlushed()
	}
	if len(g.planned) == 0 {
		g.notes.deliver(0)
		return nil
	}
	if g.refused() {
		return ErrReplica
	}

	e := g.e
	mask, size := e.extent(g.planned)
	by := e.originOf(g.now, g.cause, g.ticket)
	if err := e.admit(admissionOf(g.planned, mask, size+len(g.planned)*by.size()), nil); err != nil {
		if !slices.ContainsFunc(g.planned, func(p command.Planned) bool { return !p.Expired }) {
			// Only reads planned something here: they met keys past their deadline. The keys stay
			// hidden.
			g.rollback()
			return nil
		}
		return err
	}

	e.appendGroup(g.planned, mask, by, false, nil)
	g.planned = emptied(g.planned)
	// The group is in the log: nothing that happens from here on may undo it.
	g.undo.forget()
	g.notes.deliver(mask)
	e.noteWrite(mask, g.ticket)
	return nil
}

// fewEffects is the number of effects up to which a group keeps their memory for reuse.
const fewEffects = 64

// emptied returns p without its elements. If there were many, it returns nil to free the memory.
func emptied[T any](p []T) []T {
	if len(p) > fewEffects {
		return nil
	}
	clear(p)
	return p[:0]
}

// flushAll folds a FLUSHALL. What the group has planned up to it goes to the current generation,
// and what follows goes to the next one.
func (g *group) flushAll(planned []command.Planned) error {
	if err := g.e.Err(); err != nil {
		return err
	}
	if planned[len(planned)-1].Effect.IsLater() {
		if err := g.e.Dir().AllowDatabases(); err != nil {
			return err
		}
	}
	g.undo.keepAll(g.e)
	for i := range planned[:len(planned)-1] {
		g.fold(&planned[i])
	}

	flush := g.foldOnAll(&planned[len(planned)-1])
	if n := len(g.head); n > 0 {
		// This FLUSHALL takes the place of an earlier one. Of the effects between the two only
		// those on libraries last.
		g.planned = slices.DeleteFunc(g.planned, func(p command.Planned) bool { return p.Effect.Op != effect.Function })
		g.planned = append(g.head[:n-1], g.planned...)
	}

	g.head, g.planned = append(g.planned, flush), nil
	g.notes.commandEnds()
	return nil
}

// commitFlushed appends the frames of a group with a FLUSHALL in it.
func (g *group) commitFlushed() error {
	e := g.e
	if err := e.appendFlush(g.head, g.planned, e.originOf(g.now, g.cause, g.ticket), false, nil); err != nil {
		return err
	}
	g.head, g.planned = nil, emptied(g.planned)
	g.undo.forget()
	g.notes.deliver(e.all())
	e.noteWrite(e.all(), g.ticket)
	return nil
}

// rollback restores the keys as they were before the group.
func (g *group) rollback() {
	g.undo.restore(g.e)
	g.head, g.planned = nil, nil
	g.notes.abandon()
}

// copyEffect returns a copy of e that shares no memory with it.
func copyEffect(e *effect.Effect) effect.Effect {
	return effect.Effect{Op: e.Op, DB: e.DB, Args: longcopy.CloneArgs(e.Args)}
}
