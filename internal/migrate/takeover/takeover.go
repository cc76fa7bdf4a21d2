// Package takeover makes a data directory of Redis into one of kevy, for import-on-start.
//
// The files of Redis are only read. The store is built beside them, in three steps:
//
//  1. Import into the folder IMPORT.tmp. After a crash the next start removes the folder.
//  2. Rename the folder to IMPORT.done. After a crash the next start goes on with step 3.
//  3. Move its content up into the directory. The manifest goes last, so no half store ever opens.
//
// The store's file REDISFILES has the sizes and times of Redis's files. If one differs later, a
// Redis has run in the directory, and only a person knows which data counts.
//
// In the drop-in, a replaced RDB file is a restore instead (restore.go). The store keeps that file
// current, and the state before the restore stays in the history.
package takeover

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/replica/toredis"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
)

const (
	buildingName = "IMPORT.tmp"
	builtName    = "IMPORT.done"
	manifestName = "MANIFEST"
	lockName     = "LOCK"
)

// Directory is a data directory in which Redis may have left its files.
type Directory struct {
	FS     vfs.FS // the operating system's, or a wrapper of it
	Path   string
	Redis  config.RedisData
	Shards int // of a new store
	Logger *slog.Logger
	Meter  *history.Meter // may be nil
	// WasNode says that a node of a replica group has run here. If its store is lost, the group has
	// newer data than the files of Redis, so nothing is imported.
	WasNode bool
	// Restores says that an RDB file which somebody has replaced is loaded, as Redis would load it.
	Restores bool
	// InMemory says that the store is elsewhere. Each start loads the RDB file, without Prepare.
	InMemory bool

	dump toredis.Origin // as Prepare has found it
}

// Prepare imports the files of Redis if the directory has no store. If it has one, Prepare checks
// that no Redis has written since.
func (d *Directory) Prepare(ctx context.Context) error {
	if _, err := d.FS.Stat(d.Path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	lock, err := d.FS.Lock(d.at(lockName))
	if err != nil {
		return err
	}
	defer lock.Close()

	if err := d.judgeDump(!d.has(manifestName)); err != nil {
		return err
	}
	if err := d.discard(buildingName); err != nil {
		return err
	}
	if !d.has(manifestName) && !d.has(builtName) && !d.WasNode {
		if err := d.build(ctx); err != nil {
			return err
		}
	}
	if !d.has(manifestName) && d.has(builtName) {
		if err := d.install(); err != nil {
			return err
		}
	}
	if err := d.discard(builtName); err != nil {
		return err
	}
	return d.checkUnchanged()
}

// HasData reports whether the directory has files of Redis, or a store that was made beside them.
func (d *Directory) HasData() bool {
	return d.has(d.Redis.RDB) || d.has(d.Redis.AOF) || d.has(d.Redis.AOFDir) || d.has(recordName)
}

func (d *Directory) at(names ...string) string { return path.Join(d.Path, path.Join(names...)) }

// discard removes a folder of an import. All its data is also in the files of Redis.
func (d *Directory) discard(name string) error {
	return removal.Quietly(removal.Unfinished, func() error { return d.FS.RemoveAll(d.at(name)) })
}

// has reports whether a file may exist. A file that can't be examined counts, so that a missing
// permission gives an error later, and not an empty store.
func (d *Directory) has(names ...string) bool {
	_, err := d.FS.Stat(d.at(names...))
	return !errors.Is(err, fs.ErrNotExist)
}

// source returns the name of the file or the folder that Redis would load, or "" if there is none.
func (d *Directory) source() (string, error) {
	aof := ""
	if names, _ := d.FS.ReadDir(d.at(d.Redis.AOFDir)); len(names) > 0 { // stamps has reported an error
		aof = d.Redis.AOFDir
	} else if d.has(d.Redis.AOF) { // Redis 6 and older
		aof = d.Redis.AOF
	}

	switch {
	case aof != "" && d.Redis.AppendOnly == "yes":
		return aof, nil
	case d.has(d.Redis.RDB):
		return d.Redis.RDB, nil
	case aof != "" && d.Redis.AppendOnly == "":
		return "", fmt.Errorf("%s has data of Redis, but appendonly is not set: --appendonly yes imports the data, and "+
			"--appendonly no starts empty", aof)
	}
	return "", nil
}

// build does steps 1 and 2. If there is nothing to import, it only writes the record.
func (d *Directory) build(ctx context.Context) (err error) {
	r := record{Version: recordVersion}
	if r.Files, err = d.stamps(); err != nil {
		return err
	}
	if r.Source, err = d.source(); err != nil {
		return err
	}
	if r.Source == "" {
		return vfs.WriteRecord(d.FS, d.at(recordName), r)
	}

	// A store that has lost its manifest has newer data than Redis's files.
	names, err := d.FS.ReadDir(d.Path)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, "shard-") }) {
		return fmt.Errorf("%s is not imported, because there is a store of kevy without its %s. A start with "+
			"--import-on-start no says how to repair the store", r.Source, manifestName)
	}

	if err := d.importFrom(ctx, r.Source); err != nil {
		return fmt.Errorf("import-on-start: %w. The files of Redis are unchanged. To import them with flags, run "+
			"kevy import. To start empty, move %s away", err, r.Source)
	}
	if err := vfs.WriteRecord(d.FS, d.at(buildingName, recordName), r); err != nil {
		return err
	}
	return d.FS.Rename(d.at(buildingName), d.at(builtName))
}

// importFrom does step 1.
func (d *Directory) importFrom(ctx context.Context, source string) error {
	o := fromredis.Options{
		FS: d.FS, To: d.at(buildingName), Shards: d.Shards, Meter: d.Meter, Truncated: d.Redis.LoadTruncated,
	}
	switch source {
	case d.Redis.RDB:
		o.RDB = d.at(source)
	case d.Redis.AOFDir:
		o.AOF = d.at(source, d.Redis.AOF+".manifest")
	default:
		o.AOF = d.at(source)
	}

	d.Logger.Info("importing the data of Redis", "from", d.at(source))
	result, err := fromredis.Run(ctx, o)
	if err != nil {
		return err
	}
	if tail := result.Tail; tail != nil {
		d.Logger.Warn("the AOF ends within a command or transaction, which is left out (aof-load-truncated)",
			"file", tail.File, "offset", tail.Offset, "bytes", tail.Bytes)
	}
	d.Logger.Info("imported the data of Redis", "from", d.at(source), "keys", result.Keys)
	return nil
}

// install does step 3. Each move is durable before the next one begins.
func (d *Directory) install() error {
	names, err := d.FS.ReadDir(d.at(builtName))
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == manifestName || name == lockName })
	for _, name := range append(names, manifestName) {
		if err := d.FS.SyncDir(d.Path); err != nil {
			return err
		}
		if err := d.FS.Rename(d.at(builtName, name), d.at(name)); err != nil {
			return err
		}
	}
	return d.FS.SyncDir(d.Path)
}
