package lua

// branch jumps to a label if the truth of e is when, and else goes on. Unless keep is noReg, the
// jump leaves the value of e in that register.
func (g *generator) branch(e expr, when bool, to label, keep int) {
	top := g.top
	e = bare(e)
	logical, _ := e.(*logicalExpr)
	negated, comparison := negatedOperand(e), asComparison(e)
	switch {
	case isAlways(e, !when):
		// "while true" needs no test.
	case logical != nil:
		g.branchLogical(logical, when, to, keep)
	case negated == nil && comparison == nil:
		g.branchOnValue(g.inRegister(e).index, when, to, keep)
	case keep != noReg:
		// The value is a boolean that no register has yet.
		otherwise := g.newLabel()
		g.branch(e, !when, otherwise, noReg)
		g.jump(mLoadJump, keep, oneIf(when), 0, to)
		g.place(otherwise)
	case negated != nil:
		g.branch(negated, !when, to, noReg)
	default:
		left, right := g.lastOperands(comparison)
		g.compare(comparison.last(), left, right, when, to)
	}
	g.top = top
}

// isAlways reports whether e is a constant of a truth.
func isAlways(e expr, truth bool) bool {
	c := asConst(e)
	return c != nil && c.value.Truthy() == truth
}

// negatedOperand returns the x of "not x", else nil.
func negatedOperand(e expr) expr {
	if u, ok := bare(e).(*unaryExpr); ok && u.op == tokNot {
		return u.operand
	}
	return nil
}

func asComparison(e expr) *chainExpr {
	if c, ok := e.(*chainExpr); ok && c.last().op.compares() {
		return c
	}
	return nil
}

func (g *generator) branchOnValue(register int, when bool, to label, keep int) {
	test, testAndCopy := mIfFalse, mSetFalse
	if when {
		test, testAndCopy = mIfTrue, mSetTrue
	}
	if keep == noReg || keep == register {
		g.jump(test, register, 0, 0, to)
	} else {
		g.jump(testAndCopy, keep, register, 0, to)
	}
}

// branchLogical is branch for "and" and "or". An operand that stops the evaluation either takes the
// jump, or rules it out.
func (g *generator) branchLogical(e *logicalExpr, when bool, to label, keep int) {
	ruledOut := g.newLabel()
	for i, x := range e.operands {
		if e.stopsAt == when || i == len(e.operands)-1 {
			g.branch(x, when, to, keep)
		} else {
			g.branch(x, e.stopsAt, ruledOut, noReg)
		}
	}
	g.place(ruledOut)
}

// logical computes the value of "and" or "or".
func (g *generator) logical(e *logicalExpr, dst int) valueName {
	done, last := g.newLabel(), len(e.operands)-1
	for _, x := range e.operands[:last] {
		g.branch(x, e.stopsAt, done, dst)
	}
	name := g.load(e.operands[last], dst)
	g.place(done)
	if stops, _ := stopsEarly(e); stops {
		return valueName{}
	}
	return name
}

// stopsEarly reports whether e ends before its last operand, and with which truth, supposing that
// each tested value stops its operator. Lua's errors name a value on that supposition: they call
// "(a and b or c)" c, and have no name for "(a or c)".
func stopsEarly(e expr) (stops, truth bool) {
	if x := negatedOperand(e); x != nil {
		stops, truth = stopsEarly(x)
		return stops, !truth
	}
	l, ok := bare(e).(*logicalExpr)
	if !ok {
		return false, false
	}
	last := len(l.operands) - 1
	for _, x := range l.operands[:last] {
		stops, truth = stopsEarly(x)
		if (stops && truth == l.stopsAt) || (!stops && !isAlways(lastOperand(x), !l.stopsAt)) {
			return true, l.stopsAt
		}
	}
	return stopsEarly(l.operands[last])
}

// lastOperand returns the c of "a or b and c".
func lastOperand(e expr) expr {
	if l, ok := bare(e).(*logicalExpr); ok {
		return lastOperand(l.operands[len(l.operands)-1])
	}
	return e
}

// comparisonOps has the words for two registers, and for a constant on either side. "a > b" is
// "b < a", also for metamethods and errors.
var comparisonOps = [tokenKinds]struct {
	registers, constantRight, constantLeft operation
	mirrored                               bool
}{
	tokEqual:        {mEq, mEqK, mEqK, false},
	tokNotEqual:     {mEq, mEqK, mEqK, false},
	tokLess:         {mLt, mLtK, mGtK, false},
	tokGreater:      {mLt, mLtK, mGtK, true},
	tokLessEqual:    {mLe, mLeK, mGeK, false},
	tokGreaterEqual: {mLe, mLeK, mGeK, true},
}

// compare jumps to a label if the outcome of a comparison is when.
func (g *generator) compare(s *step, left, right operand, when bool, to label) {
	forms := comparisonOps[s.op]
	if forms.mirrored {
		left, right = right, left
	}
	outcome := oneIf(when != (s.op == tokNotEqual))
	fits := func(o operand) bool { return g.isNumber(o) || (o.isConst && forms.registers == mEq) }

	g.line = s.line
	switch {
	case fits(right):
		g.jump(forms.constantRight, outcome, g.register(left), right.index, to)
	case fits(left):
		g.jump(forms.constantLeft, outcome, g.register(right), left.index, to)
	default:
		g.jump(forms.registers, outcome, g.register(left), g.register(right), to)
	}
}
