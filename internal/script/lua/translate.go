package lua

// word is an instruction as the machine runs it: the operation in the lowest byte, then the
// operands a, b and c of a byte each, then d, 32 bits.
//
// Word i does what instruction i of the compiler does, so both share line numbers. A test takes the
// jump after it along: it goes to the jump's target, or skips the jump. Most operations exist in
// forms for the kinds of their operands.
type word uint64

type machineOp uint8

const (
	mMove      machineOp = iota // R[a] = R[b]
	mLoadK                      // R[a] = K[c]
	mLoadFar                    // R[a] = constant d, one too far for K
	mLoadTrue                   // R[a] = true
	mLoadFalse                  // R[a] = false
	mLoadJump                   // R[a] = (b != 0); go to d
	mLoadNil                    // R[a] to R[b] = nil
	mGetUpval                   // R[a] = U[b]
	mSetUpval                   // U[b] = R[a]
	mGetGlobal                  // R[a] = G[K[c]], d is the hash
	mGetField                   // R[a] = R[b][K[c]], a string; d is the hash
	mGetTable                   // R[a] = R[b][R[c]]
	mGetInt                     // R[a] = R[b][d]
	mSetField                   // R[a][K[b]] = R[c], a string; d is the hash
	mSetFieldK                  // the same with K[c]
	mSetTable                   // R[a][R[b]] = R[c]
	mSelf                       // R[a+1] = R[b]; R[a] = R[b][K[c]], a string; d is the hash
	mAdd                        // R[a] = R[b] + R[c]
	mAddK                       // R[a] = R[b] + K[c], a number; and so on
	mSub
	mSubK
	mMul
	mMulK
	mDiv
	mDivK
	mMod
	mModK
	mUnm      // R[a] = -R[b]
	mNot      // R[a] = not R[b]
	mLen      // R[a] = #R[b]
	mConcat   // R[a] = R[b] .. ... .. R[c]
	mJump     // go to d
	mLoop     // go back to d
	mEq       // if (R[b] == R[c]) == (a != 0), go to d, else skip the next word
	mEqK      // the same with K[c], which is no table
	mLt       // the same with <
	mLtK      // the same with K[c], a number
	mGtK      // the same with K[c] < R[b]
	mLe       // and the same three with <=
	mLeK      //
	mGeK      //
	mIfTrue   // if R[a] counts as true, go to d, else skip the next word
	mIfFalse  // the same for false
	mSetTrue  // if R[b] counts as true, R[a] = R[b] and go to d, else skip the next word
	mSetFalse // the same for false
	mCall     // R[a], ... = R[a](R[a+1], ...): b-1 arguments, c-1 results
	mTailCall // return R[a](R[a+1], ...)
	mReturn0  // return
	mReturn1  // return R[a]
	mReturn   // return R[a], ...: b-1 values
	mForLoop  // the next round of a numeric loop, see opForLoop
	mForPrep  // its start
	mForIn    // the next round of a generic loop; go to d or skip the next word
	mNewTable // R[a] = {}, with room for d list items and b others, packed
	mSetList  // R[a][d+i] = R[a+i] for i from 1 to b
	mClose    // close the upvalues of R[a] and above
	mClosure  // R[a] = function number d
	mVararg   // R[a], ... = ...: b-1 values
	mTestRare // a comparison in a form that is rare
	mRare     // another instruction in a form that is rare
)

func pack(op machineOp, a, b, c int, d int32) word {
	return word(op) | word(uint8(a))<<8 | word(uint8(b))<<16 | word(uint8(c))<<24 | word(uint32(d))<<32
}

func (w word) op() machineOp { return machineOp(w) }
func (w word) a() uint8      { return uint8(w >> 8) }
func (w word) b() uint8      { return uint8(w >> 16) }
func (w word) c() uint8      { return uint8(w >> 24) }
func (w word) d() int        { return int(int32(w >> 32)) }
func (w word) hash() uint32  { return uint32(w >> 32) }

// link translates a script's functions.
func (p *proto) link() {
	p.konst = windowOn(p.consts)
	p.fast = make([]word, len(p.code))
	for pc := range p.code {
		p.fast[pc] = p.word(pc)
	}
	for _, inner := range p.protos {
		inner.link()
	}
}

// isConst reports whether an operand is a constant of one of the kinds.
func (p *proto) isConst(rk uint16, isKind func(Value) bool) bool {
	return rk >= konst && isKind(p.consts[rk-konst])
}

func (p *proto) hashOf(rk uint16) int32 { return int32(hashString(p.consts[rk-konst].str())) }

// word translates instruction pc.
//
// size: one case for each instruction
func (p *proto) word(pc int) word {
	i := p.code[pc]
	a, b, c := int(i.a), int(i.b), int(i.c)
	switch i.op {
	case opMove:
		return pack(mMove, a, b, 0, 0)
	case opLoadK:
		if i.d > maxKonst {
			return pack(mLoadFar, a, 0, 0, i.d)
		}
		return pack(mLoadK, a, 0, int(i.d), 0)
	case opLoadBool:
		if c != 0 {
			return pack(mLoadJump, a, b, 0, int32(pc+2))
		}
		return pack(mLoadFalse-machineOp(b), a, 0, 0, 0)
	case opLoadNil:
		return pack(mLoadNil, a, b, 0, 0)
	case opGetUpval:
		return pack(mGetUpval, a, b, 0, 0)
	case opSetUpval:
		return pack(mSetUpval, a, b, 0, 0)
	case opGetGlobal:
		if i.d <= maxKonst {
			return pack(mGetGlobal, a, 0, int(i.d), p.hashOf(uint16(i.d)+konst))
		}
	case opGetTable:
		return p.getTable(i)
	case opSetTable:
		isField := p.isConst(i.b, Value.isString)
		switch {
		case isField && i.c < konst:
			return pack(mSetField, a, b, c, p.hashOf(i.b))
		case isField:
			return pack(mSetFieldK, a, b, c, p.hashOf(i.b))
		case i.b < konst && i.c < konst:
			return pack(mSetTable, a, b, c, 0)
		}
	case opSelf:
		if p.isConst(i.c, Value.isString) {
			return pack(mSelf, a, b, c, p.hashOf(i.c))
		}
	case opAdd, opSub, opMul, opDiv, opMod, opPow:
		return p.arith(i)
	case opUnm:
		return pack(mUnm, a, b, 0, 0)
	case opNot:
		return pack(mNot, a, b, 0, 0)
	case opLen:
		return pack(mLen, a, b, 0, 0)
	case opConcat:
		return pack(mConcat, a, b, c, 0)
	case opJump:
		if int(i.d) <= pc {
			return pack(mLoop, 0, 0, 0, i.d)
		}
		return pack(mJump, 0, 0, 0, i.d)
	case opEq, opLt, opLe, opTest, opTestSet:
		return p.test(pc)
	case opNewTable:
		return pack(mNewTable, a, c, 0, int32(unpackSize(i.b)))
	case opClosure:
		return pack(mClosure, a, 0, 0, i.d)
	case opReturn:
		if b == 1 || b == 2 {
			return pack(mReturn0+machineOp(b-1), a, 0, 0, 0)
		}
	case opForIn:
		return pack(mForIn, a, 0, c, p.jumpAfter(pc))
	}
	if op := sameForm[i.op]; op != 0 {
		return pack(op, a, b, c, i.d)
	}
	return pack(mRare, 0, 0, 0, 0)
}

// sameForm has the instructions whose operands the machine takes as they are.
var sameForm = [opcodeCount]machineOp{
	opCall: mCall, opTailCall: mTailCall, opReturn: mReturn, opForLoop: mForLoop, opForPrep: mForPrep,
	opSetList: mSetList, opClose: mClose, opVararg: mVararg,
}

func (p *proto) getTable(i instr) word {
	a, b, c := int(i.a), int(i.b), int(i.c)
	if i.c < konst {
		return pack(mGetTable, a, b, c, 0)
	}
	switch k := p.consts[i.c-konst]; {
	case k.isString():
		return pack(mGetField, a, b, c, p.hashOf(i.c))
	case k.isNumber() && k.n == Int(int64(toInt32(k.num()))).n: // not -0, which __index may see
		return pack(mGetInt, a, b, c, int32(k.num()))
	}
	return pack(mRare, 0, 0, 0, 0)
}

func (p *proto) arith(i instr) word {
	if i.op != opPow && i.b < konst {
		op := mAdd + machineOp(i.op-opAdd)*2
		if i.c < konst {
			return pack(op, int(i.a), int(i.b), int(i.c), 0)
		}
		if p.isConst(i.c, Value.isNumber) {
			return pack(op+1, int(i.a), int(i.b), int(i.c), 0)
		}
	}
	return pack(mRare, 0, 0, 0, 0)
}

// jumpAfter returns the target of the jump that follows a test. A jump backwards is left to the
// jump's own word, where the machine looks for interrupts.
func (p *proto) jumpAfter(pc int) int32 {
	if to := p.code[pc+1].d; int(to) > pc {
		return to
	}
	return int32(pc + 1)
}

func (p *proto) test(pc int) word {
	i, d := p.code[pc], p.jumpAfter(pc)
	a, b, c := int(i.a), int(i.b), int(i.c)
	left, right := i.b < konst, i.c < konst // whether it is a register
	switch i.op {
	case opTest:
		return pack(mIfFalse-machineOp(i.c), a, 0, 0, d)
	case opTestSet:
		return pack(mSetFalse-machineOp(i.c), a, b, 0, d)
	case opEq:
		switch {
		case left && right:
			return pack(mEq, a, b, c, d)
		case left:
			return pack(mEqK, a, b, c, d)
		case right:
			return pack(mEqK, a, c, b, d)
		}
	default:
		op := mLt + machineOp(i.op-opLt)*3
		switch {
		case left && right:
			return pack(op, a, b, c, d)
		case left && p.isConst(i.c, Value.isNumber):
			return pack(op+1, a, b, c, d)
		case right && p.isConst(i.b, Value.isNumber):
			return pack(op+2, a, c, b, d)
		}
	}
	return pack(mTestRare, a, 0, 0, d)
}
