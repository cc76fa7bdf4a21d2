package past

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/pass"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log"
)

// SmallWrite is the growth in bytes up to which a restore may evict keys, like any other write. A
// larger restore is refused if it does not fit.
const SmallWrite = engine.SmallGrowth

// RestoreOptions say how Restore works.
type RestoreOptions struct {
	Missing bool // restore only the keys that do not exist now
	InParts bool // write many small groups, each key whole, instead of one group
	DryRun  bool // change nothing
	Evict   bool // make room by the eviction policy
}

// Restored is the result of Restore.
type Restored struct {
	Keys    int              `resp:"keys"` // how many keys were changed, or would be
	Changes []history.Change // only for a dry run without Evict
	Evicted int64            `resp:"evicted"`
	Evictions
}

// mostEvictedNames is how many of its own evicted keys a restore lists.
const mostEvictedNames = 20

// Restore puts keys back as they were at a point. Keys and fields whose TTL has passed since the
// point do not come back. If ctx ends before the first group is committed, Restore changes nothing.
func (p *Past) Restore(
	ctx context.Context, point history.Point, which Selection, o RestoreOptions, t *engine.Ticket,
) (Restored, error) {
	room := p.NewRoom(o.Evict, mostEvictedNames, t)
	t.As = log.CommandNamed("PAST.RESTORE")
	defer func() { t.As = log.NoCommand }()
	r := &restore{Past: p, RestoreOptions: o, point: point, which: which, ticket: t, room: room}
	err := spare.Of(ctx).Try(ctx, r.atOnce)
	switch short, ok := errors.AsType[*spare.ShortError](err); {
	case !ok:
	case len(which.Keys) == 1:
		err = errors.New(short.Refusal("this key") + " Nothing was changed. Raise the limit")
	case !o.InParts && !o.DryRun:
		err = errors.New(short.Refusal("a restore as one transaction") +
			" Nothing was changed. Add INPARTS, which restores each key whole, in many small transactions")
	default:
		err = r.inPasses(ctx)
	}
	if o.Evict {
		err = room.Close(ctx, which.own(), err)
		r.done.Evicted, r.done.Evictions = room.Evicted, room.Evictions
	}

	if errors.Is(err, engine.ErrSlotGone) {
		err = which.gone()
	} else if err != nil && r.done.Keys > 0 && !o.DryRun {
		err = fmt.Errorf("%w (some keys are restored: send the command again to finish)", err)
	}
	if err != nil {
		return Restored{}, err
	}
	return r.done, nil
}

// restore is a running Restore.
type restore struct {
	*Past
	RestoreOptions
	point  history.Point
	which  Selection
	ticket *engine.Ticket
	room   *Room
	done   Restored

	// These are of the present pass.
	present, then *history.Built
	release       func() // releases both; may be called twice
	extent
}

// extent describes the keys that are to be restored.
type extent struct {
	count   int
	grow    int64 // by how many bytes they make the keys grow
	bytes   int64 // their size at the point
	hadKeys bool  // the selection had keys at the point, whether or not they differ

	replaced int64 // see Room.Approve
}

func (x *extent) add(y extent) {
	x.count += y.count
	x.grow += y.grow
	x.bytes += y.bytes
	x.replaced += y.replaced
	x.hadKeys = x.hadKeys || y.hadKeys
}

// atOnce restores all keys in one pass.
func (r *restore) atOnce(ctx context.Context) error {
	if err := r.compare(ctx, r.point, nil); err != nil {
		return err
	}
	defer r.release()
	if err := r.check(ctx, r.extent); err != nil || r.count == 0 {
		return err
	}

	switch {
	case r.DryRun:
		r.list()
		return nil
	case r.InParts:
		return r.writeInParts(ctx)
	}
	return r.writeWhole(ctx)
}

// inPasses restores one range of keys after the other. It first compares all of them, so that a
// refusal changes nothing.
func (r *restore) inPasses(ctx context.Context) error {
	point, err := r.fixed(ctx, r.point)
	if err != nil {
		return err
	}
	if !r.DryRun {
		at, _ := r.Resolve(ctx, point) // without cursors, all of the history stays
		defer r.BeginRepair(at.Cursors)()
	}

	var all extent
	divider := r.NewDivider()
	err = r.eachRange(ctx, divider, 0, func(ctx context.Context, keys *pass.Range) error {
		if err := r.compare(ctx, point, keys); err != nil {
			return err
		}
		defer r.release()
		if all.add(r.extent); !r.DryRun {
			return nil
		}
		if r.list(); r.Evict {
			return nil
		}
		return checkReply(ctx, int64(all.count)*changeReplyBytes, "Ask for fewer keys, with PREFIX")
	})
	if err != nil {
		return adviseOnKey(err, "Nothing was changed. Restore the other keys")
	}
	sortChanges(r.done.Changes)
	if err := r.check(ctx, all); err != nil || r.DryRun || all.count == 0 {
		return err
	}
	if err := r.CheckGrowth(ctx, r.room.Uncovered(all.grow), all.bytes); err != nil {
		return err
	}

	return r.eachRange(ctx, divider, 0, func(ctx context.Context, keys *pass.Range) error {
		if err := r.AwaitSnapshot(ctx); err != nil {
			return err
		}
		if err := r.compare(ctx, point, keys); err != nil {
			return err
		}
		defer r.release()
		return r.writeInParts(ctx)
	})
}

// compare builds the keys of a range as they are, and as they were at the point. It makes sure that
// there is memory to restore them. Unless it fails, the caller calls r.release.
func (r *restore) compare(ctx context.Context, point history.Point, keys *pass.Range) error {
	present, then, err := r.buildBoth(ctx, history.Latest(), point, r.which.within(keys))
	if err != nil {
		return err
	}
	r.present, r.then = present, then
	r.release = sync.OnceFunc(func() { present.Release(); then.Release() })
	if err = r.measure(ctx); err != nil {
		r.release()
	}
	return err
}

// check returns an error if the restore of all keys must not begin.
func (r *restore) check(ctx context.Context, all extent) error {
	if !all.hadKeys {
		if err := r.misread(ctx, r.point, r.which, all.count); err != nil {
			return err
		}
	}
	if err := context.Cause(ctx); err != nil || all.count == 0 {
		return err
	}
	return r.room.Approve(all.grow, all.replaced, r.DryRun)
}

// list adds the changes of a pass to the result of a dry run.
func (r *restore) list() {
	if r.done.Keys += r.count; r.Evict {
		return
	}
	changes := history.DiffIn(r.which.DB, r.present, r.then, r.which.Prefix)
	changes = slices.DeleteFunc(changes, func(c history.Change) bool { return r.Missing && c.Old != nil })
	r.done.Changes = append(r.done.Changes, changes...)
}

// keys yields the keys that are to be restored.
func (r *restore) keys(yield func(history.Difference) bool) {
	for d := range history.Differences(r.which.DB, r.present, r.then, r.which.Prefix) {
		if (!r.Missing || d.Old == 0) && !yield(d) {
			return
		}
	}
}

// groupKeyBytes is about the memory that a large group needs for a key, beside its value.
const groupKeyBytes = 150

// measure removes what has expired from both points, and sets the extent. It tells the job's claim
// how much memory the next step takes.
func (r *restore) measure(ctx context.Context) error {
	now := r.Engine.Now()
	if err := errors.Join(r.present.Expire(now), r.then.Expire(now)); err != nil {
		return err
	}
	r.extent = extent{hadKeys: r.then.HasKeys(r.which.DB, r.which.Prefix)}
	var largest history.Difference
	for d := range r.keys {
		r.add(extent{count: 1, grow: int64(d.New - d.Old), bytes: int64(d.New)})
		if r.room.MayEvict(d.OldHasTTL) {
			r.replaced += int64(d.Old)
		}
		if d.New > largest.New {
			largest = d
		}
	}

	// A key is in the group and in the log's buffer, before it replaces the present one. The values
	// of a large group take the place of the two states.
	switch {
	case r.DryRun && r.Evict:
		return nil
	case r.DryRun:
		return expectChanges(ctx, r.which, r.present, r.then)
	case r.InParts:
		return spare.Of(ctx).Expect(largest.Key, max(r.room.Uncovered(r.grow), 0)+3*int64(largest.New))
	}
	return spare.Of(ctx).Expect(nil, r.bytes+int64(r.count)*groupKeyBytes)
}

// misread returns an error if a restore is probably not what the user has meant. REQUIRES: no
// selected key existed at the point.
func (p *Past) misread(ctx context.Context, point history.Point, which Selection, changes int) error {
	if len(which.Keys) > 0 {
		return nil
	}
	if changes == 0 {
		if err := history.CheckPrefix(p.Engine, which.DB, which.Prefix); err != nil {
			return err
		}
	}
	if !point.BeforeFlush() {
		return nil
	}
	err := p.WithDirectory(ctx, func(h *history.History) error { return earlierFlush(h, point, which) })
	if errors.Is(err, history.ErrNoPoint) {
		return nil
	}
	return err
}

// mostEmptyFlushes is how many flushes earlier than the newest one are searched for keys.
const mostEmptyFlushes = 16

// earlierFlush returns an error that names the flush that has deleted the selected keys, if there
// is one before the flush that point names. REQUIRES: none of these keys exists at the point.
func earlierFlush(h *history.History, point history.Point, which Selection) error {
	newest, err := h.Resolve(point)
	for at, n := newest, 0; err == nil && n < mostEmptyFlushes; n++ {
		if at, err = h.Until(at.Cursors).Resolve(point); err != nil {
			break
		}
		var found bool
		if found, err = hasKeys(h, history.At(at.Cursors...), which); found {
			return fmt.Errorf("the state before the %s of %s is empty, so nothing was restored. An earlier %s, of %s, "+
				"has deleted the keys. The point before that one is %s", firstWord(newest.Change),
				history.FormatMS(newest.TimeMS), firstWord(at.Change), history.FormatMS(at.TimeMS),
				history.FormatCursors(at.Cursors))
		}
	}
	return err
}

// hasKeys reports whether selected keys existed at a point.
func hasKeys(h *history.History, point history.Point, which Selection) (found bool, err error) {
	// The first differences from the empty store are found without building all keys.
	none, then, err := h.BuildBoth(history.Empty(), point, which.DB, which.Prefix, 1, nil)
	if err != nil {
		return false, err
	}
	defer none.Release()
	defer then.Release()
	return then.HasKeys(which.DB, which.Prefix), nil
}

func firstWord(line string) string {
	word, _, _ := strings.Cut(line, " ")
	return word
}
