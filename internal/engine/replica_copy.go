package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/base/background"
	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/engine/resync"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// A full copy from Redis into a store that has data is logged as its differences, between the marks
// of log.CopyMark. So the history, the archive, replicas and feed positions continue.
//
// Between the marks the keys are a mixture. The fold knows that, also on a replica and after a
// restart. Commands then get keyspaces.ErrCopying, and no snapshot is taken. So the newest snapshot
// always leads to the state before the copy, to which a promotion rewinds.

// Copying reports whether the log ends between the marks of a full copy, or the keys are dropped to
// make room for one. The result holds for as long as the caller holds a shard's lock.
func (e *Engine) Copying() bool { return e.markers.copying.Load() }

// hiddenByCopy replies keyspaces.ErrCopying and returns true if the command of c looks at keys.
func hiddenByCopy(c *command.Ctx) bool {
	if c.Cmd.Scope == command.ScopeNone {
		return false
	}
	c.W.Error(keyspaces.ErrCopying.Error())
	return true
}

// beforeCopy returns the point before an unfinished copy. Without such a copy the cursors are zero.
func beforeCopy(e *Engine) []log.Cursor {
	before := make([]log.Cursor, len(e.shards))
	for i, sh := range e.shards {
		sh.locked(func() { before[i] = sh.dbs.BeforeCopy() })
	}
	return before
}

// abandonCopy rewinds a replica to the state before an unfinished copy, if there is such a copy.
// REQUIRES: nothing is being appended.
func abandonCopy(e *Engine) error {
	if !e.Copying() {
		return nil
	}
	if e.markers.dropped.Load() {
		return keyspaces.ErrCopying
	}
	kept, err := e.Rewind(beforeCopy(e))
	if err != nil {
		return fmt.Errorf("abandoning an unfinished full resync: %w", err)
	}
	e.logger.Warn("an unfinished full resync is abandoned: the keys are as they were before it", "kept", kept)
	return nil
}

// CanLogDifferences reports whether LogDifferences should end the Loader, and not Finish. A store
// that never had data takes the copy as a snapshot, which is smaller and quicker. The keys of a
// cluster's node can't continue as those of a whole Redis. A small disk may have room only for a
// snapshot.
func (l *Loader) CanLogDifferences() bool {
	e := l.e
	inFormat := e.features().Latest().Format >= dataformat.Copies.Latest().Format
	if !inFormat || e.opt.Log.Ephemeral || e.Marker() != nil {
		return false
	}
	return HadData(e) && l.differencesFit()
}

// HadData reports whether a store has keys or functions, or has ever logged a frame.
func HadData(e *Engine) bool { return slices.ContainsFunc(e.shards, (*shard).hadData) }

// hadData reports whether the shard has keys or functions, or has ever logged a frame.
func (sh *shard) hadData() bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	afterFrames := func(g log.Lineage) bool { return g.ParentOffset > 0 || g.Earlier > 0 }
	return sh.dbs.Len() > 0 || len(sh.dbs.First().Libraries().List()) > 0 || sh.log().Tail().Offset > 0 ||
		slices.ContainsFunc(sh.log().Lineage(), afterFrames)
}

// Differences counts the keys that a full copy has changed.
type Differences struct{ Added, Changed, Removed int }

// LogDifferences logs and folds the effects that lead from the store's state to the new one, and
// ends the Loader. If nothing differs, it logs nothing. After an error the copy may be unfinished.
//
// ownsLog says that this store has written its present generation, and has lost nothing of it.
// Otherwise a generation begins first. After a crash, for example, a replica may have frames that
// this log has lost, and other frames must not get the same cursors.
func (l *Loader) LogDifferences(ctx context.Context, ownsLog bool) (Differences, error) {
	e := l.e
	defer keyspaces.ReleaseAll(l.fresh)

	// The differences are writes like any others: old history may have to make room for them.
	l.replacement.End()

	// The store grows to the size of the copy while the copy is still in memory.
	growth := -e.UsedBytes()
	for _, ks := range l.fresh {
		growth += ks.UsedBytes()
	}
	if err := l.memory.expect(max(growth, 0)); err != nil {
		return Differences{}, err
	}

	w := &copyWriter{ctx: ctx, e: e}
	if !ownsLog {
		if err := w.beginGeneration(); err != nil {
			return Differences{}, err
		}
	}
	defer e.Burst(e.all())()

	d, keysBefore := differ{out: w, streams: cmp.Or(l.Origin.Streams, new(resync.Streams))}, e.KeyStats().Keys
	d.streams.BeginCopy(l.Origin.Lost)
	if l.Origin.Dump != nil {
		d.setBack(e.shards, l.fresh, l.Origin.Dump)
	}
	d.compare(e.shards, l.fresh)
	if w.flush(); w.err == nil && e.Copying() {
		w.mark(log.CopyEnds, l.Origin.report(keysBefore, e.KeyStats().Keys, d.count).Note())
	}
	return d.count, cmp.Or(w.err, e.Await(&w.ticket))
}

// copyWriter logs and folds the effects of a copy in small groups.
type copyWriter struct {
	ctx    context.Context
	e      *Engine
	batch  Batch  // effects that are not logged yet
	note   []byte // of package harm, for the next effects
	ticket Ticket
	groups int
	queued int   // bytes that were logged since the last wait
	err    error // the first one; nothing is logged after it

	estimate *copySize // if not nil, the effects are only counted there
}

// beginGeneration begins a generation of this store's own. The store stays a replica.
func (w *copyWriter) beginGeneration() error {
	e := w.e
	e.lock(e.all())
	defer e.unlock(e.all())
	err := e.beginGeneration(func(d *log.Dir, _ func()) error { return d.NewGeneration(log.CausePromotion) })
	if err != nil {
		return err
	}
	e.txns.restart(e.Dir().LastTxn())
	e.primaryPoint.set(nil)
	return e.removePoint()
}

// add adds a copy of an effect to the next group. cmd is the command that its frame names, or nil.
func (w *copyWriter) add(shard int, ef *effect.Effect, cmd *command.Command) {
	b := &w.batch
	b.planned = append(b.planned, command.Planned{Shard: shard, Effect: b.copies.effect(ef), Cmd: cmd, Undo: w.note})
}

// step logs the group if it is full, and reports whether the copy goes on. REQUIRES: no shard's
// lock is held.
func (w *copyWriter) step() bool {
	if w.batch.Full() {
		w.flush()
	}
	return w.err == nil
}

// flush logs the effects that were added. The begin mark precedes the first ones.
func (w *copyWriter) flush() {
	b := &w.batch
	for group := range slices.Chunk(b.planned, threshold.BatchEffects) {
		if w.estimate != nil {
			w.estimate.add(w.e, group)
			continue
		}
		if w.groups == 0 && w.err == nil {
			w.mark(log.CopyBegins, nil)
		}
		w.commit(group)
	}
	b.planned, b.copies = b.planned[:0], copies{b.copies.text[:0], b.copies.args[:0]}
}

// mark logs a mark on all shards.
func (w *copyWriter) mark(mark log.CopyMark, note []byte) {
	w.err = w.e.allow(dataformat.Copies)
	planned := make([]command.Planned, len(w.e.shards))
	for i, sh := range w.e.shards {
		var before log.Cursor
		if mark == log.CopyBegins {
			sh.locked(func() { before = cmp.Or(sh.dbs.BeforeCopy(), sh.log().Tail()) })
		}
		planned[i] = command.Planned{Shard: i, Effect: log.CopyMarkEffect(before), Undo: note}
	}
	w.commit(planned)
}

// commit logs and folds one group.
func (w *copyWriter) commit(planned []command.Planned) {
	if w.err = cmp.Or(w.err, w.ctx.Err()); w.err != nil {
		return
	}
	e := w.e
	mask, size := e.extent(planned)
	w.err = w.withRoom(func() error {
		locked, now := e.lockWide(mask), e.now()
		defer e.finish(locked, now)
		return e.commit(planned, now, log.ByCopy, &w.ticket)
	})

	// A large key is deleted and then written again. In the background its old value would be freed
	// more slowly than the new one grows, so the key would be in memory three times.
	for e.Housekeep(tidySlices) {
		background.GiveWay()
	}

	// Waiting now and then bounds the frames that are only in memory.
	const groupsPerWait, bytesPerWait = 16, 2 << 20
	w.groups, w.queued = w.groups+1, w.queued+size
	if w.err == nil && (w.groups%groupsPerWait == 0 || w.queued >= bytesPerWait) {
		w.err, w.queued = e.Await(&w.ticket), 0
		w.ticket.Reset()
	}
}
