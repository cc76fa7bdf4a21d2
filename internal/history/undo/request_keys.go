package undo

import (
	"bytes"
	"slices"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
)

// sortKeys prepares the request's lists of keys and prefixes for binary searches.
func (q *Request) sortKeys() {
	q.Keys = slices.SortedFunc(slices.Values(q.Keys), bytes.Compare)
	q.Prefixes, q.Except = shortestPrefixes(q.Prefixes), shortestPrefixes(q.Except)
}

// shortestPrefixes sorts prefixes, and drops those that another one covers.
func shortestPrefixes(prefixes [][]byte) (sorted [][]byte) {
	for _, p := range slices.SortedFunc(slices.Values(prefixes), bytes.Compare) {
		if !hasPrefixIn(sorted, p) {
			sorted = append(sorted, p)
		}
	}
	return sorted
}

// hasPrefixIn reports whether a key has one of the results of shortestPrefixes.
func hasPrefixIn(sorted [][]byte, key []byte) bool {
	i, found := slices.BinarySearchFunc(sorted, key, bytes.Compare)
	return found || (i > 0 && bytes.HasPrefix(key, sorted[i-1]))
}

// hasKey reports whether a key is among those that the request covers.
func (q *Request) hasKey(key []byte) bool {
	switch {
	case len(q.Except) > 0 && hasPrefixIn(q.Except, key), q.slots != nil && !q.slots.HasKey(key):
		return false
	case len(q.Keys) > 0:
		_, found := slices.BinarySearchFunc(q.Keys, key, bytes.Compare)
		return found
	}
	return len(q.Prefixes) == 0 || hasPrefixIn(q.Prefixes, key)
}

// commonPrefix returns a prefix that all covered keys have.
func (q *Request) commonPrefix() []byte {
	sorted := slices.Concat(q.Keys, q.Prefixes) // one of them is empty
	if len(sorted) == 0 {
		return nil
	}
	return history.CommonPrefix(sorted[0], sorted[len(sorted)-1])
}

// keySlots returns the slots that the covered keys can have. A prefix with a hash tag has only one.
func (q *Request) keySlots() (slots slot.Set) {
	for _, key := range q.Keys {
		slots.Add(slot.Of(key))
	}
	for _, prefix := range q.Prefixes {
		if _, rest, _ := bytes.Cut(prefix, []byte("{")); bytes.IndexByte(rest, '}') <= 0 {
			return slot.All()
		}
		slots.Add(slot.Of(prefix))
	}
	if slots.Empty() {
		return slot.All()
	}
	return slots
}
