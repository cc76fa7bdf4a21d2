package history

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"sync"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
)

// stageName is the folder in which a restore builds and checks its result. So an interrupted
// restore leaves nothing that a server could take for a store. The folder lies inside the target,
// which may be the top of a volume.
const stageName = ".restoring"

// ErrInterrupted is the error of a restore after Interrupt.Now.
var ErrInterrupted = errors.New("interrupted: nothing was restored")

// Interrupt lets another goroutine take back what a restore has written. The zero value is ready.
type Interrupt struct {
	mu                sync.Mutex
	discard           func() error // nil until the restore writes
	stopped, finished bool
}

// Now removes the unfinished directory, so that the process can exit. It returns false if the
// restore has put its result in place already.
func (i *Interrupt) Now() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.stopped = !i.finished

	// The restore may be creating files meanwhile. The next one removes whatever stays.
	for try := 0; i.stopped && i.discard != nil && try < 10; try++ {
		if i.discard() == nil {
			break
		}
	}
	return i.stopped
}

// unless runs step, unless the restore was interrupted. Now waits for the step.
func (i *Interrupt) unless(step func() error) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.stopped {
		return ErrInterrupted
	}
	return step()
}

// target is the directory that a restore fills.
type target struct {
	fs        vfs.FS
	dir       string
	beside    bool       // see RestoreOptions.BesideFiles
	interrupt *Interrupt // may be nil
}

func (t *target) stage() string  { return path.Join(t.dir, stageName) }
func (t *target) staged() string { return path.Join(t.stage(), "data") }

// isDataFolder reports whether an entry of a data directory has segments or snapshots.
func isDataFolder(name string) bool { return name == "snapshots" || shardDir.MatchString(name) }

// CheckFinished returns an error if a restore into a directory has begun, and has not finished. A
// store would take such a directory for a new one, and start empty.
func CheckFinished(fsys vfs.FS, dir string) error {
	if engine.Exists(fsys, path.Join(dir, stageName)) && !engine.Exists(fsys, path.Join(dir, manifestName)) {
		return fmt.Errorf("a restore into %s has not finished: run kevy restore again, or delete the directory", dir)
	}
	return nil
}

// HasNoStore reports whether a directory is missing, or has nothing of a store but the remains of
// an unfinished restore.
func HasNoStore(fsys vfs.FS, dir string) bool {
	_, err := (&target{fs: fsys, dir: dir, beside: true}).leftovers()
	return err == nil
}

// check returns an error if a restore from a source can't write to the directory.
func (t *target) check(from Source) error {
	if within(t.dir, from.Dir) {
		return fmt.Errorf("%s is inside %s, which is only read: name another directory", t.dir, from.Dir)
	}
	_, err := t.leftovers()
	return err
}

// leftovers returns the paths that an interrupted restore may have left. It fails if the directory
// has anything else.
func (t *target) leftovers() (paths []string, err error) {
	names, err := t.fs.ReadDir(t.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	wasMoving := engine.Exists(t.fs, path.Join(t.staged(), manifestName))
	for _, name := range names {
		ofStore := name == manifestName || isDataFolder(name)
		allowed := name == stageName || vfs.OfVolume(name) || (t.beside && !ofStore)
		if wasMoving && isDataFolder(name) {
			paths = append(paths, path.Join(t.dir, name))
		} else if !allowed {
			return nil, fmt.Errorf("%s is not empty, it has %q: name a new directory", t.dir, name)
		}
	}
	return append(paths, t.staged()), nil
}

// clear removes the leftovers.
func (t *target) clear() error {
	paths, err := t.leftovers()
	for _, name := range paths {
		if err := removal.DiscardAll(removal.Unfinished, t.fs, name); err != nil {
			return err
		}
	}
	return err
}

// fill calls write with a directory to make, and moves the entries of that directory into the
// target. After an error it removes what was made.
func (t *target) fill(write func(dir string) error) error {
	i := t.interrupt
	if i == nil {
		i = new(Interrupt)
	}
	made := t.dir
	if engine.Exists(t.fs, t.dir) {
		made = t.stage()
	}
	discard := func() error { return removal.DiscardAll(removal.Unfinished, t.fs, made) }

	var lock io.Closer
	err := i.unless(func() (err error) {
		if lock, err = t.lock(); err == nil {
			i.discard = discard
		}
		return err
	})
	if err != nil {
		return err
	}
	defer lock.Close()

	if err = t.clear(); err == nil {
		err = write(t.staged())
	}
	if err == nil {
		err = i.unless(func() error {
			i.finished = true
			return t.moveUp()
		})
	}
	if err != nil {
		_ = t.clear() // if the target has other entries by now, they stay
		return errors.Join(err, discard())
	}

	// NFS keeps a folder that has an open file. The store is complete, whatever stays of the stage.
	_ = removal.DiscardAll(removal.Unfinished, t.fs, t.stage())
	return nil
}

// lock makes the stage, and keeps other restores out of it.
func (t *target) lock() (io.Closer, error) {
	if !engine.Exists(t.fs, t.dir) {
		if err := t.fs.MkdirAll(t.dir); err != nil {
			return nil, err
		}
		if err := t.fs.SyncDir(path.Dir(t.dir)); err != nil {
			return nil, err
		}
	}
	if err := t.fs.MkdirAll(t.stage()); err != nil {
		return nil, err
	}
	lock, err := t.fs.Lock(path.Join(t.stage(), "LOCK"))
	if errors.Is(err, vfs.ErrLocked) {
		err = fmt.Errorf("another restore is writing to %s: %w", t.dir, err)
	}
	return lock, err
}

// moveUp moves the staged entries into the target. The MANIFEST makes the target a store, so it
// follows the folders with the data.
func (t *target) moveUp() error {
	names, err := t.fs.ReadDir(t.staged())
	if err != nil {
		return err
	}
	rank := func(name string) int {
		switch {
		case isDataFolder(name):
			return 0
		case name == manifestName:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(names, func(a, b string) int { return rank(a) - rank(b) })
	for _, name := range names {
		if err := t.fs.Rename(path.Join(t.staged(), name), path.Join(t.dir, name)); err != nil {
			return err
		}
		if err := t.fs.SyncDir(t.dir); err != nil {
			return err
		}
	}
	return nil
}
