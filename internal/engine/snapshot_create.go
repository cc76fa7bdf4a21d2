package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
)

// CheckEmpty returns an error unless a store can be created at dir. dir must not exist, or must be
// a directory without data. The folders of the file system itself, such as lost+found, are no data.
func CheckEmpty(fsys vfs.FS, dir string) error {
	names, err := fsys.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		if !vfs.OfVolume(name) {
			return fmt.Errorf("%s is not empty, it has %q: name a new directory", dir, name)
		}
	}
	return nil
}

// Create makes the data directory o.Log.Dir with a fresh log and the given state. The directory
// must not exist or must be empty. The keyspaces, by shard, become its first snapshot
// set. Create returns the cursor of each shard. It owns the keyspaces, also when it fails; then it
// removes what it has made.
//
// REQUIRES: all keyspaces were made with the seed o.Log.HashSeed.
func Create(o Options, shards []*keyspaces.Shard) ([]log.Cursor, error) {
	if o.Log.FS == nil {
		o.Log.FS = vfs.OS()
	}
	if err := CheckEmpty(o.Log.FS, o.Log.Dir); err != nil {
		keyspaces.ReleaseAll(shards)
		return nil, err
	}
	existed := Exists(o.Log.FS, o.Log.Dir)
	cursors, err := create(o, shards)
	if err != nil {
		return nil, errors.Join(err, RemoveStore(o.Log.FS, o.Log.Dir, existed))
	}
	return cursors, nil
}

// Exists reports whether dir exists. RemoveStore needs to know that from before the store was
// created.
func Exists(fsys vfs.FS, dir string) bool {
	_, err := fsys.Stat(dir)
	return err == nil
}

// RemoveStore deletes what is in dir, and dir itself unless keep is set. Set keep if dir was there
// before: it may be the top of a file system. The file system's own folders stay.
//
// REQUIRES: the caller has just made the store, and could not finish it.
func RemoveStore(fsys vfs.FS, dir string, keep bool) error {
	if !keep {
		return removal.DiscardAll(removal.Unfinished, fsys, dir)
	}
	names, err := fsys.ReadDir(dir)
	for _, n := range names {
		if !vfs.OfVolume(n) {
			err = errors.Join(err, removal.DiscardAll(removal.Unfinished, fsys, path.Join(dir, n)))
		}
	}
	return err
}

// create does the work of Create in an empty directory.
func create(o Options, shards []*keyspaces.Shard) ([]log.Cursor, error) {
	// The digests cost nobody time, because nobody else uses the store.
	o.Log.Shards, o.DigestSets = len(shards), true
	o.NoActiveExpiry = true // keys past their deadline stay as they are
	e, _, err := Open(o)
	if err != nil {
		keyspaces.ReleaseAll(shards)
		return nil, err
	}
	var cursors []log.Cursor
	for i, sh := range e.shards {
		sh.locked(func() {
			sh.dbs.Release()
			sh.use(shards[i])
		})
		cursors = append(cursors, sh.log().Tail())
	}
	return cursors, errors.Join(e.Snapshots().Save(), e.Close(true))
}
