package memory

import "sync/atomic"

// Clients sums up the memory of all connections. The zero value has no limit. It is safe for
// concurrent use, but the caller guards each Account.
type Clients struct {
	limit     atomic.Int64 // maxmemory-clients in bytes, 0 for none
	all       atomic.Int64
	evictable atomic.Int64 // the part of all that the limit applies to
}

// Account is what one connection counts in the sums of Clients.
type Account struct {
	bytes     int64
	evictable int64 // bytes, or 0 under CLIENT NO-EVICT
	closed    bool
}

// Evictable returns how many bytes closing the connection would take from the limited sum.
func (a *Account) Evictable() int64 { return a.evictable }

// Closed reports whether the account has left the sums.
func (a *Account) Closed() bool { return a.closed }

// Update records that a connection takes n bytes now. It ignores a closed account, because the
// connection's loop may report once more after another goroutine has evicted the client.
func (c *Clients) Update(a *Account, n int64, evictable bool) {
	if a.closed {
		return
	}
	limited := int64(0)
	if evictable {
		limited = n
	}

	// All loops share the sums, so an unchanged account leaves them alone.
	if n != a.bytes {
		c.all.Add(n - a.bytes)
	}
	if limited != a.evictable {
		c.evictable.Add(limited - a.evictable)
	}
	a.bytes, a.evictable = n, limited
}

// Close removes an account from the sums for good.
func (c *Clients) Close(a *Account) {
	c.Update(a, 0, false)
	a.closed = true
}

// SetLimit sets maxmemory-clients in bytes. 0 means no limit.
func (c *Clients) SetLimit(n int64) { c.limit.Store(n) }

// AtLimit reports whether clients must be closed.
func (c *Clients) AtLimit() bool {
	limit := c.limit.Load()
	return limit != 0 && c.evictable.Load() >= limit
}
