package history

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/snapshot"
	"github.com/kevydb/kevy/state"
)

// Wanted says where a build finds its keys, so that it can skip the rest.
type Wanted struct {
	Prefixes [][]byte // each key has one of them; none begins with another one
	// If Keys is not empty, it has all the keys, and DBs their databases.
	Keys [][]byte
	DBs  []int
}

// BuildShard builds one shard as it was at a cursor. only reduces an effect to the wanted keys,
// and reports whether to fold it. progress is called now and then with the number of effects since
// the last call. The caller releases the result.
//
// REQUIRES: h is live, or a result of Within.
func (h *History) BuildShard(
	shard int, at log.Cursor, wanted Wanted, only func(*effect.Effect) bool, progress func(effects int64),
) (*keyspaces.Shard, error) {
	return h.fromBase(shard, at, func(b *base, s *ShardPlan, ks *keyspaces.Shard) (err error) {
		f := folder{h: h, ks: ks, only: only}
		f.check = func() error {
			progress(checkEvery)
			return context.Cause(h.ctx)
		}

		ks.BeginBulk()
		if b.set != nil && len(wanted.Keys) > 0 {
			err = h.foldKeys(b.set, shard, wanted.DBs, wanted.Keys, &f)
		} else if b.set != nil {
			err = h.foldPrefixes(b.set, shard, wanted.Prefixes, &f)
		}
		if err == nil {
			err = h.foldQuery(shard, s, wanted, &f)
		}
		if err != nil {
			return cmp.Or(context.Cause(h.ctx), err)
		}
		return cmp.Or(h.endBulk(ks), f.check())
	})
}

// foldPrefixes is foldSet for the keys with some prefixes. It uses the set's index if there is one.
func (h *History) foldPrefixes(set *snapshot.Set, shard int, prefixes [][]byte, f *folder) error {
	if allKeys(prefixes) {
		return h.foldSet(set, shard, f)
	}
	for i, prefix := range prefixes {
		within := func(key []byte) bool { return bytes.HasPrefix(key, prefix) }
		err := snapshot.LoadRange(h.fs, h.shardFile(set, shard), prefix, within, f.fold)
		if i == 0 && errors.Is(err, snapshot.ErrNoIndex) {
			return h.foldSet(set, shard, f)
		}
		if err != nil {
			return cmp.Or(h.stopped(0), error(&setError{set.ID, err}))
		}
	}
	return nil
}

// foldKeys is foldSet for some keys in some databases. It reads only their blocks, unless the set
// lacks its index: older versions write none, and a copy of the set may leave it out.
func (h *History) foldKeys(set *snapshot.Set, shard int, dbs []int, keys [][]byte, f *folder) error {
	fold := func(e *effect.Effect) error { return cmp.Or(h.stopped(0), f.fold(e)) }
	for i, db := range dbs {
		header, err := snapshot.FindAll(h.fs, h.shardFile(set, shard), uint16(db), keys, fold)
		if i == 0 && errors.Is(err, snapshot.ErrNoIndex) {
			return h.foldSet(set, shard, f)
		}
		if err == nil {
			err = set.Check(&header, shard, h.Seed())
		}
		if err != nil {
			return cmp.Or(h.stopped(0), error(&setError{set.ID, err}))
		}
	}
	return nil
}

// foldQuery is foldFrames for the wanted keys.
func (h *History) foldQuery(shard int, s *ShardPlan, wanted Wanted, f *folder) error {
	if allKeys(wanted.Prefixes) && len(wanted.Keys) == 0 {
		_, err := h.foldFrames(shard, s, f)
		return err
	}
	q, named := &Query{Prefixes: wanted.Prefixes}, make(map[string]bool, len(wanted.Keys))
	if len(wanted.Keys) <= IndexedKeys {
		q.Keys = wanted.Keys
	}
	for _, key := range wanted.Keys {
		named[string(key)] = true
	}

	var e effect.Effect
	_, err := h.Scan(shard, s.From, s.To, q, func(fr *log.Frame, _ uint64) error {
		if !fr.Wanted(q.Prefixes) || (fr.Single && len(named) > 0 && !named[string(fr.Key)]) {
			return nil
		}
		if err := fr.Effect(&e); err != nil {
			return fmt.Errorf("frame %s: %w", fr.Cursor, err)
		}
		f.timeMS = fr.TimeMS
		return f.fold(&e)
	})
	return err
}

func allKeys(prefixes [][]byte) bool { return len(prefixes) == 0 || len(prefixes[0]) == 0 }

// BuildShardKeys builds a few keys of a shard as they were at a cursor, in each of the databases.
// It works as BuildKeys does. If too many SWAPDBs have moved a key, the error is ErrSwapped. The
// caller releases the result.
func (h *History) BuildShardKeys(shard int, at log.Cursor, dbs []int, keys [][]byte) (*keyspaces.Shard, error) {
	return h.fromBase(shard, at, func(b *base, s *ShardPlan, ks *keyspaces.Shard) error {
		for _, db := range dbs {
			of := keysOf{h: h, shard: shard, db: uint16(db), from: s.From, to: s.To, begins: h.keysIn(shard, keys)}
			one := keyspaces.New(h.Seed()) // a FLUSHALL on the way must not empty the others
			err := of.build(b, one)
			one.In(db).AscendFrom(nil, func(entry state.Entry) bool {
				one.In(db).Rebuild(entry, func(e effect.Effect) {
					if e.DB = uint16(db); err == nil {
						err = h.foldWithin(ks, &e)
					}
				})
				return err == nil
			})
			if one.Release(); err != nil {
				return err
			}
		}
		return nil
	})
}

// fromBase calls build with the newest base that leads to a cursor of a shard, and with empty
// keyspaces. If the base is a damaged snapshot set, it tries an older one. No key survives a
// FLUSHALL, so build gets only what follows the last one, and may miss libraries of functions.
func (h *History) fromBase(
	shard int, at log.Cursor, build func(*base, *ShardPlan, *keyspaces.Shard) error,
) (*keyspaces.Shard, error) {
	end, err := h.chains[shard].pos(at)
	if err != nil {
		return nil, err
	}
	var why []error
	for _, b := range slices.Backward(h.bases) {
		s, err := h.planShard(shard, b.cursors[shard], at, end)
		if err == nil {
			if flush := h.chains[shard].lastFlush(at); flush.Generation > s.From.Generation {
				b.set, s.From = nil, flush
			}
			ks := keyspaces.New(h.Seed())
			if err = build(&b, &s, ks); err == nil {
				return ks, nil
			}
			ks.Release()
			if _, damaged := errors.AsType[*setError](err); !damaged {
				return nil, err
			}
		}
		why = append(why, fmt.Errorf("from %s: %w", b.name(), err))
	}
	windows, _ := h.timeWindows()
	return nil, noPointf("the state before that change is no longer kept; restorable are %s: %v",
		DescribeWindows(windows), errors.Join(why...))
}
