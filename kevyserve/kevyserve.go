// Package kevyserve serves an embedded store on a listener. redis-cli, kevy undo, the relay, the
// console and replicas then work with a running Go program.
//
//	l, err := net.Listen("tcp", "127.0.0.1:6379")
//	...
//	server, err := kevyserve.Start(store, l, kevyserve.Options{Password: password})
//	...
//	defer server.Close()
//
// Clients and the program use the same keys, and each sees the other's writes at once. The program
// stays in charge: clients can't change settings or users, pause or stop the server, or make the
// store a replica. FEED commands need a store with Config.Feed, and PAST commands reach as far back
// as Config.History. Replicas need a store with Config.Dir.
//
// A program that does not import this package links no part of the server.
//
// # What programs use
//
// [Start] takes [Options] and returns a [Server], which runs until [Server.Close].
package kevyserve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/loan"
	"github.com/kevydb/kevy/internal/server"
)

// Options configure a Server.
type Options struct {
	// Password is what clients must send with AUTH. Without one, only clients on this machine are
	// served.
	Password string
	// ReadOnly refuses all writes of clients with READONLY. The program still writes.
	ReadOnly bool
	// Console, if not nil, serves the console over HTTP. Its login is Password.
	Console net.Listener
	// ScriptTimeout is how long a client's script may run before it is ended and undone. The program's
	// calls wait meanwhile. 0 means 30 seconds, and a negative value means no limit.
	ScriptTimeout time.Duration
}

const defaultScriptTimeout = 30 * time.Second

// Server serves a store.
type Server struct {
	loan      loan.Loan
	srv       *server.Server // nil if Start has failed
	log       *slog.Logger
	listeners []net.Listener
	running   sync.WaitGroup

	mu     sync.Mutex // held by Start and Close
	closed bool
	err    error // of Close
}

// Start serves a store on l, and returns at once. For TLS, pass a listener of package tls. The
// server closes its listeners when it stops, and also if Start fails.
//
// Start fails if the store is closed, is a replica, or has a server already.
func Start(store *kevy.Store, l net.Listener, o Options) (*Server, error) {
	s := &Server{listeners: []net.Listener{l}}
	if o.Console != nil {
		s.listeners = append(s.listeners, o.Console)
	}
	if err := s.start(store, l, o); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Server) start(store *kevy.Store, l net.Listener, o Options) error {
	// A store that is closed meanwhile waits for the lock, and then finds a whole server or none.
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loan.Recall = func() { _ = s.Close() } // a later Close returns the error
	cfg, err := store.Lend(&s.loan)
	if err != nil {
		return err
	}

	if s.log = cfg.Logger; s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	settings, err := settingsOf(&cfg, o, l.Addr())
	if err != nil {
		return fmt.Errorf("kevyserve: %w", err)
	}
	s.srv, err = server.New(server.Options{
		Config: settings, Engine: s.loan.Engine, Logger: s.log, Version: "embedded",
		Clock: clockOf(&cfg),
		Guest: &server.Guest{
			Undoer: s.loan.Undoer, ReadOnly: o.ReadOnly, ScriptTimeout: cmp.Or(o.ScriptTimeout, defaultScriptTimeout),
		},
	})
	if err != nil {
		return fmt.Errorf("kevyserve: %w", err)
	}

	s.running.Go(func() { _ = s.srv.Serve() }) // without listeners of its own, it can't fail
	s.running.Go(func() { s.accept(l) })
	if o.Console != nil {
		s.running.Go(func() { s.srv.ServeConsole(o.Console) })
	}
	return nil
}

// accept passes new connections to the server, until l is closed.
func (s *Server) accept(l net.Listener) {
	backoff := retry.Backoff{Shortest: time.Millisecond, Longest: time.Second}
	for {
		nc, err := l.Accept()
		var passing interface{ Temporary() bool }
		switch {
		case err == nil:
			backoff.Reset()
			s.srv.ServeConn(nc)
		case errors.As(err, &passing) && passing.Temporary(): // such as a lack of file descriptors
			s.log.Warn("kevyserve: accept", "error", err)
			time.Sleep(backoff.Next())
		default:
			if !errors.Is(err, net.ErrClosed) {
				s.log.Error("kevyserve: the listener has stopped", "error", err)
			}
			return
		}
	}
}

// Close stops the server. Running commands finish and get their replies, and then all connections
// are closed. The store stays open, and can be served again. Closing the store closes its server.
//
// Close must not be called inside Store.Update or Store.View, for which commands may be waiting.
func (s *Server) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return s.err
	}
	s.closed = true

	for _, l := range s.listeners {
		l.Close()
	}
	if s.srv != nil {
		ctx, cancel := context.WithTimeout(context.Background(), s.srv.ShutdownTimeout())
		defer cancel()
		s.srv.AwaitReplicas(nil)
		if s.err = s.srv.Shutdown(ctx); errors.Is(s.err, context.DeadlineExceeded) {
			// The connections are closed by force now, but their commands may still use the engine.
			s.err = s.srv.Shutdown(context.Background())
		}
		s.running.Wait()
		s.loan.Engine.SetWanted(0) // nobody listens to the changes any more
	}
	if s.loan.Return != nil {
		s.loan.Return()
	}
	return s.err
}
