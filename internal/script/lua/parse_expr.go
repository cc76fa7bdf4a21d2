package lua

// The order of the instructions here is that of C Lua; see instr.

// binaryOp is an operator between two expressions.
type binaryOp struct {
	left, right int // how strongly it binds on either side
	op          opcode
	holds       bool // of comparisons: whether the instruction's result must be true or false
	swap        bool // of comparisons: a > b is b < a
}

var binaryOps = map[token]binaryOp{
	tkOr:     {left: 1, right: 1},
	tkAnd:    {left: 2, right: 2},
	'<':      {left: 3, right: 3, op: opLt, holds: true},
	tkLe:     {left: 3, right: 3, op: opLe, holds: true},
	'>':      {left: 3, right: 3, op: opLt, holds: true, swap: true},
	tkGe:     {left: 3, right: 3, op: opLe, holds: true, swap: true},
	tkEq:     {left: 3, right: 3, op: opEq, holds: true},
	tkNe:     {left: 3, right: 3, op: opEq},
	tkConcat: {left: 5, right: 4, op: opConcat}, // right associative
	'+':      {left: 6, right: 6, op: opAdd},
	'-':      {left: 6, right: 6, op: opSub},
	'*':      {left: 7, right: 7, op: opMul},
	'/':      {left: 7, right: 7, op: opDiv},
	'%':      {left: 7, right: 7, op: opMod},
	'^':      {left: 10, right: 9, op: opPow}, // right associative
}

const unaryBinds = 8

func (c *compiler) expr() operand { return c.subexpr(0) }

// subexpr reads an expression up to an operator that binds no stronger than limit.
func (c *compiler) subexpr(limit int) operand {
	c.enter()
	var e operand
	switch t := c.tok.token; t {
	case tkNot, '-', '#':
		c.next()
		e = c.subexpr(unaryBinds)
		c.unary(t, &e)
	default:
		e = c.simpleExpr()
	}
	for {
		t := c.tok.token
		op, ok := binaryOps[t]
		if !ok || op.left <= limit {
			break
		}
		c.next()
		c.leftSide(t, &e)
		right := c.subexpr(op.right)
		c.binary(t, op, &e, &right)
	}
	c.leave()
	return e
}

func (c *compiler) unary(t token, e *operand) {
	if t == tkNot {
		c.not(e)
		return
	}
	op := opUnm
	if t == '#' {
		op = opLen
		if e.kind == inLocal { // the operand is only the name
			c.fn.p.locals[c.fn.active[e.index]].wholeUses--
		}
	}
	if op == opLen || !e.isNumeral() {
		c.toAnyReg(e)
	}
	zero := newOperand(isNumberConst, 0)
	c.arith(op, e, &zero)
}

// leftSide prepares the left operand before the right one is read.
func (c *compiler) leftSide(t token, e *operand) {
	switch t {
	case tkAnd:
		c.goIfTrue(e)
	case tkOr:
		c.goIfFalse(e)
	case tkConcat:
		c.toNextReg(e) // the operands must lie side by side
	case '+', '-', '*', '/', '%', '^':
		if !e.isNumeral() {
			c.toRK(e)
		}
	default:
		c.toRK(e)
	}
}

// binary combines two operands and puts the result into a.
func (c *compiler) binary(t token, op binaryOp, a, b *operand) {
	switch t {
	case tkAnd:
		c.load(b)
		b.ifFalse = c.join(b.ifFalse, a.ifFalse)
		*a = *b
	case tkOr:
		c.load(b)
		b.ifTrue = c.join(b.ifTrue, a.ifTrue)
		*a = *b
	case tkConcat:
		c.concat(a, b)
	case '+', '-', '*', '/', '%', '^':
		c.arith(op.op, a, b)
	default:
		c.compare(op, a, b)
	}
}

// concat makes one instruction of a chain "a .. b .. c".
func (c *compiler) concat(a, b *operand) {
	c.toValue(b)
	if b.kind == inAnyReg && c.at(b.index).op == opConcat {
		c.releaseOperand(a)
		c.at(b.index).b = uint16(a.index)
		a.kind, a.index = inAnyReg, b.index
		return
	}
	c.toNextReg(b)
	c.arith(opConcat, a, b)
}

func (c *compiler) arith(op opcode, a, b *operand) {
	if fold(op, a, b) {
		return
	}
	rb := 0
	if op != opUnm && op != opLen {
		rb = c.toRK(b)
	}
	ra := c.toRK(a)
	// Registers are a stack, so the higher one goes first.
	if ra > rb {
		c.releaseOperand(a)
		c.releaseOperand(b)
	} else {
		c.releaseOperand(b)
		c.releaseOperand(a)
	}
	a.index = c.emit(instr{op: op, b: uint16(ra), c: uint16(rb)})
	a.kind = inAnyReg
}

func (c *compiler) compare(op binaryOp, a, b *operand) {
	ra, rb := c.toRK(a), c.toRK(b)
	c.releaseOperand(b)
	c.releaseOperand(a)
	if op.swap {
		ra, rb = rb, ra
	}
	test := instr{op: op.op, b: uint16(ra), c: uint16(rb)}
	if op.holds {
		test.a = 1
	}
	a.index = c.testJump(test)
	a.kind = isJump
}

// simpleExpr reads an expression without operators.
func (c *compiler) simpleExpr() operand {
	var e operand
	switch c.tok.token {
	case tkNumber:
		e = newOperand(isNumberConst, 0)
		e.num = c.tok.num
	case tkString:
		e = newOperand(isConst, c.stringConst(c.tok.text))
	case tkNil:
		e = newOperand(isNil, 0)
	case tkTrue:
		e = newOperand(isTrue, 0)
	case tkFalse:
		e = newOperand(isFalse, 0)
	case tkDots:
		if !c.fn.p.vararg {
			c.failHere("cannot use '...' outside a vararg function")
		}
		c.fn.p.needsArg = false
		e = newOperand(isVararg, c.emit(instr{op: opVararg, b: 1}))
	case '{':
		return c.constructor()
	case tkFunction:
		c.next()
		return c.body(false, c.line)
	default:
		return c.suffixedExpr()
	}
	c.next()
	return e
}

// suffixedExpr reads a name or an expression in parentheses, and the indexes and calls after it.
func (c *compiler) suffixedExpr() operand {
	e := c.primaryExpr()
	for {
		switch c.tok.token {
		case '.':
			c.field(&e)
		case '[':
			c.toAnyReg(&e)
			key := c.bracketIndex()
			c.index(&e, &key)
		case ':':
			c.next()
			c.method(&e, newOperand(isConst, c.stringConst(c.name())))
			c.call(&e)
		case '(', tkString, '{':
			c.toNextReg(&e)
			c.call(&e)
		default:
			return e
		}
	}
}

func (c *compiler) primaryExpr() operand {
	switch c.tok.token {
	case '(':
		line := c.line
		c.next()
		e := c.expr()
		c.expectMatch(')', '(', line)
		c.load(&e) // a call in parentheses yields one value
		return e
	case tkName:
		return c.variable(c.name())
	}
	c.failHere("unexpected symbol")
	return operand{}
}

// index turns e into an element of the table e.
func (c *compiler) index(e, key *operand) {
	e.key = c.toRK(key)
	e.kind = inTable
}

// field reads ".name" or ":name".
func (c *compiler) field(e *operand) {
	c.toAnyReg(e)
	c.next()
	key := newOperand(isConst, c.stringConst(c.name()))
	c.index(e, &key)
}

// bracketIndex reads "[expression]".
func (c *compiler) bracketIndex() operand {
	c.next()
	e := c.expr()
	c.toValue(&e)
	c.skip(']')
	return e
}

// call reads the arguments of a call of f.
func (c *compiler) call(f *operand) {
	line := c.line
	var args operand
	switch c.tok.token {
	case '(':
		if line != c.lastLine {
			c.failHere("ambiguous syntax (function call x new statement)")
		}
		c.next()
		if c.tok.token != ')' {
			args, _ = c.exprList()
			c.setResultsIfOpen(&args)
		}
		c.expectMatch(')', '(', line)
	case '{':
		args = c.constructor()
	case tkString:
		args = newOperand(isConst, c.stringConst(c.tok.text))
		c.next()
	default:
		c.failHere("function arguments expected")
	}
	base := f.index
	nargs := allResults
	if !args.isOpen() {
		if args.kind != isVoid {
			c.toNextReg(&args)
		}
		nargs = c.fn.free - (base + 1)
	}
	*f = newOperand(isCall, c.emit(instr{op: opCall, a: uint8(base), b: uint16(nargs + 1), c: 2}))
	c.setLine(line)
	c.fn.free = base + 1
}

func (c *compiler) setResultsIfOpen(e *operand) {
	if e.isOpen() {
		c.setResults(e, allResults)
	}
}

// exprList reads expressions up to the last, which it returns, and puts all others into registers.
func (c *compiler) exprList() (last operand, n int) {
	last, n = c.expr(), 1
	for c.accept(',') {
		c.toNextReg(&last)
		last = c.expr()
		n++
	}
	return last, n
}

// flushAfter is how many list items of a constructor wait in registers before they go to the table.
const flushAfter = 50

// constructor reads "{ ... }".
func (c *compiler) constructor() operand {
	line := c.line
	pc := c.emit(instr{op: opNewTable})
	t := newOperand(inAnyReg, pc)
	c.toNextReg(&t)
	var item operand // the last list item, not yet in a register
	items, records, waiting := 0, 0, 0
	c.skip('{')
	for c.tok.token != '}' {
		if item.kind != isVoid {
			c.toNextReg(&item)
			item.kind = isVoid
			if waiting == flushAfter {
				c.setList(t.index, items, waiting)
				waiting = 0
			}
		}
		if c.tok.token == '[' || c.tok.token == tkName && c.peek() == '=' {
			c.record(t.index)
			records++
		} else {
			item = c.expr()
			items++
			waiting++
		}
		if !c.accept(',') && !c.accept(';') {
			break
		}
	}
	c.expectMatch('}', '{', line)
	if waiting > 0 {
		if item.isOpen() {
			c.setResults(&item, allResults)
			c.setList(t.index, items, allResults)
			items--
		} else {
			if item.kind != isVoid {
				c.toNextReg(&item)
			}
			c.setList(t.index, items, waiting)
		}
	}
	c.at(pc).b, c.at(pc).c = packSize(items), packSize(records)
	return t
}

// record reads "name = value" or "[key] = value" in a constructor.
func (c *compiler) record(table int) {
	free := c.fn.free
	var key operand
	if c.tok.token == tkName {
		key = newOperand(isConst, c.stringConst(c.name()))
	} else {
		key = c.bracketIndex()
	}
	c.skip('=')
	rk := c.toRK(&key)
	value := c.expr()
	c.emit(instr{op: opSetTable, a: uint8(table), b: uint16(rk), c: uint16(c.toRK(&value))})
	c.fn.free = free
}

// setList stores the last n of all items so far, which lie in the registers after the table's.
func (c *compiler) setList(table, items, n int) {
	before := (items - 1) / flushAfter * flushAfter
	c.emit(instr{op: opSetList, a: uint8(table), b: uint16(max(n, 0)), d: int32(before)})
	c.fn.free = table + 1
}

// packSize rounds a size up to one of eight steps for each power of two and packs it into a byte.
// Sizes of new tables are rounded like this in C Lua.
func packSize(n int) uint16 {
	e := 0
	for n >= 16 {
		n = (n + 1) >> 1
		e++
	}
	if n < 8 {
		return uint16(n)
	}
	return uint16((e+1)<<3 | (n - 8))
}

func unpackSize(x uint16) int {
	if x < 8 {
		return int(x)
	}
	return int(x&7+8) << (x>>3 - 1)
}
