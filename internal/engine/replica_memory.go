package engine

import (
	"errors"
	"fmt"
	"math"

	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log"
)

// A full copy and a rewind usually build the next state beside the old one, which clients read
// meanwhile. If there is no room for both, the old keys leave the memory first, and commands get
// keyspaces.ErrCopying. That changes no file. So after a crash the store has the old state or the
// new one as always, and after an error the old keys are loaded again.

// SetSpareMemory sets the function that measures the room for a second state. Without it the old
// keys always stay.
func (e *Engine) SetSpareMemory(read func() spare.Reading) { e.spareMemory.Store(&read) }

// SpareMemory returns the bytes that are spare now. Without SetSpareMemory there is no limit.
func (e *Engine) SpareMemory() int64 {
	if read := e.spareMemory.Load(); read != nil {
		return (*read)().Spare
	}
	return math.MaxInt64
}

// loadNext calls load, which builds the next state, or releases all of it and returns an error.
// The caller must call reloadDropped when it has switched to that state, or has failed.
// REQUIRES: the caller has an upkeep.Replacement, and nothing is being appended.
func (e *Engine) loadNext(load func(*spare.Gauge) error) error {
	// A store in memory has no files from which its keys could come back.
	if read := e.spareMemory.Load(); read != nil && !e.InMemory() && e.KeyStats().Keys > 0 {
		err := load(spare.NewGauge(*read))
		short, isShort := errors.AsType[*MemoryError](err)
		if !isShort {
			return err
		}
		if err := e.dropKeys(); err != nil {
			return err
		}
		e.logger.Warn("replication: no memory for the old and the new keys: clients get -LOADING until the new ones are "+
			"loaded", "limit_mb", short.Limit>>20)
	}
	return load(spare.NewGauge(e.opt.Ceiling))
}

// dropKeys frees the keys, and hides the empty keyspaces from all commands. The slots stay as they
// are, so that a node of a cluster goes on routing.
func (e *Engine) dropKeys() error {
	e.lock(e.all())
	defer e.unlock(e.all())
	if err := e.flush(e.all()); err != nil {
		return err
	}
	for _, sh := range e.shards {
		empty := keyspaces.NewWith(e.Seed(), e.settings)
		empty.First().Inherit(sh.dbs.First())
		sh.dbs.Release()
		sh.use(empty)
	}
	e.markers.dropped.Store(true)
	e.markers.copying.Store(true)
	e.measure(e.all())
	return nil
}

// reloadDropped loads the old keys again, if they are dropped and no other state has replaced them.
// It holds no lock while it loads, so clients still get their replies.
func (e *Engine) reloadDropped() {
	if !e.markers.dropped.Load() || e.broken.Load() != nil { // markBroken loads them too
		return
	}
	var rep Report
	fresh, since, err := e.foldStored(&rep, log.LimitWritten, nil, nil)
	if err != nil {
		e.markBroken(fmt.Errorf("engine: loading the old keys again: %w", err))
		return
	}
	e.lock(e.all())
	defer e.unlock(e.all())
	e.useFolded(&rep, fresh, since)
	e.measure(e.all())
}
