package lua

import "fmt"

// accept skips the token t if it is the current one.
func (c *compiler) accept(t token) bool {
	if c.tok.token == t {
		c.next()
		return true
	}
	return false
}

func (c *compiler) expect(t token) {
	if c.tok.token != t {
		c.failHere(fmt.Sprintf("'%s' expected", t))
	}
}

// skip skips the token t, which must be there.
func (c *compiler) skip(t token) {
	c.expect(t)
	c.next()
}

// expectMatch skips the token that closes what began with start at a line.
func (c *compiler) expectMatch(end, start token, line int) {
	if c.accept(end) {
		return
	}
	if line == c.line {
		c.expect(end)
	}
	c.failHere(fmt.Sprintf("'%s' expected (to close '%s' at line %d)", end, start, line))
}

func (c *compiler) name() string {
	c.expect(tkName)
	s := c.tok.text
	c.next()
	return s
}

// endsBlock reports whether a block ends before the token.
func endsBlock(t token) bool {
	switch t {
	case tkElse, tkElseif, tkEnd, tkUntil, tkEOF:
		return true
	}
	return false
}

// chunk reads statements up to the end of a block.
func (c *compiler) chunk() {
	c.enter()
	for last := false; !last && !endsBlock(c.tok.token); {
		last = c.statement()
		c.accept(';')
		c.fn.free = len(c.fn.active)
	}
	c.leave()
}

// statement reads one statement and reports whether it must be the last of its block.
func (c *compiler) statement() (last bool) {
	line := c.line
	switch c.tok.token {
	case tkIf:
		c.ifStat(line)
	case tkWhile:
		c.whileStat(line)
	case tkDo:
		c.next()
		c.scope()
		c.expectMatch(tkEnd, tkDo, line)
	case tkFor:
		c.forStat(line)
	case tkRepeat:
		c.repeatStat(line)
	case tkFunction:
		c.functionStat(line)
	case tkLocal:
		c.next()
		if c.accept(tkFunction) {
			c.localFunction()
		} else {
			c.localStat()
		}
	case tkReturn:
		c.returnStat()
		return true
	case tkBreak:
		c.next()
		c.breakStat()
		return true
	default:
		c.exprStat()
	}
	return false
}

// scope reads a block with its own variables.
func (c *compiler) scope() {
	var b block
	c.openBlock(&b, false)
	c.chunk()
	c.closeBlock()
}

// condition reads an expression and returns the list of jumps taken if it counts as false.
func (c *compiler) condition() int {
	e := c.expr()
	if e.kind == isNil {
		e.kind = isFalse
	}
	c.goIfTrue(&e)
	return e.ifFalse
}

func (c *compiler) ifStat(line int) {
	toEnd := noJump
	toNext := c.thenBlock()
	for c.tok.token == tkElseif {
		toEnd = c.join(toEnd, c.jump())
		c.jumpHere(toNext)
		toNext = c.thenBlock()
	}
	if c.tok.token == tkElse {
		toEnd = c.join(toEnd, c.jump())
		c.jumpHere(toNext)
		c.next()
		c.scope()
	} else {
		toEnd = c.join(toEnd, toNext)
	}
	c.jumpHere(toEnd)
	c.expectMatch(tkEnd, tkIf, line)
}

// thenBlock reads "if condition then block" and returns the jumps taken if the condition is false.
func (c *compiler) thenBlock() int {
	c.next()
	toNext := c.condition()
	c.skip(tkThen)
	c.scope()
	return toNext
}

func (c *compiler) whileStat(line int) {
	c.next()
	start := c.label()
	toEnd := c.condition()
	var b block
	c.openBlock(&b, true)
	c.skip(tkDo)
	c.scope()
	c.jumpTo(c.jump(), start)
	c.expectMatch(tkEnd, tkWhile, line)
	c.closeBlock()
	c.jumpHere(toEnd)
}

func (c *compiler) repeatStat(line int) {
	start := c.label()
	var loop, body block
	c.openBlock(&loop, true)
	c.openBlock(&body, false)
	c.next()
	c.chunk()
	c.expectMatch(tkUntil, tkRepeat, line)
	again := c.condition() // the condition can use the variables of the body
	if body.captured {
		// Both ways out of the body must close its upvalues.
		c.breakStat()
		c.jumpHere(again)
		c.closeBlock()
		c.jumpTo(c.jump(), start)
	} else {
		c.closeBlock()
		c.jumpTo(again, start)
	}
	c.closeBlock()
}

func (c *compiler) breakStat() {
	b := c.fn.block
	captured := false
	for b != nil && !b.loop {
		captured = captured || b.captured
		b = b.outer
	}
	if b == nil {
		c.failHere("no loop to break")
	}
	if captured {
		c.emit(instr{op: opClose, a: uint8(b.locals)})
	}
	b.breaks = c.join(b.breaks, c.jump())
}

func (c *compiler) forStat(line int) {
	var b block
	c.openBlock(&b, true)
	c.next()
	name := c.name()
	switch c.tok.token {
	case '=':
		c.numericFor(name, line)
	case ',', tkIn:
		c.genericFor(name)
	default:
		c.failHere("'=' or 'in' expected")
	}
	c.expectMatch(tkEnd, tkFor, line)
	c.closeBlock()
}

func (c *compiler) numericFor(name string, line int) {
	base := c.fn.free
	c.declare("(for index)")
	c.declare("(for limit)")
	c.declare("(for step)")
	c.declare(name)
	c.skip('=')
	c.exprToNextReg()
	c.skip(',')
	c.exprToNextReg()
	if c.accept(',') {
		c.exprToNextReg()
	} else {
		c.emit(instr{op: opLoadK, a: uint8(c.fn.free), d: int32(c.numberConst(1))})
		c.reserve(1)
	}
	c.forBody(base, line, 1, true)
}

func (c *compiler) exprToNextReg() {
	e := c.expr()
	c.toNextReg(&e)
}

func (c *compiler) genericFor(name string) {
	base := c.fn.free
	c.declare("(for generator)")
	c.declare("(for state)")
	c.declare("(for control)")
	c.declare(name)
	vars := 1
	for c.accept(',') {
		c.declare(c.name())
		vars++
	}
	c.skip(tkIn)
	line := c.line
	last, n := c.exprList()
	c.adjust(3, n, &last)
	c.checkRegisters(3) // to call the generator
	c.forBody(base, line, vars, false)
}

// forBody reads the body of both kinds of loops. The instruction that begins the next round stands
// at the end, and the loop enters there.
func (c *compiler) forBody(base, line, vars int, numeric bool) {
	c.startScope(3)
	c.skip(tkDo)
	var enter int
	if numeric {
		enter = c.emit(instr{op: opForPrep, a: uint8(base), d: noJump})
	} else {
		enter = c.jump()
	}
	var b block
	c.openBlock(&b, false)
	c.startScope(vars)
	c.reserve(vars)
	c.scope()
	c.closeBlock()
	c.jumpHere(enter)
	var again int
	if numeric {
		again = c.emit(instr{op: opForLoop, a: uint8(base), d: noJump})
		c.setLine(line)
	} else {
		c.emit(instr{op: opForIn, a: uint8(base), c: uint16(vars)})
		c.setLine(line)
		again = c.jump()
	}
	c.jumpTo(again, enter+1)
}

func (c *compiler) functionStat(line int) {
	c.next()
	v := c.variable(c.name())
	for c.tok.token == '.' {
		c.field(&v)
	}
	method := c.tok.token == ':'
	if method {
		c.field(&v)
	}
	f := c.body(method, line)
	c.store(&v, &f)
	c.setLine(line)
}

func (c *compiler) localFunction() {
	c.declare(c.name())
	v := newOperand(inLocal, c.fn.free)
	c.reserve(1)
	c.startScope(1) // the function can call itself
	f := c.body(false, c.line)
	c.store(&v, &f)
	fn := c.fn
	fn.p.locals[fn.active[len(fn.active)-1]].start = len(fn.p.code)
}

func (c *compiler) localStat() {
	vars := 0
	for {
		c.declare(c.name())
		vars++
		if !c.accept(',') {
			break
		}
	}
	var last operand
	n := 0
	if c.accept('=') {
		last, n = c.exprList()
	}
	c.adjust(vars, n, &last)
	c.startScope(vars)
}

// adjust makes vars values of n expressions, of which last is not in a register yet.
func (c *compiler) adjust(vars, n int, last *operand) {
	extra := vars - n
	if last.isOpen() {
		extra = max(extra+1, 0)
		c.setResults(last, extra)
		if extra > 1 {
			c.reserve(extra - 1)
		}
		return
	}
	if last.kind != isVoid {
		c.toNextReg(last)
	}
	if extra > 0 {
		reg := c.fn.free
		c.reserve(extra)
		c.emitNil(reg, extra)
	}
}

func (c *compiler) returnStat() {
	c.next()
	if endsBlock(c.tok.token) || c.tok.token == ';' {
		c.emit(instr{op: opReturn, b: 1})
		return
	}
	first := len(c.fn.active)
	e, n := c.exprList()
	switch {
	case e.isOpen():
		c.setResults(&e, allResults)
		if e.kind == isCall && n == 1 {
			c.at(e.index).op = opTailCall
		}
		n = allResults
	case n == 1:
		first = c.toAnyReg(&e)
	default:
		c.toNextReg(&e)
	}
	c.emit(instr{op: opReturn, a: uint8(first), b: uint16(n + 1)})
}

// target is a variable on the left side of an assignment.
type target struct {
	v    operand
	left *target
}

func (c *compiler) exprStat() {
	v := target{v: c.suffixedExpr()}
	if v.v.kind == isCall {
		c.at(v.v.index).c = 1 // a statement uses no results
		return
	}
	c.assignment(&v, 1)
}

// assignment reads the rest of an assignment after n variables, and assigns to the last of them.
func (c *compiler) assignment(t *target, n int) {
	if k := t.v.kind; k < inLocal || k > inTable {
		c.failHere("syntax error")
	}
	if c.accept(',') {
		next := target{v: c.suffixedExpr(), left: t}
		if next.v.kind == inLocal {
			c.saveLocal(t, next.v.index)
		}
		c.checkLimit(n, maxDepth-c.depth, "variables in assignment")
		c.assignment(&next, n+1)
	} else {
		c.skip('=')
		last, values := c.exprList()
		if values == n {
			c.setOneResult(&last)
			c.store(&t.v, &last)
			return
		}
		c.adjust(n, values, &last)
		if values > n {
			c.fn.free -= values - n
		}
	}
	e := newOperand(inReg, c.fn.free-1)
	c.store(&t.v, &e)
}

// saveLocal copies a local variable that is assigned to, if targets further left use it as their
// table or key: they must see its old value.
func (c *compiler) saveLocal(t *target, reg int) {
	saved := c.fn.free
	used := false
	for ; t != nil; t = t.left {
		if t.v.kind != inTable {
			continue
		}
		if t.v.index == reg {
			t.v.index, used = saved, true
		}
		if t.v.key == reg {
			t.v.key, used = saved, true
		}
	}
	if used {
		c.emit(instr{op: opMove, a: uint8(saved), b: uint16(reg)})
		c.reserve(1)
	}
}

// body reads the parameters and the body of a function, from "(" to "end".
func (c *compiler) body(method bool, line int) operand {
	c.openFunc()
	p := c.fn.p
	p.lineDefined = line
	c.skip('(')
	if method {
		c.declare("self")
		c.startScope(1)
	}
	c.params()
	c.skip(')')
	c.chunk()
	c.expectMatch(tkEnd, tkFunction, line)
	c.closeFunc()

	outer := c.fn.p
	outer.protos = append(outer.protos, p)
	e := newOperand(inAnyReg, c.emit(instr{op: opClosure, d: int32(len(outer.protos) - 1)}))
	for _, u := range p.upvals {
		op := opGetUpval
		if u.inStack {
			op = opMove
		}
		c.emit(instr{op: op, b: uint16(u.index)})
	}
	return e
}

func (c *compiler) params() {
	p := c.fn.p
	n, hidden := 0, 0
	for more := c.tok.token != ')'; more; more = !p.vararg && c.accept(',') {
		switch c.tok.token {
		case tkName:
			c.declare(c.name())
			n++
		case tkDots:
			// The old form: a variable arg holds the extra arguments, unless the function uses "...".
			c.next()
			c.declare("arg")
			hidden = 1
			p.vararg, p.needsArg = true, true
		default:
			c.failHere("<name> or '...' expected")
		}
	}
	c.startScope(n + hidden)
	p.params = len(c.fn.active) - hidden
	p.nilTo = len(c.fn.active)
	c.reserve(len(c.fn.active))
}
