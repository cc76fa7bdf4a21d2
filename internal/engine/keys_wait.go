package engine

import (
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// Waiter is a client that waits for a key (BLPOP and the like). It stands in a queue of each of its
// keys. Whoever folds an effect on such a key serves the waiters before releasing the shard's lock.
// To serve a waiter is to plan its command again, as a group of its own. Waiters are served in the
// order in which the keys became ready and the clients came.
//
// A wait ends once: by a served command, by the timeout or because the client goes. mu and over
// decide which comes first. A command is planned, logged and folded only while the waiter is not
// over, and then its reply is delivered. So no element is taken out for a client that has gone.
//
// Lock order: shard locks, then mu.
type Waiter struct {
	// W takes the reply. REQUIRES: the creator of the Waiter sets W.Proto.
	W resp.Writer
	// Ticket holds what must be safe before the reply leaves.
	Ticket Ticket
	Client

	e         *Engine
	cmd       *command.Command
	args      [][]byte
	db        int
	noTouch   bool
	kind      state.Type
	anyChange bool
	mask      log.ShardSet // shards of all keys of the command
	timer     *time.Timer

	mu    sync.Mutex
	over  bool        // guarded by mu
	again *time.Timer // calls retry; guarded by mu

	places []place // guarded by the locks of mask
}

// Client is what a Waiter needs of its client.
type Client struct {
	// Claim, if set, reports whether the client is still there to take a reply. If Claim returns
	// true, the engine calls Done with the reply. If the command has no reply yet, the engine calls
	// Unclaim instead. Claim and Unclaim are called with shard locks held.
	Claim   func() bool
	Unclaim func()
	// Permit, if set, is called before the command is planned again. If the command must not run
	// any more, Permit returns the text of its error reply, otherwise "". It is called with shard
	// locks held.
	Permit func(cmd *command.Command, args [][]byte) string
	// Done is called once when there is a reply, from any goroutine, without locks.
	// It must not block.
	Done func(*Waiter)
}

// place is a waiter's place in the queue of a key.
type place struct {
	w          *Waiter
	sh         *shard
	key        dbKey
	q          *waitQueue // nil while the place is in no queue
	prev, next *place
}

// waitQueue holds the waiters of one key, first come first served. Guarded by its shard's lock.
type waitQueue struct {
	key         dbKey
	first, last *place
	n           int
	anyChange   int    // waiters that are served after any change, also after a deletion
	ready       bool   // in the shard's list of ready keys
	since       uint64 // when the key became ready, by shard.readyClock
}

// waits holds the waiters of a shard's keys. Guarded by the shard's lock.
type waits struct {
	queues map[dbKey]*waitQueue
	ready  []*waitQueue
	needs  [MaxShards]int // by shard: how many waiters here have commands that need that shard
	mask   log.ShardSet   // shards with a count above 0 in needs
}

// RunBlocking is Run for a command that may have to wait. If the client must wait, RunBlocking
// returns the waiter that newWaiter made. Then there is no reply yet; Done is called when there is
// one. Otherwise RunBlocking returns nil.
func (e *Engine) RunBlocking(c *command.Ctx, t *Ticket, newWaiter func() *Waiter) *Waiter {
	mask, locked := e.begin(c)
	c.CanBlock = true
	defer e.finish(locked, c.Now)
	e.plan(c, mask, t)
	if c.Waits() == nil {
		return nil
	}
	w := newWaiter()
	e.beginWait(w, c, mask)
	return w
}

// firstReady returns the shard with the key that became ready first, or nil if no key is ready.
func (e *Engine) firstReady(mask log.ShardSet) (first *shard) {
	for m := mask; m != 0; m = m.Rest() {
		sh := e.shards[m.First()]
		if len(sh.waits.ready) > 0 && (first == nil || sh.waits.ready[0].since < first.waits.ready[0].since) {
			first = sh
		}
	}
	return first
}

// serveKey serves the waiters that stand in q now, as long as the key has something for them.
func (e *Engine) serveKey(sh *shard, q *waitQueue, now int64, done []*Waiter) []*Waiter {
	// Waiters of a released slot stay. Those of a ceded slot end, whatever the key has.
	p, key := q.first, []byte(q.key.key)
	gone := !e.Serves(key)
	if gone && e.holds(key) {
		return done
	}

	// A waiter that gets nothing joins the end of q again. The count keeps the loop from meeting it
	// twice.
	for n := q.n; n > 0 && p != nil; n-- {
		next := p.next
		kind := state.TypeNone
		if entry, ok := sh.In(int(q.key.db)).Lookup(key); ok {
			if ms, has := entry.Deadline(); !has || ms > now {
				kind = entry.Type()
			}
		}
		if kind == state.TypeNone && q.anyChange == 0 && !gone {
			break
		}
		if (kind == p.w.kind || p.w.anyChange || gone) && e.serve(p.w, now) {
			done = append(done, p.w)
		}
		p = next
	}
	return done
}

// serve plans a waiter's command again and reports whether there is a reply now. REQUIRES: the
// locks of w.mask are held.
func (e *Engine) serve(w *Waiter, now int64) (served bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.leave()
	if w.over {
		return false
	}

	if w.Claim != nil && !w.Claim() {
		w.end()
		return false
	}
	if w.Permit != nil {
		if bad := w.Permit(w.cmd, w.args); bad != "" {
			w.W.Error(bad)
			w.end()
			return true
		}
	}

	c := e.takeCtx()
	defer e.giveCtx(c)
	failed := true
	defer func() {
		// A panic continues after this. It must not leave the client waiting.
		if failed {
			w.end()
			w.W.Error("ERR internal error")
			go w.Done(w)
		}
	}()

	c.Reset()
	c.Select(w.db)
	c.Seed = e.Seed()
	c.Cmd, c.Args, c.W, c.NoTouch = w.cmd, w.args, &w.W, w.noTouch
	c.Now, c.MaxBulk = now, e.maxBulk.Load()
	c.CanBlock, c.Waited = true, true
	e.plan(c, w.mask, &w.Ticket)
	failed = false

	// There is still nothing for this client. It waits again, at the end of the queues.
	if x := c.Waits(); x != nil {
		w.join()
		w.retryAt(now, x.Retry)
		if w.Unclaim != nil {
			w.Unclaim()
		}
		return false
	}
	w.end()
	return true
}

// end marks the wait as over. REQUIRES: w.mu held.
func (w *Waiter) end() {
	if !w.over && w.timer != nil {
		w.timer.Stop()
		w.e.waitTimed.Add(-1)
	}
	if w.again != nil {
		w.again.Stop()
	}
	w.over = true
}

// retryAt has the command planned again at a time, or never if at is 0. REQUIRES: w.mu held.
func (w *Waiter) retryAt(now, at int64) {
	switch {
	case at == 0 || w.over:
	case w.again == nil:
		w.again = time.AfterFunc(untilMS(now, at), w.retry)
	default:
		w.again.Reset(untilMS(now, at))
	}
}

// pausedRetry is the time in milliseconds by which a retry is put off while writes are paused.
const pausedRetry = 100

// retry plans the command again, because the time has come that its planner has named.
func (w *Waiter) retry() {
	e, served := w.e, false
	locked := e.lockWide(w.mask)
	now := e.now()
	defer func() {
		e.finish(locked, now)
		if served {
			w.Done(w)
		}
	}()

	// The log must not grow by itself, and the keys of a released slot must not change.
	if e.expiryPaused.Load() || e.isReplica.Load() || e.holds([]byte(w.places[0].key.key)) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.retryAt(now, now+pausedRetry)
		return
	}
	served = e.serve(w, now)
}

// beginWait begins a wait. REQUIRES: the locks of mask are held.
func (e *Engine) beginWait(w *Waiter, c *command.Ctx, mask log.ShardSet) {
	x := c.Waits()
	args := x.Args
	if args == nil {
		args = c.Args
	}
	w.e, w.cmd, w.args, w.db, w.noTouch, w.mask = e, c.Cmd, copyArgs(args), c.DB, c.NoTouch, mask
	w.kind, w.anyChange = x.Kind, x.AnyChange

	w.places = make([]place, 0, len(x.Keys))
	for _, key := range x.Keys {
		w.addPlace(key)
	}
	w.join()

	if x.Deadline != 0 {
		e.waitTimed.Add(1)
		w.mu.Lock()
		w.timer = time.AfterFunc(untilMS(c.Now, x.Deadline), w.timeout)
		w.mu.Unlock()
	}
	if x.Retry != 0 {
		w.mu.Lock()
		w.retryAt(c.Now, x.Retry)
		w.mu.Unlock()
	}
}

// untilMS returns the time from now to deadline, at least 1 ms.
func untilMS(now, deadline int64) time.Duration {
	const most = 1 << 43 // ms: this fits a Duration
	return time.Duration(min(max(deadline-now, 1), most)) * time.Millisecond
}

func copyArgs(args [][]byte) [][]byte {
	e := copyEffect(&effect.Effect{Args: args})
	return e.Args
}

// addPlace prepares w's place in the queue of key.
func (w *Waiter) addPlace(key []byte) {
	p := place{w: w, sh: w.e.shards[w.e.shardOf(key)]}
	if q := p.sh.waits.queues[dbKey{uint16(w.db), string(key)}]; q != nil {
		p.key = q.key // saves a copy
	} else {
		p.key = dbKey{uint16(w.db), string(key)}
	}
	w.places = append(w.places, p)
}

// join puts w at the end of all its queues. REQUIRES: the locks of w.mask are held.
func (w *Waiter) join() {
	for i := range w.places {
		p := &w.places[i]
		x := &p.sh.waits
		q := x.queues[p.key]
		if q == nil {
			if x.queues == nil {
				x.queues = make(map[dbKey]*waitQueue)
			}
			q = &waitQueue{key: p.key}
			x.queues[p.key] = q
		} else if q.last.w == w { // the command names the key twice
			continue
		}

		// Append the place to the list.
		p.q, p.prev, p.next = q, q.last, nil
		if q.last == nil {
			q.first = p
		} else {
			q.last.next = p
		}
		q.last = p
		q.n++

		// Count what waits here.
		if w.anyChange {
			q.anyChange++
		}
		x.need(w.mask, 1)
	}
}

// leave removes w from all queues that it is in. REQUIRES: the locks of w.mask are held.
func (w *Waiter) leave() {
	for i := range w.places {
		p := &w.places[i]
		q := p.q
		if q == nil {
			continue
		}

		if p.prev == nil {
			q.first = p.next
		} else {
			p.prev.next = p.next
		}
		if p.next == nil {
			q.last = p.prev
		} else {
			p.next.prev = p.prev
		}

		p.q, p.prev, p.next = nil, nil, nil
		q.n--
		if w.anyChange {
			q.anyChange--
		}
		if q.n == 0 {
			delete(p.sh.waits.queues, q.key)
		}
		p.sh.waits.need(w.mask, -1)
	}
}

// takeReady removes the queue of the key that became ready first from the list, and returns it.
func (x *waits) takeReady() *waitQueue {
	q := x.ready[0]
	q.ready, x.ready[0] = false, nil
	if len(x.ready) == 1 {
		x.ready = x.ready[:0] // keeps the memory in the usual case
	} else {
		x.ready = x.ready[1:]
	}
	return q
}

// need adds n to the number of waiters that need the shards of mask.
func (x *waits) need(mask log.ShardSet, n int) {
	for m := mask; m != 0; m = m.Rest() {
		i := m.First()
		if x.needs[i] += n; x.needs[i] > 0 {
			x.mask.Add(i)
		} else {
			x.mask.Remove(i)
		}
	}
}

// makesReady reports whether an effect can make a key ready. The effects left out here add no
// element. Planning the waiters' commands again after them would only move the waiters to the ends
// of their queues.
func makesReady(e *effect.Effect) bool {
	switch e.Op {
	case effect.XAck, effect.XDel, effect.XTrim, effect.XSetID, effect.XCfgSet, effect.XIDMPRecord,
		effect.PExpireAt, effect.Persist:
		return false
	// XNACK gives entries to the consumer without a name. Readers with CLAIM can take them at once.
	case effect.XClaim:
		return len(e.Args[2]) == 0
	// Readers of a deleted group get an error.
	case effect.XGroup:
		sub := string(e.Args[0])
		return sub == "CREATE" || sub == "DESTROY"
	}
	return true
}

// noteReady marks the keys of an effect as ready if clients wait for them. REQUIRES: sh.mu held.
func (sh *shard) noteReady(e *effect.Effect) {
	if !makesReady(e) {
		return
	}
	if e.Op.Keys() == effect.NoKeys {
		for key, q := range sh.waits.queues {
			if _, swapped := SwappedWith(e, key.db); swapped || q.anyChange > 0 && flushes(e, key.db) {
				sh.markReady(q)
			}
		}
		return
	}
	e.EachKey(func(key []byte) {
		if q := sh.waits.queues[dbKey{e.DB, string(key)}]; q != nil && (e.Op != effect.Del || q.anyChange > 0) {
			sh.markReady(q)
		}
	})
}

func (sh *shard) markReady(q *waitQueue) {
	if !q.ready {
		q.ready, q.since = true, sh.readyClock.Add(1)
		sh.waits.ready = append(sh.waits.ready, q)
	}
}

func (w *Waiter) timeout() { w.answer(func(r *resp.Writer) { r.NullArray() }) }

// Timeout ends the wait as its timeout does (CLIENT UNBLOCK id TIMEOUT). It returns false if the
// wait was over already.
func (w *Waiter) Timeout() bool { return w.answer(func(r *resp.Writer) { r.NullArray() }) }

// Fail ends the wait with an error. It returns false if the wait was over already.
func (w *Waiter) Fail(text string) bool { return w.answer(func(r *resp.Writer) { r.Error(text) }) }

// Request returns the command that waits, in a form that waits for the same if it is run again. In
// XREAD, for example, an id stands in place of $.
func (w *Waiter) Request() [][]byte { return w.args }

// Cancel ends the wait without a reply, because the client has gone. When Cancel returns, the
// command has either been executed before or never will be. Cancel returns false if the wait was
// over already.
func (w *Waiter) Cancel() bool {
	w.mu.Lock()
	was := w.over
	w.end()
	w.mu.Unlock()
	if was {
		return false
	}
	w.e.lock(w.mask)
	defer w.e.unlock(w.mask)
	w.leave()
	return true
}

// answer ends the wait with a reply. It returns false if the wait was over already.
func (w *Waiter) answer(reply func(*resp.Writer)) bool {
	if !w.Cancel() {
		return false
	}
	reply(&w.W)
	w.Done(w)
	return true
}

// takeCtx returns a context for a waiter's command. giveCtx takes the context back for reuse.
func (e *Engine) takeCtx() *command.Ctx {
	if c, ok := e.ctxs.Get().(*command.Ctx); ok {
		return c
	}
	return e.NewCtx()
}

func (e *Engine) giveCtx(c *command.Ctx) {
	c.Reset()
	c.Select(0)
	c.W, c.Args, c.Cmd = nil, nil, nil
	e.ctxs.Put(c)
}
