package history

import (
	"bytes"
	"maps"
	"slices"

	"github.com/kevydb/kevy/internal/engine/summary"
)

// Cover finds a few long prefixes that cover many keys. The zero value covers no key.
type Cover struct {
	// common has the longest common beginning of the keys, by their prefix in a summary.
	common map[string][]byte
	all    []byte // the same for all keys
}

// Add adds a key.
func (c *Cover) Add(key []byte) {
	if c.common == nil {
		c.common, c.all = map[string][]byte{}, bytes.Clone(key)
	}
	c.all = CommonPrefix(c.all, key)
	if len(c.common) > mostPrefixes {
		return
	}
	class := summary.PrefixOf(key)
	if known, ok := c.common[string(class)]; !ok {
		c.common[string(class)] = bytes.Clone(key)
	} else if !bytes.HasPrefix(key, known) {
		c.common[string(class)] = CommonPrefix(known, key)
	}
}

// Prefixes returns prefixes of which each key has one.
func (c *Cover) Prefixes() [][]byte {
	if len(c.common) > mostPrefixes {
		return [][]byte{c.all}
	}
	return slices.Collect(maps.Values(c.common))
}

// CommonPrefix returns the longest beginning of a that b has too.
func CommonPrefix(a, b []byte) []byte {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n]
}
