package archive

import (
	"errors"
	"io/fs"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
)

// automaticRestore records that a server has restored its directory by itself. Nobody has then
// chosen to give up the writes that the old server uploads afterwards.
type automaticRestore struct {
	Generation uint64 `json:"generation"` // of shard 0, which began with the restore
	UntilMS    int64  `json:"until_ms"`   // the restore has the writes up to this time
}

// RecordAutomaticRestore marks a directory that a starting server has filled from the current
// history. start is where the directory's shards begin.
func (c *Catalog) RecordAutomaticRestore(fsys vfs.FS, dir string, start []log.Cursor) error {
	h := c.man.current()
	return sidefile.Write(fsys, dir, sidefile.AutoRestore, automaticRestore{
		Generation: start[0].Generation, UntilMS: max(h.CutMS, h.activity().WriteMS),
	})
}

// restoredUntil reports whether the restore that began a generation was automatic, and up to which
// time it has the writes. With an unreadable record that time is 0, so that a person must choose.
func (a *Archiver) restoredUntil(generation uint64) (ms int64, automatic bool) {
	r, err := sidefile.Read[automaticRestore](a.src.FS, a.dir.Path(), sidefile.AutoRestore)
	if err != nil {
		return 0, !errors.Is(err, fs.ErrNotExist)
	}
	return r.UntilMS, r.Generation == generation
}
