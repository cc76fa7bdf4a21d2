package engine

import (
	"errors"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Run executes the command c.Cmd with c.Args and appends the reply to c.W. It locks the shards of
// the command's keys, deletes the keys that are due, plans the command, logs the effects and folds
// them. It adds to t what must be safe before the reply may leave. An error becomes the reply.
//
// Safe for concurrent use, each goroutine with its own Ctx and Ticket.
func (e *Engine) Run(c *command.Ctx, t *Ticket) {
	mask, locked := e.begin(c)
	defer e.finish(locked, c.Now)
	e.plan(c, mask, t)
}

// begin prepares c for its command and locks shards. It returns the shards that the command
// touches, and all that it has locked. finish releases these.
func (e *Engine) begin(c *command.Ctx) (mask, locked log.ShardSet) {
	c.Reset()
	c.MaxBulk = e.maxBulk.Load()
	c.CanBlock, c.Waited = false, false
	if c.Locked != 0 {
		mask, locked = e.maskOf(c), takeLocked(c)
	} else if one := e.lockOne(c); one != 0 {
		mask, locked = one, one
	} else {
		wide := c.Cmd.Flags&command.Write != 0
		mask, locked = e.lockFor(c, wide, func() log.ShardSet { return e.maskOf(c) })
	}
	e.setNow(c)
	return mask, locked
}

// plan plans a command, logs its effects and folds them. REQUIRES: the locks of mask, the shards
// that the command touches, are held.
func (e *Engine) plan(c *command.Ctx, mask log.ShardSet, t *Ticket) {
	if m := e.markers.limit.Load(); m != nil && e.turnsAway(m, c, t) {
		return
	}
	if e.Copying() && hiddenByCopy(c) {
		return
	}
	if c.DB != 0 {
		e.bind(c, mask)
	}
	if due(c, mask) {
		if err := e.expireKeys(c, t); err != nil {
			e.refuse(c, len(c.W.Buf), err)
			return
		}
		if e.rounds.on {
			e.showDue(c, mask)
		}
	}

	start := len(c.W.Buf)
	e.noteMisses(c)
	c.Cmd.Plan(c)
	e.missed(c, t)

	if len(c.Planned()) == 0 {
		e.dropPast(c, t)
		if e.rounds.on {
			e.noteKeys(c, mask, t)
		} else if !t.Empty() || !e.sawOnlySafeKeys(c, mask) { // after a write, a pipeline waits anyway
			e.noteRead(mask, t)
		}
		return
	}
	if err := e.commit(c.Planned(), c.Now, log.ByClient, t); err != nil {
		e.refuse(c, start, err)
	}
}

// maskOf returns the shards that c's command may touch.
func (e *Engine) maskOf(c *command.Ctx) log.ShardSet {
	n := len(e.shards)
	switch {
	case c.Cmd.Scope == command.ScopeNone:
		return 0
	case c.Cmd.Scope == command.ScopeAll:
		return e.all()
	case n == 1:
		return 1
	}

	// Most commands have one key. They need no list of positions.
	if at := c.OnlyKey(); at != 0 {
		return log.OneShard(c.Route(at))
	}
	return e.keyMask(c, c.KeyPositions())
}

func (e *Engine) keyMask(c *command.Ctx, positions []int) (mask log.ShardSet) {
	for _, i := range positions {
		mask.Add(c.ShardOf(c.Args[i]))
	}
	return mask
}

// expireKeys logs and folds a DEL for each key of the command that is past its deadline. If the log
// refuses that, a write gets the error, but for a read the key just stays hidden. REQUIRES: the
// locks of the keys' shards are held.
func (e *Engine) expireKeys(c *command.Ctx, t *Ticket) error {
	if !e.mayExpire(c) {
		return nil
	}
	for _, i := range c.KeyPositions() {
		if err := e.expireKey(c.DB, c.Args[i], c.Now, t); err != nil && c.Cmd.Flags&command.Write != 0 {
			return err
		}
	}
	return nil
}

// due reports whether a key or field of the client's database is due on one of the shards of mask.
// REQUIRES: the locks of mask are held.
func due(c *command.Ctx, mask log.ShardSet) bool {
	for m := mask; m != 0; m = m.Rest() {
		if ms, ok := c.Shards[m.First()].NextDeadline(); ok && ms <= c.Now {
			return true
		}
	}
	return false
}

// dropPast deletes the keys past their deadline that a read has met. REQUIRES: the locks of their
// shards are held.
func (e *Engine) dropPast(c *command.Ctx, t *Ticket) {
	if len(c.ExpiredSeen()) == 0 || !e.mayExpire(c) {
		return
	}
	for _, key := range c.ExpiredSeen() {
		if e.expireKey(c.DB, key, c.Now, t) != nil {
			return // the log refuses: the keys stay hidden
		}
	}
}

// mayExpire reports whether a command may delete the keys that are due.
func (e *Engine) mayExpire(c *command.Ctx) bool {
	if e.isReplica.Load() {
		return false // the primary deletes them
	}
	return !c.KeepExpired && (c.Cmd.Flags&command.Write != 0 || !e.expiryPaused.Load())
}

// expireKey removes a key of a database if it is due, or the fields of a hash that are due.
// REQUIRES: the key's shard lock is held.
func (e *Engine) expireKey(db int, key []byte, now int64, t *Ticket) error {
	i := e.shardOf(key)
	sh := e.shards[i]
	entry, ok := sh.dbs.In(db).Lookup(key)
	if !ok {
		return nil
	}
	if ms, has := entry.Deadline(); !has || ms > now {
		return e.expireFieldsOf(sh, db, entry, now, t)
	}

	planned := [1]command.Planned{{
		Shard:  i,
		Effect: effect.Effect{Op: effect.Del, DB: uint16(db), Args: [][]byte{key}},
	}}
	if err := e.commit(planned[:], now, log.ByExpiry, t); err != nil {
		return err
	}
	sh.expired++
	return nil
}

// refuse replaces the reply from start on by the error of a commit, and drops what was planned.
func (e *Engine) refuse(c *command.Ctx, start int, err error) {
	c.W.Buf = c.W.Buf[:start]
	c.DropPlanned()
	c.W.Error(Misconf(err))
}

// Misconf returns the error reply for a write that was refused because of err.
func Misconf(err error) string {
	if errors.Is(err, state.ErrNoMemory) {
		return noMemory(err)
	}
	if errors.Is(err, ErrReplica) {
		return ReadOnly
	}
	if _, refused := errors.AsType[replyError](err); refused || errors.Is(err, errTooLarge) ||
		errors.Is(err, errMaxMemory) || errors.Is(err, ErrSlotGone) {
		return err.Error()
	}
	if errors.Is(err, errOvertaken) || errors.Is(err, ErrUncommitted) {
		return "ERR " + err.Error()
	}
	if _, ok := errors.AsType[*log.WaitError](err); ok {
		return "MISCONF The log can't be written for now: writes are refused until this has passed. " + err.Error()
	}
	if errors.Is(err, log.ErrDiskFull) {
		return "MISCONF The log's disk is full: writes are refused until there is space again. " + err.Error()
	}
	if errors.Is(err, ErrInconsistent) {
		return "MISCONF Writes and copies are refused: " + err.Error()
	}
	return "MISCONF Errors writing to the log: writes are refused, reads still work. Check the disk and restart kevy. " +
		"Cause: " + err.Error()
}
