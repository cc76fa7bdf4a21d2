// Package faults makes a kevy process misbehave. The product does not import it: package
// failpoint patches calls of it into a copy of the source, for the tests in test/failover.
//
// A process reads its faults from a file in its working directory, at its start and whenever the
// file changes.
package faults

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// Set is the faults of one process. The zero value has none.
type Set struct {
	StuckDisk  bool          // writes and fsyncs of the store wait
	SlowDisk   int           // bytes a second that the store can write; 0: no limit
	ClockShift time.Duration // is added to the time of day
	ClockDrift float64       // 0.1 makes the clock of leases a tenth faster; only read at the start
	BootID     string        // is appended to the boot id of the machine
	StopAt     string        // the step of a move at which Reach waits

	// Volatile makes the store's files remember which writes are not synced. It is only read at the
	// start. PowerCut then takes some of these writes back, and kills the process.
	Volatile, PowerCut bool

	// These remove parts of the protocol, to show that the tests notice.
	NoLease bool // the primary's lease never ends
	NoWait  bool // a round is committed without the members
	NoClose bool // the source of a move still serves the slots that it has released
}

const (
	fileName     = "faults.json"
	stopName     = "stopped" // has the move and the step at which Reach has last waited
	pollInterval = 20 * time.Millisecond
)

// Write sets the faults of the process that works in dir.
func Write(dir string, s Set) error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, fileName)
	if err := os.WriteFile(path+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

func read() *Set {
	var s Set
	if text, err := os.ReadFile(fileName); err == nil {
		if err := json.Unmarshal(text, &s); err != nil {
			panic(err)
		}
	}
	return &s
}

var (
	first   = sync.OnceValue(read)
	current = sync.OnceValue(func() *atomic.Pointer[Set] {
		var s atomic.Pointer[Set]
		s.Store(first())
		go func() {
			for range time.Tick(pollInterval) {
				s.Store(read())
				if s.Load().PowerCut {
					cutPower()
				}
			}
		}()
		return &s
	})
)

// Current returns the faults of this process.
func Current() *Set { return current().Load() }

// Reach waits for as long as StopAt names the step. Only the calling goroutine waits.
func Reach(step string, move uint64) {
	if read().StopAt != step {
		return
	}
	if err := os.WriteFile(stopName, fmt.Appendln(nil, move, step), 0o600); err != nil {
		panic(err)
	}
	for read().StopAt == step {
		time.Sleep(pollInterval)
	}
}

// Stopped returns the last move that the process which works in dir has stopped, if it was at the
// given step. Else it returns 0.
func Stopped(dir, step string) (move uint64) {
	text, _ := os.ReadFile(filepath.Join(dir, stopName)) // it is missing until the first stop
	var at string
	if _, err := fmt.Sscanln(string(text), &move, &at); err != nil || at != step {
		return 0
	}
	return move
}

// OnErr returns a context whose method Err calls f first. So f runs between the steps of a loop
// that checks its context.
func OnErr(ctx context.Context, f func()) context.Context { return hooked{ctx, f} }

type hooked struct {
	context.Context
	hook func()
}

func (c hooked) Err() error {
	c.hook()
	return c.Context.Err()
}

// UnixMilli returns the shifted time of day.
func UnixMilli() int64 { return time.Now().Add(Current().ClockShift).UnixMilli() }

// Drift returns what a drifting clock shows when an exact one shows d.
func Drift(d time.Duration) time.Duration {
	return d + time.Duration(float64(d)*first().ClockDrift)
}
