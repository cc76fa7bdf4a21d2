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
// [Start] returns a [Server] that listens on Server.Addr. [Server.Advance] moves its clock, so that
// TTLs run out. [Server.Stop] and [Server.Restart] test how a client handles an outage.
package kevytest

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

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

	t      testing.TB
	cfg    *config.Config
	policy log.Policy
	disk   vfs.FS
	ahead  atomic.Int64 // how many milliseconds the server's clock is ahead

	mu  sync.Mutex
	run *run // nil: stopped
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
	cfg, err := config.Load(flags, nil, io.Discard)
	if err != nil {
		t.Fatal("kevytest:", err)
	}
	s := &Server{t: t, cfg: cfg, disk: vfs.NewMem()}
	if s.policy, err = log.ParsePolicy(cfg.AppendFsync); err != nil {
		t.Fatal("kevytest:", err)
	}
	s.Restart()
	t.Cleanup(s.Stop)
	return s
}

// Advance sets the server's clock forward: keys expire as if d had passed.
func (s *Server) Advance(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ahead.Add(d.Milliseconds())
	if s.run != nil {
		s.run.eng.SetActiveExpire(true) // do not wait for the next look at the clock
	}
}

// now is the server's clock.
func (s *Server) now() int64 { return time.Now().UnixMilli() + s.ahead.Load() }

// Stop stops the server and closes all connections. The data stays for Restart.
func (s *Server) Stop() {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stop()
}

// stop is Stop with s.mu held.
func (s *Server) stop() {
	s.t.Helper()
	if s.run == nil {
		return
	}
	r := s.run
	s.run = nil
	close(r.stopped)
	ctx, cancel := context.WithTimeout(context.Background(), r.srv.ShutdownTimeout())
	defer cancel()
	if err := r.srv.Shutdown(ctx); err != nil {
		s.t.Error("kevytest:", err)
	}
	if err := <-r.served; err != nil {
		s.t.Error("kevytest:", err)
	}
	if err := r.eng.Close(true); err != nil {
		s.t.Error("kevytest:", err)
	}
}

// Restart stops the server if it runs, and starts it again with the same address and data.
func (s *Server) Restart() {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stop()

	logger := slog.New(slog.NewTextHandler(s.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	limits, snapshots := server.Limits(s.cfg), server.SnapshotPolicy(s.cfg)
	eng, _, err := engine.Open(engine.Options{
		Now: s.now, Limits: &limits, Snapshots: &snapshots, Logger: logger, Databases: int(s.cfg.Databases),
		AwaitOldValues: len(s.cfg.FeedOldValues) > 0,
		Log: log.Options{
			FS: s.disk, Dir: "data", Shards: max(1, int(s.cfg.Shards)), Policy: s.policy, Window: s.cfg.FeedBufferSize,
			ServeAll: s.cfg.FeedRetention == "log", ServeHistory: s.cfg.FeedRetention == "auto",
		},
	})
	if err != nil {
		s.t.Fatal("kevytest:", err)
	}

	r := &run{eng: eng, served: make(chan error, 1), stopped: make(chan struct{})}
	r.srv, err = server.New(server.Options{Config: s.cfg, Engine: eng, Logger: logger, Version: "test"})
	if err != nil {
		s.t.Fatal("kevytest:", err)
	}
	addr, err := r.srv.ListenOn("tcp", cmp.Or(s.Addr, "127.0.0.1:0"), 0)
	if err != nil {
		s.t.Fatal("kevytest:", err)
	}
	if s.Addr == "" { // later it stays, and other goroutines may read it
		s.Addr = addr.String()
	}
	s.run = r
	go func() { r.served <- r.srv.Serve() }()
	go s.obey(r)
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
