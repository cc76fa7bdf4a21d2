package spare

import (
	"context"
	"errors"
	"runtime/debug"
	"sync"

	"github.com/kevydb/kevy/internal/arena"
)

// Kind is a kind of job. The others are repairs, which go before queries.
type Kind int

// The kinds of jobs.
const (
	Query Kind = iota
	Restore
	Undo
)

const (
	smallJobs  = 6
	smallBytes = 4 << 20
)

// Account has the jobs of one store. A nil Account runs all jobs at once, without a limit. It is
// safe for concurrent use.
type Account struct {
	read    func() Reading
	relieve func() // returns freed memory to the system
	small   int64  // the memory up to which a job is small
	least   int64  // the least growth between two readings
	places  map[class]chan struct{}

	mu    sync.Mutex
	large map[*Claim]bool
}

// class is what the jobs that wait for the same places have in common.
type class struct {
	kind       Kind
	far, large bool
}

// New returns an account that measures with read. It is for a server, which owns the collector.
func New(read func() Reading) *Account {
	a := &Account{
		read: read, small: smallBytes, least: 256 << 10,
		places: map[class]chan struct{}{}, large: map[*Claim]bool{},
		relieve: func() {
			debug.FreeOSMemory()
			arena.AwaitRetired()
		},
	}
	for _, kind := range []Kind{Query, Restore} {
		for _, far := range []bool{false, true} {
			a.places[class{kind, far, false}] = make(chan struct{}, smallJobs)
			a.places[class{kind, far, true}] = make(chan struct{}, 1)
		}
	}
	return a
}

// Fixed returns an account that measures nothing, and lets its jobs report so many bytes together.
// It makes tests repeatable.
func Fixed(room int64) *Account {
	a := New(nil)
	a.small, a.least = 0, 0
	a.relieve = func() {}
	a.read = func() Reading {
		r := Reading{Limit: room, Spare: room}
		for _, c := range a.largeJobs(func(Kind) bool { return true }) {
			r.Spare -= c.held.Load()
		}
		return r
	}
	return a
}

// errAgain ends a job that has to wait, so that it holds no memory meanwhile.
var errAgain = errors.New("spare: the job starts again")

// Run calls job when it has a place, with a context that carries its Claim. The size of a job shows
// only while it runs, so Run may cancel a query or a restore, and call it again. Such a job must
// not change anything before its claim has heard of all its memory.
func (a *Account) Run(ctx context.Context, kind Kind, job func(context.Context) error) error {
	if a == nil {
		return job(ctx)
	}
	for next := (class{kind: kind}); ; {
		c := &Claim{account: a, class: next, ended: make(chan struct{})}
		if err := c.run(ctx, job); !errors.Is(err, errAgain) {
			return err
		}
		if next = c.class; c.yields.Load() {
			if err := await(ctx, a.largeJobs(isRepair)); err != nil {
				return err
			}
		}
	}
}

func isRepair(k Kind) bool { return k != Query }
func isQuery(k Kind) bool  { return k == Query }

// largeJobs returns the running large jobs of some kinds.
func (a *Account) largeJobs(of func(Kind) bool) (jobs []*Claim) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for c := range a.large {
		if of(c.kind) {
			jobs = append(jobs, c)
		}
	}
	return jobs
}

// setLarge adds a job to the large ones, or removes it.
func (a *Account) setLarge(c *Claim, large bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if large {
		a.large[c] = true
	} else {
		delete(a.large, c)
	}
}

// await returns when some jobs have ended.
func await(ctx context.Context, jobs []*Claim) error {
	for _, c := range jobs {
		select {
		case <-c.ended:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}
