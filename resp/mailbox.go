package resp

import (
	"sync"
	"sync/atomic"
)

// Kinds of tasks.
const (
	taskPost = iota
	taskResume
	taskRelease
	taskClose
	taskLoop // fn concerns the loop, not a connection
)

// task is something that another goroutine wants to have done on a loop.
type task struct {
	c    *Conn
	kind int
	fn   func()
}

// mailbox passes tasks to one loop, in order. Any goroutine may call put. The other methods are for
// the loop.
type mailbox struct {
	waiting atomic.Bool // there are tasks
	wake    func()      // wakes the loop; called with mu held, so never after close

	mu     sync.Mutex
	tasks  []task // guarded by mu
	closed bool   // guarded by mu

	// The loop owns these.
	taken []task // those from next on have not run
	next  int
}

// put adds a task and wakes the loop. It returns false if the loop has ended.
func (m *mailbox) put(t task) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return false
	}
	m.tasks = append(m.tasks, t)
	m.waiting.Store(true)
	m.wake()
	return true
}

// pending reports whether pop has a task, or will have one after refill.
func (m *mailbox) pending() bool { return m.next < len(m.taken) || m.waiting.Load() }

// refill gives pop the tasks that have been put, unless it has some left. It reports whether
// there are new tasks.
func (m *mailbox) refill() bool {
	if m.next < len(m.taken) || !m.waiting.Load() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.tasks, m.taken, m.next = m.taken[:0], m.tasks, 0
	m.waiting.Store(false)
	return true
}

// pop returns the next task, up to the last refill.
func (m *mailbox) pop() (k task, ok bool) {
	if m.next == len(m.taken) {
		return k, false
	}
	k, m.taken[m.next] = m.taken[m.next], task{}
	m.next++
	return k, true
}

// close refuses further tasks and returns those that have not run.
func (m *mailbox) close() []task {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
	got := append(m.taken[m.next:], m.tasks...)
	m.tasks, m.taken, m.next = nil, nil, 0
	m.waiting.Store(false)
	return got
}
