package listen

import (
	"errors"
	"log/slog"
	"net"
	"net/http"
	"time"
)

// HTTP serves one handler on any number of addresses.
type HTTP struct {
	http.Server
	name string
	log  *slog.Logger
}

// NewHTTP returns a server that gives up on slow clients. name names the service in the log.
func NewHTTP(name string, h http.Handler, logger *slog.Logger) *HTTP {
	return &HTTP{name: name, log: logger, Server: http.Server{
		Handler: h, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 5 * time.Minute, MaxHeaderBytes: 64 << 10,
	}}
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
