package history

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// tally sums up the results of a comparison over shards and ranges. Its size does not depend on the
// number of differences, and its examples don't depend on the ranges.
type tally struct {
	kinds   map[string]kindTally
	misfits int
}

// kindTally counts one kind of difference. The example is the first by shard, database and key.
type kindTally struct {
	count     int
	shard, db int
	key       []byte
}

// add adds the result for some keys of a shard.
func (t *tally) add(shard int, r *Compared) {
	if t.kinds == nil {
		t.kinds = map[string]kindTally{}
	}
	t.misfits += r.Misfits
	for _, c := range r.Changes {
		kind := "keys with another value or TTL"
		switch {
		case c.Library():
			kind = "other libraries of functions"
		case c.Old == nil:
			kind = "missing keys"
		case c.New == nil:
			kind = "keys that the log does not have"
		}
		k := t.kinds[kind]
		if k.count++; k.count == 1 || cmp.Or(shard-k.shard, c.DB-k.db, bytes.Compare(c.Key, k.key)) < 0 {
			k = kindTally{k.count, shard, c.DB, c.Key}
		}
		t.kinds[kind] = k
	}
}

// Differs reports whether the set and the log disagree.
func (t *tally) Differs() bool { return len(t.kinds) > 0 || t.misfits > 0 }

// describe says for people how a set differs from the log.
func (t *tally) describe() string {
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(t.kinds)) {
		parts = append(parts, fmt.Sprintf("%s: %d, such as %.100q", kind, t.kinds[kind].count, t.kinds[kind].key))
	}
	if t.misfits > 0 {
		parts = append(parts, fmt.Sprintf("changes that don't fit their keys: %d", t.misfits))
	}
	return strings.Join(parts, "; ")
}
