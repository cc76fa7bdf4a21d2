package lua

import (
	"fmt"
	"slices"
)

// The compiler reads a script once and writes instructions as it reads. It has these parts:
//
//	lexer.go, lexer_string.go    text to tokens
//	parse.go, parse_expr.go      the grammar
//	compile.go                   functions, variables and scopes
//	operand.go                   where the value of an expression is, if it is anywhere yet
//	emit.go                      instructions, jumps, registers and constants
//	translate.go                 the compiler's instructions to those that the machine runs

// Chunk is a compiled script. It never changes, so any number of states can run it at once.
type Chunk struct{ main *proto }

// Size returns about how many bytes the compiled script takes, without the text of its strings.
func (c *Chunk) Size() int { return c.main.size() }

// Compile compiles a script. The name appears in error messages: "@name" as name, "=name" as name,
// and anything else as [string "its first line"]. The error is an *Error.
func Compile(source, name string) (*Chunk, error) {
	p, err := compile(source, name, 0)
	if err != nil {
		return nil, err
	}
	return &Chunk{p}, nil
}

// compile compiles a script. depth is how many calls of Go functions run: they count towards the
// limit of nested syntax, as in C.
func compile(source, name string, depth int) (p *proto, err error) {
	c := &compiler{lexer: newLexer(source, name), depth: depth}
	defer func() {
		switch e := recover().(type) {
		case nil:
		case syntaxError:
			p, err = nil, &Error{Value: String(e.msg), Source: name, Line: e.line}
		default:
			panic(e)
		}
	}()
	c.openFunc()
	c.fn.p.vararg = true
	c.next()
	c.chunk()
	c.expect(tkEOF)
	return c.closeFunc(), nil
}

// The limits of C Lua.
const (
	maxDepth     = 200 // nested syntax, and nested calls of Go functions
	maxLocals    = 200
	maxUpvals    = 60
	maxRegisters = 250
	maxNames     = 1<<15 - 1 // local variables of a function in all scopes together
)

type compiler struct {
	*lexer
	fn    *function
	depth int
}

// function is the state of the function being compiled.
type function struct {
	p     *proto
	outer *function
	block *block

	// The variables in scope, and those that come into scope soon: indexes in p.locals. A variable's
	// register is its place in active.
	active, declared []int
	free             int // the first free register

	pending   int // jumps to the next instruction, a list as in emit.go
	lastLabel int // the newest instruction that something jumps to

	numbers map[float64]int // constants by value
	strings map[string]int
	others  [nTable]int // nil, false, true: 1 + the constant
}

// block is a scope.
type block struct {
	outer    *block
	locals   int  // how many variables were in scope before it
	captured bool // a function inside uses one of its variables
	loop     bool // break ends it
	breaks   int  // the list of jumps out of it
}

func (c *compiler) openFunc() {
	c.fn = &function{
		p:         &proto{source: c.chunkName, maxStack: 2},
		outer:     c.fn,
		pending:   noJump,
		lastLabel: -1,
		numbers:   make(map[float64]int),
		strings:   make(map[string]int),
	}
}

func (c *compiler) closeFunc() *proto {
	fn := c.fn
	c.endScope(0)
	c.emit(instr{op: opReturn, b: 1})
	c.fn = fn.outer
	if fn.outer == nil {
		fn.p.link()
	}
	return fn.p
}

// enter counts a level of nested syntax; leave ends it.
func (c *compiler) enter() {
	c.depth++
	if c.depth > maxDepth {
		c.fail("chunk has too many syntax levels", 0)
	}
}

func (c *compiler) leave() { c.depth-- }

func (c *compiler) checkLimit(n, limit int, what string) {
	if n <= limit {
		return
	}
	where := "main function"
	if line := c.fn.p.lineDefined; line != 0 {
		where = fmt.Sprintf("function at line %d", line)
	}
	c.fail(fmt.Sprintf("%s has more than %d %s", where, limit, what), 0)
}

// declare adds a local variable, which comes into scope by a later call of startScope.
func (c *compiler) declare(name string) {
	fn := c.fn
	c.checkLimit(len(fn.active)+len(fn.declared)+1, maxLocals, "local variables")
	if len(fn.p.locals) >= maxNames {
		panic(syntaxError{"too many local variables", c.line})
	}
	fn.declared = append(fn.declared, len(fn.p.locals))
	fn.p.locals = append(fn.p.locals, localVar{name: name})
}

// startScope brings the next n declared variables into scope.
func (c *compiler) startScope(n int) {
	fn := c.fn
	for _, i := range fn.declared[:n] {
		fn.p.locals[i].start = len(fn.p.code)
		fn.active = append(fn.active, i)
	}
	fn.declared = fn.declared[n:]
}

// endScope ends the scope of all variables but the first n.
func (c *compiler) endScope(n int) {
	fn := c.fn
	for _, i := range fn.active[n:] {
		fn.p.locals[i].end = len(fn.p.code)
	}
	fn.active = fn.active[:n]
}

func (c *compiler) openBlock(b *block, loop bool) {
	*b = block{outer: c.fn.block, locals: len(c.fn.active), loop: loop, breaks: noJump}
	c.fn.block = b
}

func (c *compiler) closeBlock() {
	b := c.fn.block
	c.fn.block = b.outer
	c.endScope(b.locals)
	if b.captured {
		c.emit(instr{op: opClose, a: uint8(b.locals)})
	}
	c.fn.free = b.locals
	c.jumpHere(b.breaks)
}

// variable finds what a name stands for: a local variable, an upvalue, or a global.
func (c *compiler) variable(name string) operand {
	v := c.fn.variable(c, name, false)
	if v.kind == inGlobal {
		v.index = c.stringConst(name)
	}
	return v
}

// variable looks in fn, then outwards. inner says that a function inside fn asks.
func (fn *function) variable(c *compiler, name string, inner bool) operand {
	if fn == nil {
		return newOperand(inGlobal, noReg)
	}
	for reg, i := range slices.Backward(fn.active) {
		if fn.p.locals[i].name == name {
			if inner {
				fn.capture(reg)
			}
			if inner || c.tok.token != '[' && c.tok.token != '.' {
				fn.p.locals[i].wholeUses++
			}
			return newOperand(inLocal, reg)
		}
	}
	v := fn.outer.variable(c, name, true)
	if v.kind == inGlobal {
		return v
	}
	return newOperand(inUpval, fn.upvalIndex(c, name, v))
}

// capture marks the block that declares a variable: the variable must outlive the block.
func (fn *function) capture(reg int) {
	b := fn.block
	for b != nil && b.locals > reg {
		b = b.outer
	}
	if b != nil {
		b.captured = true
	}
}

func (fn *function) upvalIndex(c *compiler, name string, v operand) int {
	p := fn.p
	want := upvalDesc{name: name, inStack: v.kind == inLocal, index: v.index}
	for i, u := range p.upvals {
		if u == want {
			return i
		}
	}
	// The error names the function that the lexer is in, which may be further inside.
	if len(p.upvals) >= maxUpvals {
		here := c.fn
		c.fn = fn
		c.checkLimit(len(p.upvals)+1, maxUpvals, "upvalues")
		c.fn = here
	}
	p.upvals = append(p.upvals, want)
	return len(p.upvals) - 1
}
