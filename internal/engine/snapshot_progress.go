package engine

import (
	"errors"
	"sync/atomic"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// ErrLoadStopped is the error of an Open that Loading.Stop has ended. The directory is unchanged.
var ErrLoadStopped = errors.New("engine: the load was stopped")

// Loading lets other goroutines watch and stop the load in Open. The zero value is ready for use.
type Loading struct {
	// A step is a key of the snapshot, or a frame of the log after it.
	total, done atomic.Int64
	stopped     atomic.Bool
}

// Progress returns which part of the load is done, from 0 to 1.
func (l *Loading) Progress() float64 {
	return min(1, float64(l.done.Load())/float64(max(1, l.total.Load())))
}

// Stop makes Open return ErrLoadStopped soon, unless all keys are loaded already.
func (l *Loading) Stop() { l.stopped.Store(true) }

// expect counts the steps of loading a snapshot set, which may be empty, and the log after it.
func (l *Loading) expect(dir *log.Dir, set *snapshot.Set) {
	for i := range dir.Shards() {
		var part snapshot.ShardSet
		if i < len(set.Shards) {
			part = set.Shards[i]
		}
		from := log.Cursor{Generation: part.Generation, Offset: part.Offset}
		l.total.Add(int64(part.Keys) + framesAfter(dir.Log(i), from))
	}
}

// reportEvery is the number of effects between two reports of a shard, about a millisecond's work.
const reportEvery = 1 << 10

// loadMeter reports the steps of one shard to a Loading, which may be nil, and watches its memory.
type loadMeter struct {
	loadMemory
	to       *Loading
	effects  int
	reported int64
}

// due counts an effect, and reports whether it is time for a report.
func (m *loadMeter) due() bool {
	m.effects++
	return m.to != nil && m.effects%reportEvery == 0
}

// report says that the shard has done so many steps in all. It returns ErrLoadStopped after Stop.
func (m *loadMeter) report(steps int64) error {
	m.to.done.Add(steps - m.reported)
	m.reported = steps
	if m.to.stopped.Load() {
		return ErrLoadStopped
	}
	return nil
}

// framesAfter returns the number of frames of l from a cursor on. A zero cursor counts all frames.
func framesAfter(l *log.Log, from log.Cursor) int64 {
	n := l.Tail().Offset - from.Offset
	for _, g := range l.Lineage() {
		if g.Generation > from.Generation {
			n += g.ParentOffset
		}
	}
	return int64(n)
}
