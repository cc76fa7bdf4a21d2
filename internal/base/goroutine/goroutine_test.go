package goroutine

import (
	"runtime"
	"sync"
	"testing"
)

// below calls f under a stack of n frames, for which the runtime moves the stack.
func below(n int, f func()) {
	if n == 0 {
		f()
		return
	}
	below(n-1, f)
}

func TestEachGoroutineHasItsOwnValue(t *testing.T) {
	const n = 500
	var local Local[uint64]
	var allSet, running sync.WaitGroup
	allSet.Add(n)
	for range n {
		running.Go(func() {
			if local.Get() != nil {
				t.Error("a new goroutine has a value")
			}
			local.Set(new(idFromStack()))
			allSet.Done()
			allSet.Wait()
			below(1000, func() {
				runtime.Gosched()
				if got := local.Get(); got == nil || *got != idFromStack() {
					t.Error("a goroutine has lost its value")
				}
			})
			local.Clear()
		})
	}
	running.Wait()
	if !local.isEmpty() {
		t.Error("values are left")
	}
}
