// Package kevytest gives tests a kevy server. It runs inside the test, so nothing has to be
// installed.
//
//	func TestVisits(t *testing.T) {
//		server := kevytest.Start(t)
//		client := redis.NewClient(&redis.Options{Addr: server.Addr})
//		...
//		server.Advance(time.Hour) // the session has expired now
//	}
//
// A server starts in a few milliseconds: each test can have its own.
//
// # What programs use
//
// [Start] returns a [Server] that listens on Server.Addr, and [New] does so for TestMain.
// [Server.Advance], [Server.SetTime] and [Server.StopClock] control its clock. [Server.SetError],
// [Server.Stop] and [Server.Restart] test how a client handles an outage.
package kevytest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"testing"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/server"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// Server is a kevy server with its data in memory.
type Server struct {
	// Addr is the address of the server: 127.0.0.1 and a port that was free.
	Addr string

	t      testing.TB // nil after New
	logger *slog.Logger
	cfg    *config.Config
	policy log.Policy
	disk   vfs.FS
	clock  clock

	mu      sync.Mutex
	run     *run   // nil: stopped
	failure string // see SetError
}

// run is a server from a start to a stop.
type run struct {
	eng     *engine.Engine
	srv     *server.Server
	served  chan error    // what Serve has returned
	stopped chan struct{} // closed when a stop begins
}

// Start starts a server, which stops when the test ends. The flags are those of the kevy command,
// such as "--requirepass", "secret". Flags for ports and for the data directory have no effect.
//
// The server has one shard, unless there is a flag --shards. Its warnings go to the test's log.
func Start(t testing.TB, flags ...string) *Server {
	t.Helper()
	s, err := open(t, t.Output(), flags)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Stop)
	return s
}

// New is Start without a test, for TestMain and for examples. The caller calls Stop. Warnings go to
// standard error, and Stop and Restart panic where they would fail a test.
func New(flags ...string) (*Server, error) { return open(nil, os.Stderr, flags) }

func open(t testing.TB, warnings io.Writer, flags []string) (s *Server, err error) {
	s = &Server{t: t, disk: vfs.NewMem()}
	s.logger = slog.New(slog.NewTextHandler(warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cfg, err = config.Load(flags, nil, io.Discard); err == nil {
		s.policy, err = log.ParsePolicy(s.cfg.AppendFsync)
	}
	if err == nil {
		s.warnOfIgnoredFlags()
		err = s.start()
	}
	if err != nil {
		return nil, fmt.Errorf("kevytest: %w", err)
	}
	return s, nil
}

// warnOfIgnoredFlags names the flags for what only the kevy command does.
func (s *Server) warnOfIgnoredFlags() {
	for flag, given := range map[string]bool{
		"--archive-url": s.cfg.ArchiveURL != "", "--tls-port": s.cfg.TLSPort != 0,
		"--rename-command": len(s.cfg.Renames) > 0,
	} {
		if given {
			s.logger.Warn("kevytest ignores this flag: start the kevy command to test it", "flag", flag)
		}
	}
}

// report fails the test if there is an error.
func (s *Server) report(err error) {
	if err != nil && s.t == nil {
		panic(fmt.Errorf("kevytest: %w", err))
	}
	if err != nil {
		s.t.Error("kevytest:", err)
	}
}

// SetError makes every command fail with an error reply, such as "LOADING Redis is loading the
// dataset in memory". Connections stay open. The empty text ends the failure.
func (s *Server) SetError(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure = text
	if s.run != nil {
		s.run.srv.FailAll(text)
	}
}

// Stop stops the server and closes all connections. The data stays for Restart.
func (s *Server) Stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stop()
}

// stop is Stop with s.mu held.
func (s *Server) stop() {
	if s.run == nil {
		return
	}
	r := s.run
	s.run = nil
	close(r.stopped)
	ctx, cancel := context.WithTimeout(context.Background(), r.srv.ShutdownTimeout())
	defer cancel()
	s.report(errors.Join(r.srv.Shutdown(ctx), <-r.served, r.eng.Close(true)))
}

// Restart stops the server if it runs, and starts it again with the same address and data.
func (s *Server) Restart() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stop()
	if err := s.start(); err != nil {
		s.report(err)
		s.t.FailNow()
	}
}

// start opens the data and listens. REQUIRES: s.mu held, and the server is stopped.
func (s *Server) start() error {
	now := func() int64 { return s.Now().UnixMilli() }
	limits, snapshots := server.Limits(s.cfg), server.SnapshotPolicy(s.cfg)
	eng, _, err := engine.Open(engine.Options{
		Now: now, Limits: &limits, Snapshots: &snapshots, Logger: s.logger, Databases: int(s.cfg.Databases),
		AwaitOldValues: len(s.cfg.FeedOldValues) > 0,
		Log: log.Options{
			FS: s.disk, Dir: "data", Shards: max(1, int(s.cfg.Shards)), Policy: s.policy, Window: s.cfg.FeedBufferSize,
			ServeAll: s.cfg.FeedRetention == "log", ServeHistory: s.cfg.FeedRetention == "auto",
		},
	})
	if err != nil {
		return err
	}

	r := &run{eng: eng, served: make(chan error, 1), stopped: make(chan struct{})}
	r.srv, err = server.New(server.Options{Config: s.cfg, Engine: eng, Logger: s.logger, Version: "test", Clock: s.Now})
	if err != nil {
		return errors.Join(err, eng.Close(true))
	}
	addr, err := r.srv.ListenOn("tcp", cmp.Or(s.Addr, "127.0.0.1:0"), 0)
	if err != nil {
		return errors.Join(err, eng.Close(true))
	}
	if s.Addr == "" { // later it stays, and other goroutines may read it
		s.Addr = addr.String()
	}
	s.run = r
	eng.ExpireDue()
	r.srv.FailAll(s.failure)
	go func() { r.served <- r.srv.Serve() }()
	go s.obey(r)
	return nil
}

// obey stops the server when a client sends SHUTDOWN.
func (s *Server) obey(r *run) {
	select {
	case req := <-r.srv.StopRequested():
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.run == r {
			s.stop()
		}
		req.Hangup()
	case <-r.stopped:
	}
}
