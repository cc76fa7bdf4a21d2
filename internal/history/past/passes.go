package past

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/pass"
	"github.com/kevydb/kevy/internal/history/predecessor"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log"
)

// Each job first tries all its keys at once. This file has what the jobs need if memory is short,
// and they take several passes instead.

func isShort(err error) bool { return errors.As(err, new(*spare.ShortError)) }

// NewDivider returns a divider for the keys of the store.
func (p *Past) NewDivider() *pass.Divider {
	return &pass.Divider{Seed: p.Engine.Seed(), Shards: p.Engine.Shards()}
}

// eachRange is Divider.Each for a job whose passes must all see the same slots of a cluster.
func (p *Past) eachRange(
	ctx context.Context, d *pass.Divider, from uint64, run func(context.Context, *pass.Range) error,
) error {
	before := p.Engine.Marker()
	return d.Each(ctx, from, func(ctx context.Context, keys *pass.Range) error {
		if now := p.Engine.Marker(); before != nil && (now == nil || now.Complete() != before.Complete()) {
			return predecessor.ErrMoved
		}
		return run(ctx, keys)
	})
}

// fixed returns a point that names the same state in every pass. "latest" and "before:FLUSHALL" may
// move meanwhile.
func (p *Past) fixed(ctx context.Context, point history.Point) (history.Point, error) {
	if _, isTime := point.Time(); isTime || point.IsEmpty() {
		return point, nil
	}
	r, err := p.Resolve(ctx, point)
	return history.At(r.Cursors...), err
}

// BeginRepair prepares the store for a repair in passes, until end is called. The history stays
// from the cursors on, or with nil all of it. No snapshot begins for the log's growth.
func (p *Past) BeginRepair(from []log.Cursor) (end func()) {
	release, endBurst := p.Engine.Pruner().HoldForRepair(from), p.Engine.Burst(0)
	return func() {
		endBurst()
		release()
	}
}

// AwaitSnapshot returns when no snapshot is being written. A snapshot keeps each value that a
// repair replaces, so a repair that is short of memory calls this before each pass that writes.
func (p *Past) AwaitSnapshot(ctx context.Context) error {
	for p.Engine.Snapshots().Status().Running {
		if retry.Sleep(ctx, 50*time.Millisecond) != nil {
			break
		}
	}
	return context.Cause(ctx)
}

// CheckGrowth refuses a repair in passes after which the keys would not fit the memory. It writes
// keys of about so many bytes.
func (p *Past) CheckGrowth(ctx context.Context, grow, written int64) error {
	if p.Engine.InMemory() { // the repair holds the history, so its log and the next snapshot stay
		grow = max(grow, 0) + 2*written
	}
	if short := spare.Of(ctx).Lacks(grow); short != nil {
		return fmt.Errorf("%s Nothing was changed. Raise the limit by %d MB, or choose fewer keys with PREFIX",
			short.Refusal("what comes back"), short.Raise()>>20+1)
	}
	return nil
}

// About the memory of a history.Change, and that of its reply while the buffer grows.
const (
	changeBytes      = 500
	changeReplyBytes = 400
)

// expectChanges tells the job's claim of the list of changes between two states, and of its reply.
func expectChanges(ctx context.Context, which Selection, a, b *history.Built) error {
	claim, each := spare.Of(ctx), int64(changeBytes+changeReplyBytes)
	if claim.Fits((a.Len() + b.Len()) * each) {
		return nil
	}
	var changes int64
	for range history.Differences(history.AllDatabases, a, b, which.Prefix) {
		changes++
	}
	return claim.Expect(nil, changes*each)
}

// checkReply refuses a job whose reply does not fit. More passes would not help.
func checkReply(ctx context.Context, bytes int64, advice string) error {
	if short := spare.Of(ctx).Lacks(bytes); short != nil {
		return errors.New(short.Refusal("the reply") + " " + advice)
	}
	return nil
}

// adviseOnKey adds advice to the error for a key that does not fit alone.
func adviseOnKey(err error, advice string) error {
	if errors.As(err, new(*pass.TooLargeError)) {
		return fmt.Errorf("%w %s, or raise the limit", err, advice)
	}
	return err
}

// sortChanges puts the changes of several passes into the order of history.Diff.
func sortChanges(changes []history.Change) []history.Change {
	slices.SortFunc(changes, func(x, y history.Change) int { return cmp.Or(x.DB-y.DB, bytes.Compare(x.Key, y.Key)) })
	return changes
}
