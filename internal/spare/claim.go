package spare

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// ShortError says that a job needs more memory than the server can spare.
type ShortError struct {
	Limit int64
	Bytes int64  // at least so many are lacking
	Key   []byte // that the job was building, or nil
}

func (s *ShortError) Error() string {
	return s.Refusal("this command") + " Raise the limit, or ask for fewer or smaller keys"
}

// Refusal returns the first sentence of an error about a job, or about a part of one.
func (s *ShortError) Refusal(what string) string {
	return fmt.Sprintf("OOM %s needs more memory than the server can spare within its limit of %d MB.", what, s.Limit>>20)
}

// Raise returns by how much the limit must rise to give the lacking bytes. The reserve grows with
// the limit, and the job itself needs some room.
func (s *ShortError) Raise() int64 { return (s.Bytes + 2*smallBytes) * 5 / 4 }

// Claim is the memory of one job. The job's goroutines may report at the same time. A nil Claim
// allows everything.
type Claim struct {
	account *Account
	ctx     context.Context
	end     context.CancelCauseFunc
	ended   chan struct{}
	yields  atomic.Bool

	held     atomic.Int64 // as the job has reported
	next     atomic.Int64 // held may grow to this before the next reading
	expected atomic.Int64 // see Expect
	peak     atomic.Int64 // of held and expected together, in the present try

	mu sync.Mutex
	class
	place   chan struct{}
	endTry  context.CancelCauseFunc
	lowest  int64 // of the spare memory, in the present try
	checked time.Time
}

type claimKey struct{}

// Of returns the claim of the job that a context belongs to, or nil. ctx may be nil.
func Of(ctx context.Context) *Claim {
	if ctx == nil {
		return nil
	}
	c, _ := ctx.Value(claimKey{}).(*Claim)
	return c
}

// Try calls a part of the job, which frees what it has taken before it returns. If memory runs
// short, that part is cancelled, and the error is a *ShortError.
func (c *Claim) Try(ctx context.Context, part func(context.Context) error) error {
	if c == nil {
		return part(ctx)
	}
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	outer := c.endTry
	c.Free()
	c.endTry, c.lowest = end, math.MaxInt64
	c.peak.Store(0)

	err := part(ctx)
	c.Free()
	c.endTry = outer
	if short, ok := errors.AsType[*ShortError](context.Cause(ctx)); ok && err != nil {
		return short
	}
	return err
}

// Take reports that the job has grown by so many bytes, for a key or for nil. An error ends the
// present Try.
func (c *Claim) Take(key []byte, bytes int64) error {
	if c == nil || c.held.Add(bytes) <= c.next.Load() {
		return nil
	}
	return c.require(key, 0)
}

// Expect is Take for memory that the job is about to allocate, and may not report. Queries leave
// that much to a repair.
func (c *Claim) Expect(key []byte, bytes int64) error {
	if c == nil {
		return nil
	}
	all := c.held.Load() + bytes
	if all > c.next.Load() {
		return c.require(key, bytes)
	}
	c.notePeak(all)
	return nil
}

// notePeak raises the peak. Goroutines that race here differ by little.
func (c *Claim) notePeak(bytes int64) {
	if bytes > c.peak.Load() {
		c.peak.Store(bytes)
	}
}

// Fits reports whether Expect would succeed without anybody's giving way.
func (c *Claim) Fits(bytes int64) bool {
	return c == nil || c.held.Load()+bytes <= c.next.Load() || c.measure().Spare >= bytes
}

// Lacks returns nil if so many bytes would be spare once the job has freed its memory. It is for
// what outlasts a Try, such as a reply, and ends nothing.
func (c *Claim) Lacks(bytes int64) *ShortError {
	if c == nil || bytes <= c.account.small || c.Fits(bytes-c.held.Load()) {
		return nil
	}
	c.account.relieve()
	if isRepair(c.kind) {
		c.interruptQueries()
	}
	r := c.measure()
	if lacking := bytes - c.held.Load() - r.Spare; lacking > 0 {
		return &ShortError{Limit: r.Limit, Bytes: lacking}
	}
	return nil
}

// Free reports that the job has freed all its memory.
func (c *Claim) Free() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.notePeak(c.held.Swap(0))
	c.next.Store(c.account.small)
	c.expected.Store(0)
}

// Room returns how much memory the next Try can get.
func (c *Claim) Room() int64 {
	c.account.relieve()
	return max(c.measure().Spare, c.account.small, 1)
}

// Used returns how much of a result of Room the Try after it has needed.
func (c *Claim) Used(room int64) int64 { return max(c.peak.Load(), room-c.lowest, 1) }

// mostStep is the greatest growth between two readings. Writers take memory meanwhile too.
const mostStep = 16 << 20

// require returns an error unless so many more bytes are spare.
func (c *Claim) require(key []byte, more int64) error {
	a := c.account
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.move(class{c.kind, c.far, true}); err != nil {
		return err
	}
	a.setLarge(c, true)

	// What relief brings must last for some steps, or each step would cost a collection.
	r := c.measure()
	if r.Spare < more {
		a.relieve()
		r = c.measure()
		r.Spare -= 8 * a.least
	}
	if r.Spare < more && isQuery(c.kind) && len(a.largeJobs(isRepair)) > 0 {
		return c.yield()
	}
	if r.Spare < more && isRepair(c.kind) && c.interruptQueries() {
		r = c.measure()
	}

	held := c.held.Load()
	if r.Spare < more {
		short := &ShortError{r.Limit, more - r.Spare, bytes.Clone(key)}
		c.endTry(short)
		return short
	}
	c.notePeak(held + more)
	c.lowest = min(c.lowest, r.Spare-more)
	c.next.Store(held + min(max((r.Spare-more)/8, a.least), mostStep))
	c.expected.Store(more)
	return nil
}

// measure returns a reading. For a query, what repairs are about to take is not spare.
func (c *Claim) measure() Reading {
	r := c.account.read()
	if isQuery(c.kind) {
		for _, repair := range c.account.largeJobs(isRepair) {
			r.Spare -= repair.expected.Load()
		}
	}
	return r
}

// interruptQueries ends the large queries, and reports whether they have given memory back.
func (c *Claim) interruptQueries() bool {
	queries := c.account.largeJobs(isQuery)
	for _, q := range queries {
		_ = q.yield() // the query gets the error from its context
	}
	if len(queries) == 0 || await(c.ctx, queries) != nil {
		return false
	}
	c.account.relieve()
	return true
}

// checkEvery is the time between two readings of Check.
const checkEvery = 20 * time.Millisecond

// Check is for a job that plans or writes, and takes no more than it has expected. It collects
// the job's garbage in time. It returns an error if others have taken half of the reserve too.
func (c *Claim) Check() error {
	if c == nil || c.held.Load() <= c.account.small || time.Since(c.checked) < checkEvery {
		return nil
	}
	defer func() { c.checked = time.Now() }()
	if c.account.read().Spare >= 0 {
		return nil
	}
	c.account.relieve()
	c.interruptQueries()
	if r := c.account.read(); r.Critical() {
		return fmt.Errorf("OOM the server has come close to its memory limit of %d MB meanwhile", r.Limit>>20)
	}
	return nil
}

// CheckTry is Check for a job that can drop its present Try, and try again with fewer keys. A lack
// of memory is a *ShortError.
func (c *Claim) CheckTry() error {
	if c.Check() == nil {
		return nil
	}
	return c.require(nil, 0)
}
