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
	if n := c.NArgs(); n < 2 || n > 3 {
		c.Errorf("wrong number of arguments to 'insert'")
	}
	if c.NArgs() == 2 {
		c.setInt(t, t.Len()+1, c.Arg(2))
		return 0
	}

	// The elements from the position on move up: at once inside the array part, else from the top.
	at, last := c.Int(2), t.Len()
	for ; last >= at; last-- {
		if at >= 1 && last < len(t.array) && !t.readonly {
			copy(t.array[at:], t.array[at-1:last])
			break
		}
		c.setInt(t, last+1, t.GetInt(last))
	}
	c.setInt(t, at, c.Arg(3))
	return 0
}

func tableRemove(c *Call) int {
	t := c.Table(1)
	length := t.Len()
	gap := c.OptInt(2, length)
	if gap < 1 || gap > length {
		return 0
	}
	c.checkWritable(t)
	c.Push(t.GetInt(gap))
	c.closeGap(t, gap, length)
	return 1
}

// closeGap drops the element at gap from the sequence of a length. The gap travels to the end.
func (c *Call) closeGap(t *Table, gap, length int) {
	// Writes to the array part never rebuild the table, so the gap can cross it at once.
	if inArray := t.array[:min(length, len(t.array))]; gap < len(inArray) {
		gap += copy(inArray[gap-1:], inArray[gap:])
	}

	// A write to a hole in the hash part may rebuild it, so pairs shows the order of these writes.
	for place := gap; place <= length; place++ {
		successor := Nil
		if place < length {
			successor = t.GetInt(place + 1)
		}
		c.setInt(t, place, successor)
	}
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
