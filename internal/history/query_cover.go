package history

import (
	"bytes"
	"maps"
	"slices"

	"github.com/kevydb/kevy/internal/base/keyshape"
)

// Cover finds a few long prefixes that cover many keys. The zero value covers no key.
type Cover struct {
	// common has the longest common beginning of the keys, by their shape.
	common map[string][]byte
	all    []byte // the same for all keys
	shape  []byte // memory for Add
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
	c.shape = keyshape.Append(c.shape[:0], key)
	if known, ok := c.common[string(c.shape)]; !ok {
		c.common[string(c.shape)] = bytes.Clone(key)
	} else if !bytes.HasPrefix(key, known) {
		c.common[string(c.shape)] = CommonPrefix(known, key)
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
func CommonPrefix(a, b []byte) []byte { return keyshape.Common(a, b) }
