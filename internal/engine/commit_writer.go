package engine

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/impatient"
	"github.com/kevydb/kevy/log"
)

// loopPatience is how long an event loop waits for its own write, which usually takes microseconds.
// The write may be the first call that meets a stall: ext4 blocks it while a commit of the journal
// waits for the disk, and any file system does if it must read the last page again. A write that
// takes this long makes the log count its disk as slow too.
const loopPatience = 50 * time.Millisecond

// flushResult is what Log.TryFlush returns.
type flushResult struct {
	done bool
	err  error
}

// loopWriter makes the writes of the event loops.
type loopWriter = impatient.Caller[*log.Log, flushResult]

func newLoopWriter() *loopWriter {
	return impatient.New(loopPatience, func(l *log.Log) (r flushResult) {
		r.done, r.err = l.TryFlush()
		return r
	})
}

// flushOnLoop is the flusher of event loops. A write that blocks goes on without its loop.
func (e *Engine) flushOnLoop(l *log.Log) (done bool, err error) {
	if appended := l.Appended(); l.Written() >= appended {
		return true, l.Err()
	}
	if e.loopWriter.Overdue() {
		return false, nil
	}
	r, _ := e.loopWriter.Call(l)
	return r.done, r.err
}

// lateWriter writes frames to their files in place of the event loops, while the disk is slow. Its
// goroutine runs only then. It keeps the order of the requests, so a write's notifications come
// before its reply.
type lateWriter struct {
	busy atomic.Bool // stored under mu

	mu    sync.Mutex
	queue []lateWrite
	idle  chan struct{} // closed when the newest goroutine ends; nil if there was none
}

type lateWrite struct {
	shards log.ShardSet
	done   func(error)
}

// DiskIsSlow reports whether a write may have to wait long for the disk.
func (e *Engine) DiskIsSlow() bool {
	return e.late.busy.Load() || e.loopWriter.Overdue() || e.Dir().Slow()
}

// onWritten is OnSafe under everysec and no.
func (e *Engine) onWritten(t *Ticket, fn func(error)) {
	own, w := *t, &e.late
	shards := own.mask | e.txns.dependencies(&own)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.queue = append(w.queue, lateWrite{shards, fn})
	if !w.busy.Swap(true) {
		w.idle = make(chan struct{})
		go e.writeLate()
	}
}

func (e *Engine) writeLate() {
	for batch := e.late.take(); batch != nil; batch = e.late.take() {
		var written log.ShardSet // one write has a shard's frames of the whole batch
		for _, w := range batch {
			err := e.flush(w.shards &^ written)
			if err == nil {
				written |= w.shards
			}
			e.txns.settle()
			w.done(e.awaitRepair(err))
		}
	}
}

// take empties the queue. If it returns nil, the goroutine must end.
func (w *lateWriter) take() (batch []lateWrite) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if batch, w.queue = w.queue, nil; batch == nil {
		w.busy.Store(false)
		close(w.idle)
	}
	return batch
}

// wait returns when the queue is done.
func (w *lateWriter) wait() {
	w.mu.Lock()
	idle := w.idle
	w.mu.Unlock()
	if idle != nil {
		<-idle
	}
}
