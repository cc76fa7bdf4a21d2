package daemon

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/server"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/resp"
)

// TestStopIsBounded checks that a server ends soon after shutdown-timeout, even if all its locks
// are held for ever.
func TestStopIsBounded(t *testing.T) {
	const variable = "KEVY_TEST_STUCK_DIR"
	if dir := os.Getenv(variable); dir != "" {
		stopStuck(t, dir)
		return
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, self, "-test.run", "^TestStopIsBounded$")
	cmd.Env = append(os.Environ(), variable+"="+t.TempDir())
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil || err == nil || !bytes.Contains(out, []byte("ending at once")) {
		t.Fatalf("ended with %v, %v:\n%s", err, ctx.Err(), out)
	}
}

// stopStuck runs a server, holds all its locks and sends itself SIGTERM.
func stopStuck(t *testing.T, dir string) {
	cfg, err := config.Load([]string{
		"--dir", dir, "--port", "0", "--unixsocket", filepath.Join(dir, "s"), "--shutdown-timeout", "1",
	}, nil, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	logger := NewLogger(os.Stderr, "text", slog.LevelInfo)
	eng, _, err := engine.Open(engineOptions(cfg, logger))
	if err != nil {
		t.Fatal(err)
	}
	shipping, err := startArchiving(cfg, eng, logger)
	if err != nil {
		t.Fatal(err)
	}
	srv, err := server.New(server.Options{Config: cfg, Engine: eng, Logger: logger})
	if err == nil {
		err = srv.Listen()
	}
	if err != nil {
		t.Fatal(err)
	}
	held := make(chan struct{})
	go func() {
		c := eng.NewCtx()
		c.W = new(resp.Writer)
		_ = eng.Script(c, new(engine.Ticket), func() error { close(held); select {} })
	}()
	<-held
	signals := make(chan os.Signal, 1)
	signals <- syscall.SIGTERM
	err = serveUntilStopped(srv, eng, shipping, nil, cfg, logger, signals)
	t.Error("it has ended by itself:", err)
}

// TestLimitStop checks that only progress starts the time of a stop again.
func TestLimitStop(t *testing.T) {
	tier.Long(t)
	var n atomic.Int64
	ended := make(chan time.Time, 1)
	began := time.Now()
	limitStop(0, func() int64 {
		if time.Since(began) < stopGrace {
			return n.Add(1)
		}
		return n.Load()
	}, func() { ended <- time.Now() })
	if took := (<-ended).Sub(began); took < 2*stopGrace*8/10 {
		t.Errorf("ended after %s", took)
	}
	limitStop(0, n.Load, func() { ended <- time.Now() })()
	select {
	case <-ended:
		t.Error("it was called off")
	case <-time.After(stopGrace + stopGrace/5):
	}
}

// TestStopTwice checks that a second SIGTERM does not disturb a clean stop. Supervisors may send
// several.
func TestStopTwice(t *testing.T) {
	answer := make(chan struct{})
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { // the stop waits for it
		select {
		case <-answer:
		case <-r.Context().Done():
		}
		w.WriteHeader(http.StatusForbidden)
	}))
	defer store.Close()
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	s := proc.StartIn(t, filepath.Join(t.TempDir(), "d"), "--archive-url", "s3://bucket/kevy?region=us-east-1&endpoint="+
		store.URL)
	p, err := os.FindProcess(s.Pid())
	if err != nil {
		t.Fatal(err)
	}
	for _, said := range []string{"msg=stopping", "already stopping"} {
		if err := p.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		wait.For(t, said, func() bool { return strings.Contains(s.Log(), said) })
	}
	close(answer)
	wait.For(t, "the server ends", s.Exited)
	if !strings.Contains(s.Log(), "stopped with an incomplete archive") { // the bucket denies access
		t.Error(s.Log())
	}
}
