package history

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/history/pass"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log/effect"
)

// This file has what kevy verify and kevy diff need to take several passes when memory is short.

// inPasses calls run with the history of all keys, or else with that of one range after the other.
// REQUIRES: the history has a context, and no range.
func (h *History) inPasses(run func(*History) error) error {
	return pass.AsNeeded(h.ctx, func(ctx context.Context, keys *pass.Range) error {
		return run(h.Within(ctx).OnlyRange(keys))
	})
}

// foldCounted is foldWithin for a caller that folds in its own way.
func (h *History) foldCounted(ks *keyspaces.Shard, e *effect.Effect, fold func() error) error {
	claim := spare.Of(h.ctx)
	if claim == nil || e.Op.Keys() == effect.NoKeys {
		return fold()
	}
	key, _ := e.SingleKey()
	before := ks.UsedBytes()
	err := claim.Expect(key, FoldBytes(ks.In(int(e.DB)), e))
	if err == nil {
		err = fold()
	}
	if err != nil {
		return err
	}
	return claim.Take(key, ks.UsedBytes()-before)
}

// changeBytes is about the memory of a Change, with the garbage of building and printing it.
const changeBytes = 1000

// DiffWithin is Diff for two states of a range, within the claim of ctx. Only the first range has
// the libraries of functions.
func DiffWithin(ctx context.Context, a, b *Built, prefix []byte, keys *pass.Range) ([]Change, error) {
	claim, count := spare.Of(ctx), a.Len()+b.Len()
	if !claim.Fits(count * changeBytes) {
		count = 0
		for range Differences(AllDatabases, a, b, prefix) {
			count++
		}
		if err := claim.Expect(nil, count*changeBytes); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(Diff(a, b, prefix), func(c Change) bool { return c.Library() && !keys.IsFirst() }), nil
}

// buildPart is Build for a range. The point is found among all keys: with OnlyRange, "before:DEL"
// would mean the newest DEL of a key in the range.
func (h *History) buildPart(p Point, keys *pass.Range, prefix []byte, m *Meter) (*Built, error) {
	if keys == nil || p.IsEmpty() {
		return h.Build(p, prefix, m)
	}
	part := h.OnlyRange(keys)
	return h.attempt(p, m, nil, func(pl *Plan) (*Built, error) {
		if err := part.checkMixed(pl, m); err != nil {
			return nil, err
		}
		return part.execute(pl, prefix, m)
	})
}

// Fixed is a point that is built once for each range of the keys. A server may write meanwhile, so
// the first state that is built decides what "latest" or "before:FLUSHALL" means.
type Fixed struct {
	Source Source
	Point  Point
	Plan   *Plan    // of the first state; nil until that is built
	Found  []string // Built.Found of all states
}

// Build is BuildFrom for a range of the keys, within the claim of ctx.
func (f *Fixed) Build(ctx context.Context, keys *pass.Range, prefix []byte, m *Meter) (b *Built, err error) {
	p := f.Point
	if f.Plan != nil && !p.IsEmpty() {
		p = At(f.Plan.Cursors()...)
		p.fromLog = f.Point.fromLog
	}

	// A directory in use may remove files that are just being read.
	for range 4 {
		err = Read(f.Source, NeedState(p), func(h *History) error {
			b, err = h.Within(ctx).buildPart(p, keys, prefix, m)
			return err
		})
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	if err != nil {
		return nil, err
	}

	if f.Plan == nil {
		f.Plan = b.Plan
	}
	isKnown := func(note string) bool { return slices.Contains(f.Found, note) }
	f.Found = append(f.Found, slices.DeleteFunc(slices.Clone(b.Found), isKnown)...)
	return b, nil
}
