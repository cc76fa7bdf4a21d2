package lua

// proto is a compiled function. It never changes after the compilation, so all states share it.
type proto struct {
	source      string // the chunk's name
	lineDefined int    // 0 for the main function
	params      int
	vararg      bool // takes ...
	packsExtras bool // has the old local variable arg, a table of the extra arguments
	maxStack    int  // registers
	nilTo       int  // the machine sets registers without an argument to nil up to here

	code    []word
	lines   []int32       // the line of each word
	names   []operandName // in the order of the words
	consts  []Value
	konst   *window // the first constants
	protos  []*proto
	upvals  []captureSource
	escapes []bool // for each parameter: whether the function may pass its value on
}

// captureSource says where a new closure finds an upvalue: in a register of the enclosing
// function, or among that function's upvalues.
type captureSource struct {
	isRegister bool
	index      int
}

// size returns the memory of a function's code, with the functions inside it.
func (p *proto) size() int {
	n := protoSize + bytesOf(p.code) + bytesOf(p.names) + bytesOf(p.lines) + bytesOf(p.consts) +
		bytesOf(p.protos) + bytesOf(p.escapes) + bytesOf(p.upvals)
	for _, inner := range p.protos {
		n += inner.size()
	}
	return n
}
