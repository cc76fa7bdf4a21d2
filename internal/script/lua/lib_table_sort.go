package lua

// table.sort is not stable, and a script's comparator sees each step. So the steps are those of
// Lua, which uses Hoare's quicksort with Sedgewick's refinements:
//
//  1. Order the two ends of a range. Then order its middle with the first element or, if these
//     were in order, with the last. That finishes ranges of up to three.
//  2. The middle is the pivot. Exchange it with the element before the last.
//  3. Scan inwards from the left and then from the right, each time up to an element that is not
//     strictly on its side of the pivot. Exchange the two, and repeat until the scans have crossed.
//  4. Exchange the pivot with the element at which the left scan stopped.
//  5. Sort the shorter side first, and the right one of two that are equally long.
func tableSort(c *Call) int {
	s := sorting{call: c, table: c.Table(1)}
	if !c.Arg(2).IsNil() {
		s.comparator = c.Function(2)
	}
	todo := append(make([]indexRange, 0, 32), indexRange{1, s.table.Len()})
	for len(todo) > 0 {
		r := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		s.orderSamples(r)
		if r.size() <= 3 {
			continue
		}
		if left, right := s.split(r); left.size() < right.size() {
			todo = append(todo, right, left)
		} else {
			todo = append(todo, left, right)
		}
	}
	return 0
}

type indexRange struct{ first, last int }

func (r indexRange) size() int   { return r.last - r.first + 1 }
func (r indexRange) middle() int { return (r.first + r.last) / 2 }

// sorting is one call of table.sort.
type sorting struct {
	call       *Call
	table      *Table
	comparator Value
}

// element is an entry of the table as it was read. The comparator may have changed it since.
type element struct {
	index int
	value Value
}

func (s *sorting) read(index int) element { return element{index, s.table.GetInt(index)} }

func (s *sorting) exchange(a, b element) {
	s.call.setInt(s.table, a.index, b.value)
	s.call.setInt(s.table, b.index, a.value)
}

func (s *sorting) precedes(a, b Value) bool {
	switch {
	case !s.comparator.IsNil():
		return s.call.Call1(s.comparator, a, b).Truthy()
	case a.isNumber() && b.isNumber():
		return a.num() < b.num()
	}
	return s.call.thread.less(a, b)
}

// orderPair puts two elements in order, and reports whether they have been so.
func (s *sorting) orderPair(lower, upper int) bool {
	a, b := s.read(lower), s.read(upper)
	if s.precedes(b.value, a.value) {
		s.exchange(a, b)
		return false
	}
	return true
}

// orderSamples is step 1.
func (s *sorting) orderSamples(r indexRange) {
	if r.size() >= 2 {
		s.orderPair(r.first, r.last)
	}
	if r.size() >= 3 && s.orderPair(r.first, r.middle()) {
		s.orderPair(r.middle(), r.last)
	}
}

// split is the steps 2 to 4. It returns the ranges on both sides of the pivot.
func (s *sorting) split(r indexRange) (left, right indexRange) {
	pivot, parked := s.read(r.middle()), r.last-1
	s.exchange(pivot, s.read(parked))
	low, high := element{index: r.first}, element{index: parked}
	for {
		low, high = s.scan(low.index, +1, r.last, pivot.value), s.scan(high.index, -1, r.first, pivot.value)
		if low.index > high.index {
			s.exchange(s.read(parked), s.read(low.index))
			return indexRange{r.first, low.index - 1}, indexRange{low.index + 1, r.last}
		}
		s.exchange(low, high)
	}
}

// scan returns the next element in a direction that is not strictly on its side of the pivot. With
// a consistent order, that is the one at the end of the range at the latest. A comparator like
// "a <= b" gets one element beyond it, which is often nil, before it is refused.
func (s *sorting) scan(from, direction, end int, pivot Value) element {
	// Nobody sees how numbers are compared without a comparator, so most of them are passed quickly.
	i := from + direction
	if array := s.table.array; s.comparator.IsNil() && pivot.isNumber() && max(from, end) <= len(array) {
		sign := float64(direction)
		for ; (end-i)*direction >= 0 && array[i-1].isNumber(); i += direction {
			if !(sign*array[i-1].num() < sign*pivot.num()) {
				return element{i, array[i-1]}
			}
		}
	}

	for ; ; i += direction {
		e := s.read(i)
		a, b := e.value, pivot
		if direction < 0 {
			a, b = b, a
		}
		if !s.precedes(a, b) {
			return e
		}
		if (i-end)*direction > 0 {
			s.call.Errorf("invalid order function for sorting")
		}
	}
}
