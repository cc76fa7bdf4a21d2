package lua

import "slices"

// generator is the pass that writes the words of one function.
//
// Registers are used as a stack. The variables in scope lie at its bottom, and above them the
// values that wait for an operator or a call.
type generator struct {
	*unit
	*listing
	proto *proto
	inner []*funcExpr
	top   int   // the first free register
	line  int32 // of the next word
	loop  loop  // the innermost one

	scalars  map[uint64]int // the indexes of the constants that are no strings
	captured []int          // the registers in scope that closures refer to, in rising order
}

// listing has the lists that grow while a function is generated.
type listing struct {
	words  []word
	lines  []int32
	consts []Value
	names  []operandName
	labels []int // the word that each label stands before
}

func generate(u *unit, f *funcExpr) *proto {
	p := &proto{
		source: u.name, lineDefined: int(f.line), upvals: f.captures,
		params: len(f.params), vararg: f.vararg, packsExtras: f.arg != nil && !f.usesVararg,
		escapes: make([]bool, len(f.params)),
	}
	for i, v := range f.params {
		p.escapes[i] = v.escapes
	}

	out := &u.listing
	*out = listing{out.words[:0], out.lines[:0], out.consts[:0], out.names[:0], out.labels[:0]}
	g := &generator{unit: u, listing: out, proto: p, line: max(f.line, 1)}
	g.declare(f.params...)
	if f.arg != nil {
		g.declare(f.arg)
	}
	p.nilTo = g.top
	g.statements(f.body)
	g.emit(mReturn0, 0, 0, 0, 0)
	g.link()

	p.code, p.lines = slices.Clone(g.words), slices.Clone(g.lines)
	p.consts, p.names = slices.Clone(g.consts), slices.Clone(g.names)
	p.konst = windowOn(p.consts)

	// The inner functions have waited, so that only one at a time uses the listing and the symbols.
	p.protos = make([]*proto, len(g.inner))
	for i, inner := range g.inner {
		p.protos[i] = generate(u, inner)
	}
	return p
}

func (g *generator) emit(op operation, a, b, c, d int) {
	g.words = append(g.words, makeWord(op, a, b, c, d))
	g.lines = append(g.lines, g.line)
}

func (g *generator) move(to, from int) {
	if to != from {
		g.emit(mMove, to, from, 0, 0)
	}
}

// label is the target of jumps. Words have its number in d until link runs.
type label int

func (g *generator) newLabel() label {
	g.labels = append(g.labels, 0)
	return label(len(g.labels) - 1)
}

// place puts a label before the next word.
func (g *generator) place(l label) { g.labels[l] = len(g.words) }

func (g *generator) jump(op operation, a, b, c int, to label) { g.emit(op, a, b, c, int(to)) }

// link replaces labels by addresses. A jump to a later mJump goes straight to where that leads.
func (g *generator) link() {
	for pc, w := range slices.Backward(g.words) {
		if !w.op().jumps() {
			continue
		}
		to := g.labels[w.d()]
		if to > pc && g.words[to].op() == mJump {
			to = g.words[to].d()
		}
		g.words[pc] = w.withD(to)
	}
}

// occupy makes top the first free register, for a value that is taken at a position.
func (g *generator) occupy(top int, at position) {
	if top >= maxRegisters {
		g.reportNear(at, "function or expression too complex")
	}
	g.top = top
	g.proto.maxStack = max(g.proto.maxStack, top)
}

// operand is where a word finds a value: in a register, or among the first 256 constants.
type operand struct {
	index   int
	isConst bool
	name    valueName
}

// constant returns the index of a constant. Equal numbers share one, as in Lua, and 0 equals -0. So
// the first zero of a function gives all others its sign: "return -0, 0" returns -0 twice.
func (g *generator) constant(e *constExpr) int {
	if e.symbol != nil {
		return g.text(e.symbol, e.position)
	}
	key := e.value.n
	if RawEqual(e.value, Int(0)) {
		key = Int(0).n
	}
	index, ok := g.scalars[key]
	if !ok {
		if g.scalars == nil {
			g.scalars = map[uint64]int{}
		}
		index = g.addConstant(e.value, e.position)
		g.scalars[key] = index
	}
	return index
}

// text returns the index of a constant string.
func (g *generator) text(s *symbol, at position) int {
	if s.owner != g.proto {
		s.owner, s.constant = g.proto, g.addConstant(String(s.text), at)
	}
	return s.constant
}

func (g *generator) addConstant(v Value, at position) int {
	if len(g.consts) == maxConstants {
		g.report(at.overLimit(), 0, "constant table overflow")
	}
	g.consts = append(g.consts, v)
	return len(g.consts) - 1
}

// isNear reports whether an operand of one byte can name a constant.
func isNear(constant int) bool { return constant < len(window{}) }

func (g *generator) isNumber(o operand) bool { return o.isConst && g.consts[o.index].isNumber() }
func (g *generator) isString(o operand) bool { return o.isConst && g.consts[o.index].isString() }
func (g *generator) hash(constant int) int   { return int(hashString(g.consts[constant].str())) }

// register returns a register with an operand, for a word that has no form for a constant there.
// Lua needs no register for that, so the two that a word may take don't count towards the limit.
// A window has room for them.
func (g *generator) register(o operand) int {
	if !o.isConst {
		return o.index
	}
	g.emit(mLoadK, g.top, 0, o.index, 0)
	g.top++
	g.proto.maxStack = max(g.proto.maxStack, g.top)
	return g.top - 1
}

// describe records what an error of the next word calls an operand.
func (g *generator) describe(o operand) {
	if o.name.kind != noName {
		g.names = append(g.names, operandName{int32(len(g.words)), uint8(o.index), o.name.kind, o.name.symbol.text})
	}
}

// valueName says where a value comes from, as in "attempt to call field 'f'".
type valueName struct {
	kind   nameKind
	symbol *symbol
}

var unknownKey = &symbol{text: "?"}

// keyName returns the name of the value under a key. Lua knows it only for near constant strings.
func keyName(kind nameKind, key expr) valueName {
	if c := asConst(key); c != nil && c.symbol != nil && isNear(c.symbol.constant) {
		return valueName{kind, c.symbol}
	}
	return valueName{kind, unknownKey}
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}
