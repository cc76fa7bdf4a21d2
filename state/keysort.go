package state

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/kevydb/kevy/internal/arena"
)

// sortItem is a record to be sorted. win is its window: eight bytes of the key.
type sortItem struct {
	win uint64
	ref arena.Ref
}

const windowBytes = 8

// keyWindow returns eight bytes of key from position at on, padded with zeros.
func keyWindow(key []byte, at int) uint64 { return stringWindow(arena.String(key), at) }

// common returns the length of the longest common prefix of a and b.
func common[A, B []byte | string](a A, b B) int {
	n := min(len(a), len(b))
	if string(a[:n]) == string(b[:n]) {
		return n
	}
	i := 0
	for a[i] == b[i] {
		i++
	}
	return i
}

// sortKeys sorts records by key. REQUIRES: the keys share their first prefix bytes.
func sortKeys(a *arena.Arena, items []sortItem, prefix int) {
	if len(items) < 2 {
		return
	}
	shared := keyOf(a, items[0].ref)[prefix:]
	for _, it := range items[1:] {
		shared = shared[:common(shared, keyOf(a, it.ref)[prefix:])]
	}
	lcp := prefix + len(shared)
	for i := range items {
		items[i].win = keyWindow(keyOf(a, items[i].ref), lcp)
	}
	sortWindows(a, items, lcp)
}

// sortWindows sorts records by key. It sorts by window first, then sorts each run of equal windows.
// REQUIRES: the keys share their first lcp bytes, and the windows have the bytes after them.
func sortWindows(a *arena.Arena, items []sortItem, lcp int) {
	radixSort(items)
	for i := 0; i < len(items); {
		j := i + 1
		for j < len(items) && items[j].win == items[i].win {
			j++
		}
		if j > i+1 {
			sortTies(a, items[i:j], lcp)
		}
		i = j
	}
}

// radixSort sorts items by window, in place. It sorts by the highest eight bits in which the
// windows differ, then sorts each group in the same way.
func radixSort(items []sortItem) {
	const few = 24
	if len(items) <= few {
		insertionSort(items)
		return
	}
	var differ uint64
	sorted := true
	for i, it := range items[1:] {
		differ |= it.win ^ items[i].win
		sorted = sorted && items[i].win <= it.win
	}
	if sorted {
		return
	}
	shift := max(bits.Len64(differ)-8, 0) & 63

	// Find the range of places that each value of these bits gets.
	var at, end [256]int
	for _, it := range items {
		end[byte(it.win>>shift)]++
	}
	sum := 0
	for b := range end {
		at[b] = sum
		sum += end[b]
		end[b] = sum
	}

	// Move each item into its range, and continue with the item that was there.
	from := 0
	for b := range at {
		for at[b] < end[b] {
			it := items[at[b]]
			for t := byte(it.win >> shift); int(t) != b; t = byte(it.win >> shift) {
				it, items[at[t]] = items[at[t]], it
				at[t]++
			}
			items[at[b]] = it
			at[b]++
		}
		if end[b]-from > 1 {
			radixSort(items[from:end[b]])
		}
		from = end[b]
	}
}

func insertionSort(items []sortItem) {
	for i, it := range items {
		for ; i > 0 && items[i-1].win > it.win; i-- {
			items[i] = items[i-1]
		}
		items[i] = it
	}
}

// sortTies sorts records whose windows after lcp bytes are equal. A window pads with zeros, so keys
// that end within the window differ only in their length, and the shorter is less.
func sortTies(a *arena.Arena, items []sortItem, lcp int) {
	end := lcp + windowBytes
	length := func(it sortItem) int { return min(len(keyOf(a, it.ref)), end) }
	slices.SortFunc(items, func(x, y sortItem) int { return cmp.Compare(length(x), length(y)) })
	for i, it := range items {
		if length(it) == end { // each key before this one has a length of its own
			sortKeys(a, items[i:], end)
			return
		}
	}
}
