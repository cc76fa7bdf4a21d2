package undo

import (
	"reflect"

	"github.com/kevydb/kevy/log/effect"
)

// planMemory is the memory for the plans of one group, which the next group uses again. An undo may
// have millions of keys, and their garbage would make the Go heap several times as large. The zero
// value is ready for use.
type planMemory struct {
	plans       slab[keyPlan]
	changes     slab[change]
	trials      slab[trial]
	traces      slab[trace]
	verdicts    slab[verdict]
	differences slab[difference]
	progress    slab[progress]
	taken       slab[takenChange]
	effects     slab[effect.Effect]
	args        slab[[]byte]
	bytes       slab[byte]

	folding [][]byte // the arguments of the effect that a trial folds
}

// reset takes back all memory. REQUIRES: no plan is in use.
func (m *planMemory) reset() {
	for _, s := range []interface{ reset() }{
		&m.plans, &m.changes, &m.trials, &m.traces, &m.verdicts, &m.differences, &m.progress, &m.taken,
		&m.effects, &m.args, &m.bytes,
	} {
		s.reset()
	}
}

// slab hands out the values of one array, and allocates further ones when the array is used up. A
// nil slab always allocates.
type slab[T any] struct {
	array        []T
	used, wanted int // since the last reset: the values taken from the array, and those taken in all
}

// slabBytes is the largest size of a slab's array.
const slabBytes = 256 << 10

// take returns n zero values. They are valid until the next reset.
func (s *slab[T]) take(n int) []T {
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

// one returns a zero value.
func (s *slab[T]) one() *T { return &s.take(1)[0] }

// room returns an empty slice with the capacity n.
func (s *slab[T]) room(n int) []T { return s.take(n)[:0] }

// clone returns a copy of some values.
func (s *slab[T]) clone(values []T) []T { return append(s.room(len(values)), values...) }

// reset takes back all values. If the array was too short, a longer one takes its place.
func (s *slab[T]) reset() {
	most := slabBytes / int(reflect.TypeFor[T]().Size())
	if len(s.array) < min(s.wanted, most) {
		s.array = make([]T, min(2*s.wanted, most))
	} else {
		clear(s.array[:s.used])
	}
	s.used, s.wanted = 0, 0
}
