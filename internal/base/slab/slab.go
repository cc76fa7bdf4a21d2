// Package slab hands out short-lived values from one array, and takes them all back at once. A loop
// over millions of items then makes almost no garbage.
package slab

import "reflect"

// Of is a slab. It allocates further values when its array is used up. The zero value is ready for
// use, and a nil slab always allocates.
type Of[T any] struct {
	array        []T
	used, wanted int // since the last Reset: the values taken from the array, and those taken in all
}

// slabBytes is the largest size of a slab's array.
const slabBytes = 256 << 10

// Take returns n zero values. They are valid until the next Reset.
func (s *Of[T]) Take(n int) []T {
	if s == nil {
		return make([]T, n)
	}
	s.wanted += n
	if n > len(s.array)-s.used {
		return make([]T, n)
	}
	s.used += n
	return s.array[s.used-n : s.used : s.used]
}

// One returns a zero value.
func (s *Of[T]) One() *T { return &s.Take(1)[0] }

// Room returns an empty slice with the capacity n.
func (s *Of[T]) Room(n int) []T { return s.Take(n)[:0] }

// Clone returns a copy of some values.
func (s *Of[T]) Clone(values []T) []T { return append(s.Room(len(values)), values...) }

// Reset takes back all values. If the array was too short, a longer One takes its place.
func (s *Of[T]) Reset() {
	most := slabBytes / int(reflect.TypeFor[T]().Size())
	if len(s.array) < min(s.wanted, most) {
		s.array = make([]T, min(2*s.wanted, most))
	} else {
		clear(s.array[:s.used])
	}
	s.used, s.wanted = 0, 0
}
