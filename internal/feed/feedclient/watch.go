package feedclient

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/client"
)

// quietTime is how long a client waits for bytes before it checks that the server is alive. It is
// longer than the BLOCK of all clients, so an idle feed causes no checks. The check may take as
// long.
const quietTime = 2200 * time.Millisecond

var errSilent = errors.New("the server answers neither this request nor a PING")

// watched is a connection that fails when its server is paused or cut off. A reply can rightly take
// long, for example that of FEED.SCAN for a large key. So after a quiet time watched sends a PING
// over a second connection, and only gives up if that gets no reply either.
type watched struct {
	net.Conn

	dial     func(context.Context) (net.Conn, error)
	onSilent func()

	timer  *time.Timer   // runs while a Read waits
	reads  atomic.Uint64 // counts beginnings and ends of Reads, so it is odd while one waits
	silent atomic.Bool

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
}

// watch returns nc as a watched connection. dial connects to the same server.
func watch(nc net.Conn, dial func(context.Context) (net.Conn, error), onSilent func()) net.Conn {
	w := &watched{Conn: nc, dial: dial, onSilent: onSilent}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	w.timer = time.AfterFunc(time.Hour, w.check)
	w.timer.Stop()
	return w
}

// Read implements net.Conn.
func (w *watched) Read(b []byte) (int, error) {
	w.reads.Add(1)
	w.timer.Reset(quietTime)
	n, err := w.Conn.Read(b)
	w.reads.Add(1)
	w.timer.Stop()
	if err != nil && w.silent.Load() {
		err = errSilent
	}
	return n, err
}

// Close implements net.Conn.
func (w *watched) Close() error {
	w.cancel()
	return w.Conn.Close()
}

// check closes the connection if a Read still waits after a PING has failed.
func (w *watched) check() {
	read := w.reads.Load()
	if read%2 == 0 {
		return
	}
	switch alive := w.ping(); {
	case w.reads.Load() != read, w.ctx.Err() != nil:
	case alive:
		w.timer.Reset(quietTime)
	default:
		w.silent.Store(true)
		w.onSilent()
		_ = w.Close() // the Read reports it
	}
}

// ping reports whether the server answers a PING. An error reply such as NOAUTH counts.
func (w *watched) ping() bool {
	ctx, cancel := context.WithTimeout(w.ctx, quietTime)
	defer cancel()
	nc, err := w.dial(ctx)
	if err != nil {
		return false
	}
	c := client.New(nc)
	defer c.Close()
	defer context.AfterFunc(ctx, c.Close)()
	_, err = c.Do(0, "PING")
	_, replied := errors.AsType[client.Error](err)
	return err == nil || replied
}
