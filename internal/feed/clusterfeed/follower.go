package clusterfeed

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
)

var (
	// ErrGap is the error of Consumer.Read for a feed that can't continue from the position.
	ErrGap = errors.New("the group's feed can't continue from the position")

	errIdle = errors.New("the group has no slots left")
)

// Consumer takes the changes of a cluster. It keeps a position for each group that the ledger
// reads.
type Consumer interface {
	// Read reads a group from the consumer's position on, until something fails. It calls
	// Follower.ReadGroup, or has a loop of its own that does the same. The follower calls Read again
	// after a temporary error; see Final.
	Read(ctx context.Context, group string) error
	// Update stores a change of the ledger that no marker has caused. It runs under the follower's
	// lock. An error ends Run.
	Update(ctx context.Context, u *Update) error
	// Waiting hears of each failed attempt that the follower will repeat. It runs under the
	// follower's lock.
	Waiting(o Outage)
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
	changed chan struct{}     // closed when ledger is replaced
	causes  map[string]string // by group: the last error of its outage
}

// Filter returns f with the options that Consumer.Read needs.
func Filter(f feed.Filter) feed.Filter {
	f.NoMoves, f.Markers = true, true
	return f
}

// Run follows the cluster until ctx ends or something fails for good. from is the ledger that the
// consumer has stored, or nil. No call of the consumer is under way when Run returns.
func (f *Follower) Run(ctx context.Context, from *Ledger) error {
	// A new consumer first needs a consistent position in all groups.
	f.mu.Lock()
	f.ledger, f.changed = from, make(chan struct{})
	f.mu.Unlock()
	if from == nil {
		if err := f.Persist(ctx, f.begin); err != nil {
			return err
		}
	}

	// The first goroutine that fails ends the others.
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

	// Each group that appears in the ledger gets a goroutine, which stays while the group is idle.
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
		// Without a next ledger, the reader of another group has yet to release the marker's slots.
		f.mu.Lock()
		next, changed := f.ledger.after(group, marker), f.changed
		if next == nil {
			f.mu.Unlock()
			await(ctx, changed)
			continue
		}

		// The other readers see the new ledger only when the consumer has stored it.
		if err = store(next); err == nil {
			f.set(next)
		}
		f.mu.Unlock()

		// A group that has given away its last slots is not read any further.
		if err == nil && !next.Reads(group) {
			return errIdle
		}
		return err
	}
	return ctx.Err()
}

// follow reads a group whenever the ledger says so.
func (f *Follower) follow(ctx context.Context, group string) error {
	var failed failures
	for ctx.Err() == nil {
		// An idle or lost group has no work until the ledger gives it slots.
		var err error
		began := time.Now()
		switch l, changed := f.watch(); l.Groups[group].State {
		case Reading:
			err = f.Consumer.Read(ctx, group)
		case Joining:
			err = f.join(ctx, group, l.Groups[group].Since)
		default:
			await(ctx, changed)
		}

		switch {
		case err == nil, errors.Is(err, errIdle), ctx.Err() != nil:
		// Nothing has failed: the group has another state now, or Run is ending.
		case errors.Is(err, ErrGap), failed.gone(err):
			// The group's slots, if any, leave the ledger, which wakes repairGaps.
			failed = failures{}
			f.Answered(group)
			if err := f.update(ctx, func(l *Ledger) *Update { return &Update{Ledger: l.without(group)} }); err != nil {
				return err
			}
		case temporary(err):
			f.report(group, err)
			failed.wait(ctx, began)
		default:
			return fmt.Errorf("group %s: %w", group, err)
		}
	}
	return nil
}

// repairGaps gives missing slots to the groups that have them, whenever slots are missing.
func (f *Follower) repairGaps(ctx context.Context) error {
	for ctx.Err() == nil {
		if l, changed := f.watch(); !l.damaged() {
			await(ctx, changed)
		} else if err := f.Persist(ctx, f.repair); err != nil {
			return err
		}
	}
	return nil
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
		return Final(err)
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
