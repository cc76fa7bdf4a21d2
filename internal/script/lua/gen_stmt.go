package lua

import "slices"

// Between two statements, only the variables in scope occupy registers.

// declare brings variables into scope.
func (g *generator) declare(list ...*variable) {
	for _, v := range list {
		g.occupy(v.register+1, v.end)
		if v.captured {
			g.captured = append(g.captured, v.register)
		}
	}
}

// closeFrom prepares to leave the scope of the variables in a register and above: closures that
// refer to one of them need it to live on.
func (g *generator) closeFrom(register int) {
	if n := len(g.captured); n > 0 && g.captured[n-1] >= register {
		g.emit(mClose, register, 0, 0, 0)
	}
}

// endScope ends the scope of the variables in a register and above.
func (g *generator) endScope(register int) {
	g.closeFrom(register)
	below, _ := slices.BinarySearch(g.captured, register)
	g.captured, g.top = g.captured[:below], register
}

// statements generates a block, and leaves its variables in scope.
func (g *generator) statements(b block) {
	for _, s := range b {
		s.generate(g)
	}
}

func (b block) generate(g *generator) {
	base := g.top
	g.statements(b)
	g.endScope(base)
}

func (s callStmt) generate(g *generator) {
	base := g.top
	g.expand(s.call, 0)
	g.top = base
}

func (s *localStmt) generate(g *generator) {
	g.pushExactly(s.values, len(s.variables), s.end)
	g.declare(s.variables...)
}

func (s *returnStmt) generate(g *generator) {
	base := g.top
	switch {
	case len(s.values) == 0:
		g.emit(mReturn0, 0, 0, 0, 0)
	case len(s.values) == 1 && !isMultiple(s.values[0]):
		g.emit(mReturn1, g.inRegister(s.values[0]).index, 0, 0, 0)
	case len(s.values) == 1 && asCall(s.values[0]) != nil:
		call := asCall(s.values[0])
		callee, _ := g.lastOperands(call)
		g.call(mTailCall, call.last(), callee, base, allResults)
		g.emit(mReturn, base, 0, 0, 0)
	default:
		g.emit(mReturn, base, g.pushOpen(s.values, base)+1, 0, 0)
	}
	g.top = base
}

func (s *ifStmt) generate(g *generator) {
	done := g.newLabel()
	for i, c := range s.clauses {
		next := g.newLabel()
		g.branch(c.condition, false, next, noReg)
		c.body.generate(g)
		if i < len(s.clauses)-1 || len(s.otherwise) > 0 {
			g.jump(mJump, 0, 0, 0, done)
		}
		g.place(next)
	}
	s.otherwise.generate(g)
	g.place(done)
}

// loop is what a break needs to know.
type loop struct {
	exit label
	base int // the first register of the variables inside
}

// inLoop generates a loop. Its function gets a label, placed at the start.
func (g *generator) inLoop(generate func(start label)) {
	outer, start := g.loop, g.newLabel()
	g.loop = loop{g.newLabel(), g.top}
	g.place(start)
	generate(start)
	g.place(g.loop.exit)
	g.loop = outer
}

func (breakStmt) generate(g *generator) {
	g.closeFrom(g.loop.base)
	g.jump(mJump, 0, 0, 0, g.loop.exit)
}

func (s *whileStmt) generate(g *generator) {
	g.inLoop(func(start label) {
		g.line = s.condition.at().line
		g.branch(s.condition, false, g.loop.exit, noReg)
		s.body.generate(g)
		g.jump(mLoop, 0, 0, 0, start)
	})
}

func (s *repeatStmt) generate(g *generator) {
	g.inLoop(func(start label) {
		// The condition sees the body's variables, so their scope ends on both ways after it.
		done := g.newLabel()
		g.statements(s.body)
		g.line = s.condition.at().line
		g.branch(s.condition, true, done, noReg)
		g.closeFrom(g.loop.base)
		g.jump(mLoop, 0, 0, 0, start)
		g.place(done)
		g.endScope(g.loop.base)
	})
}

// A for loop has its test after the body, so that a round takes one jump.
func (s *forStmt) generate(g *generator) {
	state, test := g.top, g.newLabel()
	g.pushExactly(s.values, loopState, s.head)
	enter, repeat := mForPrep, mForLoop
	if !s.numeric {
		enter, repeat = mJump, mForIn
		g.proto.maxStack = max(g.proto.maxStack, g.top+loopState) // it calls a copy of the state
	}
	g.line = s.line
	g.jump(enter, state, 0, 0, test)

	g.inLoop(func(start label) {
		visible := s.variables[loopState:]
		g.declare(visible...)
		g.statements(s.body)
		g.endScope(g.loop.base)

		g.place(test)
		g.line = s.line
		g.describe(operand{index: state, name: valueName{localName, s.variables[0].symbol}})
		g.jump(repeat, state, 0, len(visible), start)
	})
	g.top = state
}

// target is the left side of an assignment, with its operands computed.
type target struct {
	kind        nameKind
	index       int     // of a variable: its register, its number as an upvalue, or its name's constant
	object, key operand // of a field
}

// An assignment computes its targets and then its values from left to right, and stores from right
// to left.
func (s *assignStmt) generate(g *generator) {
	base := g.top
	targets := make([]target, 0, 4)
	for _, e := range s.targets {
		targets = append(targets, g.target(e, targets))
	}

	first := g.top
	if last := len(targets) - 1; last == len(s.values)-1 {
		// The last value need not wait in a register.
		for _, e := range s.values[:last] {
			g.push(e)
		}
		g.assign(targets[last], s.values[last], s.end.line)
		targets = targets[:last]
	} else {
		g.pushExactly(s.values, len(targets), s.end)
	}

	g.line = s.end.line
	for i, to := range slices.Backward(targets) {
		g.top = first + i + 1
		g.store(to, operand{index: first + i})
	}
	g.top = base
}

// target computes a target that stands after others.
func (g *generator) target(e expr, earlier []target) target {
	v, ok := e.(*nameExpr)
	switch {
	case !ok:
		object, key := g.lastOperands(e.(*chainExpr))
		return target{kind: fieldName, object: object, key: key}
	case v.kind == globalName:
		return target{kind: globalName, index: g.text(v.symbol, v.end)}
	case v.kind == localName:
		g.preserve(v, earlier)
	}
	return target{kind: v.kind, index: v.index}
}

// preserve gives the targets that use a variable a copy of it. In "t[i], i = 1, 2" the variable is
// stored first, and t[i] still means the old i.
func (g *generator) preserve(v *nameExpr, targets []target) {
	saved := noReg
	for i := range targets {
		for _, o := range []*operand{&targets[i].object, &targets[i].key} {
			if targets[i].kind != fieldName || o.isConst || o.index != v.index {
				continue
			}
			if saved == noReg {
				saved = g.push(v).index
			}
			o.index = saved
		}
	}
}

// assign computes a value and stores it. If the store fails, it does so on the given line.
func (g *generator) assign(to target, e expr, line int32) {
	var value operand
	switch to.kind {
	case localName:
		g.load(e, to.index)
		return
	case fieldName:
		value = g.operand(e)
	default:
		value = g.inRegister(e)
	}
	g.line = line
	g.store(to, value)
}

// store assigns a value. Only that of a field may be a constant.
func (g *generator) store(to target, value operand) {
	switch {
	case to.kind == localName:
		g.move(to.index, value.index)
	case to.kind == upvalueName:
		g.emit(mSetUpval, value.index, to.index, 0, 0)
	case to.kind == globalName:
		g.emit(mSetGlobal, value.index, 0, 0, to.index)
	case g.isString(to.key):
		op := mSetField
		if value.isConst {
			op = mSetFieldK
		}
		g.describe(to.object)
		g.emit(op, to.object.index, to.key.index, value.index, g.hash(to.key.index))
	default:
		b, c := g.register(to.key), g.register(value)
		g.describe(to.object)
		g.emit(mSetTable, to.object.index, b, c, 0)
	}
}
