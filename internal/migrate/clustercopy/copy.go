package clustercopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/client/slotclient"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
)

const (
	roundPause = 250 * time.Millisecond

	// A key of largeBytes or more rests for restPerByte after each copy: a second for 10 MB. That is
	// about ten times as long as the source needs for the DUMP.
	largeBytes  = 1 << 20
	restPerByte = 100 * time.Nanosecond
)

// Copy copies one cluster into another. Set the fields, and call Run once.
type Copy struct {
	Options
	// Overwrite allows a target that has keys or functions. Those that the source lacks are deleted.
	Overwrite bool
	// Follow keeps the target up to date until the context ends.
	Follow bool

	sides   *sides
	backlog backlog
	watches map[string]*fromredis.Watch // by the run ID of the primary
	// source and target are the layouts that the backlog accounts for.
	source, target *slotclient.Layout

	mu      sync.Mutex
	status  Status
	resting map[key]time.Time
	leftOut map[key]string // with the reason
}

// Status says how far a Copy is.
type Status struct {
	Copied  uint64 // keys that were written or deleted
	Waiting int    // changed keys that are not yet copied
	// Sweeping is the number of slots whose keys are all being copied.
	Sweeping int
	// Complete is the time before which all writes of the source are in the target. It is zero until
	// the first copy has ended.
	Complete time.Time
	// Quiet is the time since which the source has had no write, if the target has all writes. Else it
	// is zero.
	Quiet time.Time
	// Problem is the error that the copy is retrying after, or nil.
	Problem error

	writes    uint64 // the backlog's count at Complete
	libraries int
}

// Result describes a copy that has ended.
type Result struct {
	SourcePrimaries int    `json:"source_primaries"`
	TargetPrimaries int    `json:"target_primaries"`
	Keys            uint64 `json:"keys"` // in the target
	Libraries       int    `json:"libraries"`
	CompleteMS      int64  `json:"complete_ms"` // all writes of the source before this time were copied
	// Writing says that the source was written to during the last round. Such writes may be missing.
	Writing bool     `json:"writing"`
	LeftOut []string `json:"left_out_names,omitempty"`
}

// Status may be called while Run runs.
func (c *Copy) Status() Status {
	waiting, writes := c.backlog.counts()
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status
	s.Waiting += waiting // to those that the present round has taken
	if writes != s.writes || s.Problem != nil || s.Sweeping > 0 {
		s.Quiet = time.Time{}
	}
	return s
}

func (c *Copy) update(change func(s *Status)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.status)
}

// Run makes the target equal to the source. With Follow it continues until ctx ends, and then
// copies all that was written until that moment. If ctx ends during the first copy, Run fails.
func (c *Copy) Run(ctx context.Context) (*Result, error) {
	var err error
	if c.sides, err = connect(ctx, &c.Options); err != nil {
		return nil, err
	}
	defer c.close()
	if err := c.checkTarget(ctx); err != nil {
		return nil, err
	}
	c.source, c.target = c.sides.source.Layout(), c.sides.target.Layout()
	c.watches, c.resting, c.leftOut = map[string]*fromredis.Watch{}, map[key]time.Time{}, map[key]string{}
	c.backlog.take() // makes the maps

	// The first round copies all keys. The last one copies what has changed since the round before.
	err = c.completeRound(ctx, !c.Follow)
	if err == nil && c.Follow {
		for err == nil && retry.Sleep(ctx, roundPause) == nil {
			err = c.completeRound(ctx, false)
		}
		if ctx.Err() != nil {
			err, ctx = nil, context.WithoutCancel(ctx)
		}
	}
	if err == nil {
		err = c.completeRound(ctx, true)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; the target may have only a part (--overwrite copies into it again)", err)
	}
	return c.result(ctx)
}

func (c *Copy) close() {
	for _, w := range c.watches {
		w.Close()
	}
	c.sides.close()
}

// checkTarget refuses a target with keys or functions, unless Overwrite is set.
func (c *Copy) checkTarget(ctx context.Context) error {
	if c.Overwrite {
		return nil
	}
	const hint = "--overwrite makes it equal to the source, and deletes what the source does not have"
	target := c.sides.target
	keys, err := countKeys(ctx, target)
	if err != nil {
		return err
	}
	if keys > 0 {
		return fmt.Errorf("the target has %d keys already: %s", keys, hint)
	}
	for _, p := range target.Layout().Primaries {
		has, err := librariesOf(ctx, target, p.Addr)
		if err != nil {
			return err
		}
		if len(has) > 0 {
			return fmt.Errorf("the target has function libraries already: %s", hint)
		}
	}
	return nil
}

// errRearranged says that slots have changed their owner during a round.
var errRearranged = errors.New("slots are changing their owner")

// completeRound runs rounds until one succeeds. If the round is the last, large keys do not rest,
// and temporary errors are retried only for a while.
func (c *Copy) completeRound(ctx context.Context, last bool) error {
	var failing time.Time
	for {
		err := c.round(ctx, last)
		if ctx.Err() != nil {
			return errors.New("interrupted")
		}
		c.update(func(s *Status) { s.Problem = err })
		if failing.IsZero() {
			failing = time.Now()
		}
		if !temporary(err) && !errors.Is(err, errRearranged) || last && time.Since(failing) > patience {
			return err
		}
		_ = retry.Sleep(ctx, retryPause) // the next round notices the end of ctx
	}
}

// round copies all that the source has acknowledged by now, except for large keys that rest.
func (c *Copy) round(ctx context.Context, last bool) error {
	began := time.Now()
	if _, err := c.survey(ctx); err != nil {
		return err
	}
	if err := c.watch(ctx); err != nil {
		return err
	}
	if err := c.catchUp(ctx); err != nil {
		return err
	}

	_, writes := c.backlog.counts()
	w := c.backlog.take()
	whole := last || !c.postponeResting(w)
	if err := c.workOff(ctx, w); err != nil {
		c.backlog.add(w)
		return err
	}

	// A key that has changed its owner meanwhile may have been missed by SCAN, or by the streams.
	if changed, err := c.survey(ctx); err != nil {
		return err
	} else if changed {
		return errRearranged
	}
	c.update(func(s *Status) {
		if !whole {
			return
		}
		if s.Quiet.IsZero() || s.writes != writes {
			s.Quiet = time.Now()
		}
		s.Complete, s.writes = began, writes
	})
	return nil
}

// survey reads both layouts. It adds the slots that have another owner to the backlog, and reports
// whether there are any.
func (c *Copy) survey(ctx context.Context) (changed bool, err error) {
	if err := c.sides.survey(ctx); err != nil {
		return false, err
	}
	source, target := c.sides.source.Layout(), c.sides.target.Layout()
	slots := source.Changed(c.source).Union(target.Changed(c.target))
	isNew := func(p slotclient.Primary) bool { return c.target.Primary(p.RunID) == nil }
	c.backlog.add(&work{slots: slots, functions: slices.ContainsFunc(target.Primaries, isNew)})
	c.source, c.target = source, target
	return !slots.Empty(), nil
}

// watch connects to each primary of the source that has no running watch. All are connected at
// once, because a primary waits some seconds for more replicas before it answers.
func (c *Copy) watch(ctx context.Context) error {
	maps.DeleteFunc(c.watches, func(runID string, w *fromredis.Watch) bool {
		gone := c.source.Primary(runID) == nil
		if gone {
			w.Close()
		}
		return gone
	})

	primaries := c.source.Primaries
	started, errs := make([]*fromredis.Watch, len(primaries)), make([]error, len(primaries))
	var wg sync.WaitGroup
	for i := range primaries {
		if earlier := c.watches[primaries[i].RunID]; earlier == nil || earlier.Err() != nil {
			wg.Go(func() { started[i], errs[i] = c.startWatch(ctx, &primaries[i], earlier) })
		}
	}
	wg.Wait()
	for i, w := range started {
		if w != nil {
			c.watches[primaries[i].RunID] = w
		}
	}
	return cmp.Or(errs...)
}

func (c *Copy) startWatch(ctx context.Context, p *slotclient.Primary, old *fromredis.Watch) (*fromredis.Watch, error) {
	unsure := p.Valkey && c.source.Cluster
	conn, err := c.Source.Connect(ctx, p.Addr)
	if err != nil {
		return nil, err
	}
	w, err := fromredis.StartWatch(ctx, conn, old, func(db int, args [][]byte) {
		c.backlog.note(p.RunID, db, args, unsure)
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.Addr, err)
	}
	if !w.Continued {
		c.backlog.add(&work{slots: p.Serves(), primaries: map[string]struct{}{p.RunID: {}}, functions: true})
	}
	return w, nil
}

// catchUp waits until the backlog has all writes that the source has acknowledged by now.
func (c *Copy) catchUp(ctx context.Context) error {
	for _, p := range c.source.Primaries {
		err := c.watches[p.RunID].CatchUp(ctx, func() (client.Info, error) {
			return c.sides.source.Info(ctx, p.Addr, "replication")
		})
		if err != nil {
			return fmt.Errorf("following %s: %w", p.Addr, err)
		}
	}
	return nil
}

// postponeResting moves the keys that rest from w back to the backlog. It reports whether there
// were any.
func (c *Copy) postponeResting(w *work) bool {
	later, now := newWork(), time.Now()
	c.mu.Lock()
	maps.DeleteFunc(c.resting, func(_ key, until time.Time) bool { return until.Before(now) })
	for k := range c.resting {
		if _, changed := w.keys[k]; changed {
			delete(w.keys, k)
			later.keys[k] = struct{}{}
		}
	}
	c.mu.Unlock()
	c.backlog.add(later)
	return len(later.keys) > 0
}

// workOff does the work, and removes from w what is done.
func (c *Copy) workOff(ctx context.Context, w *work) error {
	c.update(func(s *Status) { s.Waiting = len(w.keys) })
	defer c.update(func(s *Status) { s.Waiting = 0 }) // the rest returns to the backlog
	counting := func(ctx context.Context, s *sides, db int, names []string) error {
		defer c.update(func(s *Status) { s.Waiting -= len(names) })
		return c.copyKeys(ctx, s, db, names)
	}

	for runID := range w.primaries {
		if p := c.source.Primary(runID); p != nil { // else its slots have another owner, and are in w
			w.slots = w.slots.Union(p.Serves())
		}
	}
	clear(w.primaries)
	if !w.slots.Empty() {
		c.update(func(s *Status) { s.Sweeping, s.Problem = w.slots.Len(), nil })
		err := c.sides.sweep(ctx, w.slots, c.copyKeys, c.copyKeys)
		c.update(func(s *Status) { s.Sweeping, s.Quiet = 0, time.Time{} })
		if err != nil {
			return err
		}
		w.slots = slot.Set{}
	}

	if err := c.sides.inBatches(ctx, maps.Keys(w.keys), counting); err != nil {
		return err
	}
	clear(w.keys)

	if !w.functions {
		return nil
	}
	n, err := c.sides.copyFunctions(ctx)
	c.update(func(s *Status) { s.libraries = n })
	return err
}

// copied records that keys have got these values.
func (c *Copy) copied(db int, names []string, values []value) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.status.Copied += uint64(len(names))
	for i, v := range values {
		if n := len(v.payload); n >= largeBytes {
			c.resting[key{db, names[i]}] = time.Now().Add(time.Duration(n) * restPerByte)
		}
	}
}

// leaveOut records that a key was left out.
func (c *Copy) leaveOut(k key, why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leftOut[k] = why.Error()
}

func (c *Copy) result(ctx context.Context) (*Result, error) {
	keys, err := countKeys(ctx, c.sides.target)
	if err == nil {
		err = c.catchUp(ctx)
	}
	s := c.Status()
	r := &Result{
		SourcePrimaries: len(c.source.Primaries), TargetPrimaries: len(c.target.Primaries),
		Keys: keys, Libraries: s.libraries, CompleteMS: s.Complete.UnixMilli(), Writing: s.Quiet.IsZero(),
	}
	for k, why := range c.leftOut {
		r.LeftOut = append(r.LeftOut, fmt.Sprintf("%s: %s", k, why))
	}
	slices.Sort(r.LeftOut)
	return r, err
}
