package upkeep

import (
	"log/slog"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/engine/catalog"
	"github.com/kevydb/kevy/internal/engine/diskbudget"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
)

// env is what the parts of a Keeper share.
type env struct {
	store  Store
	opt    Options
	fs     vfs.FS
	logger *slog.Logger
	gate   *removal.Gate
	disk   *diskbudget.Budget

	lock     *maintenanceLock
	settings settings
	status   sharedStatus
	repairs  repairs
	wakeups  chan struct{} // of the scheduler
}

func newEnv(store Store, o Options) *env {
	e := &env{
		store: store, opt: o, fs: o.FS, logger: o.Logger, gate: o.Gate, disk: o.Disk, wakeups: make(chan struct{}, 1),
	}
	e.lock = newMaintenanceLock(e.writable, e.countSets)
	e.settings.env = e
	e.settings.policy.Store(new(Policy))
	return e
}

func (e *env) dir() *log.Dir { return e.store.Dir() }
func (e *env) seed() uint64  { return e.dir().HashSeed() }
func (e *env) now() int64    { return e.store.Now() }

// point returns a cursor of each shard's log.
func (e *env) point(cursorOf func(*log.Log) log.Cursor) (at []log.Cursor) {
	dir := e.dir()
	for i := range dir.Shards() {
		at = append(at, cursorOf(dir.Log(i)))
	}
	return at
}

// changesFiles reports whether the store has a directory that it may change.
func (e *env) changesFiles() bool { return !e.opt.InMemory && !e.opt.ReadOnly }

// writable returns why no set may be written or removed now, or nil.
func (e *env) writable() error {
	switch {
	case e.opt.ReadOnly:
		return log.ErrReadOnly
	case e.disk.Standby():
		return log.ErrDiskFull
	}
	return nil
}

// wake makes the scheduler poll at once.
func (e *env) wake() {
	select {
	case e.wakeups <- struct{}{}:
	default:
	}
}

// countSets updates the number and size of the sets in the status.
func (e *env) countSets() {
	sets, bytes := catalog.Size(e.fs, e.dir().Path())
	e.status.update(func(s *Status) { s.Sets, s.SetBytes = sets, bytes })
}

// removeSet removes a snapshot set of the store's directory.
func (e *env) removeSet(why removal.Reason, id string) error {
	return catalog.Remove(e.gate, why, e.fs, e.dir().Path(), id)
}

// takeViews freezes the store for a set. The caller must call release.
func (e *env) takeViews() (f *Frozen, release func()) {
	f = e.store.Capture()
	e.noteLocked(f.Locked)
	f.Done = func(shard int) { e.noteLocked(f.Close(shard)) }
	return f, func() {
		for shard := range f.Views {
			f.Done(shard)
		}
	}
}

// noteLocked records how long a snapshot has held a shard's lock.
func (e *env) noteLocked(d time.Duration) {
	e.status.update(func(s *Status) { s.Locked = max(s.Locked, d) })
}

// worker is a goroutine that can be stopped. The zero value is a stopped one.
type worker struct {
	quit    chan struct{}
	running sync.WaitGroup
}

// start calls run on a new goroutine. run must return when quit is closed.
func (w *worker) start(run func(quit <-chan struct{})) {
	w.quit = make(chan struct{})
	w.running.Go(func() { run(w.quit) })
}

// stop waits for the end of the goroutine, if there is one.
func (w *worker) stop() {
	if w.quit != nil {
		close(w.quit)
		w.running.Wait()
		w.quit = nil
	}
}
