package lua

import (
	"math"
	"math/bits"
)

// load computes an expression into a register, which is a variable's or the first free one. Only
// the last word that runs writes to a variable's register, so "a = f(a) + a" reads the old a twice.
func (g *generator) load(e expr, dst int) (name valueName) {
	top := g.top
	switch e := bare(e).(type) {
	case *constExpr:
		g.loadConstant(e, dst)
	case *nameExpr:
		g.loadVariable(e, dst)
		name = valueName{e.kind, e.symbol}
	case *varargExpr:
		g.emit(mVararg, dst, 2, 0, 0)
	case *funcExpr:
		g.emit(mClosure, dst, 0, 0, len(g.inner))
		g.inner = append(g.inner, e)
	case *tableExpr:
		g.table(e)
		g.move(dst, top)
	case *unaryExpr:
		x := g.inRegister(e.operand)
		g.line = e.line
		g.describe(x)
		g.emit(unaryOps[e.op], dst, x.index, 0, 0)
	case *concatExpr:
		g.concat(e, dst)
	case *logicalExpr:
		name = g.logical(e, dst)
	case *chainExpr:
		left, right := g.lastOperands(e)
		name = g.apply(e.last(), left, right, top, dst, e.position)
	}
	g.top = top
	return name
}

var unaryOps = [tokenKinds]operation{tokMinus: mUnm, tokNot: mNot, tokHash: mLen}

// push computes an expression into a new register.
func (g *generator) push(e expr) operand {
	name := g.load(e, g.top)
	g.occupy(g.top+1, e.at().position)
	return operand{index: g.top - 1, name: name}
}

// inRegister is push, except that a local variable stays where it is. So "a + f()" reads a after
// the call, as in Lua.
func (g *generator) inRegister(e expr) operand {
	if v, ok := bare(e).(*nameExpr); ok && v.kind == localName {
		return operand{index: v.index, name: valueName{localName, v.symbol}}
	}
	return g.push(e)
}

// operand is inRegister, except that a near constant stays where it is too.
func (g *generator) operand(e expr) operand {
	if c := asConst(e); c != nil {
		if index := g.constant(c); isNear(index) {
			return operand{index: index, isConst: true}
		}
	}
	return g.inRegister(e)
}

func (g *generator) loadConstant(e *constExpr, dst int) {
	switch e.value {
	case Nil:
		g.emit(mLoadNil, dst, dst, 0, 0)
	case True:
		g.emit(mLoadTrue, dst, 0, 0, 0)
	case False:
		g.emit(mLoadFalse, dst, 0, 0, 0)
	default:
		if index := g.constant(e); isNear(index) {
			g.emit(mLoadK, dst, 0, index, 0)
		} else {
			g.emit(mLoadFar, dst, 0, 0, index)
		}
	}
}

func (g *generator) loadVariable(e *nameExpr, dst int) {
	g.line = e.line
	switch e.kind {
	case localName:
		g.move(dst, e.index)
	case upvalueName:
		g.emit(mGetUpval, dst, e.index, 0, 0)
	default:
		if index := g.text(e.symbol, e.end); isNear(index) {
			g.emit(mGetGlobal, dst, 0, index, g.hash(index))
		} else {
			g.emit(mGetGlobalFar, dst, 0, 0, index)
		}
	}
}

// concat joins all parts of "a .. b .. c" with one word.
func (g *generator) concat(e *concatExpr, dst int) {
	parts := make([]operand, 0, 8)
	for next := e; next != nil; next, _ = bare(e.right).(*concatExpr) {
		e = next
		parts = append(parts, g.push(e.left))
	}
	parts = append(parts, g.push(e.right))
	for _, part := range parts {
		g.describe(part)
	}
	g.line = e.line
	g.emit(mConcat, dst, parts[0].index, g.top-1, 0)
}

// lastOperands runs a chain up to its last step, and returns the operands of that step. The caller
// decides what becomes of it: a value, a jump, an assignment, or several results.
func (g *generator) lastOperands(e *chainExpr) (left, right operand) {
	base := g.top
	switch s := &e.steps[0]; {
	case s.op.computes() && asNumeral(e.first) != nil:
		right = g.rightOperand(s) // in "0 * f(-0)", the function's first zero is -0
		left = g.operand(e.first)
	case s.op.computes() || s.op.compares():
		left, right = g.operand(e.first), g.rightOperand(s)
	default:
		left, right = g.inRegister(e.first), g.rightOperand(s)
	}

	// The value so far is kept in one register.
	for i := 1; i < len(e.steps); i++ {
		next := &e.steps[i]
		name := g.apply(&e.steps[i-1], left, right, base, base, next.input)
		g.occupy(base+1, next.input)
		left, right = operand{index: base, name: name}, g.rightOperand(next)
	}
	return left, right
}

func (g *generator) rightOperand(s *step) operand {
	if s.calls() {
		return operand{}
	}
	return g.operand(s.operand)
}

// apply computes a step into dst. base is the first register of its chain, and taken is where the
// result is taken.
func (g *generator) apply(s *step, left, right operand, base, dst int, taken position) valueName {
	switch {
	case s.calls():
		g.call(mCall, s, left, base, 1)
		g.move(dst, base)
	case s.op.computes():
		g.arithmetic(s, left, right, dst)
	case s.op.compares():
		holds, done := g.newLabel(), g.newLabel()
		g.compare(s, left, right, true, holds)
		g.jump(mLoadJump, dst, 0, 0, done)
		g.place(holds)
		g.emit(mLoadTrue, dst, 0, 0, 0)
		g.place(done)
	default:
		g.line = taken.line
		g.index(left, right, dst)
		return keyName(fieldName, s.operand)
	}
	return valueName{}
}

// index computes object[key].
func (g *generator) index(object, key operand, dst int) {
	op := mGetTable
	var c, d int
	switch {
	case g.isString(key):
		op = mGetField
		c, d = key.index, g.hash(key.index)
	case g.isNumber(key) && isListIndex(g.consts[key.index].num()):
		op, d = mGetInt, int(g.consts[key.index].num())
	default:
		c = g.register(key)
	}
	g.describe(object)
	g.emit(op, dst, object.index, c, d)
}

func isListIndex(f float64) bool { return f >= 1 && f <= math.MaxInt32 && f == math.Trunc(f) }

var arithmeticOps = [tokenKinds]struct {
	registers, constant operation
	commutes            bool
}{
	tokPlus:    {mAdd, mAddK, true},
	tokStar:    {mMul, mMulK, true},
	tokMinus:   {mSub, mSubK, false},
	tokSlash:   {mDiv, mDivK, false},
	tokPercent: {mMod, mModK, false},
	tokCaret:   {mPow, mPowK, false},
}

func (g *generator) arithmetic(s *step, left, right operand, dst int) {
	forms := arithmeticOps[s.op]
	swapped := forms.commutes && g.isNumber(left)
	if swapped {
		left, right = right, left
	}
	b := g.register(left)
	op, c := forms.constant, right.index
	if !g.isNumber(right) {
		op, c = forms.registers, g.register(right)
	}
	g.line = s.line
	g.describe(left)
	g.describe(right)
	g.emit(op, dst, b, c, oneIf(swapped))
}

// call puts a function and its arguments into the registers from base on, and calls it. Its results
// begin at base too. For a method call, callee is the object.
func (g *generator) call(op operation, s *step, callee operand, base, results int) {
	if s.op == tokColon {
		g.method(s, callee, base)
		callee.name = keyName(methodName, s.operand)
	} else {
		g.move(base, callee.index)
		g.occupy(base+1, s.input)
	}
	args := g.pushOpen(s.args, base+1)
	g.line = s.line
	g.describe(operand{index: base, name: callee.name})
	g.emit(op, base, args+1, results+1, 0)
	g.top = base
}

// method puts an object's method into the register base, and the object after it.
func (g *generator) method(s *step, object operand, base int) {
	g.occupy(base+2, s.input)
	g.line = s.input.line
	if key := g.operand(s.operand); key.isConst {
		g.describe(object)
		g.emit(mSelf, base, object.index, key.index, g.hash(key.index))
	} else {
		g.move(base+1, object.index)
		g.index(object, key, base)
	}
	g.top = base + 2
}

// expand computes n values of a call or of "...", or allResults, from the first free register on.
func (g *generator) expand(e expr, n int) {
	base := g.top
	if c := asCall(e); c != nil {
		callee, _ := g.lastOperands(c)
		g.call(mCall, c.last(), callee, base, n)
	} else {
		g.emit(mVararg, base, n+1, 0, 0)
	}
	g.occupy(base+max(n, 1), e.at().position)
}

// pushOpen pushes all values of a list. It returns how many there are from the register first on,
// or allResults if that depends on the last expression.
func (g *generator) pushOpen(list []expr, first int) int {
	for i, e := range list {
		if i == len(list)-1 && isMultiple(e) {
			g.expand(e, allResults)
			return allResults
		}
		g.push(e)
	}
	return g.top - first
}

// pushExactly computes a list, and pushes n values. Those that it lacks are nil.
func (g *generator) pushExactly(list []expr, n int, end position) {
	top := g.top + n
	for i, e := range list {
		if i == len(list)-1 && isMultiple(e) {
			g.expand(e, max(top-g.top, 0))
		} else {
			g.push(e)
		}
	}
	if g.top < top {
		g.emit(mLoadNil, g.top, top-1, 0, 0)
	}
	g.occupy(top, end)
}

// listBatch is how many elements of a constructor wait in registers before they are stored. It
// decides which value stays in "{'a', [1] = 'b'}".
const listBatch = 50

// table builds a table in a new register.
func (g *generator) table(e *tableExpr) {
	items, table := e.items, g.top
	var open expr
	if n := len(items) - 1; n >= 0 && items[n].key == nil && isMultiple(items[n].value) {
		items, open = items[:n], items[n].value
	}
	elements, keyBits := tableRoom(items)
	g.emit(mNewTable, table, keyBits, 0, elements)
	g.occupy(table+1, e.before)

	stored := 0
	for _, item := range items {
		if item.key != nil {
			top := g.top
			to := target{kind: fieldName, object: operand{index: table}, key: g.operand(item.key)}
			g.assign(to, item.value, item.value.at().line)
			g.top = top
		} else if g.push(item.value).index == table+listBatch {
			g.emit(mSetList, table, listBatch, 0, stored)
			g.top, stored = table+1, stored+listBatch
		}
	}

	if open != nil {
		g.expand(open, allResults)
		g.emit(mSetList, table, 0, 0, stored)
	} else if waiting := g.top - table - 1; waiting > 0 {
		g.emit(mSetList, table, waiting, 0, stored)
	}
}

// tableRoom returns the operands of mNewTable. The sizes show in pairs and #, so they are Lua's:
// elements are rounded up to four significant bits, and other keys to a power of two.
func tableRoom(items []tableItem) (elements, keyBits int) {
	for _, item := range items {
		elements += oneIf(item.key == nil)
	}
	if keys := len(items) - elements; keys > 0 {
		keyBits = 1 + bits.Len(uint(keys-1))
	}
	grain := 1 << max(bits.Len(uint(elements))-4, 0)
	return (elements + grain - 1) / grain * grain, keyBits
}
