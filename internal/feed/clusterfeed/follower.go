package clusterfeed

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
)

var (
	// ErrGap is the error of Consumer.Read for a feed that can't continue from the position.
	ErrGap = errors.New("the group's feed can't continue from the position")

	errIdle = errors.New("the group has no slots left")
)

// goneAfter is how long the map must lack a group before its changes count as missing. A node hears
// of a new group within a second.
const goneAfter = 5 * time.Second

// Consumer takes the changes of a cluster. It keeps a position for each group that the ledger
// reads.
type Consumer interface {
	// Read reads a group from the consumer's position on, until something fails. It calls
	// Follower.Pass for each marker, and returns that call's error. It takes only the changes of the
	// group's slots in the ledger.
	Read(ctx context.Context, group string) error
	// Update stores a change of the ledger that no marker has caused. It runs under the follower's
	// lock. An error ends Run.
	Update(ctx context.Context, u *Update) error
	// Retry reports whether Read should be called again after an error.
	Retry(err error) bool
	// Waiting reports why a group can't be read at the moment. group is empty if no single one is the
	// cause.
	Waiting(group string, err error)
}

// Update is a change of the ledger.
type Update struct {
	Ledger    *Ledger
	Positions map[string]string // of the groups that the consumer begins to read
	// First says that the consumer had no position. Otherwise changes of the slots Gap are missing.
	First bool
	Gap   slot.Set
}

// Follower runs a Consumer on all groups of a cluster.
type Follower struct {
	Cluster  *feedclient.Cluster
	Consumer Consumer
	Prefixes [][]byte // those of the consumer, whose user may not be allowed to read others
	Start    string   // where a consumer without a ledger begins: feed.Now or feed.AtTime

	mu      sync.Mutex
	ledger  *Ledger
	changed chan struct{} // closed when ledger is replaced
}

// Filter returns f with the options that Consumer.Read needs.
func Filter(f feed.Filter) feed.Filter {
	f.NoMoves, f.Markers = true, true
	return f
}

// Run follows the cluster until ctx ends or something fails for good. from is the ledger that the
// consumer has stored, or nil. No call of the consumer is under way when Run returns.
func (f *Follower) Run(ctx context.Context, from *Ledger) error {
	f.mu.Lock()
	f.ledger, f.changed = from, make(chan struct{})
	f.mu.Unlock()
	if from == nil {
		if err := f.persist(ctx, f.begin); err != nil {
			return err
		}
	}

	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	run := func(work func() error) {
		wg.Go(func() {
			if err := work(); err != nil {
				cancel(err)
			}
		})
	}
	run(func() error { return f.repairGaps(ctx) })

	started := map[string]bool{}
	for ctx.Err() == nil {
		l, changed := f.watch()
		for name := range l.Groups {
			if !started[name] {
				started[name] = true
				run(func() error { return f.follow(ctx, name) })
			}
		}
		await(ctx, changed)
	}
	return context.Cause(ctx)
}

// Locked calls do with the ledger, under the follower's lock. A consumer can keep its own shared
// state under that lock too.
func (f *Follower) Locked(do func(l *Ledger) error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return do(f.ledger)
}

// Pass takes the consumer past a marker of a group. If the marker acquires slots, Pass first waits
// until the consumer has all their earlier changes. Then it calls store under the follower's lock.
// store must save the new ledger together with the position after the marker.
func (f *Follower) Pass(ctx context.Context, group string, e *feedclient.Event, store func(*Ledger) error) error {
	marker, err := e.Marker()
	if err != nil {
		return fmt.Errorf("group %s: %w", group, err)
	}
	for ctx.Err() == nil {
		f.mu.Lock()
		next, changed := f.ledger.after(group, marker), f.changed
		if next == nil {
			f.mu.Unlock()
			await(ctx, changed)
			continue
		}
		if err = store(next); err == nil {
			f.set(next)
		}
		f.mu.Unlock()
		if err == nil && !next.Reads(group) {
			return errIdle
		}
		return err
	}
	return ctx.Err()
}

// follow reads a group whenever the ledger says so.
func (f *Follower) follow(ctx context.Context, group string) error {
	var trouble outage
	for ctx.Err() == nil {
		var err error
		var retry bool
		began := time.Now()
		switch l, changed := f.watch(); l.Groups[group].State {
		case Reading:
			err = f.Consumer.Read(ctx, group)
			retry = f.Consumer.Retry(err)
		case Joining:
			err = f.join(ctx, group, l.Groups[group].Since)
			retry = temporary(err)
		default:
			await(ctx, changed)
		}

		switch {
		case err == nil, errors.Is(err, errIdle), ctx.Err() != nil:
		case errors.Is(err, ErrGap), trouble.gone(err):
			trouble = outage{}
			if err := f.update(ctx, func(l *Ledger) *Update { return &Update{Ledger: l.without(group)} }); err != nil {
				return err
			}
		case retry:
			f.Consumer.Waiting(group, err)
			trouble.wait(ctx, began)
		default:
			return fmt.Errorf("group %s: %w", group, err)
		}
	}
	return nil
}

// outage is the failed attempts to read a group.
type outage struct {
	backoff retry.Backoff
	absent  time.Time // since when the map has lacked the group
}

// gone reports whether err says that the group has left the cluster.
func (o *outage) gone(err error) bool {
	switch {
	case !errors.Is(err, feedclient.ErrNoGroup):
		o.absent = time.Time{}
		return false
	case o.absent.IsZero():
		o.absent = time.Now()
	}
	return time.Since(o.absent) >= goneAfter
}

// wait pauses after an attempt. A long attempt has worked for a while, or has been a pause itself.
func (o *outage) wait(ctx context.Context, began time.Time) {
	if time.Since(began) > time.Second {
		o.backoff.Reset()
	}
	_ = o.backoff.Wait(ctx)
}

// repairGaps gives missing slots to the groups that have them, whenever slots are missing.
func (f *Follower) repairGaps(ctx context.Context) error {
	for ctx.Err() == nil {
		if l, changed := f.watch(); !l.damaged() {
			await(ctx, changed)
		} else if err := f.persist(ctx, f.repair); err != nil {
			return err
		}
	}
	return nil
}

// persist calls try until it succeeds or fails for good.
func (f *Follower) persist(ctx context.Context, try func(context.Context) error) error {
	for backoff := (retry.Backoff{}); ; _ = backoff.Wait(ctx) {
		err := try(ctx)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case !temporary(err):
			return err
		case !errors.Is(err, errMoving):
			f.Consumer.Waiting("", err)
		}
	}
}

// updateError is an error of Consumer.Update.
type updateError struct{ error }

func (e *updateError) Unwrap() error { return e.error }

// temporary reports whether an error of the follower's own work may disappear by itself.
func temporary(err error) bool {
	_, final := errors.AsType[*updateError](err)
	return !final && feedclient.Temporary(err)
}

// update changes the ledger. If change returns nil, nothing changes, and the error is errMoving.
func (f *Follower) update(ctx context.Context, change func(*Ledger) *Update) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	u := change(f.ledger)
	if u == nil {
		return errMoving
	}
	if err := f.Consumer.Update(ctx, u); err != nil {
		return &updateError{err}
	}
	f.set(u.Ledger)
	return nil
}

// set replaces the ledger. REQUIRES: f.mu is held.
func (f *Follower) set(l *Ledger) {
	close(f.changed)
	f.ledger, f.changed = l, make(chan struct{})
}

// watch returns the ledger, and a channel that is closed when the ledger is replaced.
func (f *Follower) watch() (*Ledger, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.ledger, f.changed
}

func await(ctx context.Context, changed <-chan struct{}) {
	select {
	case <-changed:
	case <-ctx.Done():
	}
}
