package tracking

import (
	"slices"
	"strings"

	"github.com/google/btree"
)

// degree is the degree of the B-trees: a node has up to 2*degree-1 prefixes.
const degree = 64

// prefix is a BCAST prefix that at least one client tracks.
type prefix struct {
	name    string
	parent  *prefix   // the longest other prefix in the index that name begins with, or nil
	clients []*Client // not a map: every matching write walks them all
}

// indexed is an item of prefixIndex. It repeats the name, so that a search follows no pointer to a
// prefix and allocates none.
type indexed struct {
	name   string
	prefix *prefix
}

// prefixIndex has the prefixes of all clients. It finds those of a key with one search of a B-tree,
// because every write asks for them. Adding or removing a prefix also visits the longer prefixes
// that begin with it, to keep their parents right.
type prefixIndex struct{ tree *btree.BTreeG[indexed] }

func newPrefixIndex() prefixIndex {
	return prefixIndex{btree.NewG(degree, func(a, b indexed) bool { return a.name < b.name })}
}

// longest returns the longest prefix that key begins with, or nil. Its chain of parents has the
// key's other prefixes.
func (x prefixIndex) longest(key string) *prefix {
	// Every string that sorts between a prefix of key and key itself begins with that prefix. So
	// all prefixes of key are in the chain of the last item that is not above key.
	var p *prefix
	x.tree.DescendLessOrEqual(indexed{name: key}, func(it indexed) bool {
		p = it.prefix
		return false
	})
	for p != nil && !strings.HasPrefix(key, p.name) {
		p = p.parent
	}
	return p
}

// add records that c tracks the prefix name. REQUIRES: c does not track it yet.
func (x prefixIndex) add(name string, c *Client) {
	p := x.longest(name)
	if p == nil || p.name != name {
		p = &prefix{name: name, parent: p}
		x.reparent(name, p.parent, p)
		x.tree.ReplaceOrInsert(indexed{name, p})
	}
	p.clients = append(p.clients, c)
}

// remove undoes add. The prefix leaves the index with its last client.
func (x prefixIndex) remove(name string, c *Client) {
	p := x.longest(name)
	p.clients = slices.DeleteFunc(p.clients, func(other *Client) bool { return other == c })
	if len(p.clients) == 0 {
		x.tree.Delete(indexed{name: name})
		x.reparent(name, p, p.parent)
	}
}

// reparent moves the children of from that begin with name to the parent to.
func (x prefixIndex) reparent(name string, from, to *prefix) {
	x.tree.AscendGreaterOrEqual(indexed{name: name}, func(it indexed) bool {
		if !strings.HasPrefix(it.name, name) {
			return false
		}
		if it.prefix.parent == from {
			it.prefix.parent = to
		}
		return true
	})
}

// prefixSet has the prefixes of one client. The zero value is empty.
//
// Invariant: no two of them overlap, except with the empty prefix. BCAST without PREFIX adds that
// one unchecked, as in Redis.
type prefixSet struct{ tree *btree.BTreeG[string] }

// add adds a prefix, and reports whether it is new.
func (s *prefixSet) add(name string) bool {
	if s.tree == nil {
		s.tree = btree.NewOrderedG[string](degree)
	}
	_, had := s.tree.ReplaceOrInsert(name)
	return !had
}

func (s *prefixSet) sorted() (names []string) {
	if s.tree != nil {
		s.tree.Ascend(func(name string) bool {
			names = append(names, name)
			return true
		})
	}
	return names
}

// overlapping returns the least prefix of the set that overlaps with name.
func (s *prefixSet) overlapping(name string) (other string, found bool) {
	if s.tree == nil {
		return "", false
	}
	if s.tree.Has("") {
		return "", true
	}

	// By the invariant, only the two neighbours of name need a look.
	try := func(neighbour string) bool {
		other, found = neighbour, overlap(name, neighbour)
		return false
	}
	if s.tree.DescendLessOrEqual(name, try); !found {
		s.tree.AscendGreaterOrEqual(name, try)
	}
	return other, found
}

// firstOverlap returns the index of the first name that overlaps with another one, and the index of
// the first such other name. It returns -1 twice if no names overlap.
func firstOverlap(names []string) (first, second int) {
	order := make([]int, len(names))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return strings.Compare(names[a], names[b]) })

	// In sorted order, the names that begin with a name directly follow it. root is the name that
	// began the current run.
	first, root := len(names), -1
	for _, i := range order {
		if root >= 0 && strings.HasPrefix(names[i], names[root]) {
			first = min(first, root, i)
		} else {
			root = i
		}
	}
	for i := first + 1; i < len(names); i++ {
		if overlap(names[first], names[i]) {
			return first, i
		}
	}
	return -1, -1
}

// overlap reports whether a key can begin with both a and b.
func overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }
