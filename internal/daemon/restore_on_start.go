package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/pass"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/server"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
)

// restoreOnStart fills an empty data directory from the archive, if archive-restore-on-start asks
// for that. A replica and a node of a group get their data from their primary instead. After a
// signal it returns engine.ErrLoadStopped.
func restoreOnStart(cfg *config.Config, logger *slog.Logger, signals <-chan os.Signal) error {
	dir := vfs.AbsPath(cfg.Dir)
	wanted := cfg.ArchiveRestoreOnStart && cfg.ArchiveURL != "" && !cfg.InGroup() && !follows(cfg)
	if wanted && history.HasNoStore(vfs.OS(), dir) {
		if err := awaitRestore(cfg, logger, signals); err != nil {
			return fmt.Errorf("archive-restore-on-start: %w", err)
		}
	}
	return history.CheckFinished(vfs.OS(), dir)
}

// awaitRestore runs restoreNewest. Meanwhile it answers clients and probes, and watches signals.
func awaitRestore(cfg *config.Config, logger *slog.Logger, signals <-chan os.Signal) error {
	o := history.RestoreOptions{
		To: vfs.AbsPath(cfg.Dir), BesideFiles: true, Interrupt: new(history.Interrupt), Meter: new(history.Meter),
		Memory: spare.New(memoryOf(cfg).Ceiling),
	}
	progress := func() float64 {
		_, done, total := o.Meter.Read()
		return min(1, float64(done)/float64(max(1, total)))
	}
	began, restored := time.Now(), make(chan error, 1)
	go func() { restored <- restoreNewest(cfg, o, logger) }()

	slow := time.After(quickLoad)
	for {
		select {
		case err := <-restored:
			return err
		case <-slow:
			logger.Info("restoring from the archive: clients get -LOADING until all keys are in memory")
			defer server.StandIn(cfg, began, progress, logger)()
		case sig := <-signals:
			logger.Info("stopping", "signal", sig.String())
			o.Interrupt.Now()
			return engine.ErrLoadStopped
		}
	}
}

// restoreNewest restores the newest state of an archive. It does nothing if the archive is empty.
func restoreNewest(cfg *config.Config, o history.RestoreOptions, logger *slog.Logger) error {
	key, err := archiveKey(cfg)
	if err != nil {
		return err
	}
	from, err := source.OpenAt(archive.WithKey(context.Background(), key), cfg.ArchiveURL, history.Latest(), nil)
	if errors.Is(err, archive.ErrEmpty) {
		logger.Info("the data directory and the archive are empty: this is a first start")
		return nil
	}
	if err != nil {
		return err
	}
	defer from.Close()

	o.From, o.Continues = from.Source, true
	r, err := history.Restore(o)
	if short := pass.Shortage(err); short != nil {
		return fmt.Errorf("%w; nothing was changed. Raise the limit", &engine.MemoryError{Limit: short.Limit})
	}
	if err != nil {
		return err
	}
	endMS, _ := from.End()
	logger.Warn("the data directory was empty, and was restored from the archive", "history", from.HistoryID,
		"keys", r.Keys, "state_of", history.FormatMS(r.TimeMS), "archive_ends", history.FormatMS(endMS))
	return from.Catalog.RecordAutomaticRestore(vfs.OS(), o.To, r.New)
}
