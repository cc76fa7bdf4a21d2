package script

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
)

// running is the script that runs, as other goroutines may see it. The zero value says that none
// runs.
type running struct {
	mu sync.Mutex // guards what the script is
	run
	number atomic.Uint64 // of the run; odd while a script runs

	killed   atomic.Bool
	undone   atomic.Bool // the killed script is to leave no write
	watched  atomic.Bool // a goroutine looks after scripts
	wasIdle  int         // owned by that goroutine
	lastSeen uint64
}

// run describes a script that runs.
type run struct {
	name  string
	eval  bool
	args  [][]byte // of FCALL; valid only until the script ends
	began time.Time
	dirty bool // it has called a write command
	ip    *interp

	id uint64 // no other run has it
}

func (r *running) begin(x run) {
	r.mu.Lock()
	x.id = r.number.Add(1)
	r.run = x
	if r.killed.Load() { // a load is cheaper than a store
		r.killed.Store(false)
	}
	r.mu.Unlock()
	if !r.watched.Load() && r.watched.CompareAndSwap(false, true) {
		go r.watch()
	}
}

func (r *running) end() {
	r.mu.Lock()
	r.run = run{}
	r.number.Add(1)
	r.mu.Unlock()
}

// get returns the script that runs; ok is false if none does.
func (r *running) get() (x run, ok bool) {
	if r.number.Load()&1 == 0 {
		return run{}, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.run, r.number.Load()&1 == 1
}

// getCopy is get with a copy of the arguments, which stays valid after the script has ended.
func (r *running) getCopy() (x run, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	x = r.run
	x.args = nil
	for _, a := range r.args {
		x.args = append(x.args, longcopy.Append(nil, a))
	}
	return x, r.number.Load()&1 == 1
}

// wrote notes that the script has called a write command.
func (r *running) wrote() {
	r.mu.Lock()
	r.dirty = true
	r.mu.Unlock()
}

// interrupt makes the running script look whether it is to end or to give way.
func (r *running) interrupt() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ip != nil {
		r.ip.st.Interrupt(r.ip.look)
	}
}

const (
	// watchEvery is how often the watch looks. A script that still runs then is interrupted. Waking up
	// costs as much as several scripts.
	watchEvery = 10 * time.Millisecond
	// watchIdle is the number of looks without a script after which the watch ends.
	watchIdle = 10
)

// watch interrupts scripts that take long. It ends when no script has run for a while.
func (r *running) watch() {
	for {
		time.Sleep(watchEvery)
		n := r.number.Load()
		switch {
		case n != r.lastSeen:
			r.lastSeen, r.wasIdle = n, 0
		case n&1 == 1:
			r.interrupt()
		default:
			if r.wasIdle++; r.wasIdle > watchIdle {
				r.wasIdle = 0
				r.watched.Store(false)
				if r.number.Load() == n || !r.watched.CompareAndSwap(false, true) {
					return
				}
			}
		}
	}
}

// kill ends the script x, if it still runs.
func (r *running) kill(x run) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.id == x.id {
		r.killed.Store(true)
		r.ip.st.Interrupt(r.ip.look)
	}
}

// undo ends the running script if it has run for the given time, whatever it has written.
func (r *running) undo(after time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ip != nil && time.Since(r.began) >= after {
		r.undone.Store(true)
		r.killed.Store(true)
		r.ip.st.Interrupt(r.ip.look)
	}
}
