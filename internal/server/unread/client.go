package unread

import (
	"sync/atomic"
	"time"
)

// step is how many bytes of replies a client gets between two reports to the Watch. About as many
// fit the client's own buffer, so fewer don't stay on the server.
const step = 64 << 10

// Conn is what a Watch needs of a connection. Any goroutine may call its methods.
type Conn interface {
	// Evictable reports whether the client may be disconnected.
	Evictable() bool
	// Evict disconnects the client. It calls Client.Discard before the socket closes.
	Evict(unread int64)
}

// Client is a connection's part of a Watch.
type Client struct {
	Conn Conn
	FD   int // of the socket, or -1

	unreported int // bytes of replies; belongs to the connection's loop

	queued  atomic.Int64 // bytes that the socket has not taken
	moved   atomic.Int64 // when that queue last began or shrank, by Watch.clock
	evicted atomic.Bool

	replied time.Duration // the last report; guarded by Watch.mu
	gone    bool          // guarded by Watch.mu
	before  int64         // unread bytes at the last check; guarded by Watch.checking
}

// Evicted reports whether the client is about to be disconnected.
func (c *Client) Evicted() bool { return c.evicted.Load() }

// Discard makes the close of the socket drop what is unsent. Otherwise the kernel would keep that
// memory, and go on trying to deliver it. REQUIRES: the socket is open.
func (c *Client) Discard() { discardOnClose(c.FD) }

// Replied counts bytes that are about to be sent to a client. It may disconnect any client. It runs
// on the connection's loop.
func (w *Watch) Replied(c *Client, bytes int) {
	if c.unreported += bytes; c.unreported >= step {
		w.report(c)
	}
}

func (w *Watch) report(c *Client) {
	w.list(c)
	left := w.allowance.Add(-int64(c.unreported))
	if c.unreported = 0; left >= 0 {
		return
	}
	w.checking.Lock()
	defer w.checking.Unlock()
	if w.allowance.Load() < 0 { // unless another loop has just checked
		w.check()
	}
}

// Queued records how many bytes wait for a client's socket. It runs on the connection's loop.
func (w *Watch) Queued(c *Client, bytes int) {
	before := c.queued.Swap(int64(bytes))
	if bytes < step {
		return
	}
	if before < step || int64(bytes) < before {
		c.moved.Store(int64(w.clock()))
	}
	if before < step {
		w.list(c)
	}
}

// list adds a client to those that a check looks at.
func (w *Watch) list(c *Client) {
	now := w.clock()
	w.mu.Lock()
	defer w.mu.Unlock()
	if c.replied = now; !c.gone {
		w.listed[c] = struct{}{}
	}
}

// Forget removes a client whose connection has closed.
func (w *Watch) Forget(c *Client) {
	w.mu.Lock()
	defer w.mu.Unlock()
	c.gone = true
	delete(w.listed, c)
	if c.Evicted() {
		w.garbage.Add(c.queued.Load())
		select {
		case w.collect <- struct{}{}:
		default:
		}
	}
}
