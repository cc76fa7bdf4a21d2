package log

import (
	"bytes"
	"slices"
)

// keySorter sorts the frames of a chunk by key. It is a radix sort, because comparing the keys of
// small frames takes longer than compressing them.
type keySorter struct {
	frames []sealFrame
	order  []int32 // indexes of frames
	spare  []int32
}

// fewKeys is the number of keys up to which comparing them is quicker.
const fewKeys = 16

// sort returns the indexes of the frames in the order of their keys. Frames without a single key
// come first, and frames with the same key stay in their order. The result is valid until the next
// call.
func (s *keySorter) sort(frames []sealFrame) []int32 {
	s.frames, s.order, s.spare = frames, slices.Grow(s.order[:0], len(frames)), slices.Grow(s.spare[:0], len(frames))
	for i := range frames {
		if frames[i].single {
			s.spare = append(s.spare, int32(i))
		} else {
			s.order = append(s.order, int32(i))
		}
	}
	keyless := len(s.order)
	s.order = append(s.order, s.spare...)
	s.sortFrom(0, s.order[keyless:])
	return s.order
}

// sortFrom sorts frames whose keys begin with the same depth bytes.
func (s *keySorter) sortFrom(depth int, order []int32) {
	if len(order) <= fewKeys {
		slices.SortStableFunc(order, func(a, b int32) int { return bytes.Compare(s.frames[a].key, s.frames[b].key) })
		return
	}

	// Each frame goes to a bin by the first byte in which the keys differ. Bin 0 has the keys that end
	// before that byte.
	depth = s.sharedBytes(depth, order)
	binOf := func(i int32) int {
		if key := s.frames[i].key; depth < len(key) {
			return 1 + int(key[depth])
		}
		return 0
	}
	var next [1 + 256]int32 // of each bin: first its size, then where its next frame goes
	for _, i := range order {
		next[binOf(i)]++
	}
	at := int32(0)
	for bin, size := range next {
		next[bin], at = at, at+size
	}
	s.spare = append(s.spare[:0], order...)
	for _, i := range s.spare {
		bin := binOf(i)
		order[next[bin]] = i
		next[bin]++
	}

	// Now next has the end of each bin. The keys in bin 0 are equal.
	for bin := 1; bin < len(next); bin++ {
		if next[bin]-next[bin-1] > 1 {
			s.sortFrom(depth+1, order[next[bin-1]:next[bin]])
		}
	}
}

// sharedBytes returns the length of the prefix that all keys share. It is at least depth.
func (s *keySorter) sharedBytes(depth int, order []int32) int {
	shared := s.frames[order[0]].key
	for _, i := range order {
		key, n := s.frames[i].key, depth
		for n < min(len(shared), len(key)) && key[n] == shared[n] {
			n++
		}
		if shared = shared[:n]; n == depth {
			break
		}
	}
	return len(shared)
}
