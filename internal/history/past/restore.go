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
}

// Restored is the result of Restore.
type Restored struct {
	Keys    int              // how many keys were changed, or would be
	Changes []history.Change // only for a dry run
}

// Restore puts keys back as they were at a point. Keys and fields whose TTL has passed since the
// point do not come back. If ctx ends before the first group is committed, Restore changes nothing.
func (p *Past) Restore(
	ctx context.Context, point history.Point, which Selection, o RestoreOptions, t *engine.Ticket,
) (Restored, error) {
	t.As = log.CommandNamed("PAST.RESTORE")
	defer func() { t.As = log.NoCommand }()
	present, then, err := p.buildBoth(ctx, history.Latest(), point, which)
	if err != nil {
		return Restored{}, err
	}
	r := restore{Past: p, present: present, then: then, which: which, missing: o.Missing, ticket: t}
	r.release = sync.OnceFunc(func() { present.Release(); then.Release() })
	defer r.release()

	keys, grow, err := r.measure()
	if err == nil {
		err = p.misread(ctx, point, then, which, keys)
	}
	if err == nil {
		err = context.Cause(ctx)
	}
	if err != nil || keys == 0 {
		return Restored{}, err
	}
	if o.DryRun {
		changes := history.DiffIn(which.DB, present, then, which.Prefix)
		changes = slices.DeleteFunc(changes, func(c history.Change) bool { return o.Missing && c.Old != nil })
		return Restored{keys, changes}, nil
	}

	if err := p.Fits(grow); err != nil {
		return Restored{}, err
	}
	write := r.writeWhole
	if o.InParts {
		write = r.writeInParts
	}
	if keys, err = write(ctx); errors.Is(err, engine.ErrSlotGone) {
		err = which.gone()
	}
	return Restored{Keys: keys}, err
}

// restore is a running Restore.
type restore struct {
	*Past
	present, then *history.Built
	release       func() // releases both; may be called twice
	which         Selection
	missing       bool
	ticket        *engine.Ticket

	// measure sets these.
	count int  // of the keys to restore
	adds  bool // at least one of them is created or replaced
}

// keys yields the keys that are to be restored.
func (r *restore) keys(yield func(history.Difference) bool) {
	for d := range history.Differences(r.which.DB, r.present, r.then, r.which.Prefix) {
		if (!r.missing || d.Old == 0) && !yield(d) {
			return
		}
	}
}

// measure removes what has expired from both points. It returns how many keys are to be restored,
// and by how many bytes they make the keys grow.
func (r *restore) measure() (keys int, grow int64, err error) {
	now := r.Engine.Now()
	if err := errors.Join(r.present.Expire(now), r.then.Expire(now)); err != nil {
		return 0, 0, err
	}
	for d := range r.keys {
		keys, grow, r.adds = keys+1, grow+int64(d.New-d.Old), r.adds || d.New > 0
	}
	r.count = keys
	return keys, grow, nil
}

// misread returns an error if a restore of a prefix is probably not what the user has meant.
func (p *Past) misread(
	ctx context.Context, point history.Point, then *history.Built, which Selection, changes int,
) error {
	if len(which.Keys) > 0 || then.HasKeys(which.DB, which.Prefix) {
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
		var b *history.Built
		if b, err = h.Build(history.At(at.Cursors...), which.Prefix, nil); err != nil {
			break
		}
		found := b.HasKeys(which.DB, which.Prefix)
		b.Release()
		if found {
			return fmt.Errorf("the state before the %s of %s is empty, so nothing was restored. An earlier %s, of %s, "+
				"has deleted the keys. The point before that one is %s", firstWord(newest.Change),
				history.FormatMS(newest.TimeMS), firstWord(at.Change), history.FormatMS(at.TimeMS),
				history.FormatCursors(at.Cursors))
		}
	}
	return err
}

func firstWord(line string) string {
	word, _, _ := strings.Cut(line, " ")
	return word
}
