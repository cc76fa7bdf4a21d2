package lua

// word is an instruction of the machine: an operation, three operands a, b and c of one byte each,
// and an operand d of four bytes. The machine has registers and upvalues, a design that comes from
// Lua 5 by Roberto Ierusalimschy, Luiz Henrique de Figueiredo and Waldemar Celes.
type word uint64

func makeWord(op operation, a, b, c, d int) word {
	return word(op) | word(uint8(a))<<8 | word(uint8(b))<<16 | word(uint8(c))<<24 | word(d)<<32
}

func (w word) op() operation { return operation(w) }
func (w word) a() uint8      { return uint8(w >> 8) }
func (w word) b() uint8      { return uint8(w >> 16) }
func (w word) c() uint8      { return uint8(w >> 24) }
func (w word) d() int        { return int(w >> 32) }

// hash returns d where that is the hash of a constant name.
func (w word) hash() uint32 { return uint32(w >> 32) }

func (w word) withD(d int) word { return word(uint32(w)) | word(d)<<32 }

type operation uint8

// R are the registers, K the constants, U the upvalues and G the globals of the running function.
const (
	mMove      operation = iota // R[a] = R[b]
	mLoadK                      // R[a] = K[c]
	mLoadFar                    // R[a] = K[d]
	mLoadNil                    // R[a] to R[b] = nil
	mLoadTrue                   // R[a] = true
	mLoadFalse                  // R[a] = false
	mClosure                    // R[a] = a closure of the inner function d
	mClose                      // closures take over the variables from R[a] on

	mGetUpval     // R[a] = U[b]
	mGetGlobal    // R[a] = G[K[c]], with the hash d
	mGetGlobalFar // R[a] = G[K[d]]
	mGetField     // R[a] = R[b][K[c]], with the hash d
	mSelf         // the same, and R[a+1] = R[b]
	mGetInt       // R[a] = R[b][d]
	mGetTable     // R[a] = R[b][R[c]]

	mSetUpval  // U[b] = R[a]
	mSetGlobal // G[K[d]] = R[a]
	mSetField  // R[a][K[b]] = R[c], with the hash d
	mSetFieldK // R[a][K[b]] = K[c], with the hash d
	mSetTable  // R[a][R[b]] = R[c]
	mNewTable  // R[a] = a table with room for d elements and 2^b/2 other keys
	mSetList   // R[a][d+1], ... = the b registers after R[a]; if b is 0, an open list

	// R[a] = R[b] op R[c].
	mAdd
	mSub
	mMul
	mDiv
	mMod
	mPow

	// R[a] = R[b] op K[c], which is a number. If d is 1, the script has the constant on the left.
	mAddK
	mSubK
	mMulK
	mDivK
	mModK
	mPowK

	mUnm    // R[a] = -R[b]
	mNot    // R[a] = not R[b]
	mLen    // R[a] = #R[b]
	mConcat // R[a] = R[b] .. ... .. R[c]

	// A count of 0 in b or c means an open list: its last part has any length, and is in thread.open.
	mCall     // c-1 registers from R[a] on = R[a](the b-1 registers after it)
	mTailCall // the same in place of the running function; an mReturn follows
	mVararg   // b-1 registers from R[a] on = ...
	mReturn   // return b-1 registers from R[a] on
	mReturn0  // return
	mReturn1  // return R[a]

	// All operations from here on may jump to the word d.
	mJump     // forwards
	mLoop     // backwards, which lets an interrupt in
	mLoadJump // R[a] = (b is 1), and jump
	mIfTrue   // if R[a]
	mIfFalse  // if not R[a]
	mSetTrue  // if R[b], with R[a] = R[b]
	mSetFalse // if not R[b], with R[a] = R[b]
	mForPrep  // check the state of a numeric loop, which begins at R[a], and jump
	mForLoop  // count, and jump if the loop goes on
	mForIn    // get c values of a generic loop, and jump if it goes on

	// These jump if the outcome is a, as 0 or 1. Only the constant of mEqK may be other than a number.
	mEq  // R[b] == R[c]
	mLt  // R[b] < R[c]
	mLe  // R[b] <= R[c]
	mEqK // R[b] == K[c]
	mLtK // R[b] < K[c]
	mLeK // R[b] <= K[c]
	mGtK // K[c] < R[b]
	mGeK // K[c] <= R[b]
)

func (op operation) jumps() bool { return op >= mJump }

const (
	allResults = -1 // in place of a count: as many values as there are
	noReg      = -1 // in place of a register
)
