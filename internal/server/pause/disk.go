package pause

import "github.com/kevydb/kevy/internal/base/lockorder"

// Disk has the writes that wait for a slow disk to reserve their space. It is safe for concurrent
// use.
type Disk struct {
	mu       lockorder.Mutex[lockorder.Disk]
	waiting  queue
	reserves bool
}

// Postpone parks a request until the next Retry. If it returns true, the request is the first one,
// and the caller must reserve its space and then call Retry. The logs reserve ahead, so that space
// serves many requests. The others come back.
func (d *Disk) Postpone(r Request) (first bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.waiting.add(r)
	first, d.reserves = !d.reserves, true
	return first
}

// Retry lets the waiting requests try again.
func (d *Disk) Retry() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reserves = false
	d.waiting.retryAll()
}

// Forget drops the waiting request of a connection that has closed.
func (d *Disk) Forget(client uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.waiting.drop(client)
}
