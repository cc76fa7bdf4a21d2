package lua

// A list of jumps that lead to the same place, which is not known yet, takes no memory: while a
// jump waits, its field d is the next jump of the list, or noJump at the end.

// emit adds an instruction and returns its position.
func (c *compiler) emit(i instr) int {
	fn := c.fn
	here := len(fn.p.code)
	c.patch(fn.pending, here, noReg, here)
	fn.pending = noJump
	fn.p.code = append(fn.p.code, i)
	fn.p.lines = append(fn.p.lines, int32(c.lastLine))
	return here
}

// at returns instruction pc for a change.
func (c *compiler) at(pc int) *instr { return &c.fn.p.code[pc] }

// setLine changes the line of the newest instruction.
func (c *compiler) setLine(line int) { c.fn.p.lines[len(c.fn.p.lines)-1] = int32(line) }

// label marks the next instruction as one that something jumps to, and returns its position.
func (c *compiler) label() int {
	c.fn.lastLabel = len(c.fn.p.code)
	return c.fn.lastLabel
}

// emitNil sets n registers to nil.
func (c *compiler) emitNil(from, n int) {
	fn := c.fn
	code := fn.p.code
	if len(code) > fn.lastLabel { // no jump leads here, so what came before holds
		if len(code) == 0 {
			if from >= len(fn.active) {
				fn.p.nilTo = from + n
				return // the machine sets them when the function starts
			}
		} else if last := &code[len(code)-1]; last.op == opLoadNil && int(last.a) <= from && from <= int(last.b)+1 {
			last.b = uint16(max(int(last.b), from+n-1))
			return
		}
	}
	c.emit(instr{op: opLoadNil, a: uint8(from), b: uint16(from + n - 1)})
}

// jump adds a jump and returns the list that has it. Jumps that led here join the list.
func (c *compiler) jump() int {
	waiting := c.fn.pending
	c.fn.pending = noJump
	list := c.emit(instr{op: opJump, d: noJump})
	return c.join(list, waiting)
}

// testJump adds a test and the jump that belongs to it.
func (c *compiler) testJump(test instr) int {
	c.emit(test)
	return c.jump()
}

func (c *compiler) setTarget(pc, target int) {
	if n := target - (pc + 1); n > maxJump || n < -maxJump {
		c.failHere("control structure too long")
	}
	c.at(pc).d = int32(target)
}

// join returns a list with the jumps of both.
func (c *compiler) join(a, b int) int {
	switch {
	case b == noJump:
		return a
	case a == noJump:
		return b
	}
	last := a
	for c.at(last).d != noJump {
		last = int(c.at(last).d)
	}
	c.setTarget(last, b)
	return a
}

// jumpHere makes the jumps of a list lead to the next instruction.
func (c *compiler) jumpHere(list int) {
	c.label()
	c.fn.pending = c.join(c.fn.pending, list)
}

// jumpTo makes the jumps of a list lead to target.
func (c *compiler) jumpTo(list, target int) {
	if target == len(c.fn.p.code) {
		c.jumpHere(list)
		return
	}
	c.patch(list, target, noReg, target)
}

// patch gives each jump of a list its target. Those whose test yields a value (opTestSet) put it
// into reg and go to valueTarget.
func (c *compiler) patch(list, valueTarget, reg, target int) {
	for list != noJump {
		next := int(c.at(list).d)
		if c.keepValue(list, reg) {
			c.setTarget(list, valueTarget)
		} else {
			c.setTarget(list, target)
		}
		list = next
	}
}

// control returns the instruction that decides about a jump: the test before it, or the jump
// itself.
func (c *compiler) control(jump int) *instr {
	if jump >= 1 && c.at(jump-1).op.isTest() {
		return c.at(jump - 1)
	}
	return c.at(jump)
}

// keepValue makes the test of a jump put its value into reg. With noReg, or if the value is there
// already, the test becomes one without a value. It returns false if the test yields no value.
func (c *compiler) keepValue(jump, reg int) bool {
	i := c.control(jump)
	if i.op != opTestSet {
		return false
	}
	if reg != noReg && reg != int(i.b) {
		i.a = uint8(reg)
	} else {
		*i = instr{op: opTest, a: uint8(i.b), c: i.c}
	}
	return true
}

func (c *compiler) dropValues(list int) {
	for ; list != noJump; list = int(c.at(list).d) {
		c.keepValue(list, noReg)
	}
}

// needsValue reports whether a jump of the list has a test without a value.
func (c *compiler) needsValue(list int) bool {
	for ; list != noJump; list = int(c.at(list).d) {
		if c.control(list).op != opTestSet {
			return true
		}
	}
	return false
}

// reserve takes the next n registers.
func (c *compiler) reserve(n int) {
	c.checkRegisters(n)
	c.fn.free += n
}

// checkRegisters makes sure that the function has n more registers.
func (c *compiler) checkRegisters(n int) {
	need := c.fn.free + n
	if need > c.fn.p.maxStack {
		if need >= maxRegisters {
			c.failHere("function or expression too complex")
		}
		c.fn.p.maxStack = need
	}
}

// release frees the register of an operand, unless it is a constant or a variable's register.
func (c *compiler) release(rk int) {
	if rk < konst && rk >= len(c.fn.active) {
		c.fn.free--
	}
}

func (c *compiler) releaseOperand(e *operand) {
	if e.kind == inReg {
		c.release(e.index)
	}
}

func (c *compiler) addConst(v Value) int {
	p := c.fn.p
	if len(p.consts) >= maxConsts {
		panic(syntaxError{"constant table overflow", c.line})
	}
	p.consts = append(p.consts, v)
	return len(p.consts) - 1
}

func (c *compiler) stringConst(s string) int {
	i, ok := c.fn.strings[s]
	if !ok {
		i = c.addConst(String(s))
		c.fn.strings[s] = i
	}
	return i
}

// numberConst returns the constant f. 0 and -0 are the same constant, the one that came first.
func (c *compiler) numberConst(f float64) int {
	i, ok := c.fn.numbers[f]
	if !ok {
		i = c.addConst(number(f))
		c.fn.numbers[f] = i
	}
	return i
}

// smallConst returns the constant nil, false or true.
func (c *compiler) smallConst(v Value) int {
	i := &c.fn.others[v.n]
	if *i == 0 {
		*i = c.addConst(v) + 1
	}
	return *i - 1
}
