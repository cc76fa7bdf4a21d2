package lua

// The functions here do what the machine's loop leaves to them: conversions, metamethods and
// errors.

// now returns the word that f is at, and makes f the running function.
func (t *thread) now(f *Call) word {
	t.frame = f
	return f.word()
}

// getField reads a field whose name is a constant. If the table has an equal string at another
// address, it takes over the constant's, so that the machine finds the field at once from now on.
func (t *thread) getField(f *Call, o, key Value, hash uint32) Value {
	if o.n == nTable {
		h := o.table()
		for n := h.node(hash); ; n = &h.nodes[n.next-1] {
			if n.key.n == key.n && (n.key.p == key.p || n.hash == hash && n.key.str() == key.str()) {
				n.key = key
				if n.val.n != nNil {
					return n.val
				}
				break
			}
			if n.next == 0 {
				break
			}
		}
		if h.meta == nil {
			return Nil
		}
	}
	return t.getTable(f, o, key)
}

// getTable reads an element. The object is operand b of the instruction, unless that reads a
// global.
func (t *thread) getTable(f *Call, o, key Value) Value {
	t.frame = f
	return t.index(o, key, true)
}

// index is o[key] with metamethods. named says that o is in the register that operand b of the
// instruction names.
func (t *thread) index(o, key Value, named bool) Value {
	for range maxMetaLoop {
		var handler Value
		if o.n == nTable {
			h := o.table()
			if v := h.Get(key); v.n != nNil || h.meta == nil {
				return v
			}
			handler = h.meta.metamethod(metaIndex)
			if handler.n == nNil {
				return Nil
			}
		} else {
			handler = t.st.metamethod(o, metaIndex)
			if handler.n == nNil {
				reg := noReg
				if named {
					reg = t.namedOperand()
				}
				t.typeError("index", o, reg)
			}
		}
		if handler.n == nFunction {
			return t.callMeta(handler, o, key)
		}
		o, named = handler, false
	}
	t.st.runtimeError("loop in gettable")
	return Nil
}

// namedOperand returns the register that has the object which the running instruction indexes.
func (t *thread) namedOperand() int {
	if !t.frame.isLua() {
		return noReg
	}
	switch w := t.frame.word(); w.op() {
	case mGetField, mSelf, mGetInt, mGetTable:
		return int(w.b())
	case mSetField, mSetFieldK, mSetTable:
		return int(w.a())
	default:
		return noReg
	}
}

// setField sets a field whose name is a constant.
func (t *thread) setField(f *Call, o, key Value, hash uint32, v Value) {
	t.frame = f
	if o.n == nTable {
		if h := o.table(); h.meta == nil && !h.readonly {
			*h.stringSlot(key, hash) = v.clean()
			return
		}
	}
	t.setIndex(o, key, v)
}

func (t *thread) setTable(f *Call, o, key, v Value) {
	t.frame = f
	t.setIndex(o, key, v)
}

// setIndex is o[key] = v with metamethods.
func (t *thread) setIndex(o, key, v Value) {
	named := true
	for range maxMetaLoop {
		var handler Value
		if o.n == nTable {
			h := o.table()
			if h.readonly {
				t.st.runtimeError("Attempt to modify a readonly table")
			}
			// C Lua adds the key before it looks for a metamethod, which can change the order of pairs.
			slot := h.slot(key)
			if slot.n == nNil && h.meta != nil {
				handler = h.meta.metamethod(metaNewIndex)
			}
			if handler.n == nNil {
				*slot = v.clean()
				return
			}
		} else {
			handler = t.st.metamethod(o, metaNewIndex)
			if handler.n == nNil {
				reg := noReg
				if named {
					reg = t.namedOperand()
				}
				t.typeError("index", o, reg)
			}
		}
		if handler.n == nFunction {
			t.callMeta(handler, o, key, v)
			return
		}
		o, named = handler, false
	}
	t.st.runtimeError("loop in settable")
}

// compute returns a op b for two numbers.
func compute(op operation, a, b float64) float64 {
	switch op {
	case mAdd:
		return b + a // see mAdd
	case mSub:
		return a - b
	case mMul:
		return b * a
	case mDiv:
		return a / b
	case mMod:
		return mod(a, b)
	case mPow:
		return pow(a, b)
	}
	return -a
}

var arithEvents = map[operation]metaEvent{
	mAdd: metaAdd, mSub: metaSub, mMul: metaMul, mDiv: metaDiv, mMod: metaMod, mPow: metaPow, mUnm: metaUnm,
}

// arith executes an arithmetic instruction.
func (t *thread) arith(f *Call) Value {
	w := t.now(f)
	op := w.op()
	regA, regB := int(w.b()), int(w.c())
	a, b := f.regs[regA], f.regs[regB]
	switch {
	case op == mUnm:
		b, regB = a, regA
	case op >= mAddK:
		op -= mAddK - mAdd
		b, regB = f.fn.code.consts[w.c()], noReg
	}
	if w.d() != 0 {
		a, b = b, a
		regA, regB = regB, regA
	}

	x, okA := a.ToNumber()
	if okA {
		if y, ok := b.ToNumber(); ok {
			return number(compute(op, x, y))
		}
	}
	if v, ok := t.binaryMeta(arithEvents[op], a, b); ok {
		return v
	}
	if !okA {
		b, regB = a, regA
	}
	t.typeError("perform arithmetic on", b, regB)
	return Nil
}

// binaryMeta calls the metamethod for an event of a, else that of b. ok is false if there is none.
func (t *thread) binaryMeta(e metaEvent, a, b Value) (v Value, ok bool) {
	handler := t.st.metamethod(a, e)
	if handler.n == nNil {
		handler = t.st.metamethod(b, e)
	}
	if handler.n == nNil {
		return Nil, false
	}
	return t.callMeta(handler, a, b), true
}

// length is #v.
func (t *thread) length(f *Call, v Value) Value {
	switch {
	case v.n == nTable:
		return number(float64(v.table().Len()))
	case v.isString():
		return number(float64(len(v.str())))
	}
	w := t.now(f)
	if v, ok := t.binaryMeta(metaLen, v, Nil); ok {
		return v
	}
	t.typeError("get length of", v, int(w.b()))
	return Nil
}

// equal compares two tables or userdata that are not the same, or two strings of one length.
func (t *thread) equal(f *Call, a, b Value) bool {
	if a.isString() {
		return a.str() == b.str()
	}
	t.frame = f
	var ma, mb *Table
	switch a.n {
	case nTable:
		ma, mb = a.table().meta, b.table().meta
	case nUserdata:
		ma, mb = a.userdata().meta, b.userdata().meta
	}
	if ma == nil || mb == nil {
		return false
	}
	handler := ma.metamethod(metaEq)
	if handler.n == nNil || ma != mb && !RawEqual(handler, mb.metamethod(metaEq)) {
		return false
	}
	return t.callMeta(handler, a, b).Truthy()
}

// compare executes a word that compares by order.
func (t *thread) compare(f *Call) bool {
	w := t.now(f)
	x, k := f.regs[w.b()], f.fn.code.consts
	switch w.op() {
	case mLt:
		return t.less(x, f.regs[w.c()])
	case mLtK:
		return t.less(x, k[w.c()])
	case mGtK:
		return t.less(k[w.c()], x)
	case mLe:
		return t.lessOrEqual(x, f.regs[w.c()])
	case mLeK:
		return t.lessOrEqual(x, k[w.c()])
	default:
		return t.lessOrEqual(k[w.c()], x)
	}
}

// less is a < b with metamethods.
func (t *thread) less(a, b Value) bool {
	switch {
	case a.isNumber() && b.isNumber():
		return a.num() < b.num()
	case a.isString() && b.isString():
		return a.str() < b.str()
	}
	if a.Kind() == b.Kind() {
		if v, ok := t.orderMeta(metaLt, a, b); ok {
			return v
		}
	}
	t.orderError(a, b)
	return false
}

func (t *thread) lessOrEqual(a, b Value) bool {
	switch {
	case a.isNumber() && b.isNumber():
		return a.num() <= b.num()
	case a.isString() && b.isString():
		return a.str() <= b.str()
	}
	if a.Kind() == b.Kind() {
		if v, ok := t.orderMeta(metaLe, a, b); ok {
			return v
		}
		if v, ok := t.orderMeta(metaLt, b, a); ok {
			return !v
		}
	}
	t.orderError(a, b)
	return false
}

// orderMeta calls a metamethod that both operands share.
func (t *thread) orderMeta(e metaEvent, a, b Value) (v, ok bool) {
	handler := t.st.metamethod(a, e)
	if handler.n == nNil || !RawEqual(handler, t.st.metamethod(b, e)) {
		return false, false
	}
	return t.callMeta(handler, a, b).Truthy(), true
}

// startLoop executes an mForPrep: the start, the limit and the step must be numbers, or strings
// that hold one.
func (t *thread) startLoop(f *Call, a uint8) {
	t.frame = f
	r := f.regs
	for i, what := range [...]string{"initial value", "limit", "step"} {
		v := &r[a+uint8(i)]
		x, ok := v.ToNumber()
		if !ok {
			t.st.runtimeError("'for' " + what + " must be a number")
		}
		*v = number(x)
	}
	r[a].n = number(r[a].num() - r[a+2].num()).n
}

// nextEntry executes an mForIn up to its test: it calls the generator and reports whether the loop
// goes on. r begins with the generator.
func (t *thread) nextEntry(f *Call, r *window, results int) bool {
	if r[0].n == nFunction && r[1].n == nTable && r[0].function().next {
		h := r[1].table()
		if pos := h.position(r[2]); pos >= 0 {
			k, v, next := h.entry(pos)
			if next == 0 {
				return false
			}
			r[3] = k
			if results > 1 {
				r[4] = v
				clear(r[5 : 3+results])
			}
			return true
		}
	}
	t.frame = f
	r[5], r[4], r[3] = r[2], r[1], r[0]
	t.call(r.from(3), 2)
	n := copy(r[3:3+results], t.open)
	clear(r[3+n : 3+results])
	return r[3].n != nNil
}

// setList executes an mSetList.
func (t *thread) setList(f *Call, w word) {
	t.frame = f
	a := int(w.a())
	h := f.regs[a].table()
	values := f.regs[a+1 : a+1+int(w.b())]
	n := len(values)
	if w.b() == 0 {
		values = f.regs[a+1 : t.openAt]
		n = len(values) + len(t.open)
	}
	first := w.d()
	if first+n > len(h.array) {
		h.extendArray(first + n)
	}
	if w.b() == 0 {
		for i, v := range t.open {
			h.array[first+len(values)+i] = v.clean()
		}
	}
	for i, v := range values {
		h.array[first+i] = v.clean()
	}
}

// vararg executes an mVararg.
func (t *thread) vararg(f *Call, w word) {
	a, want := int(w.a()), int(w.b())-1
	if want == allResults {
		t.open = append(t.open[:0], f.args...)
		t.openAt = a
		return
	}
	n := copy(f.regs[a:a+want], f.args)
	clear(f.regs[a+n : a+want])
}

// closure makes a function. Variables of f that it uses become upvalues.
func (t *thread) closure(f *Call, p *proto) *Function {
	t.frame = f
	t.st.alloc(functionSize + len(p.upvals)*8)
	t.st.lastID++
	fn, n := t.st.recycled.functions.take(), len(p.upvals)
	fn.code, fn.env, fn.id, fn.seen = p, f.fn.env, t.st.lastID, 0
	if cap(fn.upvals) < n {
		fn.upvals = make([]*upvalue, n)
	}
	fn.upvals = fn.upvals[:n]
	for i, u := range p.upvals {
		if u.isRegister {
			fn.upvals[i] = t.openUpvalue(f, u.index)
		} else {
			fn.upvals[i] = f.fn.upvals[u.index]
		}
	}
	return fn
}

// openUpvalue returns the upvalue for a register, the same for all functions that use it.
func (t *thread) openUpvalue(f *Call, reg int) *upvalue {
	at := &f.open
	for *at != nil && (*at).reg >= reg {
		if (*at).reg == reg {
			return *at
		}
		at = &(*at).next
	}
	t.st.alloc(upvalueSize)
	u := t.st.recycled.upvalues.take()
	*u = upvalue{v: &f.regs[reg], reg: reg, next: *at}
	*at = u
	return u
}

// closeFrom moves the variables in register reg and above out of the stack, to their upvalues.
func (c *Call) closeFrom(reg int) {
	for u := c.open; u != nil && u.reg >= reg; u = c.open {
		c.open = u.next
		u.next = nil
		u.own = u.v.clean()
		u.v = &u.own
	}
}
