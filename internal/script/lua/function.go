package lua

// Function is a Lua function: a piece of compiled code with its upvalues and its environment, or a
// function written in Go.
type Function struct {
	code   *proto // nil if written in Go
	goFunc Func
	next   bool // it is the base library's next, which generic loops need not call
	upvals []*upvalue
	env    *Table // its globals
	id     uint32
	seen   uint32
}

// upvalue is a variable of an outer function. While that function runs, v points to the register
// that holds the variable; afterwards v points to own.
type upvalue struct {
	v    *Value
	own  Value
	reg  int
	next *upvalue // among the open ones of a Call, which are in the order of falling registers
	seen uint32
}

const (
	functionSize = 80
	upvalueSize  = 56
)

// NewFunction makes a function of Go code. held are the Lua values that the Go code keeps from one
// call to the next: the collector does not see them otherwise.
func (s *State) NewFunction(f Func, held ...Value) Value {
	s.alloc(functionSize + len(held)*upvalueSize)
	s.lastID++
	fn := &Function{goFunc: f, id: s.lastID}
	for _, v := range held {
		u := &upvalue{own: v}
		u.v = &u.own
		fn.upvals = append(fn.upvals, u)
	}
	return functionValue(fn)
}

// Value returns f as a value.
func (f *Function) Value() Value { return functionValue(f) }
