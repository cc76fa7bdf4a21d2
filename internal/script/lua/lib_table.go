package lua

import "github.com/kevydb/kevy/internal/base/longcopy"

// OpenTable puts the library table into env.
func (s *State) OpenTable(env *Table) {
	s.library(env, "table", []Reg{
		{"concat", tableConcat},
		{"foreach", tableForeach},
		{"foreachi", tableForeachi},
		{"getn", func(c *Call) int { return c.Return(Int(int64(c.Table(1).Len()))) }},
		{"maxn", tableMaxn},
		{"insert", tableInsert},
		{"remove", tableRemove},
		{"setn", func(c *Call) int {
			c.Table(1)
			c.Errorf("'setn' is obsolete")
			return 0
		}},
		{"sort", tableSort},
	})
}

// setInt is t[i] = v for a library function: it respects the readonly mark, and notices interrupts,
// since a table.insert can move billions of elements that are not there.
func (c *Call) setInt(t *Table, i int, v Value) {
	c.Poll()
	c.checkWritable(t)
	t.SetInt(i, v)
}

func tableForeachi(c *Call) int {
	t := c.Table(1)
	n := t.Len()
	f := c.Function(2)
	for i := 1; i <= n; i++ {
		if v := c.Call1(f, Int(int64(i)), t.GetInt(i)); !v.IsNil() {
			return c.Return(v)
		}
	}
	return 0
}

func tableForeach(c *Call) int {
	t := c.Table(1)
	f := c.Function(2)
	for k, v, ok := t.Next(Nil); ok; k, v, ok = t.Next(k) {
		if v := c.Call1(f, k, v); !v.IsNil() {
			return c.Return(v)
		}
	}
	return 0
}

func tableMaxn(c *Call) int {
	most := 0.0
	for k := range c.Table(1).All() {
		if f, ok := k.AsNumber(); ok && f > most {
			most = f
		}
	}
	return c.Return(number(most))
}

func tableInsert(c *Call) int {
	t := c.Table(1)
	end := t.Len() + 1
	switch len(c.args) {
	case 2:
		c.setInt(t, end, c.args[1])
	case 3:
		pos := c.Int(2)
		for i := max(end, pos); i > pos; i-- {
			c.setInt(t, i, t.GetInt(i-1))
		}
		c.setInt(t, pos, c.args[2])
	default:
		c.Errorf("wrong number of arguments to 'insert'")
	}
	return 0
}

func tableRemove(c *Call) int {
	t := c.Table(1)
	end := t.Len()
	pos := c.OptInt(2, end)
	if pos < 1 || pos > end {
		return 0
	}
	c.Push(t.GetInt(pos))
	for ; pos < end; pos++ {
		c.setInt(t, pos, t.GetInt(pos+1))
	}
	c.setInt(t, end, Nil)
	return 1
}

func tableConcat(c *Call) int {
	sep := c.OptString(2, "")
	t := c.Table(1)
	i := c.OptInt(3, 1)
	var last int
	if c.Arg(4).IsNil() {
		last = t.Len()
	} else {
		last = c.Int(4)
	}
	size := 0
	for j := i; j <= last; j++ {
		v := t.GetInt(j)
		if !isText(v) {
			c.Errorf("invalid value (%s) at index %d in table for 'concat'", v.Kind(), j)
		}
		if v.isString() {
			size += len(v.str())
		} else {
			size += 8
		}
		size += len(sep)
	}
	if size == 0 {
		return c.Return(String(""))
	}
	c.Alloc(size)
	b := make([]byte, 0, size)
	for ; i <= last; i++ {
		if v := t.GetInt(i); v.isString() {
			b = longcopy.AppendString(b, v.str())
		} else {
			b = AppendNumber(b, v.num())
		}
		if i < last {
			b = append(b, sep...)
		}
	}
	return c.Return(SharedBytes(b))
}

func tableSort(c *Call) int {
	t := c.Table(1)
	n := t.Len()
	s := sorter{c: c, t: t}
	if !c.Arg(2).IsNil() {
		s.less = c.Function(2)
	}
	s.sort(1, n)
	return 0
}

// sorter sorts a table by the quicksort of C Lua, so that a function that gives no order, or counts
// its calls, has the same effect as there.
type sorter struct {
	c    *Call
	t    *Table
	less Value
}

func (s *sorter) isLess(a, b Value) bool {
	if a.isNumber() && b.isNumber() && s.less.n == nNil {
		return a.num() < b.num()
	}
	if s.less.n != nNil {
		return s.c.Call1(s.less, a, b).Truthy()
	}
	return s.c.thread.less(a, b)
}

// order swaps elements i and j, i < j, if they are in the wrong order.
func (s *sorter) order(i, j int) {
	if a, b := s.t.GetInt(i), s.t.GetInt(j); s.isLess(b, a) {
		s.swap(i, j, a, b)
	}
}

// swap gives i and j each other's values.
func (s *sorter) swap(i, j int, a, b Value) {
	s.c.setInt(s.t, i, b)
	s.c.setInt(s.t, j, a)
}

func (s *sorter) sort(lo, hi int) {
	for lo < hi {
		s.order(lo, hi)
		if hi-lo == 1 {
			return
		}
		mid := (lo + hi) / 2
		if a, b := s.t.GetInt(mid), s.t.GetInt(lo); s.isLess(a, b) {
			s.swap(lo, mid, b, a)
		} else {
			s.order(mid, hi)
		}
		if hi-lo == 2 {
			return
		}
		i := s.partition(lo, hi, mid)
		// The smaller part by recursion, the larger one by the loop.
		if i-lo < hi-i {
			s.sort(lo, i-1)
			lo = i + 1
		} else {
			s.sort(i+1, hi)
			hi = i - 1
		}
	}
}

// partition moves what is less than the pivot, the element at mid, below it and the rest above. It
// returns the pivot's new place.
func (s *sorter) partition(lo, hi, mid int) int {
	pivot := s.t.GetInt(mid)
	s.swap(mid, hi-1, pivot, s.t.GetInt(hi-1))
	i, j := lo, hi-1
	for {
		i++
		a := s.t.GetInt(i)
		for s.isLess(a, pivot) {
			if i > hi {
				s.c.Errorf("invalid order function for sorting")
			}
			i++
			a = s.t.GetInt(i)
		}
		j--
		b := s.t.GetInt(j)
		for s.isLess(pivot, b) {
			if j < lo {
				s.c.Errorf("invalid order function for sorting")
			}
			j--
			b = s.t.GetInt(j)
		}
		if j < i {
			s.swap(hi-1, i, s.t.GetInt(hi-1), s.t.GetInt(i))
			return i
		}
		s.swap(i, j, a, b)
	}
}
