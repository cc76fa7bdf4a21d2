package listen

import (
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

// HTTP serves one handler on any number of addresses.
type HTTP struct {
	http.Server
	name string
	log  *slog.Logger

	mu   sync.Mutex
	idle []net.Conn // oldest first
}

// maxIdle is how many connections an HTTP port keeps open between two requests. They don't count
// towards maxclients, and must not use up the limit of open files.
const maxIdle = 16

// NewHTTP returns a server that gives up on slow clients. name names the service in the log.
func NewHTTP(name string, h http.Handler, logger *slog.Logger) *HTTP {
	s := &HTTP{name: name, log: logger, Server: http.Server{
		Handler: h, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 5 * time.Minute, MaxHeaderBytes: 64 << 10,
	}}
	s.ConnState = s.limitIdle
	return s
}

// limitIdle notes the new state of a connection, and closes the oldest one if too many are idle.
func (h *HTTP) limitIdle(c net.Conn, state http.ConnState) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.idle = slices.DeleteFunc(h.idle, func(other net.Conn) bool { return other == c })
	if state != http.StateIdle {
		return
	}
	if h.idle = append(h.idle, c); len(h.idle) > maxIdle {
		h.idle[0].Close()
		h.idle = slices.Delete(h.idle, 0, 1)
	}
}

// Open is an Opener.
func (h *HTTP) Open(network, addr string) (stop func(), err error) {
	l, err := net.Listen(network, addr)
	if err != nil {
		return nil, err
	}
	go h.ServeOn(l)
	return func() {
		l.Close()
		// Switching keep-alive off closes idle connections, which would otherwise outlive the port.
		h.SetKeepAlivesEnabled(false)
		h.SetKeepAlivesEnabled(true)
	}, nil
}

// ServeOn serves l until l or the server is closed. It logs any other end.
func (h *HTTP) ServeOn(l net.Listener) {
	if err := h.Serve(l); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
		h.log.Error("the port of the "+h.name+" has stopped", "address", l.Addr().String(), "error", err)
	}
}
