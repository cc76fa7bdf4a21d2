package pause

import "github.com/kevydb/kevy/internal/base/lockorder"

// Memory has the writes that wait for a snapshot, because memory is short. It is safe for
// concurrent use.
type Memory struct {
	mu      lockorder.Mutex[lockorder.Memory]
	waiting queue
	holds   bool
}

// Hold begins or ends the wait. At its end the waiting requests try again.
func (m *Memory) Hold(on bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.holds = on; !on {
		m.waiting.retryAll()
	}
}

// Postpone parks a request until the wait ends. It returns false if the wait has ended already.
func (m *Memory) Postpone(r Request) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.holds {
		m.waiting.add(r)
	}
	return m.holds
}

// Forget drops the waiting request of a connection that has closed.
func (m *Memory) Forget(client uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waiting.drop(client)
}
