package daemon

import (
	"context"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"runtime/debug"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/migrate/takeover"
	"github.com/kevydb/kevy/internal/replgroup/identity"
	"github.com/kevydb/kevy/internal/server"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
)

// importsOnStart reports whether the server takes over the files of Redis in its directory. A
// replica does not, because it gets its data from its primary.
func importsOnStart(cfg *config.Config) bool {
	wanted := cfg.ImportOnStart == "yes" || (cfg.ImportOnStart == "auto" && cfg.AsRedis)
	return wanted && !follows(cfg)
}

// redisDirectory returns the data directory as a place of Redis's files.
func redisDirectory(cfg *config.Config, logger *slog.Logger) *takeover.Directory {
	dir := &takeover.Directory{
		FS: vfs.OS(), Path: filepath.ToSlash(cfg.Dir), Redis: cfg.RedisData, Shards: cfg.ShardCount(), Logger: logger,
		Meter: new(history.Meter), Restores: importsOnStart(cfg) && cfg.KeepsDump(), InMemory: cfg.Diskless,
	}
	dir.WasNode = cfg.InGroup() && engine.Exists(dir.FS, path.Join(dir.Path, identity.FileName))
	return dir
}

// importOnStart runs one step of import-on-start, if that is on. As in loadStore, clients get
// -LOADING meanwhile, and a signal ends the step with engine.ErrLoadStopped.
func importOnStart(
	cfg *config.Config, dir *takeover.Directory, signals <-chan os.Signal, step func(context.Context) error,
) error {
	if !importsOnStart(cfg) {
		return nil
	}
	logger := dir.Logger
	progress := func() float64 {
		_, done, total := dir.Meter.Read()
		return float64(done) / float64(max(total, 1))
	}

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	system := memoryOf(cfg)
	before := system.Ceiling()
	began, ended := time.Now(), make(chan error)
	go func() { ended <- spare.Guard(ctx, system.Ceiling, step) }()

	for slow := time.After(quickLoad); ; {
		select {
		case err := <-ended:
			if lacksMemory(err) {
				return refuseImport(cfg, before, progress())
			}
			if err != nil {
				return explain(cfg, err)
			}
			debug.FreeOSMemory() // the step may have held all keys
			return nil
		case <-slow:
			defer server.StandIn(cfg, began, progress, logger)()
		case sig := <-signals:
			logger.Info("stopping", "signal", sig.String())
			cancel()
			<-ended //nolint:errcheck // the next start imports again, and reports an error then
			return engine.ErrLoadStopped
		}
	}
}
