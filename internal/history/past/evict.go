package past

import (
	"context"
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/log"
)

// FullError is a server's result of Past.Fits. Its text is a reply.
type FullError struct {
	Need, Free int64
	mayEvict   bool
}

// EvictAdvice is in the text of a FullError if the same request works with EVICT.
const EvictAdvice = "Add EVICT"

func (e *FullError) Error() string {
	advice := "Raise maxmemory, or choose fewer keys with PREFIX"
	if e.mayEvict {
		advice = EvictAdvice + " to make room by maxmemory-policy, raise maxmemory, or choose fewer keys with PREFIX"
	}
	return fmt.Sprintf("OOM the keys need %d more bytes, and maxmemory leaves %d: nothing was changed. %s",
		e.Need, e.Free, advice)
}

// Evictions is the part of a result that only a job with EVICT has.
type Evictions struct {
	// ToEvict and ToEvictBytes estimate, before the first write, what has to go.
	ToEvict      int64 `resp:"to-evict" json:"to_evict,omitempty"`
	ToEvictBytes int64 `resp:"to-evict-bytes" json:"to_evict_bytes,omitempty"`
	// OwnEvicted counts the job's own keys among the evicted ones. FirstOwnEvicted has the first of
	// them, in the order of database and key.
	OwnEvicted      int64     `resp:"own-evicted" json:"own_evicted,omitempty"`
	FirstOwnEvicted []KeyName `resp:"first-own-evicted" json:"first_own_evicted,omitempty"`
}

// Room decides whether a restore or an undo fits maxmemory. With EVICT it also makes room for the
// job. It belongs to the goroutine that writes.
type Room struct {
	past   *Past
	evicts bool
	job    *engine.Ticket
	ticket engine.Ticket // for evictions, whose frames name the caller and not the job

	// These are set from Approve on, if the job evicts and writes.
	from    []log.Cursor
	fromMS  int64
	counter uint64 // Engine.Evicted
	endHold func()

	Evictions
	Evicted   int64 // the keys that were evicted while the job wrote, for any writer
	mostNames int
}

// NewRoom returns the room of a job, which calls Close when it ends. The result lists up to
// mostNames of the job's own keys, or all if that is negative.
func (p *Past) NewRoom(evict bool, mostNames int, t *engine.Ticket) *Room {
	return &Room{
		past: p, evicts: evict, job: t, mostNames: mostNames, ticket: engine.Ticket{Client: t.Client, Author: t.Author},
	}
}

// MayEvict reports whether the policy allows to evict a key.
func (r *Room) MayEvict(hasTTL bool) bool { return hasTTL || !r.past.Engine.Eviction().Volatile }

// Approve refuses a job that makes the keys grow by more than there is room for. replaced is the
// memory of those keys that the job changes and that MayEvict: evicting them makes no room for it.
func (r *Room) Approve(grow, replaced int64, dry bool) error {
	if dry && !r.evicts {
		return nil
	}
	refusal := r.past.Fits(grow)
	full, isServer := errors.AsType[*FullError](refusal)
	switch {
	case r.evicts:
		if why := r.estimate(grow, replaced); why != "" && refusal != nil {
			return fmt.Errorf("%w (eviction can't make that room: %s)", refusal, why)
		}
		if !dry {
			r.begin()
		}
		return nil
	case isServer:
		full.mayEvict = r.estimate(grow, replaced) == ""
	}
	return refusal
}

// estimate sets how much has to be evicted, or returns why the policy can't evict so much.
func (r *Room) estimate(grow, replaced int64) (why string) {
	e := r.past.Engine
	lacking := e.Shortfall(grow)
	if lacking == 0 || grow <= 0 {
		return ""
	}
	switch bytes, keys := e.Evictable(lacking + replaced); {
	case bytes >= lacking+replaced:
		r.ToEvictBytes, r.ToEvict = lacking, 1+int64(float64(lacking)/float64(bytes)*float64(keys))
		return ""
	case e.Eviction().By == engine.EvictNothing:
		return "maxmemory-policy is noeviction"
	case e.Eviction().Volatile:
		return fmt.Sprintf("the policy evicts only keys with a TTL, and the other such keys have %d bytes",
			max(bytes-replaced, 0))
	}
	return "these keys alone need more than maxmemory"
}

// begin notes where the job's writes begin in the log, and keeps the log from there on.
func (r *Room) begin() {
	if r.from != nil {
		return
	}
	e := r.past.Engine
	r.from, r.fromMS = r.tails(), e.Now()
	r.counter = e.Evicted()
	r.endHold = e.Pruner().HoldForRepair(r.from)
}

// tails returns the ends of the logs. They are not yet written to their files.
func (r *Room) tails() []log.Cursor {
	dir := r.past.Engine.Dir()
	cursors := make([]log.Cursor, r.past.Engine.Shards())
	for i := range cursors {
		cursors[i] = dir.Log(i).Tail()
	}
	return cursors
}

// Uncovered returns the part of a growth that eviction does not offset.
func (r *Room) Uncovered(grow int64) int64 {
	if !r.evicts || grow <= 0 {
		return grow
	}
	return max(grow-r.past.Engine.Shortfall(grow), 0)
}

// Make evicts keys until the rest is within maxmemory. A job calls it before each group, because
// Past.Admit evicts only as long as one command may, which is less than a group can add.
func (r *Room) Make(ctx context.Context) error {
	_, err := r.evict(ctx, 0)
	return err
}

// Open lets a large group make room for itself before it commits.
func (r *Room) Open(ctx context.Context, g *engine.LargeGroup) {
	if !r.evicts {
		return
	}
	g.MakeRoom = func(adds int64) error {
		exhausted, err := r.evict(ctx, max(adds, 0))
		if exhausted && adds > SmallWrite {
			return r.past.Fits(adds)
		}
		return err
	}
}

// mostSetbacks is how often the room for a large group may shrink while it is being made. Other
// clients can fill it as fast as it is made. The group then commits, and evicts afterwards.
const mostSetbacks = 100

// evict evicts keys until so many more bytes fit. exhausted says that the policy allows no more.
func (r *Room) evict(ctx context.Context, ahead int64) (exhausted bool, _ error) {
	e := r.past.Engine
	if r.from == nil {
		return false, nil
	}
	defer func() {
		r.job.Merge(&r.ticket)
		r.ticket.Reset()
	}()

	over := func() bool { return e.Shortfall(ahead) > 0 }
	for setbacks := 0; !exhausted && over(); {
		before := e.UsedNow()
		if err := context.Cause(ctx); err != nil {
			return false, err
		}
		if err := r.past.Admit(ctx, false, &r.ticket); err != nil { // nothing is evicted in a pause
			return false, err
		}
		exhausted = e.Evict(&r.ticket, over) == engine.EvictFailed
		if _, err := e.Settle(&r.ticket); err != nil {
			return false, errors.New(engine.Misconf(err))
		}
		if e.UsedNow() >= before {
			if setbacks++; setbacks == mostSetbacks {
				ahead = 0
			}
		}
	}
	return exhausted, nil
}

// Close ends a job that has ended with err, and returns the job's error. It makes room for the last
// group, and completes the numbers of the result.
func (r *Room) Close(ctx context.Context, own Own, err error) error {
	if r.from == nil {
		return err
	}
	defer r.endHold()
	if err == nil {
		_ = r.Make(ctx) // all keys are written, and the next write of any client evicts the rest
	}

	now := r.past.Engine.Evicted()
	if now < r.counter { // CONFIG RESETSTAT
		r.counter = 0
	}
	if r.Evicted = int64(now - r.counter); r.Evicted == 0 {
		return err
	}
	if err == nil {
		if err = r.readEvictions(ctx, own); err == nil {
			return nil
		}
		err = fmt.Errorf("all keys were written, but the log does not say which of them were evicted: %w", err)
	}
	return fmt.Errorf("%w. The policy has evicted %d keys meanwhile", err, r.Evicted)
}
