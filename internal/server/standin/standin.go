// Package standin answers on the server's ports while the store loads. Without it a server that
// loads for a minute could not be told from a dead one.
//
// The stand-in needs no engine. It answers INFO with the progress of the load, and takes AUTH and
// QUIT. Every other command gets Redis's -LOADING, which clients answer by trying again later. When
// the load ends, the stand-in closes its connections. It has refused their HELLO and SELECT, so the
// server must not continue them.
//
// Requests are parsed and replies are written by tidwall/redcon.
package standin

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/tidwall/redcon"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/server/audit"
	"github.com/kevydb/kevy/internal/server/clientinfo"
)

const (
	// maxRequest bounds the bytes that are read for one request. redcon has no limit of its own,
	// and the store needs the memory.
	maxRequest = 1 << 20

	// maxClients leaves file descriptors for the files that are being loaded.
	maxClients = 256

	// acceptPause is the wait after a failed accept, such as one without a free file descriptor.
	acceptPause = 50 * time.Millisecond
)

// These are replies of Redis, byte for byte.
const (
	msgLoading   = "LOADING Redis is loading the dataset in memory"
	msgNoAuth    = "NOAUTH Authentication required."
	msgWrongPass = "WRONGPASS invalid username-password pair or user is disabled."
)

// Options configure a stand-in. All fields are required.
type Options struct {
	// Began is when the load began.
	Began time.Time
	// Progress returns which part of the load is done, from 0 to 1.
	Progress func() float64
	// Refuse returns the error for a connection that must not be served, or "".
	Refuse func(net.Conn) string
	// Login checks a password. A new connection tries the user "default" with a nil password.
	Login func(user string, password []byte) Access
	// AvoidSentinel closes the connections of Sentinel. A failover skips a replica without a
	// connection, but waits for one that has answered its REPLICAOF with -LOADING.
	AvoidSentinel bool
	// Logger gets panics and failed logins.
	Logger *slog.Logger
}

// Access is what a connection may do.
type Access int

// These are the results of a login.
const (
	Refused    Access = iota // the password is wrong, or there was none
	LoggedIn                 // the user may not run INFO
	MayInspect               // the user may run INFO
)

// Server is a stand-in.
type Server struct {
	o         Options
	listeners []net.Listener
	audit     *audit.Log
	running   sync.WaitGroup

	mu    sync.Mutex
	conns map[net.Conn]struct{} // nil after Close
}

// Start serves the listeners until Close, which closes them.
func Start(listeners []net.Listener, o Options) *Server {
	s := &Server{o: o, listeners: listeners, audit: audit.New(o.Logger), conns: map[net.Conn]struct{}{}}
	for _, l := range listeners {
		s.running.Go(func() { s.accept(l) })
	}
	return s
}

// Close closes the listeners and all connections, and returns when their goroutines have ended.
func (s *Server) Close() {
	for _, l := range s.listeners {
		l.Close()
	}
	s.mu.Lock()
	for c := range s.conns {
		// TLS would wait to send its last message to a client that does not read.
		_ = c.SetDeadline(time.Now())
		go c.Close()
	}
	s.conns = nil
	s.mu.Unlock()
	s.running.Wait()
	s.audit.Flush()
}

func (s *Server) accept(l net.Listener) {
	for {
		c, err := l.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			time.Sleep(acceptPause)
		case s.admit(c):
			s.running.Go(func() { s.serve(c) })
		default:
			c.Close()
		}
	}
}

// admit records a connection, unless there are too many or the stand-in has closed.
func (s *Server) admit(c net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns == nil || len(s.conns) >= maxClients {
		return false
	}
	s.conns[c] = struct{}{}
	return true
}

// serve answers the requests of one connection.
func (s *Server) serve(c net.Conn) {
	defer func() {
		// A malformed length can make the parser panic. That must not end the load.
		if p := recover(); p != nil {
			s.o.Logger.Warn("a request could not be parsed: its connection is closed", "addr", c.RemoteAddr(), "panic", p)
		}
		c.Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, c)
	}()

	w := redcon.NewWriter(c)
	if text := s.o.Refuse(c); text != "" {
		w.WriteError(text)
		_ = w.Flush() // the connection is closed in any case
		return
	}

	in := &io.LimitedReader{R: c}
	r, access := redcon.NewReader(in), s.o.Login("default", nil)
	for {
		in.N = maxRequest
		requests, err := r.ReadCommands()
		if err != nil {
			return
		}
		for _, request := range requests {
			if ascii.EqualFold(request.Args[0], "quit") {
				w.WriteString("OK")
				_ = w.Flush()
				return
			}
			if s.o.AvoidSentinel && namesSentinel(request.Args) {
				return
			}
			s.answer(w, request.Args, &access, c.RemoteAddr())
		}
		if w.Flush() != nil {
			return
		}
	}
}

// namesSentinel reports whether a request is the CLIENT SETNAME of a Sentinel.
func namesSentinel(args [][]byte) bool {
	return len(args) == 3 && ascii.EqualFold(args[1], "setname") && clientinfo.IsSentinel(string(args[2]))
}

// answer writes the reply to one request. AUTH changes access.
func (s *Server) answer(w *redcon.Writer, args [][]byte, access *Access, from net.Addr) {
	name := ascii.Lower(args[0])
	switch {
	case name == "auth" && (len(args) == 2 || len(args) == 3):
		user := "default"
		if len(args) == 3 {
			user = string(args[1])
		}
		if got := s.o.Login(user, args[len(args)-1]); got != Refused {
			*access = got
			w.WriteString("OK")
		} else {
			s.audit.FailedLogin(user, user == "default", fmt.Sprint(from))
			w.WriteError(msgWrongPass)
		}
	case name == "info" && *access == MayInspect:
		w.WriteBulkString(s.info(time.Now()))
	case name == "info" && *access == Refused:
		w.WriteError(msgNoAuth)
	default:
		w.WriteError(msgLoading)
	}
}

// info returns the fields with which Redis reports a load. ioredis waits for loading_eta_seconds
// before it asks again.
func (s *Server) info(now time.Time) string {
	done, left := s.o.Progress(), 1.0
	if done > 0 {
		left = max(left, now.Sub(s.o.Began).Seconds()*(1-done)/done)
	}
	return fmt.Sprintf("# Persistence\r\nloading:1\r\nasync_loading:0\r\nloading_start_time:%d\r\n"+
		"loading_loaded_perc:%.2f\r\nloading_eta_seconds:%.0f\r\n", s.o.Began.Unix(), 100*done, left)
}
