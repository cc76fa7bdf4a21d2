package archive

import (
	"sync"
	"time"
)

// recentTime is how long downloads stay after their first question: enough to read the plan of an
// undo. Later questions don't extend it, because the downloads may have values that must be erased.
const recentTime = 5 * time.Minute

// Recent keeps what a server's last question has downloaded. An undo follows its plan, and needs
// the same objects. Each question still reads the manifest, and an object never changes, so the
// answers stay the same. The zero value is ready for use. It is safe for concurrent use.
type Recent struct {
	mu     sync.Mutex
	cache  *cache      // nil if there is none, or while a question has it
	expiry *time.Timer // nil if nothing was kept since the last Drop
	drops  int         // counts the calls of Drop
}

// lend gives the downloads to a history that has just been opened, and takes them back when that
// is closed.
func (r *Recent) lend(f *FS) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if old := r.cache; old != nil && old.store.String() == f.cache.store.String() {
		old.ctx, old.cancel = f.cache.ctx, f.cache.cancel
		old.store = f.cache.store
		f.cache, r.cache = old, nil
	}
	drops := r.drops
	f.release = sync.OnceFunc(func() { r.keep(f.cache, drops) })
}

// keep replaces the downloads. Those of a question that has met an error are not kept, nor those of
// one that began before the last Drop.
func (r *Recent) keep(c *cache, drops int) {
	c.ahead.Wait()
	c.cancel()
	r.mu.Lock()
	defer r.mu.Unlock()
	if drops != r.drops || c.failed() != nil || c.flawed.Load() {
		c.close()
		return
	}
	r.clear()
	r.cache = c
	if r.expiry == nil {
		r.expiry = time.AfterFunc(recentTime, r.Drop)
	}
}

// Drop removes the downloads from this machine.
func (r *Recent) Drop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.expiry != nil {
		r.expiry.Stop()
	}
	r.drops, r.expiry = r.drops+1, nil
	r.clear()
}

// clear removes the downloads that no question has. REQUIRES: r.mu.
func (r *Recent) clear() {
	if r.cache != nil {
		r.cache.close()
		r.cache = nil
	}
}
