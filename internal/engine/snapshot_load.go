package engine

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"

	"github.com/kevydb/kevy/internal/engine/catalog"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/snapshot"
)

// load folds the newest snapshot set and the log after it, up to limit, into fresh keyspaces. Each
// shard has its own goroutine. watched and gauge may be nil. REQUIRES: nobody else uses the shards.
func (e *Engine) load(rep *Report, limit log.Limit, watched *Loading, gauge *spare.Gauge) error {
	fresh, since, err := e.foldStored(rep, limit, watched, gauge)
	if err == nil {
		e.useFolded(rep, fresh, since)
	}
	return err
}

// foldStored is the part of load that reads the directory, and needs no lock.
func (e *Engine) foldStored(
	rep *Report, limit log.Limit, watched *Loading, gauge *spare.Gauge,
) ([]*keyspaces.Shard, []logSize, error) {
	id, cursors := e.Dir().Snapshot()
	rep.Snapshot = id
	var set snapshot.Set
	if id != "" {
		var err error
		if set, err = snapshot.ReadSet(e.fs, e.Dir().Path(), id); err != nil {
			return nil, nil, setErr(id, err)
		}
	}
	if watched != nil {
		watched.expect(e.Dir(), &set)
	}

	fresh := make([]*keyspaces.Shard, len(e.shards))
	errs := make([]error, len(e.shards))
	since := make([]logSize, len(e.shards))
	var wg sync.WaitGroup
	for i := range e.shards {
		wg.Go(func() {
			var from *log.Cursor
			if id != "" {
				from = &cursors[i]
			}
			o := log.ReaderOptions{Limit: limit, Follow: true}
			meter := &loadMeter{to: watched, gauge: gauge}
			fresh[i], since[i], errs[i] = e.loadShard(i, id, from, o, meter)
		})
	}
	wg.Wait()

	if err := errors.Join(errs...); err != nil {
		keyspaces.ReleaseAll(fresh)
		return nil, nil, err
	}
	return fresh, since, nil
}

// useFolded makes the result of foldStored the state. REQUIRES: nobody else uses the shards.
func (e *Engine) useFolded(rep *Report, fresh []*keyspaces.Shard, since []logSize) {
	for i, k := range fresh {
		sh := e.shards[i]
		if sh.dbs.First() != nil {
			sh.dbs.Release()
		}
		sh.use(k)
		sh.dirty = since[i].frames
		sh.setGrown(since[i].bytes)
		if since[i].flushedMS != 0 {
			sh.flushedMS.Store(since[i].flushedMS)
		}
		rep.Keys += k.Len()
		rep.Frames += since[i].frames
	}
}

// setErr returns the error for the snapshot set in use if it can't be loaded. A missing file counts
// as damage.
func setErr(id string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: %w", snapshot.ErrCorrupt, err)
	}
	return fmt.Errorf("engine: snapshot set %s, and the log before it may be gone: %w", id, err)
}

// logSize counts the log after a snapshot.
type logSize struct {
	frames    uint64
	bytes     int64
	flushedMS int64 // the time of the newest flush among the frames, or 0
}

// loadShard folds one shard: the snapshot, then the log from the snapshot's cursor on, as far as o
// says.
func (e *Engine) loadShard(
	i int, set string, from *log.Cursor, o log.ReaderOptions, meter *loadMeter,
) (ks *keyspaces.Shard, since logSize, err error) {
	dir := e.Dir()
	ks = keyspaces.NewWith(dir.HashSeed(), e.settings)
	if from == nil && dir.Log(i).Appended() == 0 && len(dir.Lineage(i)) == 1 {
		return ks, since, nil // just created
	}

	ks.BeginBulk()
	if from != nil {
		p := snapshot.ShardPath(snapshot.Dir(dir.Path(), set), i)
		h, err := loadSnapshot(e.fs, p, ks, meter)
		if err == nil {
			err = h.Check(set, i, dir.Shards(), *from, dir.HashSeed())
		}
		if err != nil {
			return ks, since, setErr(set, err)
		}
		if fewFrames(dir.Log(i), *from, ks.Len()) {
			if err := meter.endBulk(ks); err != nil {
				return ks, since, err
			}
		}
	}

	since, err = replay(dir.Log(i), from, o, ks, meter)
	if err != nil {
		return ks, since, err
	}
	return ks, since, meter.endBulk(ks)
}

// fewFrames reports whether few frames follow the cursor, compared with the number of keys. Then
// folding them one by one is cheaper than sorting all keys at the end.
func fewFrames(l *log.Log, from log.Cursor, keys int) bool {
	tail := l.Tail()
	return tail.Generation == from.Generation && tail.Offset-from.Offset < uint64(keys)/8
}

func loadSnapshot(fsys vfs.FS, path string, ks *keyspaces.Shard, meter *loadMeter) (snapshot.Header, error) {
	var ahead keyspaces.Lookahead
	h, _, err := snapshot.LoadAhead(fsys, path, func(ef *effect.Effect, next []byte) error {
		if meter.due() {
			if err := meter.report(int64(ks.Len())); err != nil {
				return err
			}
		}
		if err := meter.admit(ks, ef); err != nil {
			return err
		}
		ahead.Before(next, ks, ef.DB)
		return ks.Fold(ef)
	})
	return h, err
}

// replay folds a shard's frames from a cursor on, across generations, as far as o says. If from is
// nil, it begins with the very first frame.
func replay(
	l *log.Log, from *log.Cursor, o log.ReaderOptions, ks *keyspaces.Shard, meter *loadMeter,
) (since logSize, err error) {
	start, err := catalog.StartOf(l, from)
	if err != nil {
		return since, err
	}
	o.Once = true
	r, err := l.NewReader(start, o)
	if err != nil {
		return since, fmt.Errorf("engine: shard %d from %s: %w", l.Shard(), start, err)
	}
	defer r.Close()

	var ef effect.Effect
	var ahead keyspaces.Lookahead
	keys := int64(ks.Len()) // of the snapshot
	for {
		f, err := r.Next()
		if errors.Is(err, io.EOF) {
			return since, nil
		}
		if err == nil && meter.due() {
			err = meter.report(keys + int64(since.frames))
		}
		if err != nil {
			return since, err
		}
		ahead.Before(r.Ahead(), ks, f.DB)
		if err = f.Effect(&ef); err == nil {
			err = meter.admit(ks, &ef)
		}
		if err == nil {
			err = ks.Fold(&ef)
		}
		if err == nil {
			err = meter.compact(ks)
		}
		if err != nil {
			return since, fmt.Errorf("engine: frame %s: %w", f.Cursor, err)
		}
		since.frames++
		if isFlush(ef.Op) {
			since.flushedMS = f.TimeMS
		}
		since.bytes += int64(log.Overhead + len(f.Payload))
	}
}

// Reload drops the keyspaces and folds them again from disk (DEBUG RELOAD). With save, it takes a
// snapshot first.
func (e *Engine) Reload(save bool) error {
	if save {
		if err := e.Snapshots().SaveAfter(); err != nil {
			return err
		}
	}

	e.lock(e.all())
	defer e.unlock(e.all())
	if err := e.flush(e.all()); err != nil {
		return err
	}
	var rep Report
	return e.load(&rep, log.LimitWritten, nil, nil)
}
