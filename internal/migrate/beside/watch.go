package beside

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"path/filepath"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
)

// primaryFile is the file in a data directory that names the current primary. Sentinel stores a new
// primary with CONFIG REWRITE, but kevy follow has its URL on the command line.
const primaryFile = sidefile.Follow

// primaryRecord is the content of primaryFile.
type primaryRecord struct {
	Named   config.HostPort `json:"named"` // by the URL
	Current config.HostPort `json:"current"`
}

// CurrentPrimary returns the server that a directory followed last, if kevy follow was started with
// the same address then. Otherwise it returns named.
func CurrentPrimary(dir string, named config.HostPort, logger *slog.Logger) config.HostPort {
	r, err := sidefile.Read[primaryRecord](vfs.OS(), filepath.ToSlash(dir), primaryFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logger.Warn("can't read which primary kevy followed last, so it follows that of the URL", "error", err)
	}
	if r.Named != named {
		return named
	}
	return r.Current
}

// Watch logs the progress of full copies, and records each new primary for CurrentPrimary, until
// stop is called. link returns the server's link to its primary, or nil.
func Watch(cfg *config.Config, link func() *replica.Replica, logger *slog.Logger) (stop func()) {
	w := watcher{cfg: cfg, logger: logger}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		// The last round comes after stop, so a clean stop loses no new primary.
		for running := true; running; {
			running = retry.Sleep(ctx, 250*time.Millisecond) == nil
			if l := link(); l != nil {
				status := l.Status()
				w.record(config.HostPort{Host: status.Host, Port: status.Port})
				w.report(&status)
			}
		}
	})
	return func() { cancel(); wg.Wait() }
}

type watcher struct {
	cfg    *config.Config
	logger *slog.Logger

	recorded config.HostPort
	warned   bool // that the record can't be written

	reportedAt time.Time
	following  string // the primary whose link was last seen up
}

// record writes primaryFile if the primary has changed.
func (w *watcher) record(primary config.HostPort) {
	if primary == w.recorded {
		return
	}
	dir := filepath.ToSlash(w.cfg.Dir)
	err := sidefile.Write(vfs.OS(), dir, primaryFile, primaryRecord{Named: w.cfg.Follow, Current: primary})
	if err == nil {
		w.recorded = primary
	} else if !w.warned {
		w.logger.Warn("can't record the current primary: after a restart kevy would follow the former one", "error", err)
	}
	w.warned = err != nil
}

// report logs the progress of a copy every two seconds, and its end.
func (w *watcher) report(s *replica.Status) {
	if redis := net.JoinHostPort(s.Host, s.Port); s.Up && w.following != redis {
		w.following = redis
		w.logger.Info("kevy has the data of Redis, and records each change from now on", "redis", redis)
	}
	if s.Up {
		return
	}
	w.following = ""
	if time.Since(w.reportedAt) < 2*time.Second {
		return
	}
	w.reportedAt = time.Now()

	// A copy that Redis sends without its disk has no announced size.
	switch {
	case s.Syncing && s.SyncTotal > 0:
		w.logger.Info("copying from Redis", "received", megabytes(s.SyncBytes), "total", megabytes(s.SyncTotal))
	case s.Syncing:
		w.logger.Info("copying from Redis", "received", megabytes(s.SyncBytes))
	case s.Err == "":
		w.logger.Info("waiting for Redis to begin the copy, which it delays by repl-diskless-sync-delay")
	}
}
