package engine

import (
	"cmp"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/lockorder"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/log"
)

// ErrUncommitted ends a wait for a commit without success. The writes may still become part of the
// replica group's history, so nobody may be told that they have failed.
var ErrUncommitted = upkeep.ErrUncommitted

// defaultPatience is how long a wait for a commit lasts until SetCommitPatience is called.
const defaultPatience = 6 * time.Second

// rounds is the commit point of a store in a replica group. The frames of all shards are divided
// into numbered rounds. Whoever replicates the store ends rounds and reports their commit. The
// numbers belong to this process, and only grow.
type rounds struct {
	on        bool
	open      atomic.Uint64 // takes the frames that are appended now; changes under all shard locks
	changed   atomic.Uint64 // newest round that has a change
	committed atomic.Uint64 // stored under mu
	lost      atomic.Uint64 // see abandonRounds; stored under mu
	ask       atomic.Pointer[func()]

	mu       lockorder.Mutex[lockorder.Rounds]
	kept     roundSpan     // the rounds that were committed between the last two losses
	waiting  []roundWaiter // ascending by round
	ends     roundEnds
	patience time.Duration
	timer    *time.Timer // runs while somebody waits; may be nil
}

type roundWaiter struct {
	round uint64
	since time.Time // zero if the wait has no time limit
	done  func(error)
}

// roundSpan is the oldest and the newest round that a ticket depends on, or zero.
type roundSpan struct{ first, last uint64 }

func (s *roundSpan) add(o roundSpan) {
	if s.first == 0 || o.first != 0 && o.first < s.first {
		s.first = o.first
	}
	s.last = max(s.last, o.last)
}

// startRounds begins the first round. It has everything that was loaded, because a node does not
// know at its start how much of its log is committed.
func (e *Engine) startRounds() {
	r := &e.rounds
	r.on, r.patience = true, defaultPatience
	r.open.Store(1)
	for _, sh := range e.shards {
		sh.changes = &shardChanges{rounds: r}
	}
	e.changeAll(e.all())
}

// InGroup reports whether the store is a node of a replica group.
func (e *Engine) InGroup() bool { return e.rounds.on }

// OnRoundWanted sets the function that is called when somebody waits for the open round to end. The
// function must not block. It is nil on a replica, whose rounds end when those of its primary do.
func (e *Engine) OnRoundWanted(ask func()) {
	if ask == nil {
		e.rounds.ask.Store(nil)
		return
	}
	e.rounds.ask.Store(&ask)
}

// SetCommitPatience sets how long a wait for a commit lasts before it fails with ErrUncommitted.
func (e *Engine) SetCommitPatience(d time.Duration) {
	r := &e.rounds
	r.mu.Lock()
	r.patience = d
	r.mu.Unlock()
	r.expire()
}

// OpenRound returns the number of the round that the next EndRound ends.
func (e *Engine) OpenRound() uint64 { return e.rounds.open.Load() }

// EndRound ends the open round, and writes its frames to the log files. It returns the round's
// number and the tails of all shards at its end, which are a consistent point.
func (e *Engine) EndRound() (round uint64, ends []log.Cursor, err error) {
	func() {
		e.lock(e.all())
		defer e.unlock(e.all())
		round, ends = e.rounds.open.Add(1)-1, e.LogTails()
		e.noteRoundEnd(round, ends)
	}()
	return round, ends, cmp.Or(e.flush(e.all()), e.brokenErr())
}

// SecureRound returns when the frames of all ended rounds are as safe on this node as appendfsync
// promises. Readers of the log then see them.
func (e *Engine) SecureRound(ends []log.Cursor) error {
	if e.safe.waits() {
		var t Ticket
		for i, end := range ends {
			t.mark(i, mark{end.Generation, end.Offset})
		}
		done := make(chan error, 1)
		e.onDurable(&t, func(err error) { done <- err })
		if err := <-done; err != nil {
			return err
		}
	}
	e.txns.settle()
	return nil
}

// Commit reports that all members have a round and the rounds before it. It releases the replies
// that wait for these rounds. REQUIRES: one call at a time.
func (e *Engine) Commit(round uint64) {
	r := &e.rounds
	r.mu.Lock()
	if round <= max(r.committed.Load(), r.lost.Load()) {
		r.mu.Unlock()
		return
	}
	r.committed.Store(round)
	r.ends.commit(round)
	n := r.after(round)
	ready := r.waiting[:n:n]
	r.waiting = r.waiting[n:]
	r.mu.Unlock()
	release(ready, nil)
}

// release ends waits, and drops what they refer to.
func release(ended []roundWaiter, err error) {
	for _, w := range ended {
		w.done(err)
	}
	clear(ended)
}

// after returns the index of the first waiter for a later round. REQUIRES: r.mu held.
func (r *rounds) after(round uint64) int {
	i, _ := slices.BinarySearchFunc(r.waiting, round, func(w roundWaiter, round uint64) int {
		return cmp.Or(cmp.Compare(w.round, round), -1)
	})
	return i
}

// abandonRounds fails all waits for what is not committed, also the waits that begin later. The
// store stops being the primary, or its log is replaced. A later commit then says nothing about
// what these replies have seen. REQUIRES: all shard locks are held.
func (e *Engine) abandonRounds() {
	r := &e.rounds
	if !r.on {
		return
	}
	r.mu.Lock()
	r.kept = roundSpan{r.lost.Load() + 1, r.committed.Load()}
	r.lost.Store(r.open.Add(1) - 1)
	failed := r.waiting
	r.waiting, r.ends.pending = nil, nil
	r.mu.Unlock()

	e.changeAll(e.all())
	release(failed, ErrUncommitted)
}

// SkipRound fails the replies and drops the notifications that wait on a node that is catching up.
// It invalidates all client-side caches.
func (e *Engine) SkipRound() {
	e.lock(e.all())
	defer e.unlock(e.all())
	e.abandonRounds()
	e.tellFlushed()
}

// outcome reports whether the rounds are committed, or never will be. REQUIRES: r.mu held.
func (r *rounds) outcome(s roundSpan) (committed bool, err error) {
	if s.last != 0 && s.first <= r.lost.Load() && (s.first < r.kept.first || s.last > r.kept.last) {
		return false, ErrUncommitted
	}
	return s.last <= r.committed.Load(), nil
}

// want asks for the end of a round, if it is still open.
func (r *rounds) want(round uint64) {
	if ask := r.ask.Load(); ask != nil && round == r.open.Load() {
		(*ask)()
	}
}

// settleRounds is Settle in a replica group. A committed round is also safe on this node's disk.
func (e *Engine) settleRounds(t *Ticket, flush flusher) (done bool, err error) {
	if _, err := e.flushBy(flush, t.mask); err != nil { // EndRound writes what is left
		return false, errors.Join(ErrUncommitted, e.awaitRepair(err))
	}
	r := &e.rounds
	r.want(t.rounds.last)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.outcome(t.rounds)
}

// onCommit is OnSafe in a replica group. The patience counts from since, unless that is zero.
func (r *rounds) onCommit(s roundSpan, since time.Time, done func(error)) {
	r.mu.Lock()
	if committed, err := r.outcome(s); committed || err != nil {
		r.mu.Unlock()
		done(err)
		return
	}
	r.waiting = slices.Insert(r.waiting, r.after(s.last), roundWaiter{s.last, since, done})
	r.armLocked()
	r.mu.Unlock()
	r.want(s.last)
}

// patienceSteps is how often within the patience the waits are checked.
const patienceSteps = 16

// armLocked starts the timer of expire, unless it runs. REQUIRES: r.mu held.
func (r *rounds) armLocked() {
	if r.timer == nil && len(r.waiting) > 0 {
		r.timer = time.AfterFunc(r.patience/patienceSteps, r.expire)
	}
}

// expire fails the waits that have lasted too long.
func (r *rounds) expire() {
	r.mu.Lock()
	if r.timer != nil {
		r.timer.Stop()
		r.timer = nil
	}
	now := time.Now()
	var failed, left []roundWaiter
	for _, w := range r.waiting {
		// A primary can't end a round while a script holds the locks. The members are not late then.
		if w.round == r.open.Load() && r.ask.Load() != nil && !w.since.IsZero() {
			w.since = now
		}
		if r.patience == 0 || !w.since.IsZero() && now.Sub(w.since) >= r.patience {
			failed = append(failed, w)
		} else {
			left = append(left, w)
		}
	}
	r.waiting = left
	r.armLocked()
	r.mu.Unlock()
	release(failed, ErrUncommitted)
}

// NoteAll adds everything in the logs to t, for a reply that may show any of it. NoteAll takes no
// lock. Outside a replica group it does nothing.
func (e *Engine) NoteAll(t *Ticket) { e.rounds.note(t, e.rounds.changed.Load()) }

// NoteNextRound makes the replies of t wait for a round that ends from now on. The commit of that
// round proves that this node was the primary when the replies were made.
func (e *Engine) NoteNextRound(t *Ticket) { e.rounds.note(t, e.rounds.open.Load()) }

// ConfirmPrimary returns when a round that ends from now on is committed. That proves that this
// node has been the primary at the time of the call. Outside a replica group it returns at once.
func (e *Engine) ConfirmPrimary() error {
	if !e.rounds.on {
		return nil
	}
	var t Ticket
	e.NoteNextRound(&t)
	err := e.Await(&t)
	if err == nil && e.IsReplica() {
		return ErrUncommitted // the round was one of another primary
	}
	return err
}

// note adds a round to t, unless the round is committed.
func (r *rounds) note(t *Ticket, round uint64) {
	if round > r.committed.Load() {
		t.rounds.add(roundSpan{round, round})
		t.count.Marks++
	}
}

// Committed reports whether everything in the logs is committed. That is always so outside a
// replica group.
func (e *Engine) Committed() bool { return e.rounds.changed.Load() <= e.rounds.committed.Load() }

// AwaitCommit returns when everything that is in the logs now is committed.
func (e *Engine) AwaitCommit() error {
	var t Ticket
	e.NoteAll(&t)
	return e.Await(&t)
}
