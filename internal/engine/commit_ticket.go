package engine

import (
	"errors"

	"github.com/kevydb/kevy/log"
)

// MaxShards bounds the shard count of a directory: a SCAN cursor keeps the shard in 5 bits above
// the 48 of the hash position, to stay below 2^53.
const MaxShards = 32

// Ticket collects what must be safe before replies may leave: those built since its last Reset. The
// zero value is an empty ticket. A Ticket belongs to one connection or loop.
type Ticket struct {
	mask  log.ShardSet // shards that have an entry in marks
	txn   uint64       // newest transaction that the replies depend on
	count Count

	rounds roundSpan // in a replica group: what must be committed

	// Client is the id of the client that sends the commands, for listeners. 0 means no client.
	// Reset keeps it.
	Client uint64
	// Author is named in the frames that the commands log. Reset keeps it.
	Author log.Author
	// As, if set, is the command that these frames name, with step 0. Without it only groups of the
	// cause client name commands. It counts only while Engine.RecordsCommands. Reset keeps it.
	As log.Command
	// Sharers is set in the ticket of a turn if there are several event loops: the number of its
	// clients. Under always, their fsync then waits a moment for the other loops. Reset keeps it.
	Sharers int

	marks [MaxShards]mark // the last field: with few shards all that is used lies in two cache lines
}

// Count grows with every command that adds something to a Ticket. The difference of two counts
// shows what the commands between them have added.
type Count struct {
	Marks  int32 // positions that must be safe, those of reads too
	Writes int32 // commands that have logged something
}

// mark is a position in a shard's log: every frame before off must be safe.
type mark struct{ gen, off uint64 }

// Reset empties t.
func (t *Ticket) Reset() { t.mask, t.txn, t.count, t.rounds = 0, 0, Count{}, roundSpan{} }

// Empty reports whether t depends on nothing.
func (t *Ticket) Empty() bool { return t.mask == 0 && t.rounds.last == 0 }

// Writes returns how many commands have logged something since Reset.
func (t *Ticket) Writes() int { return int(t.count.Writes) }

// Count returns what has been added to t since Reset.
func (t *Ticket) Count() Count { return t.count }

// Merge adds everything that o waits for to t.
func (t *Ticket) Merge(o *Ticket) {
	for m := o.mask; m != 0; m = m.Rest() {
		i := m.First()
		t.mark(i, o.marks[i])
	}
	t.txn = max(t.txn, o.txn)
	t.rounds.add(o.rounds)
	t.count.Writes += o.count.Writes
}

func (t *Ticket) mark(shard int, m mark) {
	have := t.marks[shard]
	// A later generation covers all of an earlier one: that one was safe before the later one began.
	if !t.mask.Has(shard) || have.gen < m.gen || have.gen == m.gen && have.off < m.off {
		t.marks[shard] = m
	}
	t.mask.Add(shard)
	t.count.Marks++
}

// note adds everything that has been appended to the shard's log to t. REQUIRES: sh.mu held.
func (t *Ticket) note(sh *shard) {
	t.mark(sh.id, mark{gen: sh.log().Generation(), off: sh.log().Appended()})
	t.txn = max(t.txn, sh.lastTxn)
	if c := sh.changes; c != nil {
		c.rounds.note(t, c.any)
	}
}

// Settle makes everything that t depends on safe, unless that takes a long wait. Under everysec and
// no, it flushes the logs and returns true. Under always, it returns true if everything is durable,
// perhaps after a short wait (see syncQuickly). Otherwise it starts the group commit and returns
// false, and OnSafe reports the end. While the disk has little space left, and after SlowWriters,
// Settle also slows writers down.
//
// In a replica group, Settle returns false until the rounds of t are committed.
//
// An error means that writes of t must not be acknowledged. They did not reach the log, unless the
// error matches ErrUncommitted.
//
// Safe for concurrent use, each call with its own ticket.
func (e *Engine) Settle(t *Ticket) (done bool, err error) { return e.settle(t, flushNow) }

// TrySettle is Settle for an event loop. While the disk is slow, it returns false under every
// policy. OnSafe then writes the frames. REQUIRES: the goroutine is not locked to its thread.
func (e *Engine) TrySettle(t *Ticket) (done bool, err error) {
	if e.DiskIsSlow() {
		return e.settle(t, flushLater)
	}
	return e.settle(t, e.flushOnLoop)
}

// flusher writes the frames of a log to its file, or returns false.
type flusher func(*log.Log) (done bool, err error)

func flushNow(l *log.Log) (bool, error) { return true, l.Flush() }
func flushLater(*log.Log) (bool, error) { return false, nil }

func (e *Engine) settle(t *Ticket, flush flusher) (done bool, err error) {
	if t.Empty() {
		return true, nil
	}
	if t.count.Writes > 0 {
		e.disk.Throttle()
		if sets := e.keeper.Memory; sets != nil {
			sets.Throttle(e.Dir(), t.mask)
		}
	}
	e.brake.apply(t.count.Writes)
	if e.rounds.on {
		return e.settleRounds(t, flush)
	}
	if e.safe.waits() {
		done, err = e.settleDurable(t)
	} else {
		done, err = e.settleWritten(t, flush)
	}
	if err != nil {
		return false, e.awaitRepair(err)
	}
	return done, nil
}

// awaitRepair returns err, the reason why a write failed. If the failure lasts, awaitRepair first
// waits until the keyspaces no longer show the write.
func (e *Engine) awaitRepair(err error) error {
	if !Lost(err) {
		return err
	}
	e.markBroken(err)
	<-e.repaired
	return err
}

// settleWritten writes what t depends on to the log files.
func (e *Engine) settleWritten(t *Ticket, flush flusher) (done bool, err error) {
	if done, err = e.flushBy(flush, t.mask|e.txns.dependencies(t)); done {
		e.txns.settle()
	}
	return done, err
}

// Flush writes what has been appended to the log of one shard, so that readers see it as far as the
// policy allows. It takes no shard lock.
func (e *Engine) Flush(shard int) error {
	_, err := e.show(flushNow, shard)
	return err
}

// TryFlush is Flush for an event loop. It returns false if it would have to wait for the disk, or
// if the log has failed. REQUIRES: the goroutine is not locked to its thread.
func (e *Engine) TryFlush(shard int) (done bool) {
	done, _ = e.show(e.flushOnLoop, shard)
	return done
}

func (e *Engine) show(flush flusher, shard int) (done bool, err error) {
	// Readers see nothing of a transaction before all its shards are written.
	mask := log.OneShard(shard)
	if e.txns.last.Load() != e.txns.settled.Load() {
		mask = e.all()
	}
	if done, err = e.flushBy(flush, mask); done {
		e.txns.settle()
	}
	return done, err
}

// flush writes the logs of the shards in mask. It returns the first error, but ignores a log that
// was closed because another one replaces it.
func (e *Engine) flush(mask log.ShardSet) error {
	_, err := e.flushBy(flushNow, mask)
	return err
}

func (e *Engine) flushBy(flush flusher, mask log.ShardSet) (bool, error) {
	for m := mask; m != 0; m = m.Rest() {
		l := e.shards[m.First()].log()
		if done, err := flush(l); !done || (err != nil && !(errors.Is(err, log.ErrClosed) && e.replaced(m.First(), l))) {
			return false, err
		}
	}
	return true, nil
}

// settleDurable reports whether everything that t depends on is durable. If not, it starts the
// syncs.
func (e *Engine) settleDurable(t *Ticket) (bool, error) {
	mask := t.mask | e.txns.dependencies(t)
	late, quick, err := e.notDurable(t, mask)
	if err == nil && late != 0 && t.Sharers > 0 {
		return false, nil // OnSafe starts the syncs
	}
	if err == nil && late != 0 && quick {
		e.syncQuickly(late)
		late, _, err = e.notDurable(t, mask)
	}
	if err != nil {
		return false, err
	}

	for m := late; m != 0; m = m.Rest() {
		i := m.First()
		e.shards[i].log().SyncThrough(t.marks[i].off)
	}
	e.txns.settle()
	return late == 0, nil
}

// notDurable returns the shards of mask whose logs are not yet durable as far as t needs, and
// whether syncs of these logs are short. It returns an error if a log has failed.
func (e *Engine) notDurable(t *Ticket, mask log.ShardSet) (late log.ShardSet, quick bool, err error) {
	quick = true
	for m := mask; m != 0; m = m.Rest() {
		i := m.First()
		l := e.shards[i].log()
		if err := e.logErr(i, l); err != nil {
			return 0, false, err
		}
		if !e.safe.reached(l, t.marks[i]) {
			late.Add(i)
			quick = quick && l.SyncTime() < quickSync
		}
	}
	return late, quick, nil
}
