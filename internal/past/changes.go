package past

import (
	"context"
	"errors"
	"slices"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
)

// Log returns the changes of a key before a cursor of its shard, newest first; see
// history.Versions.
func (p *Past) Log(
	ctx context.Context, db int, key []byte, before log.Cursor, count int,
) (list []history.Version, err error) {
	err = p.with(ctx, func(h *history.History) error {
		list, err = h.Versions(db, key, before, count)
		return err
	})
	return list, err
}

// Diff returns how the selected keys differ between two points, in key order.
func (p *Past) Diff(ctx context.Context, from, to history.Point, which Selection) ([]history.Change, error) {
	a, b, err := p.buildBoth(ctx, from, to, which)
	if err != nil {
		return nil, err
	}
	defer a.Release()
	defer b.Release()
	return history.DiffIn(which.DB, a, b, which.Prefix), nil
}

// Selection says which keys of a database are meant: the named ones, or else those with a prefix.
type Selection struct {
	DB     int
	Keys   [][]byte
	Prefix []byte
	// Missing, for Restore, selects only those of these keys that are not there now.
	Missing bool
}

// Restore puts keys back as they were at a point, as one group. It returns what it has changed.
// With dry it only returns what it would change. If ctx ends before the group begins, Restore
// changes nothing. Keys and fields whose deadline has passed since the point do not come back.
func (p *Past) Restore(
	ctx context.Context, point history.Point, which Selection, dry bool, t *engine.Ticket,
) ([]history.Change, error) {
	present, then, err := p.buildBoth(ctx, history.Latest(), point, which)
	if err != nil {
		return nil, err
	}
	defer then.Release()
	now := p.Engine.Now()
	err = errors.Join(present.Expire(which.DB, now), then.Expire(which.DB, now))
	changes := history.DiffIn(which.DB, present, then, which.Prefix)
	present.Release()
	if err != nil {
		return nil, err
	}

	if which.Missing {
		changes = slices.DeleteFunc(changes, func(c history.Change) bool { return c.Old != nil })
	}
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	if dry || len(changes) == 0 {
		return changes, nil
	}
	adds := slices.ContainsFunc(changes, func(c history.Change) bool { return c.New != nil })
	if err := p.Admit(ctx, adds, t); err != nil {
		return nil, err
	}
	return p.apply(then, changes, which.Missing, t)
}

// buildBoth builds two points with at least those selected keys that differ between them. The
// caller releases both.
func (p *Past) buildBoth(
	ctx context.Context, from, to history.Point, which Selection,
) (a, b *history.Built, err error) {
	if len(which.Keys) == 0 {
		// Both points are mostly in the data directory. Then only what lies between them is read.
		err = p.live(ctx, func(h *history.History) error {
			a, b, err = h.BuildBoth(from, to, which.DB, which.Prefix, nil)
			return err
		})
		if !errors.Is(err, history.ErrNoPoint) {
			return a, b, err
		}
	}

	if a, err = p.build(ctx, from, which); err != nil {
		return nil, nil, err
	}
	if b, err = p.build(ctx, to, which); err != nil {
		a.Release()
		return nil, nil, err
	}
	return a, b, nil
}

// build returns the selected keys as they were at a point.
func (p *Past) build(ctx context.Context, pt history.Point, which Selection) (b *history.Built, err error) {
	err = p.with(ctx, func(h *history.History) error {
		if len(which.Keys) > 0 {
			b, err = h.BuildKeys(pt, which.DB, which.Keys, nil)
		} else {
			b, err = h.Build(pt, which.Prefix, nil)
		}
		return err
	})
	return b, err
}

// apply makes the keys what they are in then, as one group. It returns the changes that it has
// made. With missing, it leaves out the keys that clients have created since the comparison.
func (p *Past) apply(
	then *history.Built, changes []history.Change, missing bool, t *engine.Ticket,
) ([]history.Change, error) {
	var w resp.Writer
	c := p.Engine.NewCtx()
	c.W = &w
	local := func(*command.Ctx) error { return errors.New("past: a command without a planner") }
	err := p.Engine.UpdateAs(log.ByRestore, c, t, local, func(run func() error) error {
		if missing {
			exists := func(ch history.Change) bool { return p.Engine.Exists(ch.DB, ch.Key, c.Now) }
			changes = slices.DeleteFunc(changes, exists)
		}
		return history.Patch(then, wholeKeys(changes), func(e *effect.Effect) error {
			c.Args = append([][]byte{[]byte(e.Op.String())}, e.Args...)
			c.Cmd, _ = command.Resolve(c.Args)
			if c.Cmd.Group == "stream" {
				c.Cmd = verbatim(c.Cmd, e)
			}
			c.Select(int(e.DB))
			w.Buf = w.Buf[:0]
			if err := run(); err != nil {
				return err
			}
			if len(w.Buf) > 0 && w.Buf[0] == '-' {
				return errors.New(string(w.Buf[1 : len(w.Buf)-2]))
			}
			return nil
		})
	})
	return changes, err
}

// verbatim returns a command like cmd that plans e as it is. Streams need that. Their commands skip
// or refuse the IDs of deleted entries, but groups and producers may still know these IDs.
func verbatim(cmd *command.Command, e *effect.Effect) *command.Command {
	like := *cmd
	like.Plan = func(c *command.Ctx) { c.Emit(e.Op, e.Args...) }
	return &like
}

// wholeKeys returns changes that delete each key and build it again. A smaller change could be
// wrong, because clients may have changed the key since the comparison.
func wholeKeys(changes []history.Change) []history.Change {
	whole := slices.Clone(changes)
	for i := range whole {
		whole[i].Same = false
		if whole[i].Old == nil {
			whole[i].Old = whole[i].New
		}
	}
	return whole
}
