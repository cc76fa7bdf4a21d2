package engine

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/log"
)

// safety is the one definition of "safe to show". A frame is safe when it survives what appendfsync
// promises: under always it is durable, and otherwise it is written to the log's file. Replies,
// transactions and notifications ask safety, and never look at the policy themselves. In a replica
// group a frame must be committed too: see commit_rounds.go.
type safety struct{ policy atomic.Int32 }

// waits reports whether frames become safe in the background. If not, a flush by the caller makes
// them safe.
func (s *safety) waits() bool { return log.Policy(s.policy.Load()) == log.Always }

// tail returns the offset below which all frames of l's current generation are safe.
func (s *safety) tail(l *log.Log) uint64 {
	if s.waits() {
		return l.Durable()
	}
	return l.Written()
}

// reached reports whether all frames of l before m are safe. An earlier generation was safe before
// the next one began.
func (s *safety) reached(l *log.Log, m mark) bool {
	return l.Generation() != m.gen || s.tail(l) >= m.off
}

// hurry starts the background work that makes the frames of l before off safe, if there is any.
func (s *safety) hurry(l *log.Log, off uint64) {
	if s.waits() {
		l.SyncThrough(off)
	}
}

// Policy returns when writes are acknowledged.
func (e *Engine) Policy() log.Policy { return log.Policy(e.safe.policy.Load()) }

// SetPolicy changes when writes are acknowledged, from the next command on.
func (e *Engine) SetPolicy(p log.Policy) {
	e.safe.policy.Store(int32(p))
	e.Dir().SetPolicy(p)
	e.hurryAll()
}

// RepliesWait reports whether a write may stay unsafe beyond the end of its turn: under always, in
// a replica group, and while the disk is slow. Messages and notifications that follow a write must
// then wait as its reply does.
func (e *Engine) RepliesWait() bool { return e.safe.waits() || e.rounds.on || e.DiskIsSlow() }

// ShowSafe shows readers of the log the transactions that have become safe. Usually the reply that
// waits for a transaction does that, but its client may be gone. It does not wait.
func (e *Engine) ShowSafe() { e.txns.settle() }

// Abandon makes the writes of a client that is gone safe and visible. It may wait for the disk.
func (e *Engine) Abandon(t *Ticket) {
	if done, err := e.Settle(t); !done && err == nil { // the log keeps its error
		e.hurryAll()
	}
}

// hurryAll starts to make everything safe that has been appended, and shows it then.
func (e *Engine) hurryAll() {
	for _, sh := range e.shards {
		l := sh.log()
		tail := l.Tail()
		if e.safe.waits() && e.txns.last.Load() != e.txns.settled.Load() {
			l.OnDurableTo(tail, e.txns.settle)
		}
		e.safe.hurry(l, tail.Offset)
	}
}

// noteRead makes the reply of a read wait for the unsafe frames that the read may have seen.
// REQUIRES: the locks of mask, the shards that were read, are held.
func (e *Engine) noteRead(mask log.ShardSet, t *Ticket) {
	for m := mask; m != 0; m = m.Rest() {
		sh := e.shards[m.First()]
		if sh.changes != nil {
			e.rounds.note(t, sh.changes.any)
			continue
		}
		if e.isSafe(sh) {
			continue
		}

		// The unsafe frames of a failed log stay unsafe for ever. The repair has removed their
		// writes from the keyspaces, so reads do not depend on them.
		if e.broken.Load() != nil && e.isRepaired() {
			return
		}
		t.note(sh)
	}
}

// isSafe reports whether all frames of a shard are safe on this node. REQUIRES: sh.mu held.
func (e *Engine) isSafe(sh *shard) bool {
	l := sh.log()
	return e.safe.tail(l) >= l.Appended() && sh.lastTxn <= e.txns.settled.Load()
}

// Lost reports whether an error of Settle, Await or OnSafe means that unsafe writes are lost. Then
// a reply that may show them must not leave. A full disk only delays the writes, so reads still get
// their replies.
func Lost(err error) bool {
	return err != nil && (!errors.Is(err, log.ErrDiskFull) || errors.Is(err, ErrUncommitted))
}

// Await returns when everything that t depends on is safe. An error means that this has failed.
func (e *Engine) Await(t *Ticket) error {
	done, err := e.Settle(t)
	if err != nil || done {
		return err
	}
	end := make(chan error, 1)
	e.OnSafe(t, func(err error) { end <- err })
	return <-end
}

// OnSafe calls fn exactly once, from any goroutine. It passes nil when everything that t depends on
// is safe, or an error when that can no longer happen. fn must not block. t is copied.
func (e *Engine) OnSafe(t *Ticket, fn func(error)) {
	switch {
	case e.rounds.on:
		e.rounds.onCommit(t.rounds, time.Now(), fn)
	case e.safe.waits():
		e.onDurable(t, fn)
	default:
		e.onWritten(t, fn)
	}
}

// onDurable is OnSafe for the disk alone.
func (e *Engine) onDurable(t *Ticket, fn func(error)) {
	w := *t
	mask := w.mask | e.txns.dependencies(&w)

	if w.Sharers > 0 {
		e.gather(mask, w.Sharers)
	}

	// fire is called once for each shard and once below. The last call calls fn, or the first that
	// sees an error.
	var left atomic.Int32
	var once sync.Once
	left.Store(1)
	fire := func() {
		err := e.failed(mask)
		if left.Add(-1) > 0 && err == nil {
			return
		}
		once.Do(func() {
			if w.Sharers > 0 {
				e.gatherer.leave(w.Sharers)
			}
			e.txns.settle()
			if err == nil {
				fn(nil)
				return
			}
			// This may run with locks held that the repair needs.
			go func() { fn(e.awaitRepair(err)) }()
		})
	}

	for m := mask; m != 0; m = m.Rest() {
		i := m.First()
		sh := e.shards[i]
		left.Add(1)
		sh.log().OnDurableTo(log.Cursor{Generation: w.marks[i].gen, Offset: w.marks[i].off}, fire)
		if w.Sharers == 0 {
			sh.log().SyncThrough(w.marks[i].off)
		}
	}
	fire()
}

// failed returns the error of a failed log of the shards in mask, or nil.
func (e *Engine) failed(mask log.ShardSet) error {
	for m := mask; m != 0; m = m.Rest() {
		if err := e.logErr(m.First(), e.shards[m.First()].log()); err != nil {
			return err
		}
	}
	return nil
}
