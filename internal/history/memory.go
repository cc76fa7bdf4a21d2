package history

import (
	"github.com/kevydb/kevy/internal/base/trait"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/history/pass"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// OnlyRange returns the history of the keys in a range, for one pass of a job. Its states have no
// other keys. Do not close it.
func (h *History) OnlyRange(keys *pass.Range) *History {
	some := *h
	some.keys = keys
	return &some
}

// touches reports whether a shard may have keys of the history's range.
func (h *History) touches(shard int) bool { return h.keys.Touches(shard, h.Shards(), h.Seed()) }

// foldWithin folds an effect into a shard that a job builds, within the job's claim to memory.
func (h *History) foldWithin(ks *keyspaces.Shard, e *effect.Effect) error {
	claim := spare.Of(h.ctx)
	if claim == nil {
		return ks.Fold(e)
	}
	key, _ := e.SingleKey()
	if err := claim.Expect(key, FoldBytes(ks.In(int(e.DB)), e)); err != nil {
		return err
	}

	// A flush frees memory that the claim goes on counting, which only makes it measure sooner.
	before := ks.In(int(e.DB)).UsedBytes()
	if err := ks.Fold(e); err != nil || e.Op.Keys() == effect.NoKeys {
		return err
	}
	return claim.Take(key, ks.In(int(e.DB)).UsedBytes()-before)
}

// FoldBytes returns about the memory that folding an effect into a keyspace may take.
func FoldBytes(ks *state.Keyspace, e *effect.Effect) int64 {
	var need state.Need
	for _, arg := range e.Args {
		need.Bytes += len(arg)
	}

	// The few bytes of "SETBIT k 1600000000 1" make a value of 200 MB.
	if is := e.Op.Traits(); is.Type == trait.String && !is.WholeKey() && e.Validate() == nil {
		need.Add(ks, e)
	}
	return int64(need.Bytes)
}

// sortBytes is about the memory that sorting takes for each key.
const sortBytes = 48

// endBulk ends the bulk load of a shard that a job builds, within the job's claim to memory.
func (h *History) endBulk(ks *keyspaces.Shard) error {
	var keys int64
	for _, one := range ks.All() {
		keys += int64(one.Len())
	}
	if err := spare.Of(h.ctx).Expect(nil, keys*sortBytes); err != nil {
		return err
	}
	ks.EndBulk()
	return nil
}
