package lua

import "math"

// operand is an expression whose code may not be complete. The compiler puts off the load of a
// value until it knows the register for it, or that none is needed. So "a + f()" reads the local
// variable a after the call of f.
type operand struct {
	kind  operandKind
	index int     // see operandKind
	key   int     // of inTable: the register or constant of the key
	num   float64 // of isNumberConst

	// Lists of jumps that leave the expression when its value is known to count as true or false.
	ifTrue, ifFalse int
}

type operandKind uint8

const (
	isVoid        operandKind = iota // nothing
	isNil                            // the constants nil, true and false
	isTrue                           //
	isFalse                          //
	isConst                          // constant number index
	isNumberConst                    // num, which is no constant of the function yet
	inLocal                          // local variable in register index
	inUpval                          // upvalue number index
	inGlobal                         // the global variable that constant index names
	inTable                          // element key of the table in register index
	isJump                           // a comparison: jump index is taken if it holds
	inAnyReg                         // instruction index yields it, in a register yet to be chosen
	inReg                            // register index
	isCall                           // the results of the call at instruction index
	isVararg                         // the values of the opVararg at instruction index
)

func newOperand(kind operandKind, index int) operand {
	return operand{kind: kind, index: index, ifTrue: noJump, ifFalse: noJump}
}

func (e *operand) hasJumps() bool { return e.ifTrue != e.ifFalse }

// isOpen reports whether the expression can yield any number of values.
func (e *operand) isOpen() bool { return e.kind == isCall || e.kind == isVararg }

// isNumeral reports whether the expression is a number known now.
func (e *operand) isNumeral() bool { return e.kind == isNumberConst && !e.hasJumps() }

const allResults = -1

// setResults tells a call or ... how many values to yield.
func (c *compiler) setResults(e *operand, n int) {
	switch e.kind {
	case isCall:
		c.at(e.index).c = uint16(n + 1)
	case isVararg:
		i := c.at(e.index)
		i.b = uint16(n + 1)
		i.a = uint8(c.fn.free)
		c.reserve(1)
	}
}

// setOneResult cuts a call or ... to one value.
func (c *compiler) setOneResult(e *operand) {
	switch e.kind {
	case isCall:
		e.kind, e.index = inReg, int(c.at(e.index).a)
	case isVararg:
		c.at(e.index).b = 2
		e.kind = inAnyReg
	}
}

// load adds the instruction that reads a variable.
func (c *compiler) load(e *operand) {
	switch e.kind {
	case inLocal:
		e.kind = inReg
		return
	case inUpval:
		e.index = c.emit(instr{op: opGetUpval, b: uint16(e.index)})
	case inGlobal:
		e.index = c.emit(instr{op: opGetGlobal, d: int32(e.index)})
	case inTable:
		c.release(e.key)
		c.release(e.index)
		e.index = c.emit(instr{op: opGetTable, b: uint16(e.index), c: uint16(e.key)})
	case isCall, isVararg:
		c.setOneResult(e)
		return
	default:
		return
	}
	e.kind = inAnyReg
}

// loadTo puts the value into reg, except the values of jumps.
func (c *compiler) loadTo(e *operand, reg int) {
	c.load(e)
	switch e.kind {
	case isNil:
		c.emitNil(reg, 1)
	case isFalse:
		c.emit(instr{op: opLoadBool, a: uint8(reg)})
	case isTrue:
		c.emit(instr{op: opLoadBool, a: uint8(reg), b: 1})
	case isConst:
		c.emit(instr{op: opLoadK, a: uint8(reg), d: int32(e.index)})
	case isNumberConst:
		c.emit(instr{op: opLoadK, a: uint8(reg), d: int32(c.numberConst(e.num))})
	case inAnyReg:
		c.at(e.index).a = uint8(reg)
	case inReg:
		if reg != e.index {
			c.emit(instr{op: opMove, a: uint8(reg), b: uint16(e.index)})
		}
	default: // nothing, or a comparison
		return
	}
	e.kind, e.index = inReg, reg
}

// toReg puts the final value into reg.
func (c *compiler) toReg(e *operand, reg int) {
	c.loadTo(e, reg)
	if e.kind == isJump {
		e.ifTrue = c.join(e.ifTrue, e.index)
	}
	if e.hasJumps() {
		// A jump whose test yields no value goes to an instruction that loads true or false.
		loadFalse, loadTrue := noJump, noJump
		if c.needsValue(e.ifTrue) || c.needsValue(e.ifFalse) {
			over := noJump
			if e.kind != isJump {
				over = c.jump()
			}
			c.label()
			loadFalse = c.emit(instr{op: opLoadBool, a: uint8(reg), c: 1})
			c.label()
			loadTrue = c.emit(instr{op: opLoadBool, a: uint8(reg), b: 1})
			c.jumpHere(over)
		}
		end := c.label()
		c.patch(e.ifFalse, end, reg, loadFalse)
		c.patch(e.ifTrue, end, reg, loadTrue)
	}
	*e = newOperand(inReg, reg)
}

// toNextReg puts the value into the next free register.
func (c *compiler) toNextReg(e *operand) {
	c.load(e)
	c.releaseOperand(e)
	c.reserve(1)
	c.toReg(e, c.fn.free-1)
}

// toAnyReg puts the value into a register, the one it is in if it can stay there.
func (c *compiler) toAnyReg(e *operand) int {
	c.load(e)
	if e.kind == inReg {
		if !e.hasJumps() {
			return e.index
		}
		if e.index >= len(c.fn.active) { // no variable's register
			c.toReg(e, e.index)
			return e.index
		}
	}
	c.toNextReg(e)
	return e.index
}

// toValue makes sure that the value is known when the next instruction runs.
func (c *compiler) toValue(e *operand) {
	if e.hasJumps() {
		c.toAnyReg(e)
	} else {
		c.load(e)
	}
}

// toRK returns the value as an operand of an instruction: a constant if it is one, else a register.
func (c *compiler) toRK(e *operand) int {
	c.toValue(e)
	switch e.kind {
	case isNil, isTrue, isFalse, isNumberConst:
		if len(c.fn.p.consts) > maxKonst {
			break
		}
		switch e.kind {
		case isNil:
			e.index = c.smallConst(Nil)
		case isTrue:
			e.index = c.smallConst(True)
		case isFalse:
			e.index = c.smallConst(False)
		default:
			e.index = c.numberConst(e.num)
		}
		e.kind = isConst
		return konst + e.index
	case isConst:
		if e.index <= maxKonst {
			return konst + e.index
		}
	}
	return c.toAnyReg(e)
}

// store assigns the value e to a variable.
func (c *compiler) store(v, e *operand) {
	switch v.kind {
	case inLocal:
		c.releaseOperand(e)
		c.toReg(e, v.index)
		return
	case inUpval:
		c.emit(instr{op: opSetUpval, a: uint8(c.toAnyReg(e)), b: uint16(v.index)})
	case inGlobal:
		c.emit(instr{op: opSetGlobal, a: uint8(c.toAnyReg(e)), d: int32(v.index)})
	case inTable:
		rk := c.toRK(e)
		c.emit(instr{op: opSetTable, a: uint8(v.index), b: uint16(v.key), c: uint16(rk)})
	}
	c.releaseOperand(e)
}

// method turns e into the method e:key and puts it and e itself into the next two registers.
func (c *compiler) method(e *operand, key operand) {
	object := c.toAnyReg(e)
	c.releaseOperand(e)
	reg := c.fn.free
	c.reserve(2)
	rk := c.toRK(&key)
	c.emit(instr{op: opSelf, a: uint8(reg), b: uint16(object), c: uint16(rk)})
	c.releaseOperand(&key)
	e.kind, e.index = inReg, reg
}

// jumpIf adds a test of e and a jump that is taken if e counts as cond.
func (c *compiler) jumpIf(e *operand, cond bool) int {
	want := uint16(0)
	if cond {
		want = 1
	}
	if e.kind == inAnyReg {
		if not := *c.at(e.index); not.op == opNot {
			// Test what the opNot reads, the other way round.
			fn := c.fn
			fn.p.code = fn.p.code[:len(fn.p.code)-1]
			fn.p.lines = fn.p.lines[:len(fn.p.lines)-1]
			return c.testJump(instr{op: opTest, a: uint8(not.b), c: 1 - want})
		}
	}
	if e.kind != inReg {
		c.reserve(1)
		c.loadTo(e, c.fn.free-1)
	}
	c.releaseOperand(e)
	return c.testJump(instr{op: opTestSet, a: noReg, b: uint16(e.index), c: want})
}

// goIfTrue lets the code go on if e counts as true, and jump otherwise.
func (c *compiler) goIfTrue(e *operand) {
	c.load(e)
	jump := noJump
	switch e.kind {
	case isConst, isNumberConst, isTrue:
	case isJump:
		c.invert(e)
		jump = e.index
	default:
		jump = c.jumpIf(e, false)
	}
	e.ifFalse = c.join(e.ifFalse, jump)
	c.jumpHere(e.ifTrue)
	e.ifTrue = noJump
}

// goIfFalse lets the code go on if e counts as false, and jump otherwise.
func (c *compiler) goIfFalse(e *operand) {
	c.load(e)
	jump := noJump
	switch e.kind {
	case isNil, isFalse:
	case isJump:
		jump = e.index
	default:
		jump = c.jumpIf(e, true)
	}
	e.ifTrue = c.join(e.ifTrue, jump)
	c.jumpHere(e.ifFalse)
	e.ifFalse = noJump
}

// invert makes a comparison jump if it does not hold.
func (c *compiler) invert(e *operand) {
	i := c.control(e.index)
	i.a = 1 - i.a
}

// not turns e into "not e".
func (c *compiler) not(e *operand) {
	c.load(e)
	switch e.kind {
	case isNil, isFalse:
		e.kind = isTrue
	case isConst, isNumberConst, isTrue:
		e.kind = isFalse
	case isJump:
		c.invert(e)
	default:
		if e.kind != inReg {
			c.reserve(1)
			c.loadTo(e, c.fn.free-1)
		}
		c.releaseOperand(e)
		e.index = c.emit(instr{op: opNot, b: uint16(e.index)})
		e.kind = inAnyReg
	}
	e.ifTrue, e.ifFalse = e.ifFalse, e.ifTrue
	c.dropValues(e.ifFalse)
	c.dropValues(e.ifTrue)
}

// fold computes the result of two constants, which it puts into a. It leaves divisions by zero and
// NaNs to the machine.
func fold(op opcode, a, b *operand) bool {
	if !a.isNumeral() || !b.isNumeral() || op == opLen || op == opConcat {
		return false
	}
	if (op == opDiv || op == opMod) && b.num == 0 {
		return false
	}
	f := compute(op, a.num, b.num)
	if math.IsNaN(f) {
		return false
	}
	a.num = f
	return true
}
