package listen

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
)

// HTTP serves one handler on any number of addresses.
type HTTP struct {
	http.Server
	name    string
	log     *slog.Logger
	conns   httpConns
	serving atomic.Int64 // handlers that run
}

const (
	// maxBody is the size of the largest body of a request.
	maxBody     = 1 << 20
	smallBody   = 16 << 10
	bodyTimeout = 30 * time.Second
)

// connKey is the key of a request's net.Conn in its context.
type connKey struct{}

// NewHTTP returns a server that gives up on slow clients. name names the service in the log.
func NewHTTP(name string, h http.Handler, logger *slog.Logger) *HTTP {
	s := &HTTP{
		name: name, log: logger,
		ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 5 * time.Minute, MaxHeaderBytes: 64 << 10,
		ConnContext: func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) },
	}
	s.ConnState = s.conns.changed
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c, ok := r.Context().Value(connKey{}).(net.Conn); ok {
			s.receive(c, r)
			defer s.conns.move(c, waiting)
		}
		s.serving.Add(1)
		defer s.serving.Add(-1)
		h.ServeHTTP(w, r)
	})
	return s
}

// receive reads a request's body before its handler runs. So a connection counts as served only
// when it no longer waits for its client. The handler refuses a body beyond maxBody.
func (h *HTTP) receive(c net.Conn, r *http.Request) {
	if r.ContentLength != 0 {
		if r.ContentLength < 0 || r.ContentLength > smallBody {
			h.conns.move(c, uploading)
		}
		c.SetReadDeadline(time.Now().Add(bodyTimeout))
		body, err := readBody(r.Body)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		c.SetReadDeadline(time.Time{})
	}
	h.conns.move(c, served)
}

// uploads has the buffers of readBody. Hundreds of large requests that are cut off would otherwise
// leave garbage faster than the collector frees it.
var uploads = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// readBody returns a body, or its start if it is longer than maxBody.
func readBody(body io.Reader) ([]byte, error) {
	buf := uploads.Get().(*bytes.Buffer)
	defer uploads.Put(buf)
	buf.Reset()
	if _, err := buf.ReadFrom(io.LimitReader(body, maxBody+1)); err != nil {
		return nil, err
	}
	return bytes.Clone(buf.Bytes()), nil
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

// Stop is Shutdown that waits only for the handlers. A client that sends or reads slowly is cut
// off.
func (h *HTTP) Stop(ctx context.Context) error {
	const patience = 500 * time.Millisecond
	soon, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if h.Shutdown(soon) == nil {
		return nil
	}
	err := h.Close()
	for err == nil && h.serving.Load() > 0 {
		err = retry.Sleep(ctx, 10*time.Millisecond)
	}
	return err
}
