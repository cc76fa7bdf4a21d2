package impatient

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const patience = 50 * time.Millisecond

// sleeper returns a Caller whose function sleeps for its argument, and returns it.
func sleeper(t *testing.T) *Caller[time.Duration, time.Duration] {
	c := New(patience, func(d time.Duration) time.Duration { time.Sleep(d); return d })
	t.Cleanup(c.Close)
	return c
}

// The calls share a timer, and each still gets the whole patience.
func TestPatience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sleeper(t)
		for _, d := range []time.Duration{0, patience - 1, patience / 3, time.Hour, patience - 1, patience + 1, 1} {
			began := time.Now()
			got, ended := c.Call(d)
			if waited := time.Since(began); waited != min(d, patience) || ended != (d < patience) || (ended && got != d) {
				t.Errorf("a call of %v: result %v, ended %t, after %v", d, got, ended, waited)
			}
		}
	})
}

func TestOverdueCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := sleeper(t), time.Now()
		c.Call(0)
		time.Sleep(time.Second) // the timer stops
		if c.Overdue() {
			t.Error("no call is running")
		}
		if _, ended := c.Call(time.Hour); ended || !c.Overdue() {
			t.Errorf("ended is %t, and overdue %t", ended, c.Overdue())
		}
		c.Close()
		if waited := time.Since(began); waited != time.Hour+time.Second || c.Overdue() {
			t.Errorf("Close has returned after %v, and overdue is %t", waited, c.Overdue())
		}
	})
}

func TestPanic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(patience, func(d time.Duration) bool { time.Sleep(d); panic("broken") })
		defer c.Close()
		if _, ended := c.Call(time.Hour); ended {
			t.Error("the call has ended")
		}
		defer func() {
			if p := recover(); p != "broken" {
				t.Errorf("recovered %v", p)
			}
		}()
		c.Call(0)
	})
}

func TestCloseFromALockedThread(t *testing.T) {
	c := New(time.Hour, func(n int) int { return n })
	if n, _ := c.Call(7); n != 7 {
		t.Errorf("got %d", n)
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	c.Close()
}

// Many calls end at the moment when the timer fires. Each must run once, and no caller may get the
// result of another.
func TestCallsRaceWithTheTimer(t *testing.T) {
	const callers, calls = 2 * keptCoroutines, 100
	var ran atomic.Int64
	c := New(20*time.Microsecond, func(n int) int {
		time.Sleep(time.Duration(n%40) * time.Microsecond)
		ran.Add(1)
		return n
	})

	var all sync.WaitGroup
	for caller := range callers {
		all.Go(func() {
			for n := caller * calls; n < (caller+1)*calls; n++ {
				if got, ended := c.Call(n); ended && got != n {
					t.Errorf("call %d has the result %d", n, got)
				}
			}
		})
	}
	all.Wait()
	if c.Close(); ran.Load() != callers*calls || c.Overdue() {
		t.Errorf("%d calls have run, and overdue is %t", ran.Load(), c.Overdue())
	}
}

func BenchmarkCall(b *testing.B) {
	c := New(patience, func(n int) int { return n })
	defer c.Close()
	for b.Loop() {
		c.Call(1)
	}
}
