package daemon

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// engineWith opens a new store with a server's flags, until the end of the test.
func engineWith(t *testing.T, logger *slog.Logger, flags ...string) (*config.Config, *engine.Engine) {
	t.Helper()
	cfg, err := config.Load(append(flags, "--dir", filepath.Join(t.TempDir(), "d"), "--shards", "2"), nil, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	eng, _, err := engine.Open(engineOptions(cfg, logger))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = eng.Close(true) })
	return cfg, eng
}

// TestArchiveEndedAndBegun stops archiving and starts it again at once, while a pass to the first
// archive is still running. The log must be kept for the second archive.
func TestArchiveEndedAndBegun(t *testing.T) {
	logger := slog.New(slog.DiscardHandler)
	cfg, eng := engineWith(t, logger, "--archive-interval", "1h")
	pass := make(chan struct{}) // ends when the pass to the first archive does
	a := &archiving{
		eng: eng, logger: logger, now: &runningArchiver{Archiver: new(archive.Archiver), quit: func() {}, done: pass},
	}
	configure := func(url string) {
		t.Helper()
		cfg.ArchiveURL = url
		if err := a.configure(cfg); err != nil {
			t.Fatal(err)
		}
	}
	configure("")
	if st := a.status(); st != nil {
		t.Errorf("there is no archive, and its status is %+v", st)
	}
	configure("file://" + filepath.Join(t.TempDir(), "archive"))
	time.Sleep(100 * time.Millisecond)
	if n := a.status().Passes; n > 0 {
		t.Errorf("%d passes to the second archive before the first has ended", n)
	}
	close(pass)
	wait.For(t, "the second archive is up to date", func() bool { return a.status().Passes > 0 })
	time.Sleep(50 * time.Millisecond)
	if eng.Dir().Pins()[archive.Pin] == nil {
		t.Error("the log is not held for the second archive")
	}
	configure("")
	a.finish(t.Context())
	if eng.Dir().Pins()[archive.Pin] != nil {
		t.Error("the log is held, and there is not an archive")
	}
}

// The archiver's first pass can come before the link to the primary has started.
func TestStartingReplicaLeavesTheArchive(t *testing.T) {
	folder := t.TempDir()
	logger := slog.New(slog.DiscardHandler)
	cfg, eng := engineWith(t, logger, "--replicaof", "127.0.0.1 1", "--archive-url", "file://"+folder)

	a, err := startArchiving(cfg, eng, logger)
	if err != nil {
		t.Fatal(err)
	}
	if err := a.end().Pass(t.Context()); err != nil {
		t.Fatal(err)
	}
	if files, err := os.ReadDir(folder); err != nil || len(files) > 0 {
		t.Errorf("the replica has written %v: %v", files, err)
	}
}
