package takeover

import (
	"context"
	"fmt"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/replica/toredis"
)

// judgeDump finds out where the RDB file comes from. A new store begins to keep track of the file,
// whatever an earlier store has left.
func (d *Directory) judgeDump(isNew bool) (err error) {
	if d.dump = toredis.Unknown; d.Restores && !isNew {
		d.dump, err = toredis.OriginOf(d.FS, d.at(d.Redis.RDB))
	}
	return err
}

// restoring reports whether somebody has put an RDB file in place that Redis would load.
func (d *Directory) restoring() bool {
	return d.dump == toredis.Replaced && d.Redis.AppendOnly != "yes"
}

// Tracks reports whether name is the RDB file, and the store has or had all of its data.
func (d *Directory) Tracks(name string) bool {
	return name == d.Redis.RDB && (d.dump == toredis.Known || d.restoring())
}

// Restore loads the RDB file into the directory's open store, if somebody has replaced that file.
// REQUIRES: Prepare has succeeded, and the store has no clients yet.
func (d *Directory) Restore(ctx context.Context, eng *engine.Engine) error {
	file := d.at(d.Redis.RDB)
	switch {
	case d.InMemory && d.has(d.Redis.RDB):
		d.Logger.Info("loading the RDB file", "file", file)
		d.dump = toredis.Known
		return fromredis.LoadRDB(ctx, eng, file, d.Meter)
	case !d.Restores, d.dump == toredis.Known:
		return nil
	case d.dump == toredis.Unknown:
		// The file may be older than the store. A full disk must not stop the start.
		if err := toredis.Adopt(d.FS, file); err != nil {
			d.Logger.Warn("the next start can't tell whether the RDB file was replaced", "error", err)
		}
		return nil
	case !d.restoring():
		d.Logger.Warn("the RDB file was replaced, but as in Redis only a start with appendonly no loads it", "file", file)
		return nil
	}

	before := history.FormatCursors(eng.LogTails())
	if err := fromredis.LoadRDB(ctx, eng, file, d.Meter); err != nil {
		return fmt.Errorf("%s was replaced, and can't be restored: %w. To keep kevy's data, move that file out of the "+
			"directory. To start from the file alone, move everything else out", d.Redis.RDB, err)
	}
	d.Logger.Warn("restored the RDB file, because it was replaced: the state before stays in the history",
		"file", file, "keys", eng.KeyStats().Keys, "back", "redis-cli PAST.RESTORE "+before+" PREFIX '' ALLDBS INPARTS")

	// No client writes before this record is durable. So after a crash the file can be loaded again.
	return toredis.Adopt(d.FS, file)
}
