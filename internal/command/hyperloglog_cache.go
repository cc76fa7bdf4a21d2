package command

import (
	"github.com/zeebo/xxh3"

	"github.com/kevydb/kevy/state"
)

// countCache has the newest results of PFCOUNT. Redis keeps a count in the key's value, but in kevy
// a read must not write. A count is found by a hash of the counted bytes, which takes a small part
// of the time of counting. So no change of a key needs to tell the cache, and a count is as valid
// for an old state as for the present one.
type countCache [1024]cachedCount

type cachedCount struct {
	content xxh3.Uint128
	count   uint64
}

// cachedCount returns the place in the cache for the union of keys, and the hash of their content.
// The place has the union's count if its hash is the same. The place is nil if a key is not a
// HyperLogLog.
func (c *Ctx) cachedCount(keys [][]byte) (place *cachedCount, content xxh3.Uint128) {
	content.Hi = 1 // an unused place must not match
	for _, key := range keys {
		e, exists := c.Peek(key)
		if !exists {
			continue
		}
		if e.Type() != state.TypeString {
			return nil, content
		}
		if _, ok := state.ParseHLL(e.Value()); !ok {
			return nil, content
		}
		h := xxh3.Hash128Seed(e.Value(), c.Seed)
		content.Hi, content.Lo = content.Hi+h.Hi, content.Lo+h.Lo
	}

	if c.counts == nil {
		c.counts = new(countCache)
	}
	return &c.counts[content.Lo%uint64(len(c.counts))], content
}
