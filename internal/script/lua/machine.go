package lua

import "math"

// run executes the Lua function f and what it calls, until f returns to Go. It reports true if the
// coroutine yielded instead. The results, or the yielded values, are in t.open.
//
// The loop handles the common cases: numbers, tables that have the key, functions written in Lua.
// All others go to the functions of machine_slow.go and machine_call.go. Before a call of those,
// f.pc says where the function is.
//
// size: one loop with a case for each operation is what Go's compiler makes fast code of
func (t *thread) run(f *Call) (yielded bool) {
	p := f.fn.code
	r, k := f.regs, p.konst
	code, pc := p.code, f.pc
	for {
		w := code[pc]
		pc++
		switch w.op() {
		case mMove:
			r[w.a()] = r[w.b()]
		case mLoadK:
			r[w.a()] = k[w.c()]
		case mLoadTrue:
			r[w.a()] = Value{n: nTrue}
		case mLoadFalse:
			r[w.a()] = Value{n: nFalse}
		case mLoadJump:
			r[w.a()] = Value{n: nFalse + uint64(w.b())}
			pc = w.d()
		case mLoadNil:
			for a := int(w.a()); a <= int(w.b()); a++ {
				r[uint8(a)] = Value{}
			}
		case mGetUpval:
			r[w.a()] = *f.fn.upvals[w.b()].v
		case mSetUpval:
			*f.fn.upvals[w.b()].v = r[w.a()]

		case mGetGlobal:
			n := f.fn.env.node(w.hash())
			if n.key == k[w.c()] && n.val.n != nNil {
				r[w.a()] = n.val
				continue
			}
			f.pc = pc
			r[w.a()] = t.getField(f, tableValue(f.fn.env), k[w.c()], w.hash())
		case mGetField:
			if o := &r[w.b()]; o.n == nTable {
				n := o.table().node(w.hash())
				if n.key == k[w.c()] && n.val.n != nNil {
					r[w.a()] = n.val
					continue
				}
			}
			f.pc = pc
			r[w.a()] = t.getField(f, r[w.b()], k[w.c()], w.hash())
		case mSelf:
			o := r[w.b()]
			f.pc = pc
			r[w.a()+1] = o
			r[w.a()] = t.getField(f, o, k[w.c()], w.hash())
		case mGetTable:
			o, key := &r[w.b()], &r[w.c()]
			if o.n == nTable && key.n >= nNumber {
				array, x := o.table().array, key.num()
				if i := int(x); uint(i-1) < uint(len(array)) && float64(i) == x && array[i-1].n != nNil {
					r[w.a()] = array[i-1]
					continue
				}
			}
			f.pc = pc
			r[w.a()] = t.getTable(f, *o, *key)
		case mGetInt:
			if o := &r[w.b()]; o.n == nTable {
				array := o.table().array
				if i := w.d() - 1; uint(i) < uint(len(array)) && array[i].n != nNil {
					r[w.a()] = array[i]
					continue
				}
			}
			f.pc = pc
			r[w.a()] = t.getTable(f, r[w.b()], number(float64(w.d())))
		case mSetField:
			if o := &r[w.a()]; o.n == nTable {
				h := o.table()
				n := h.node(w.hash())
				if n.key == k[w.b()] && n.val.n != nNil && !h.readonly {
					n.val = r[w.c()].clean()
					continue
				}
			}
			f.pc = pc
			t.setField(f, r[w.a()], k[w.b()], w.hash(), r[w.c()])
		case mSetFieldK:
			f.pc = pc
			t.setField(f, r[w.a()], k[w.b()], w.hash(), k[w.c()])
		case mSetTable:
			o, key := &r[w.a()], &r[w.b()]
			if o.n == nTable && key.n >= nNumber {
				h, x := o.table(), key.num()
				if i := int(x); uint(i-1) < uint(len(h.array)) && float64(i) == x && !h.readonly &&
					(h.meta == nil || h.array[i-1].n != nNil) {
					h.array[i-1] = r[w.c()].clean()
					continue
				}
			}
			f.pc = pc
			t.setTable(f, *o, *key, r[w.c()])

		case mAdd:
			// Of two NaNs the sum has the sign of the first one, as in C: compiled from this order,
			// the processor keeps that one. TestIsRedis watches it.
			if x, y := &r[w.b()], &r[w.c()]; x.n >= nNumber && y.n >= nNumber {
				r[w.a()].n = number(y.num() + x.num()).n
				continue
			}
			f.pc = pc
			r[w.a()] = t.arith(f)
		case mAddK:
			if x := &r[w.b()]; x.n >= nNumber {
				r[w.a()].n = number(x.num() + k[w.c()].num()).n
				continue
			}
			f.pc = pc
			r[w.a()] = t.arith(f)
		case mSub:
			if x, y := &r[w.b()], &r[w.c()]; x.n >= nNumber && y.n >= nNumber {
				r[w.a()].n = number(x.num() - y.num()).n
				continue
			}
			f.pc = pc
			r[w.a()] = t.arith(f)
		case mSubK:
			if x := &r[w.b()]; x.n >= nNumber {
				r[w.a()].n = number(x.num() - k[w.c()].num()).n
				continue
			}
			f.pc = pc
			r[w.a()] = t.arith(f)
		case mMul:
			if x, y := &r[w.b()], &r[w.c()]; x.n >= nNumber && y.n >= nNumber {
				r[w.a()].n = number(y.num() * x.num()).n
				continue
			}
			f.pc = pc
			r[w.a()] = t.arith(f)
		case mMulK:
			if x := &r[w.b()]; x.n >= nNumber {
				r[w.a()].n = number(x.num() * k[w.c()].num()).n
				continue
			}
			f.pc = pc
			r[w.a()] = t.arith(f)
		case mDiv:
			if x, y := &r[w.b()], &r[w.c()]; x.n >= nNumber && y.n >= nNumber {
				r[w.a()].n = number(x.num() / y.num()).n
				continue
			}
			f.pc = pc
			r[w.a()] = t.arith(f)
		case mDivK:
			if x := &r[w.b()]; x.n >= nNumber {
				r[w.a()].n = number(x.num() / k[w.c()].num()).n
				continue
			}
			f.pc = pc
			r[w.a()] = t.arith(f)
		case mMod:
			if x, y := &r[w.b()], &r[w.c()]; x.n >= nNumber && y.n >= nNumber {
				r[w.a()].n = number(mod(x.num(), y.num())).n
				continue
			}
			f.pc = pc
			r[w.a()] = t.arith(f)
		case mModK:
			if x := &r[w.b()]; x.n >= nNumber {
				r[w.a()].n = number(mod(x.num(), k[w.c()].num())).n
				continue
			}
			f.pc = pc
			r[w.a()] = t.arith(f)
		case mPow, mPowK:
			f.pc = pc
			r[w.a()] = t.arith(f)
		case mUnm:
			if x := &r[w.b()]; x.n >= nNumber {
				r[w.a()].n = number(-x.num()).n
				continue
			}
			f.pc = pc
			r[w.a()] = t.arith(f)
		case mNot:
			x := Value{n: nFalse}
			if r[w.b()].n <= nFalse {
				x.n = nTrue
			}
			r[w.a()] = x
		case mLen:
			f.pc = pc
			r[w.a()] = t.length(f, r[w.b()])
		case mConcat:
			f.pc = pc
			r[w.a()] = t.concat(f, int(w.b()), int(w.c()))

		case mJump:
			pc = w.d()
		case mLoop:
			if t.st.signal.Load() != 0 {
				f.pc = pc
				t.interrupt(f)
			}
			pc = w.d()
		case mEq:
			x, y := &r[w.b()], &r[w.c()]
			var equal bool
			switch {
			case x.n >= nNumber:
				equal = y.n >= nNumber && x.num() == y.num()
			case x.n != y.n:
			case x.n <= nTrue || x.p == y.p:
				equal = true
			default:
				f.pc = pc
				equal = t.equal(f, *x, *y)
			}
			if equal == (w.a() != 0) {
				pc = w.d()
			}
		case mEqK:
			x, y := &r[w.b()], &k[w.c()]
			var equal bool
			switch {
			case x.n >= nNumber:
				equal = y.n >= nNumber && x.num() == y.num()
			case x.n != y.n:
			default:
				equal = x.n <= nTrue || x.p == y.p || x.str() == y.str()
			}
			if equal == (w.a() != 0) {
				pc = w.d()
			}
		case mLt:
			var less bool
			if x, y := &r[w.b()], &r[w.c()]; x.n >= nNumber && y.n >= nNumber {
				less = x.num() < y.num()
			} else {
				f.pc = pc
				less = t.compare(f)
			}
			if less == (w.a() != 0) {
				pc = w.d()
			}
		case mLtK:
			var less bool
			if x := &r[w.b()]; x.n >= nNumber {
				less = x.num() < k[w.c()].num()
			} else {
				f.pc = pc
				less = t.compare(f)
			}
			if less == (w.a() != 0) {
				pc = w.d()
			}
		case mGtK:
			var less bool
			if x := &r[w.b()]; x.n >= nNumber {
				less = k[w.c()].num() < x.num()
			} else {
				f.pc = pc
				less = t.compare(f)
			}
			if less == (w.a() != 0) {
				pc = w.d()
			}
		case mLe:
			var less bool
			if x, y := &r[w.b()], &r[w.c()]; x.n >= nNumber && y.n >= nNumber {
				less = x.num() <= y.num()
			} else {
				f.pc = pc
				less = t.compare(f)
			}
			if less == (w.a() != 0) {
				pc = w.d()
			}
		case mLeK:
			var less bool
			if x := &r[w.b()]; x.n >= nNumber {
				less = x.num() <= k[w.c()].num()
			} else {
				f.pc = pc
				less = t.compare(f)
			}
			if less == (w.a() != 0) {
				pc = w.d()
			}
		case mGeK:
			var less bool
			if x := &r[w.b()]; x.n >= nNumber {
				less = k[w.c()].num() <= x.num()
			} else {
				f.pc = pc
				less = t.compare(f)
			}
			if less == (w.a() != 0) {
				pc = w.d()
			}
		case mIfTrue:
			if r[w.a()].n > nFalse {
				pc = w.d()
			}
		case mIfFalse:
			if r[w.a()].n <= nFalse {
				pc = w.d()
			}
		case mSetTrue:
			if x := r[w.b()]; x.n > nFalse {
				r[w.a()] = x
				pc = w.d()
			}
		case mSetFalse:
			if x := r[w.b()]; x.n <= nFalse {
				r[w.a()] = x
				pc = w.d()
			}

		case mCall:
			f.pc = pc
			a := int(w.a())
			if fv := &r[uint8(a)]; fv.n == nFunction && w.b() != 0 {
				fn := fv.function()
				next := f.next
				regs := r.from(a + 1)
				if q := fn.code; q != nil && !q.vararg && next != nil && regs.address() <= t.limit &&
					t.st.signal.Load() == 0 {
					for n := min(int(w.b())-1, q.params); n < q.nilTo; n++ {
						regs[uint8(n)] = Value{}
					}
					next.fn, next.regs, next.flags = fn, regs, 0
					f = next
					r, k = regs, q.konst
					code, pc = q.code, 0
					continue
				}
			}
			next := t.callSlow(f, w)
			if next == f {
				continue
			}
			if next == nil {
				return true
			}
			f = next
			p := f.fn.code
			r, k = f.regs, p.konst
			code, pc = p.code, 0
		case mTailCall:
			f.pc = pc
			next := t.tailCall(f, w)
			if next == nil {
				return true
			}
			p := next.fn.code
			f = next
			r, k = next.regs, p.konst
			code, pc = p.code, next.pc

		case mReturn0, mReturn1, mReturn:
			if w.op() == mReturn1 && f.open == nil && f.flags&slowReturn == 0 {
				x := r[w.a()]
				f = f.prev
				p := f.fn.code
				r, k = f.regs, p.konst
				code, pc = p.code, f.pc
				if w := code[pc-1]; w.c() == 2 {
					r[w.a()] = x
				} else {
					t.oneResult(f, w, x)
				}
				continue
			}
			f.pc = pc
			if f = t.leave(f, w); f == nil {
				return false
			}
			p := f.fn.code
			r, k = f.regs, p.konst
			code, pc = p.code, f.pc

		case mForLoop:
			a := w.a()
			step := r[a+2].num()
			x := r[a].num() + step
			limit := r[a+1].num()
			if step > 0 && x <= limit || !(step > 0) && limit <= x {
				r[a].n = number(x).n
				r[a+3].n = number(x).n
				if t.st.signal.Load() != 0 {
					f.pc = pc
					t.interrupt(f)
				}
				pc = w.d()
			}
		case mForPrep:
			f.pc = pc
			t.startLoop(f, w.a())
			pc = w.d()
		case mForIn:
			f.pc = pc
			if a := w.a(); t.nextEntry(f, r.from(int(a)), int(w.c())) {
				r[a+2] = r[a+3]
				if t.st.signal.Load() != 0 {
					t.interrupt(f)
				}
				pc = w.d()
			}

		case mNewTable:
			f.pc = pc
			t.frame = f
			r[w.a()] = Value{} // a weak table may wait for the old value to go
			r[w.a()] = tableValue(t.st.NewTable(w.d(), 1<<w.b()/2))
		case mSetList:
			f.pc = pc
			t.setList(f, w)
		case mClose:
			f.closeFrom(int(w.a()))
		case mClosure:
			f.pc = pc
			fn := t.closure(f, f.fn.code.protos[w.d()])
			r[w.a()] = functionValue(fn)
		case mVararg:
			t.vararg(f, w)
		case mLoadFar:
			r[w.a()] = f.fn.code.consts[w.d()]
		case mGetGlobalFar:
			f.pc = pc
			r[w.a()] = t.getTable(f, tableValue(f.fn.env), f.fn.code.consts[w.d()])
		case mSetGlobal:
			f.pc = pc
			t.setTable(f, tableValue(f.fn.env), f.fn.code.consts[w.d()], r[w.a()])
		}
	}
}

// mod is the operator %. The conversion keeps the compiler from merging the two operations, which
// would round once instead of twice.
func mod(a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }

// node returns the node where the chain of a hash begins.
func (t *Table) node(hash uint32) *node { return &t.nodes[hash&uint32(len(t.nodes)-1)] }
