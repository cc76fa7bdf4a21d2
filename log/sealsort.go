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
	bins   []uint16 // of the frames that sortFrom distributes
}

// fewKeys is the number of keys up to which comparing them is quicker.
const fewKeys = 16

// sort returns the indexes of the frames in the order of their keys. Frames without a single key
// come first, and frames with the same key stay in their order. The result is valid until the next
// call.
func (s *keySorter) sort(frames []sealFrame) []int32 {
	s.frames, s.order, s.spare = frames, slices.Grow(s.order[:0], len(frames)), slices.Grow(s.spare[:0], len(frames))
	s.bins = slices.Grow(s.bins[:0], len(frames))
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
	var next [1 + 256]int32 // of each bin: first its size, then where its next frame goes
	bins := s.bins[:len(order)]
	for n, i := range order {
		bins[n] = 0
		if key := s.frames[i].key; depth < len(key) {
			bins[n] = 1 + uint16(key[depth])
		}
		next[bins[n]]++
	}

	// Ids have few of the 256 bytes, so the loops leave out the bins after the last one in use.
	used := 0
	for at := int32(0); int(at) < len(order); used++ {
		next[used], at = at, at+next[used]
	}
	s.spare = append(s.spare[:0], order...)
	for n, bin := range bins {
		order[next[bin]] = s.spare[n]
		next[bin]++
	}

	// Now next has the end of each bin. The keys in bin 0 are equal.
	for bin := 1; bin < used; bin++ {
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
