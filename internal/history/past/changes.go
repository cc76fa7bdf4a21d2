package past

import (
	"context"
	"errors"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/pass"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log"
)

var errNoOlder = errors.New("the data directory has no older change of the key")

// Log returns the changes of a key before a cursor of its shard, newest first; see
// history.Versions.
func (p *Past) Log(
	ctx context.Context, db int, key []byte, before log.Cursor, count int,
) (list []history.Version, err error) {
	if c := p.inCluster(ctx, Selection{DB: db, Keys: [][]byte{key}}); c != nil && c.hasArrived() {
		return c.log(before, count)
	}
	newest := history.NeedSince(history.Latest())
	err = p.With(ctx, newest, func(h *history.History) error {
		list, err = h.Versions(db, key, before, count)
		return err
	})

	// A node may have joined its replica group a moment ago. A search of the archive can take long, so
	// only a request that names a cursor gets one.
	if err == nil && len(list) == 0 && before != (log.Cursor{}) && p.Engine.InGroup() {
		err = p.WithArchive(ctx, errNoOlder, newest, func(h *history.History) error {
			list, err = h.Versions(db, key, h.Reached(key, before), count)
			return err
		})

		// Without an archive of this store the list has simply ended. Any other error that wraps
		// errNoOlder says that the archive can't be read.
		if err == errNoOlder || errors.Is(err, history.ErrOtherStore) { //nolint:errorlint // see above
			err = nil
		}
	}
	return list, err
}

// Diff returns how the selected keys differ between two points, in key order. For each key it
// finds at most so many parts that differ within the value.
func (p *Past) Diff(
	ctx context.Context, from, to history.Point, which Selection, parts int,
) ([]history.Change, error) {
	d := diff{Past: p, from: from, to: to, which: which, parts: parts}
	err := spare.Of(ctx).Try(ctx, func(ctx context.Context) error { return d.add(ctx, nil) })
	if isShort(err) {
		err = d.inPasses(ctx)
	}
	if err == nil && len(d.changes) == 0 && !d.hadKeys {
		err = history.CheckPrefix(p.Engine, which.DB, which.Prefix)
	}
	if err != nil {
		return nil, err
	}
	return d.changes, nil
}

// diff is a running Diff.
type diff struct {
	*Past
	from, to history.Point
	which    Selection
	parts    int

	changes []history.Change
	hadKeys bool // at the first point
}

// add compares the keys of a range.
func (d *diff) add(ctx context.Context, keys *pass.Range) error {
	which := d.which.within(keys)
	a, b, err := d.buildBoth(ctx, d.from, d.to, which)
	if err != nil {
		return err
	}
	defer a.Release()
	defer b.Release()
	if err := expectChanges(ctx, which, a, b); err != nil {
		return err
	}

	changes := which.first(history.DiffIn(which.DB, a, b, which.Prefix))
	if d.parts > 0 {
		history.AddParts(a, b, changes, d.parts)
	}
	d.changes, d.hadKeys = append(d.changes, changes...), d.hadKeys || a.HasKeys(which.DB, which.Prefix)
	return nil
}

// inPasses compares one range after the other.
func (d *diff) inPasses(ctx context.Context) (err error) {
	if d.from, err = d.fixed(ctx, d.from); err != nil {
		return err
	}
	if d.to, err = d.fixed(ctx, d.to); err != nil {
		return err
	}
	err = d.eachRange(ctx, d.NewDivider(), 0, func(ctx context.Context, keys *pass.Range) error {
		if err := d.add(ctx, keys); err != nil {
			return err
		}
		if d.which.First > 0 {
			d.changes = d.which.first(sortChanges(d.changes))
		}
		return checkReply(ctx, int64(len(d.changes))*changeReplyBytes, "Ask for fewer keys, with COUNT or PREFIX")
	})
	sortChanges(d.changes)
	return adviseOnKey(err, "Ask for other keys, with PREFIX")
}

// Selection says which keys are meant: the named ones, or else those with a prefix.
type Selection struct {
	DB     int // or history.AllDatabases
	Keys   [][]byte
	Prefix []byte
	Only   func(key []byte) bool // of the keys with the prefix; nil: all
	Range  *pass.Range           // of one pass; nil: all
	First  int                   // of the keys with the prefix that differ, only so many are needed; 0: all
}

// within returns the selected keys of a range.
func (s Selection) within(keys *pass.Range) Selection {
	s.Range = keys
	return s
}

// first returns as many of the changes as are needed.
func (s *Selection) first(changes []history.Change) []history.Change {
	if s.First > 0 && s.First < len(changes) {
		return changes[:s.First]
	}
	return changes
}

// buildBoth builds two points with at least those selected keys that differ between them. The
// caller releases both.
func (p *Past) buildBoth(
	ctx context.Context, from, to history.Point, which Selection,
) (a, b *history.Built, err error) {
	if err := p.AwaitTimes(ctx, from, to); err != nil {
		return nil, nil, err
	}
	if c := p.inCluster(ctx, which); c != nil {
		return c.buildBoth(from, to)
	}
	if len(which.Keys) == 0 {
		// Both points are mostly in the data directory. Then only what lies between them is read.
		err = p.WithDirectory(ctx, func(h *history.History) error {
			a, b, err = h.OnlyRange(which.Range).BuildBoth(from, to, which.DB, which.Prefix, which.First, nil)
			return err
		})
		if !errors.Is(err, history.ErrNoPoint) {
			return a, b, err
		}
	}

	if a, _, err = p.state(ctx, from, which); err != nil {
		return nil, nil, err
	}
	if b, _, err = p.state(ctx, to, which); err != nil {
		a.Release()
		return nil, nil, err
	}
	return a, b, nil
}

// build returns the selected keys as they were at a point of a history.
func (s *Selection) build(h *history.History, point history.Point) (*history.Built, error) {
	if h = h.OnlyRange(s.Range); len(s.Keys) > 0 {
		return h.BuildKeys(point, s.DB, s.Keys, nil)
	}
	return h.BuildRange(point, s.Prefix, s.Only)
}
