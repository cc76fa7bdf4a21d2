// Package prefixset tests a key against any number of prefixes with one binary search.
package prefixset

import (
	"bytes"
	"slices"
)

// Set has prefixes in key order, none of which begins with another one. So only the last prefix
// that sorts before a key can match it.
type Set [][]byte

// Of returns the set that matches the same keys as the prefixes. It reuses the slice.
func Of(prefixes [][]byte) Set {
	slices.SortFunc(prefixes, bytes.Compare)
	set := prefixes[:0]
	for _, p := range prefixes {
		if len(set) == 0 || !bytes.HasPrefix(p, set[len(set)-1]) {
			set = append(set, p)
		}
	}
	return set
}

// Has reports whether a key begins with one of the prefixes.
func (s Set) Has(key []byte) bool {
	for len(s) > 1 {
		if middle := len(s) / 2; bytes.Compare(s[middle], key) <= 0 {
			s = s[middle:]
		} else {
			s = s[:middle]
		}
	}
	return len(s) == 1 && bytes.HasPrefix(key, s[0])
}
