package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/kevydb/kevy/internal/base/cgroup"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/pass"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
)

// memoryOf returns what measures the memory of a server that is starting.
func memoryOf(cfg *config.Config) *spare.System {
	named := cfg.MemoryLimit
	return spare.NewSystem(os.DirFS("/"), func() int64 { return named })
}

// warnOfMemory logs the settings with which the kernel may kill the server.
func warnOfMemory(logger *slog.Logger, cfg *config.Config) {
	if err := cfg.CheckMemory(cgroup.Lower(config.MemoryLimit(), cfg.MemoryLimit)); err != nil {
		logger.Warn(err.Error())
	}
	if dir := vfs.AbsPath(cfg.Dir); !cfg.Diskless && isTmpfs(nearestExisting(dir)) {
		logger.Warn("the data directory is on a tmpfs: its files count as memory beside maxmemory, and are lost with "+
			"the machine or the pod. Put it on a disk, or set in-memory yes", "dir", dir)
	}
}

// refuseStart returns the error of a start whose keys don't fit. It names a limit that is enough,
// because a lower maxmemory, which helps a running server, does not shrink what is stored.
func refuseStart(cfg *config.Config, short *engine.MemoryError) error {
	const advice = "data directory %s: %w, so the kernel would kill the server; nothing was changed. %s. A lower " +
		"maxmemory does not help"
	system := memoryOf(cfg)
	keys, err := measureKeys(history.Source{Dir: vfs.AbsPath(cfg.Dir)}, spare.New(system.Shared))
	if err != nil {
		return fmt.Errorf(advice, cfg.Dir, short, fmt.Sprintf("Raise the limit. How far is not known (%v)", err))
	}

	// Other processes in the container keep their part. A quarter is for partly used pages.
	now := system.Ceiling()
	need := max(max(now.Limit-now.Spare, 0)+keys+keys/4, short.Limit) + spare.ProgramBytes
	return fmt.Errorf(advice, cfg.Dir, short, fmt.Sprintf("They take about %d MB: raise the limit to at least %d MB",
		keys>>20, need>>20+1))
}

// lacksMemory reports whether a load has ended because its keys don't fit.
func lacksMemory(err error) bool {
	var short *engine.MemoryError
	return errors.As(err, &short) || pass.Shortage(err) != nil
}

// refuseImport is refuseStart for the files of Redis. Reading a part of them has used all spare
// memory, and the advised limit is extrapolated from that part.
func refuseImport(cfg *config.Config, before spare.Reading, part float64) error {
	keys := int64(float64(max(before.Spare, 0)) / max(part, 0.01))
	need := max(before.Limit-before.Spare+keys+keys/4, before.Limit) + spare.ProgramBytes
	return fmt.Errorf("import-on-start in %s: %w, so the kernel would kill the server; nothing was changed. %.0f%% of "+
		"Redis's data was read: raise the limit to at least %d MB", cfg.Dir, &engine.MemoryError{Limit: before.Limit},
		100*part, need>>20+1)
}

// measureKeys returns the most memory that the keys take while a directory is loaded. The sizes of
// files don't tell, because the log may rewrite the same keys, and small elements grow many times
// in memory. So it builds the keys, one range at a time. Ranges are random samples, so a few of
// them stand for the rest.
func measureKeys(src history.Source, memory *spare.Account) (bytes int64, err error) {
	const mostPasses = 8
	latest := history.Fixed{Source: src, Point: history.Latest()}
	passes, share := 0, 1.0
	err = memory.Run(context.Background(), spare.Restore, func(ctx context.Context) error {
		return pass.AsNeeded(ctx, func(ctx context.Context, keys *pass.Range) error {
			b, err := latest.Build(ctx, keys, nil, nil)
			if err != nil {
				return err
			}
			b.Release()
			bytes += spare.Of(ctx).Used(0)
			if passes++; passes < mostPasses {
				return nil
			}
			share = keys.Share()
			return pass.ErrEnough
		})
	})
	if large := pass.Shortage(err); large != nil && large.Key != nil {
		err = fmt.Errorf("the key %.100q alone exceeds it", large.Key)
	}
	return int64(float64(bytes) / share), err
}
