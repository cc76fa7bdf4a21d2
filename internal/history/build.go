package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/snapshot"
	"github.com/kevydb/kevy/state"
)

// Built is a restored point: the keyspaces of all shards. Its owner releases it.
type Built struct {
	Plan   *Plan
	Shards []*keyspaces.Shard
	Found  []string // notes on what was noticed on the way
	seed   uint64
}

// Release frees the keyspaces.
func (b *Built) Release() {
	release(b.Shards)
}

// Seed returns the hash seed of the keyspaces.
func (b *Built) Seed() uint64 { return b.seed }

// Len returns the number of keys in all databases.
func (b *Built) Len() (n int64) {
	for _, ks := range b.keyspaces() {
		n += int64(ks.Len())
	}
	return n
}

// HasKeys reports whether a database, or with AllDatabases any of them, has a key with the prefix.
func (b *Built) HasKeys(db int, prefix []byte) (found bool) {
	for n, ks := range b.keyspaces() {
		if n == db || db == AllDatabases {
			ks.AscendPrefix(prefix, func(state.Entry) bool { found = true; return false })
		}
	}
	return found
}

// Rebuild emits the effects that create a key, if the key exists. An effect is valid until emit
// returns.
func (b *Built) Rebuild(db int, key []byte, emit func(effect.Effect)) {
	if ks, entry, ok := b.find(db, key); ok {
		ks.Rebuild(entry, func(e effect.Effect) {
			e.DB = uint16(db)
			emit(e)
		})
	}
}

// Digest returns the number of keys with prefix and their digest. Keys that are due at nowMS don't
// count. With nowMS = 0 all keys count.
func (b *Built) Digest(prefix []byte, nowMS int64) (keys int, sum string) {
	return digest(b.Shards, prefix, nowMS)
}

// digest returns the number of keys with prefix in all shards and databases, and their digest.
func digest(shards []*keyspaces.Shard, prefix []byte, nowMS int64) (keys int, text string) {
	var sum uint64
	for _, ks := range shards {
		n, d := ks.Digest(prefix, nowMS)
		keys += n
		sum += d
	}
	return keys, command.FormatDigest(sum)
}

// setError reports damage in a snapshot set.
type setError struct {
	id  string
	err error
}

func (e *setError) Error() string { return "snapshot set " + e.id + ": " + e.err.Error() }
func (e *setError) Unwrap() error { return e.err }

// BuildFrom opens a directory and builds a point of it. A directory in use may remove files that
// are just being read. Then BuildFrom tries again.
func BuildFrom(src Source, p Point, prefix []byte, m *Meter) (*Built, error) {
	return (&Fixed{Source: src, Point: p}).Build(context.Background(), nil, prefix, m)
}

// Libraries returns the libraries of functions.
func (b *Built) Libraries() []state.Library { return libraries(b.Shards) }

// libraries returns the libraries of functions. Only shard 0 has any.
func libraries(shards []*keyspaces.Shard) []state.Library { return shards[0].In(0).Libraries().List() }

// Build builds a point with only the keys that start with prefix. If a snapshot set turns out to be
// damaged, Build uses an earlier one and adds a note to the plan. An error that matches
// fs.ErrNotExist means that files were removed since the directory was opened.
func (h *History) Build(p Point, prefix []byte, m *Meter) (*Built, error) {
	return h.build(p, prefix, m, nil)
}

// emptyState returns the empty point.
func (h *History) emptyState() *Built { return NewBuilt(h.Seed(), h.Shards()) }

// build is Build. It calls planned, if that is not nil, with each plan before it carries the plan
// out.
func (h *History) build(p Point, prefix []byte, m *Meter, planned func(*Plan)) (*Built, error) {
	if p.kind == empty {
		return h.emptyState(), nil
	}
	return h.attempt(p, m, planned, func(pl *Plan) (*Built, error) {
		if err := h.checkMixed(pl, m); err != nil {
			return nil, err
		}
		return h.execute(pl, prefix, m)
	})
}

// attempt plans a point and calls run with the plan. If a snapshot set turns out to be damaged,
// attempt plans again without that set. It calls planned, if that is not nil, with each plan.
func (h *History) attempt(
	p Point, m *Meter, planned func(*Plan), run func(*Plan) (*Built, error),
) (*Built, error) {
	var without, notes []string
	// A set that was there when the directory was opened, and is not any more.
	var vanished error
	for {
		pl, err := h.plan(p, without, m)
		if err != nil {
			return nil, errors.Join(err, vanished)
		}
		pl.Notes = append(pl.Notes, notes...)
		if planned != nil {
			planned(pl)
		}

		b, err := run(pl)
		var bad *setError
		if !errors.As(err, &bad) {
			return b, err
		}

		if err := h.stopped(0); err != nil {
			return nil, err
		}

		// The set is damaged. Plan again without it.
		if errors.Is(bad, fs.ErrNotExist) {
			vanished = bad
		}
		without = append(without, bad.id)
		notes = append(notes, bad.Error())
	}
}

// execute builds the state that pl describes.
func (h *History) execute(pl *Plan, prefix []byte, m *Meter) (*Built, error) {
	if len(prefix) == 0 {
		return h.executeOnly(pl, nil, nil, m)
	}
	return h.executeOnly(pl, prefix, func(key []byte) bool { return bytes.HasPrefix(key, prefix) }, m)
}

// executeOnly is execute for the keys for which keep is true. All of them have the prefix. If keep
// is nil, all keys are built.
func (h *History) executeOnly(pl *Plan, prefix []byte, keep func(key []byte) bool, m *Meter) (*Built, error) {
	m.Begin("restoring", pl.Frames+pl.SetKeys)

	b := &Built{Plan: pl, Shards: make([]*keyspaces.Shard, h.Shards()), seed: h.dir.HashSeed()}
	regions, reused := make([]region, h.Shards()), make([][]reusedKey, h.Shards())
	err := h.parallel(func(i int) (err error) {
		ks := keyspaces.New(b.seed)
		if b.Shards[i] = ks; !h.touches(i) {
			return nil
		}
		ks.BeginBulk()
		f := folder{h: h, ks: ks, prefix: prefix, t: tick{m: m}}
		if keep != nil || !h.hasAllKeys() {
			f.only = func(e *effect.Effect) bool { return h.keeps(e) && (keep == nil || e.Restrict(keep)) }
		}
		defer f.t.end()

		if set := pl.base.set; set != nil {
			if err := h.foldBase(set, i, &f); err != nil {
				return err
			}
			// If few frames follow, folding them one by one is cheaper than sorting all keys at the
			// end.
			if pl.Shards[i].Frames < uint64(ks.Len())/8 {
				if err := h.endBulk(ks); err != nil {
					return err
				}
			}
		}

		// Then the frames after the base. A query skips more, but does not see where groups end.
		if pl.usual != nil {
			f.apply = func(e *effect.Effect) error {
				return h.foldCounted(ks, e, func() error { return foldReusing(ks, e, f.timeMS, &reused[i]) })
			}
		}
		if pl.mayCut || len(prefix) == 0 {
			regions[i], err = h.foldFrames(i, &pl.Shards[i], &f)
		} else {
			err = h.foldQuery(i, &pl.Shards[i], Wanted{Prefixes: [][]byte{prefix}}, &f)
		}
		if err != nil {
			return fmt.Errorf("shard %d: %w", i, err)
		}
		return h.endBulk(ks)
	})
	if err == nil {
		err = h.keepReused(b, slices.Concat(reused...), m)
	}
	if err != nil {
		b.Release()
		return nil, h.failures.explain(err)
	}

	// Report cursors that split a group.
	for i := range regions {
		if regions[i].open {
			b.Found = append(b.Found, fmt.Sprintf("shard %d: cursor %s is within a group: its first part is in, the rest is not",
				i, pl.Shards[i].To))
		}
		if splitsGroup(regions, i) {
			b.Found = append(b.Found, fmt.Sprintf("shard %d: cursor %s is behind a group over several shards that another "+
				"shard's cursor leaves out", i, pl.Shards[i].To))
		}
	}
	return b, nil
}

// folder folds effects on some keys.
type folder struct {
	ks     *keyspaces.Shard
	prefix []byte                      // of the keys to fold
	only   func(e *effect.Effect) bool // reduces an effect to some keys, and reports whether to fold it; nil: fold all
	t      tick
	h      *History
	check  func() error // is called after every checkEvery effects; may be nil
	seen   int          // effects since then

	apply  func(e *effect.Effect) error // takes the place of ks.Fold; may be nil
	timeMS int64                        // of the frame that is being folded
}

// checkEvery is the number of effects between two calls of folder.check.
const checkEvery = 1 << 14

func (f *folder) fold(e *effect.Effect) error {
	f.t.one()
	if f.seen++; f.seen == checkEvery && f.check != nil {
		f.seen = 0
		if err := f.check(); err != nil {
			return err
		}
	}
	if f.only != nil && !f.only(e) {
		return f.h.stopped(f.t.n)
	}
	if f.apply != nil {
		return f.apply(e)
	}
	return f.h.foldWithin(f.ks, e)
}

// foldSet folds the file of one shard in a set. If the set is damaged, the error is a *setError.
func (h *History) foldSet(set *snapshot.Set, shard int, f *folder) error {
	var ahead keyspaces.Lookahead
	hd, _, err := snapshot.LoadAhead(h.fs, h.shardFile(set, shard), func(e *effect.Effect, next []byte) error {
		ahead.Before(next, f.ks, e.DB)
		return f.fold(e)
	})
	if err == nil {
		err = set.Check(&hd, shard, h.dir.HashSeed())
	}
	if stopped := h.stopped(0); err != nil && stopped != nil {
		return stopped
	}
	if err != nil {
		return &setError{set.ID, err}
	}
	return nil
}

// foldFrames folds the frames of one shard in a plan. In the region that it returns, open says that
// the region ends within a group.
func (h *History) foldFrames(i int, s *ShardPlan, f *folder) (g region, err error) {
	if s.From == s.To {
		return g, nil
	}
	r, err := h.reader(i, s.From, s.To, f.prefix)
	if err != nil {
		return g, err
	}
	defer r.Close()
	var e effect.Effect
	var ahead keyspaces.Lookahead

	for {
		fr, err := r.Next()
		switch {
		case errors.Is(err, io.EOF):
			if at := r.Cursor(); at != s.To {
				return g, fmt.Errorf("%w: the log ends at %s, before %s", log.ErrCorrupt, at, s.To)
			}
			return g, nil
		case errors.Is(err, log.ErrGone): // the headers did not show this
			return g, fmt.Errorf("%w: the segment with frame %s is missing or can't be read (kevy verify says why): %w",
				ErrDamaged, r.Cursor(), err)
		case err != nil:
			return g, err
		}

		if fr.GroupFirst && fr.Txn != 0 {
			g.groups.add(fr)
		}
		g.open, f.timeMS = !fr.GroupLast, fr.TimeMS

		ahead.Before(r.Ahead(), f.ks, fr.DB)
		if fr.Single && !bytes.HasPrefix(fr.Key, f.prefix) {
			f.t.one()
			if err := h.stopped(f.t.n); err != nil {
				return g, err
			}
			continue
		}

		if err := fr.Effect(&e); err != nil {
			return g, fmt.Errorf("frame %s: %w", fr.Cursor, err)
		}
		if err := f.fold(&e); err != nil {
			return g, fmt.Errorf("frame %s: %w", fr.Cursor, err)
		}
	}
}

// Expire removes the keys, and the fields of hashes, that are due at nowMS.
func (b *Built) Expire(nowMS int64) error {
	for _, ks := range b.keyspaces() {
		if err := Expire(ks, nowMS); err != nil {
			return err
		}
	}
	return nil
}

// Expire removes the keys of a keyspace, and the fields of its hashes, that are due at nowMS.
func Expire(ks *state.Keyspace, nowMS int64) error {
	var effects []effect.Effect
	ks.DueFields(nowMS, math.MaxInt, func(key []byte, names [][]byte) {
		args := [][]byte{bytes.Clone(key)}
		for _, f := range names {
			args = append(args, bytes.Clone(f))
		}
		effects = append(effects, effect.Effect{Op: effect.HDel, Args: args})
	})
	ks.Due(nowMS, ks.Len(), func(key []byte) {
		effects = append(effects, effect.Effect{Op: effect.Del, Args: [][]byte{bytes.Clone(key)}})
	})
	for i := range effects {
		if _, err := ks.Fold(&effects[i]); err != nil {
			return err
		}
	}
	return nil
}

// overdue counts the keys, and the fields of hashes, whose deadline has passed. With keep it
// removes these deadlines.
func (b *Built) overdue(nowMS int64, keep bool) (n int, err error) {
	for _, shard := range b.Shards {
		for _, ks := range shard.All() {
			some, err := overdue(ks, nowMS, keep)
			if n += some; err != nil {
				return n, err
			}
		}
	}
	return n, nil
}

// overdue counts the keys and hash fields of ks that have expired by nowMS. With keep it removes
// their TTLs, so that they stay in the restored data.
func overdue(ks *state.Keyspace, nowMS int64, keep bool) (n int, err error) {
	var effects []effect.Effect
	ks.Due(nowMS, ks.Len(), func(key []byte) {
		effects = append(effects, effect.Effect{Op: effect.Persist, Args: [][]byte{bytes.Clone(key)}})
	})
	ks.DueFields(nowMS, math.MaxInt, func(key []byte, names [][]byte) {
		args := [][]byte{bytes.Clone(key), []byte("FIELDS"), fmt.Append(nil, len(names))}
		for _, f := range names {
			args = append(args, bytes.Clone(f))
		}
		n += len(names) - 1 // each effect counts as one more below
		effects = append(effects, effect.Effect{Op: effect.HPersist, Args: args})
	})

	n += len(effects)
	if !keep {
		return n, nil
	}
	for i := range effects {
		if _, err := ks.Fold(&effects[i]); err != nil {
			return n, err
		}
	}
	return n, nil
}
