// Package impatient calls a function that usually returns at once, and stops waiting if it blocks.
//
// The usual way is a goroutine and a timer. But each handover to a goroutine wakes another thread,
// which costs more than a short system call does. So the function runs in a coroutine of iter.Pull,
// on the caller's thread. If it blocks, a timer yields in its place. The caller then continues on
// another thread, and the call ends by itself.
package impatient

import (
	"iter"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// keptCoroutines is how many idle coroutines a Caller keeps. It needs one for each concurrent call.
const keptCoroutines = 64

// Caller calls one function. It is safe for concurrent use.
type Caller[A, R any] struct {
	fn       func(A) R
	patience time.Duration
	epoch    time.Time

	idle    chan *coroutine[A, R]
	overdue atomic.Int32
	running sync.WaitGroup // the coroutines
}

// New returns a Caller that waits so long for fn.
func New[A, R any](patience time.Duration, fn func(A) R) *Caller[A, R] {
	return &Caller[A, R]{fn: fn, patience: patience, epoch: time.Now(), idle: make(chan *coroutine[A, R], keptCoroutines)}
}

// Call returns the result of the function, or false when the patience is over. A panic of the
// function continues in the caller. What an overdue call returns is dropped, and so is its panic.
//
// REQUIRES: the goroutine is not locked to its thread, because a coroutine can't follow it there.
func (c *Caller[A, R]) Call(arg A) (result R, ended bool) {
	var co *coroutine[A, R]
	select {
	case co = <-c.idle:
	default:
		co = c.newCoroutine()
	}

	co.arg = arg
	if ended, _ = co.resume(); !ended {
		close(co.callerLeft)
		return result, false
	}
	result, co.result = co.result, result

	select {
	case c.idle <- co:
	default:
		co.stop()
	}
	return result, true
}

// Overdue reports whether a call is still running that its caller has given up.
func (c *Caller[A, R]) Overdue() bool { return c.overdue.Load() > 0 }

// Close waits for the overdue calls. Any goroutine may call it. REQUIRES: no Call is running.
func (c *Caller[A, R]) Close() {
	c.running.Go(func() { // the caller may be locked to its thread
		for len(c.idle) > 0 {
			(<-c.idle).stop()
		}
	})
	c.running.Wait()
}

// now is never 0.
func (c *Caller[A, R]) now() int64 { return int64(time.Since(c.epoch)) + 1 }

// coroutine makes one call after another, until one is overdue.
type coroutine[A, R any] struct {
	caller *Caller[A, R]
	arg    A
	result R

	resume     func() (ended, alive bool)
	yield      func(ended bool) bool
	stop       func()
	callerLeft chan struct{} // closed when the caller of an overdue call runs again

	// began is the start of the running call, or 0. The call and the timer race to clear it, and the
	// winner yields.
	began atomic.Int64

	// Setting a timer can wake a thread too. So a call leaves it running, for the calls that follow.
	timer   *time.Timer
	watched atomic.Bool
}

func (c *Caller[A, R]) newCoroutine() *coroutine[A, R] {
	co := &coroutine[A, R]{caller: c, callerLeft: make(chan struct{})}
	co.timer = time.AfterFunc(math.MaxInt64, co.check)
	c.running.Add(1)
	co.resume, co.stop = iter.Pull(func(yield func(bool) bool) {
		defer c.running.Done()
		defer co.timer.Stop()
		co.yield = yield
		for co.call() && yield(true) {
		}
	})
	return co
}

// call calls the function, and reports whether the caller still waits.
func (co *coroutine[A, R]) call() (inTime bool) {
	c := co.caller
	arg := co.arg
	co.arg = *new(A)

	began := c.now()
	co.began.Store(began)
	co.watch(c.patience)

	// The end of a coroutine resumes whoever waits in it. That must be the timer, and not the caller.
	defer func() {
		if inTime = co.began.CompareAndSwap(began, 0); !inTime {
			<-co.callerLeft
			c.overdue.Add(-1)
		}
	}()
	co.result = c.fn(arg)
	return
}

// watch sets the timer, unless it is set.
func (co *coroutine[A, R]) watch(after time.Duration) {
	if !co.watched.Load() && !co.watched.Swap(true) {
		co.timer.Reset(after)
	}
}

// check is the timer's function. After an overdue call it returns when that has ended.
func (co *coroutine[A, R]) check() {
	c := co.caller
	co.watched.Store(false)
	began := co.began.Load()
	if began == 0 {
		return
	}
	if left := c.patience - time.Duration(c.now()-began); left > 0 {
		co.watch(left)
	} else if co.began.CompareAndSwap(began, 0) {
		c.overdue.Add(1)
		co.yield(false)
	}
}
