package log

import (
	"sync"
	"sync/atomic"
)

// generation holds the watermarks of one generation. When the next generation begins, all but
// durable stand at the end of this one.
//
// Invariant: written <= appended, durable <= written, visible <= written.
type generation struct {
	id       uint64
	appended atomic.Uint64 // written under Log.mu
	written  atomic.Uint64 // written under Log.wmu
	durable  atomic.Uint64 // written under Log.smu
	visible  atomic.Uint64 // written under watermarks.mu; never falls
}

func newGenerationAt(id, tail uint64) *generation {
	g := &generation{id: id}
	g.appended.Store(tail)
	g.written.Store(tail)
	g.durable.Store(tail)
	g.visible.Store(tail)
	return g
}

// noCap is the cap that hides no frame.
const noCap = ^uint64(0)

// watermarks decides what is visible, and wakes those who wait for a watermark.
type watermarks struct {
	policy atomic.Int64 // Policy

	mu      sync.Mutex
	cap     uint64 // the cap: no frame at or after this offset becomes visible
	visible waiters
	durable waiters
}

// advance recomputes what is visible in g and calls the waiters whose offset has been reached.
func (w *watermarks) advance(g *generation) {
	var room [4]func()
	w.mu.Lock()
	fire := w.show(room[:0], g)
	fire = w.durable.take(fire, g.durable.Load()+1)
	w.mu.Unlock()
	call(fire)
}

// show recomputes what is visible in g, and appends the functions that waited for it to fire.
//
// REQUIRES: mu.
func (w *watermarks) show(fire []func(), g *generation) []func() {
	v := g.written.Load()
	if Policy(w.policy.Load()) == Always {
		v = g.durable.Load()
	}
	if v = min(v, w.cap); v > g.visible.Load() {
		g.visible.Store(v)
	} else {
		v = g.visible.Load()
	}
	return w.visible.take(fire, v)
}

// wakeAll calls all waiters, because the log failed, closed or began a new generation.
func (w *watermarks) wakeAll() {
	w.mu.Lock()
	fire := w.visible.take(nil, noCap)
	fire = w.durable.take(fire, noCap)
	w.mu.Unlock()
	call(fire)
}

func call(fns []func()) {
	for _, fn := range fns {
		fn()
	}
}

// waiters are functions that are called once, when a watermark passes their offset.
type waiters struct {
	list []*waiter
	min  uint64 // not above the lowest offset in list; valid when list is not empty
}

type waiter struct {
	off uint64
	fn  func()
	at  int // index in list, -1: no longer in it
}

func (w *waiters) add(off uint64, fn func()) *waiter {
	x := &waiter{off, fn, len(w.list)}
	if len(w.list) == 0 || off < w.min {
		w.min = off
	}
	w.list = append(w.list, x)
	return x
}

func (w *waiters) remove(x *waiter) {
	if x.at < 0 {
		return
	}
	last := len(w.list) - 1
	w.list[x.at] = w.list[last]
	w.list[x.at].at = x.at
	w.list[last] = nil
	w.list = w.list[:last]
	x.at = -1
}

// take removes the functions that wait for an offset below mark, and appends them to fire. For
// noCap these are all.
func (w *waiters) take(fire []func(), mark uint64) []func() {
	if len(w.list) == 0 || (w.min >= mark && mark != noCap) {
		return fire
	}
	lowest := noCap
	for i := 0; i < len(w.list); {
		x := w.list[i]
		if x.off < mark || mark == noCap {
			fire = append(fire, x.fn)
			w.remove(x)
			continue
		}
		lowest = min(lowest, x.off)
		i++
	}
	w.min = lowest
	return fire
}

// OnAdvance calls fn once, as soon as a frame at or after off is visible in the current generation
// (Visible() > off), or the log fails, closes or begins a new generation. If that is already so, fn
// is called before OnAdvance returns. Otherwise the goroutine that advances the log calls fn.
//
// fn must not block. It must not call into the log except to ask for watermarks, because locks of
// the log are held. cancel prevents the call if it has not begun.
//
// After a call, look at Err before waiting again: a log that has failed calls at once, every time.
//
// The offset belongs to the generation that is current now. To wait with a cursor that was read
// earlier, use OnAdvanceFrom, which can't mistake an offset of the old generation for one of the
// new.
func (l *Log) OnAdvance(off uint64, fn func()) (cancel func()) {
	return l.OnAdvanceFrom(Cursor{l.Generation(), off}, fn)
}

// OnAdvanceFrom is OnAdvance for an offset in c's generation. If that generation is not current, fn
// is called at once.
func (l *Log) OnAdvanceFrom(c Cursor, fn func()) (cancel func()) {
	return l.wait(c.Generation, fn, func(g *generation) *waiter {
		if g.visible.Load() > c.Offset {
			return nil
		}
		return l.marks.visible.add(c.Offset, fn)
	}, &l.marks.visible)
}

// OnDurable calls fn once, as soon as everything below off is durable in the current generation
// (Durable() >= off), or the log fails, closes or begins a new generation. The rules of OnAdvance
// for fn and cancel apply.
func (l *Log) OnDurable(off uint64, fn func()) (cancel func()) {
	return l.OnDurableTo(Cursor{l.Generation(), off}, fn)
}

// OnDurableTo is OnDurable for an offset in c's generation. If that generation is not current, fn
// is called at once: a new generation begins only after all of the old one is durable. The
// exception is Dir.BeginAfterFlush under another policy than Always; SyncTo covers that case too.
func (l *Log) OnDurableTo(c Cursor, fn func()) (cancel func()) {
	return l.wait(c.Generation, fn, func(g *generation) *waiter {
		if g.durable.Load() >= c.Offset {
			return nil
		}
		return l.marks.durable.add(c.Offset, fn)
	}, &l.marks.durable)
}

// wait registers fn under the watermarks' lock. So fn can't miss an advance: advance is called
// after the new watermark is stored, and takes that lock.
func (l *Log) wait(gen uint64, fn func(), register func(*generation) *waiter, in *waiters) (cancel func()) {
	w := &l.marks
	w.mu.Lock()
	var x *waiter
	if g := l.gen.Load(); g.id == gen && l.Err() == nil {
		x = register(g)
	}
	w.mu.Unlock()
	if x == nil {
		fn()
		return func() {}
	}
	return func() {
		w.mu.Lock()
		in.remove(x)
		w.mu.Unlock()
	}
}

// SetCap caps what is visible: no frame at or after off becomes visible until the cap is moved.
// The cap hides a group over several shards until the group is equally safe on all of them.
// ^uint64(0) hides nothing.
//
// SetCap calls the functions that wait for visible frames. It does not call those that wait for
// durable frames: they may need a lock that the caller of SetCap holds.
//
// REQUIRES: the cap is set before the frame at off is appended, because visible frames stay
// visible.
func (l *Log) SetCap(off uint64) {
	l.marks.mu.Lock()
	l.marks.cap = off
	fire := l.marks.show(nil, l.gen.Load())
	l.marks.mu.Unlock()
	call(fire)
}

// Generation returns the current generation.
func (l *Log) Generation() uint64 { return l.gen.Load().id }

// Appended returns the offset that the next frame will get.
func (l *Log) Appended() uint64 { return l.gen.Load().appended.Load() }

// Written returns the offset below which all frames are in the file. They survive the end of the
// process.
func (l *Log) Written() uint64 { return l.gen.Load().written.Load() }

// Durable returns the offset below which all frames are covered by an fsync. They survive a power
// loss.
func (l *Log) Durable() uint64 { return l.gen.Load().durable.Load() }

// Visible returns the offset below which consumers may see all frames.
func (l *Log) Visible() uint64 { return l.gen.Load().visible.Load() }

// Tail returns the cursor of the next frame: the current generation and its appended tail.
func (l *Log) Tail() Cursor {
	g := l.gen.Load()
	return Cursor{g.id, g.appended.Load()}
}

// DurableTail returns the cursor before which everything survives a power failure. Shortly after
// Dir.BeginAfterFlush that cursor lies in an earlier generation.
func (l *Log) DurableTail() Cursor {
	g := l.gen.Load()
	if c := l.durableEarlier.Load(); c != nil {
		return *c
	}
	return Cursor{g.id, g.durable.Load()}
}

// VisibleTail returns the current generation and its visible watermark.
func (l *Log) VisibleTail() Cursor {
	g := l.gen.Load()
	return Cursor{g.id, g.visible.Load()}
}

// Policy returns the policy in force.
func (l *Log) Policy() Policy { return Policy(l.marks.policy.Load()) }

// SetPolicy changes the policy. Frames that are visible stay visible.
func (l *Log) SetPolicy(p Policy) {
	l.marks.policy.Store(int64(p))
	l.marks.advance(l.gen.Load())
	l.kick()
}

// WrittenTail returns the current generation and its written watermark.
func (l *Log) WrittenTail() Cursor {
	g := l.gen.Load()
	return Cursor{g.id, g.written.Load()}
}
