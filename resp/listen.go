package resp

import (
	"context"
	"io/fs"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/kevydb/kevy/internal/base/unixsocket"
)

// listener is one listening address. A net.Listener owns the socket. Event loops use a duplicate of
// the socket, because they accept connections themselves.
type listener struct {
	nl   net.Listener
	addr net.Addr
	opt  ListenOptions
	path string // of a unix socket

	mu      sync.Mutex
	stopped bool     // guarded by mu
	onStop  []func() // guarded by mu
}

// bind opens a listening socket.
func (s *Server) bind(network, addr string, opt ListenOptions) (*listener, error) {
	l := &listener{opt: opt}
	var err error
	if network == "unix" {
		l.path = addr
		l.nl, err = unixsocket.Listen(addr, fs.FileMode(opt.Mode))
	} else {
		lc := net.ListenConfig{KeepAlive: -1, Control: func(network, _ string, rc syscall.RawConn) error {
			return prepareSocket(network, rc, s.keepAlive())
		}}
		lc.SetMultipathTCP(false)
		l.nl, err = lc.Listen(context.Background(), network, addr)
	}
	if err != nil {
		return nil, err
	}
	l.addr = l.nl.Addr()
	return l, nil
}

// prepare sets again the options that accepted sockets inherit.
func (l *listener) prepare(keepAlive time.Duration) error {
	sc, ok := l.nl.(syscall.Conn)
	if !ok {
		return nil
	}
	rc, err := sc.SyscallConn()
	if err != nil {
		return err
	}
	return prepareSocket(l.addr.Network(), rc, keepAlive)
}

// atStop registers fn to be called when the listener stops. If the listener has stopped already, it
// calls fn at once.
func (l *listener) atStop(fn func()) {
	l.mu.Lock()
	if !l.stopped {
		l.onStop = append(l.onStop, fn)
		l.mu.Unlock()
		return
	}
	l.mu.Unlock()
	fn()
}

// stop ends accepting connections. It also deletes the file of a unix socket.
func (l *listener) stop() {
	l.mu.Lock()
	fns := l.onStop
	stopped := l.stopped
	l.stopped, l.onStop = true, nil
	l.mu.Unlock()
	if stopped {
		return
	}
	for _, fn := range fns {
		fn()
	}
	l.nl.Close()
}

// addrText formats an address as Redis shows it.
func addrText(a net.Addr, path string) string {
	if a == nil || a.Network() == "unix" {
		return path + ":0"
	}
	return a.String()
}
