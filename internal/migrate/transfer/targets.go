package transfer

import (
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/client"
)

// Limits for idle connections, as in Redis.
const (
	maxIdle     = 64
	maxIdleTime = 10 * time.Second
)

// Targets keeps idle connections for later calls of Run. The zero value is ready to use, and safe
// for concurrent use.
type Targets struct {
	mu   sync.Mutex
	idle []idleConn // the oldest first

	moves sync.Pool // of *move: the memory of earlier calls
}

// route is what calls must have in common to share a connection. So no call gets a connection that
// has logged in with other credentials.
type route struct {
	addr, user, password string
	db                   int64
	secure               bool
}

type idleConn struct {
	route route
	conn  *client.Conn
	since time.Time
}

// take returns the newest idle connection for a route, or nil.
func (ts *Targets) take(r route) *client.Conn {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for i, c := range slices.Backward(ts.idle) {
		if c.route == r {
			ts.idle = slices.Delete(ts.idle, i, i+1)
			return c.conn
		}
	}
	return nil
}

// put keeps a connection that has no reply outstanding.
func (ts *Targets) put(r route, conn *client.Conn) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if len(ts.idle) == maxIdle {
		ts.closeOldest()
	}
	ts.idle = append(ts.idle, idleConn{r, conn, time.Now()})
}

// closeOldest closes one connection. REQUIRES: ts.mu is held.
func (ts *Targets) closeOldest() {
	ts.idle[0].conn.Close()
	ts.idle = slices.Delete(ts.idle, 0, 1)
}

// Len returns the number of idle connections.
func (ts *Targets) Len() int {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	return len(ts.idle)
}

// Expire closes the connections that have been idle for too long. Call it from time to time.
func (ts *Targets) Expire(now time.Time) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for len(ts.idle) > 0 && now.Sub(ts.idle[0].since) >= maxIdleTime {
		ts.closeOldest()
	}
}

// Close closes all idle connections.
func (ts *Targets) Close() { ts.Expire(time.Now().Add(maxIdleTime)) }
