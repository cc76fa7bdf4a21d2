package lua

// Func is a function written in Go. It reads its arguments from c, gives each result to c.Push or
// the last one to c.Return, and returns the number of results, which are the last values pushed:
//
//	func half(c *lua.Call) int {
//		return c.Return(lua.Number(c.Number(1) / 2))
//	}
//
// A call allocates nothing. Number and the other readers raise the usual errors ("bad argument #1
// to 'half' (number expected, got nil)"). An error leaves the function at once, as a panic that
// only this package recovers; a Func needs no defer for it, and must let it pass if it has one.
//
// Neither c nor what Args returns may be used after the function has returned.
type Func func(c *Call) int

// NArgs returns how many arguments the caller gave.
func (c *Call) NArgs() int { return len(c.args) }

// Args returns the arguments. The function may change them.
func (c *Call) Args() []Value { return c.args }

// Arg returns argument i, counted from 1; nil if there are fewer.
func (c *Call) Arg(i int) Value {
	if uint(i-1) < uint(len(c.args)) {
		return c.args[i-1]
	}
	return Nil
}

// Any returns argument i. An explicit nil will do, a missing argument raises an error.
func (c *Call) Any(i int) Value {
	if i > len(c.args) {
		c.ArgError(i, "value expected")
	}
	return c.args[i-1]
}

// Number returns argument i, a number or a string that holds one.
func (c *Call) Number(i int) float64 {
	if f, ok := c.Arg(i).ToNumber(); ok {
		return f
	}
	c.TypeError(i, "number")
	return 0
}

// Integer returns argument i, a number, without its fraction. Numbers out of range give the
// smallest int64, as on x86.
func (c *Call) Integer(i int) int64 { return toInt64(c.Number(i)) }

// Int is Integer for a C int: the result is cut to 32 bits.
func (c *Call) Int(i int) int { return int(int32(toInt64(c.Number(i)))) }

// OptInt is Int; def stands for a missing argument and nil.
func (c *Call) OptInt(i, def int) int {
	if c.Arg(i).IsNil() {
		return def
	}
	return c.Int(i)
}

// String returns argument i, a string or a number.
func (c *Call) String(i int) string {
	if s, ok := c.Arg(i).ToString(); ok {
		return s
	}
	c.TypeError(i, "string")
	return ""
}

// OptString is String; def stands for a missing argument and nil.
func (c *Call) OptString(i int, def string) string {
	if c.Arg(i).IsNil() {
		return def
	}
	return c.String(i)
}

// Table returns argument i, a table.
func (c *Call) Table(i int) *Table {
	v := c.Arg(i)
	if v.n != nTable {
		c.TypeError(i, "table")
	}
	return v.table()
}

// Function returns argument i, a function.
func (c *Call) Function(i int) Value {
	v := c.Arg(i)
	if v.n != nFunction {
		c.TypeError(i, "function")
	}
	return v
}

// Push adds a result.
func (c *Call) Push(v Value) { c.results = append(c.results, v) }

// Return adds a result and returns 1: a function with one result ends with it.
func (c *Call) Return(v Value) int {
	c.results = append(c.results, v)
	return 1
}

// Unused reports whether the caller drops all results, as a call that is a statement does.
func (c *Call) Unused() bool {
	f := c.prev
	if !f.isLua() {
		return false
	}
	w := f.word()
	return w.op() == mCall && w.c() == 1
}

// State returns the state that runs the function.
func (c *Call) State() *State { return c.thread.st }

// Alloc counts n bytes that the function is about to allocate for strings, and raises "not enough
// memory" if the state's limit forbids them. Call it before anything whose size the script chooses.
// Tables count themselves.
func (c *Call) Alloc(n int) { c.thread.st.alloc(n) }

// Index returns v[key] with metamethods.
func (c *Call) Index(v, key Value) Value { return c.thread.index(v, key, false) }

// SetIndex sets v[key] = x with metamethods.
func (c *Call) SetIndex(v, key, x Value) { c.thread.setIndex(v, key, x) }

// Poll lets a waiting interrupt end the script. A function that may run long calls it now and then.
func (c *Call) Poll() {
	if c.thread.st.signal.Load() != 0 {
		c.thread.interrupt(c)
	}
}
