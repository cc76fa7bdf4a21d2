package stats

import (
	"cmp"
	"container/heap"
	"slices"
)

// hotCounters is how many keys heavyKeys counts at a time.
const hotCounters = 4096

// heavyKeys finds the keys with the largest sums in bounded memory. When it has hotCounters keys, a
// new key takes the place and the sum of the smallest one (the algorithm Space-Saving). So a sum is
// too large by at most that of all keys divided by hotCounters.
type heavyKeys struct {
	byName map[string]*heavyKey
	order  heavyOrder
}

type heavyKey struct {
	name string
	sum  int64
	at   int // index in the order
}

// add adds n to the sum of a key.
func (k *heavyKeys) add(name []byte, n int64) {
	x := k.byName[string(name)]
	switch {
	case x != nil:
		x.sum += n
		heap.Fix(&k.order, x.at)
		return
	case len(k.order) < hotCounters:
		if k.byName == nil {
			k.byName = make(map[string]*heavyKey)
		}
		x = &heavyKey{name: string(name), sum: n}
		heap.Push(&k.order, x)
	default: // the root of the heap has the smallest sum
		x = k.order[0]
		delete(k.byName, x.name)
		x.name = string(name)
		x.sum += n
		heap.Fix(&k.order, 0)
	}
	k.byName[x.name] = x
}

// KeySum is a key with the time or the bytes that were counted for it.
type KeySum struct {
	Key string
	Sum int64
}

// top returns the n keys with the largest sums, the largest first. Their sums are divided by unit,
// and keys with less than one unit are left out.
func (k *heavyKeys) top(n int, unit int64) []KeySum {
	var all []KeySum
	for _, x := range k.order {
		if x.sum >= unit {
			all = append(all, KeySum{x.name, x.sum})
		}
	}
	slices.SortFunc(all, func(a, b KeySum) int { return cmp.Or(cmp.Compare(b.Sum, a.Sum), cmp.Compare(a.Key, b.Key)) })
	all = all[:min(n, len(all))]
	for i := range all {
		all[i].Sum /= unit
	}
	return all
}

// heavyOrder is a heap of keys, the smallest sum first.
type heavyOrder []*heavyKey

func (o heavyOrder) Len() int           { return len(o) }
func (o heavyOrder) Less(i, j int) bool { return o[i].sum < o[j].sum }
func (o heavyOrder) Swap(i, j int) {
	o[i], o[j] = o[j], o[i]
	o[i].at, o[j].at = i, j
}

// Push implements heap.Interface.
func (o *heavyOrder) Push(x any) {
	k := x.(*heavyKey)
	k.at = len(*o)
	*o = append(*o, k)
}

// Pop implements heap.Interface. Keys are replaced and never removed.
func (o *heavyOrder) Pop() any {
	last := (*o)[len(*o)-1]
	*o = (*o)[:len(*o)-1]
	return last
}
