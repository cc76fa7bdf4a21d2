package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/vfs"
)

// chooseMemory decides whether the server runs without a directory.
func chooseMemory(cfg *config.Config, besideRedis bool) error {
	needs := cfg.NeedsDirectory()
	if besideRedis {
		needs = "kevy follow"
	}
	switch {
	case cfg.InMemory == "yes" && needs != "":
		return fmt.Errorf("in-memory yes: %s needs a data directory", needs)
	case cfg.InMemory == "yes":
		cfg.Diskless = true
		if hasStore(cfg.Dir) {
			cfg.Warnings = append(cfg.Warnings, "in-memory yes: the store in "+cfg.Dir+" is not loaded, and stays as it is")
		}
	case cfg.InMemory == "auto":
		cfg.Diskless = needs == "" && cfg.SaveGiven && !hasStore(cfg.Dir) && keepsNothing(cfg.Dir)
	}
	return nil
}

// keepsNothing reports whether a directory is a tmpfs or not writable. Of one that does not exist,
// the nearest parent counts.
func keepsNothing(dir string) bool {
	dir = nearestExisting(vfs.AbsPath(dir))
	return unix.Access(dir, unix.W_OK) != nil || isTmpfs(dir)
}

// nearestExisting returns an absolute path if it exists, and else its nearest parent that does.
func nearestExisting(dir string) string {
	for errors.Is(unix.Access(dir, unix.F_OK), fs.ErrNotExist) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	return dir
}

// keepInMemory changes the options of a store so that it writes no file. The defaults of the
// history and of the feed are meant for a disk, so they shrink to the library's.
func keepInMemory(o *engine.Options, cfg *config.Config) {
	o.Log.FS, o.Log.Dir = vfs.NewMem(), "memory"
	o.Log.Ephemeral, o.Log.SegmentBytes = true, retention.RecentBytes
	if cfg.FeedBufferSize == config.Default().FeedBufferSize {
		o.Log.Window = retention.RecentBytes
	}
	history := "as history-keep-time and history-max-size say, by default at most 512 MiB"
	if !cfg.KeepTimeGiven && !cfg.MaxSizeGiven {
		o.Snapshots.History = 0
		history = "the last 2 MiB of changes, while the keys take less than 64 MiB"
	}
	o.Logger.Warn("running in memory: no data is written to disk, and a stop loses all changes",
		"in-memory", cfg.InMemory, "history", history)
}
