package lua

// opcode is what an instruction of the compiler's output does. See instr for the operands.
//
// R is a register, K a constant, U an upvalue, G the table of globals. RK(x) is constant x-konst if
// x is at least konst, else register x.
type opcode uint8

const (
	opMove      opcode = iota // R[a] = R[b]
	opLoadK                   // R[a] = K[d]
	opLoadBool                // R[a] = (b != 0); skip the next instruction if c != 0
	opLoadNil                 // R[a] to R[b] = nil
	opGetUpval                // R[a] = U[b]
	opGetGlobal               // R[a] = G[K[d]]
	opGetTable                // R[a] = R[b][RK(c)]
	opSetGlobal               // G[K[d]] = R[a]
	opSetUpval                // U[b] = R[a]
	opSetTable                // R[a][RK(b)] = RK(c)
	opNewTable                // R[a] = {}, with room for b list items and c others, see packSize
	opSelf                    // R[a+1] = R[b]; R[a] = R[b][RK(c)]
	opAdd                     // R[a] = RK(b) + RK(c), and so on
	opSub
	opMul
	opDiv
	opMod
	opPow
	opUnm      // R[a] = -R[b]
	opNot      // R[a] = not R[b]
	opLen      // R[a] = #R[b]
	opConcat   // R[a] = R[b] .. ... .. R[c]
	opJump     // go to d
	opEq       // if (RK(b) == RK(c)) ~= a, skip the next instruction, a jump
	opLt       // the same with <
	opLe       // the same with <=
	opTest     // if R[a] counts as true ~= c, skip the next instruction, a jump
	opTestSet  // if R[b] counts as true == c, R[a] = R[b], else skip the next instruction, a jump
	opCall     // R[a], ... = R[a](R[a+1], ...): b-1 arguments, c-1 results; 0 stands for open, see below
	opTailCall // return R[a](R[a+1], ...)
	opReturn   // return R[a], ...: b-1 values, 0 stands for open
	opForLoop  // R[a] += R[a+2]; if R[a] has not passed R[a+1], R[a+3] = R[a] and go to d
	opForPrep  // R[a] -= R[a+2]; go to d
	opForIn    // R[a+3], ... = R[a](R[a+1], R[a+2]), c results; if R[a+3] is nil, skip the next instruction
	opSetList  // R[a][d+i] = R[a+i] for i from 1 to b; b = 0 stands for open
	opClose    // close the upvalues of R[a] and above
	opClosure  // R[a] = function number d; one opMove or opGetUpval for each upvalue follows
	opVararg   // R[a], ... = ..., b-1 values; 0 stands for open
	opcodeCount
)

// A call or ... at the end of a list yields an open number of values. The next instruction takes
// all of them, so its own count is 0, "open".

// instr is an instruction as the compiler writes it. The instructions, their order and their
// registers are those of C Lua: the order of evaluation depends on them, and error messages take
// the names of variables from them. The machine runs a faster form, see translate.
type instr struct {
	op   opcode
	a    uint8
	b, c uint16
	d    int32
}

const (
	konst     = 256       // the first operand that stands for a constant
	maxKonst  = konst - 1 // the last constant that an operand can name
	maxJump   = 1<<17 - 1
	maxConsts = 1<<18 - 1
	noReg     = 255
	noJump    = -1
)

// isTest reports whether the instruction decides if the jump after it is taken.
func (op opcode) isTest() bool {
	switch op {
	case opEq, opLt, opLe, opTest, opTestSet, opForIn:
		return true
	}
	return false
}

// setsA reports whether the instruction writes register a.
func (op opcode) setsA() bool {
	switch op {
	case opSetGlobal, opSetUpval, opSetTable, opJump, opEq, opLt, opLe, opReturn, opForIn, opSetList, opClose:
		return false
	}
	return true
}
