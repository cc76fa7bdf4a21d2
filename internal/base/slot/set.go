package slot

import (
	"fmt"
	"iter"
	"math/bits"
	"strconv"
	"strings"
)

// Set is a set of slots. The zero value is empty, and sets can be compared with ==. As text a set
// is a list of ranges, such as "0-99,200".
type Set struct{ words [Count / 64]uint64 }

// Range is the slots from First to Last, including both.
type Range struct{ First, Last int }

// String returns "first-last", or the number of a single slot.
func (r Range) String() string {
	if r.First == r.Last {
		return strconv.Itoa(r.First)
	}
	return strconv.Itoa(r.First) + "-" + strconv.Itoa(r.Last)
}

// All returns the set of all slots.
func All() Set { return SetOf(Range{0, Count - 1}) }

// SetOf returns the set of the slots in the given ranges. REQUIRES: the slots are below Count.
func SetOf(ranges ...Range) (s Set) {
	for _, r := range ranges {
		s.AddRange(r)
	}
	return s
}

// ParseSet parses the text of a set. Spaces around a number are ignored. The error names the part
// that is not a slot or a range.
func ParseSet(text string) (s Set, err error) {
	if strings.TrimSpace(text) == "" {
		return s, nil
	}
	for part := range strings.SplitSeq(text, ",") {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		first, badFirst := strconv.ParseUint(strings.TrimSpace(from), 10, 16)
		last, badLast := strconv.ParseUint(strings.TrimSpace(to), 10, 16)
		if badFirst != nil || badLast != nil || first > last || last >= Count {
			return Set{}, fmt.Errorf("%.40q is not a slot or a range of slots from 0 to %d", part, Count-1)
		}
		s.AddRange(Range{int(first), int(last)})
	}
	return s, nil
}

// Has reports whether a slot is in s.
func (s *Set) Has(slot int) bool { return s.words[uint(slot)%Count/64]&(1<<(uint(slot)%64)) != 0 }

// HasKey reports whether the slot of a key is in s.
func (s *Set) HasKey(key []byte) bool { return s.Has(Of(key)) }

// Add adds a slot to s.
func (s *Set) Add(slot int) { s.words[slot/64] |= 1 << (slot % 64) }

// AddRange adds the slots of a range to s.
func (s *Set) AddRange(r Range) {
	for at := r.First; at <= r.Last; at = (at | 63) + 1 {
		n := min(r.Last, at|63) - at + 1
		s.words[at/64] |= ^uint64(0) >> (64 - n) << (at % 64)
	}
}

// Len returns the number of slots in s.
func (s Set) Len() (n int) {
	for _, w := range s.words {
		n += bits.OnesCount64(w)
	}
	return n
}

// Empty reports whether s has no slots.
func (s Set) Empty() bool { return s == Set{} }

// Union returns the slots that are in s or in other.
func (s Set) Union(other Set) Set {
	for i := range s.words {
		s.words[i] |= other.words[i]
	}
	return s
}

// Without returns the slots of s that are not in other.
func (s Set) Without(other Set) Set {
	for i := range s.words {
		s.words[i] &^= other.words[i]
	}
	return s
}

// Intersect returns the slots that are in s and in other.
func (s Set) Intersect(other Set) Set {
	for i := range s.words {
		s.words[i] &= other.words[i]
	}
	return s
}

// Overlaps reports whether a slot is in both sets. It copies neither of them.
func (s *Set) Overlaps(other *Set) bool {
	for i := range s.words {
		if s.words[i]&other.words[i] != 0 {
			return true
		}
	}
	return false
}

// Slots returns the slots of s in ascending order.
func (s Set) Slots() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i, w := range s.words {
			for ; w != 0; w &= w - 1 {
				if !yield(i*64 + bits.TrailingZeros64(w)) {
					return
				}
			}
		}
	}
}

// Ranges returns s as the fewest ranges, in ascending order.
func (s Set) Ranges() (ranges []Range) {
	for slot := range s.Slots() {
		if n := len(ranges); n > 0 && ranges[n-1].Last == slot-1 {
			ranges[n-1].Last = slot
		} else {
			ranges = append(ranges, Range{slot, slot})
		}
	}
	return ranges
}

// String returns the text of s, which is empty for an empty set.
func (s Set) String() string {
	var parts []string
	for _, r := range s.Ranges() {
		parts = append(parts, r.String())
	}
	return strings.Join(parts, ",")
}

// MarshalText implements encoding.TextMarshaler.
func (s Set) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Set) UnmarshalText(text []byte) (err error) {
	*s, err = ParseSet(string(text))
	return err
}
