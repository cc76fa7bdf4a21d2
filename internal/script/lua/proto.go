package lua

// proto is a compiled function. It never changes after the compilation, so all states share it.
type proto struct {
	source      string // the chunk's name
	lineDefined int    // 0 for the main function
	params      int
	vararg      bool // takes ...
	needsArg    bool // has the old local variable arg, a table of the extra arguments
	maxStack    int  // registers
	nilTo       int  // the machine sets registers without an argument to nil up to here

	code   []instr
	lines  []int32 // the line of each instruction
	consts []Value
	protos []*proto
	locals []localVar // in the order of their declaration
	upvals []upvalDesc

	fast  []word // what the machine runs: one word for each instruction of code
	konst *window
}

// localVar is the name of a register while the program is at the instructions from start to end.
type localVar struct {
	name       string
	start, end int

	// wholeUses counts the places that may pass the value on: all but v[k], v.k and #v in the
	// variable's own function.
	wholeUses int
}

// upvalDesc says where a new closure finds an upvalue: in a register of the enclosing function, or
// among that function's upvalues.
type upvalDesc struct {
	name    string
	inStack bool
	index   int
}

// localName returns the name of the n-th variable, from 0, that is in scope at pc, or "".
func (p *proto) localName(n, pc int) string {
	for _, v := range p.locals {
		if v.start > pc {
			break
		}
		if pc < v.end {
			if n == 0 {
				return v.name
			}
			n--
		}
	}
	return ""
}

// size returns the memory of a function's code, with the functions inside it.
func (p *proto) size() int {
	n := protoSize + bytesOf(p.code) + bytesOf(p.fast) + bytesOf(p.lines) + bytesOf(p.consts) +
		bytesOf(p.protos) + bytesOf(p.locals) + bytesOf(p.upvals)
	for _, inner := range p.protos {
		n += inner.size()
	}
	return n
}
