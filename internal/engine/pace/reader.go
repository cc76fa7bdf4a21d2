package pace

import (
	"slices"
	"sync/atomic"
	"time"
)

// Job describes a long read of the views of all shards.
type Job struct {
	What string // for the log, such as "snapshot"
	Keys int    // how often the reader will call Advance
	// Disconnect is set if the keys go to a client, whose address is Client. It must not block.
	Disconnect func()
	Client     string
	// Optional says that the reader looks at GivenUp, and can be tried again later.
	Optional bool
}

// Reader is a Job that is under way. One goroutine calls its methods. A nil Reader does nothing.
type Reader struct {
	job   Job
	pacer *Pacer
	held  []int64 // by shard: the memory of the keys that the views show

	done, total      atomic.Int64 // keys
	released         atomic.Int64 // the shards before this one have no view any more
	blocked          atomic.Pointer[sending]
	hurried, givenUp atomic.Bool
	fits             atomic.Bool // at the last look, all that the views can keep had room

	account account // belongs to Pacer.Run
}

// sending is a call of Reader.Send that has not returned.
type sending struct {
	since time.Time
	idle  func() time.Duration
}

// Begin announces views that have just been opened. The caller must call End when it closes them.
// A nil Pacer returns nil. REQUIRES: no shard lock is held.
func (p *Pacer) Begin(job Job) *Reader {
	if p == nil {
		return nil
	}
	r := &Reader{job: job, pacer: p}
	r.total.Store(int64(job.Keys))
	shards := p.measure()
	for _, s := range shards {
		r.held = append(r.held, s.Keys)
	}
	r.account = newAccount(shards)

	p.mu.Lock()
	defer p.mu.Unlock()
	p.readers = append(p.readers, r)
	p.wake()
	return r
}

// End says that the views are closed.
func (r *Reader) End() {
	if r == nil {
		return
	}
	p := r.pacer
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readers = slices.DeleteFunc(p.readers, func(other *Reader) bool { return other == r })
	p.wake()
}

// Advance counts a key that has been read.
func (r *Reader) Advance() {
	if r != nil {
		r.done.Add(1)
	}
}

// Repeat says that so many keys will be read once more.
func (r *Reader) Repeat(keys int) {
	if r != nil {
		r.total.Add(int64(keys))
	}
}

// Release says that the views of all shards up to this one are closed.
func (r *Reader) Release(shard int) {
	if r != nil {
		r.released.Store(int64(shard) + 1)
	}
}

// Send calls a function that waits until the job's client has taken some bytes. That can last for
// seconds on a slow link. So the pacer asks idle for how long the client has really taken nothing.
func (r *Reader) Send(send func() error, idle func() time.Duration) error {
	if r != nil {
		r.blocked.Store(&sending{time.Now(), idle})
		defer r.blocked.Store(nil)
	}
	return send()
}

// Hurried reports whether writes are about to wait for the reader. Once true, it stays so.
func (r *Reader) Hurried() bool { return r != nil && r.hurried.Load() }

// GivenUp reports whether an optional reader must end.
func (r *Reader) GivenUp() bool { return r != nil && r.givenUp.Load() }

// stalled returns for how long the job's client has taken nothing.
func (r *Reader) stalled(now time.Time) time.Duration {
	if s := r.blocked.Load(); s != nil {
		return min(now.Sub(s.since), s.idle())
	}
	return 0
}
