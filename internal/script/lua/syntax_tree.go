package lua

import "github.com/kevydb/kevy/internal/base/slab"

// The parser builds this tree, the resolver fills in the fields that are marked "scope", and the
// generator reads it.
//
// Whatever the grammar lets a script repeat without limit is a list: "a + b + c" and "a.b.c" are
// chains of steps. So maxDepth limits the depth of the tree, and the passes can recurse.

// expr is one of the types below that embed anchor.
type expr interface{ at() *anchor }

// anchor says where an expression's value is taken. That is its last token, or the comma, operator
// or parenthesis after it. The line shows when reading a field or a global fails: Lua reports
// line 2 for "f(t.x \n)".
type anchor struct{ position }

func (a *anchor) at() *anchor { return a }

type (
	// constExpr is nil, a boolean, a number or a string.
	constExpr struct {
		anchor
		value  Value
		symbol *symbol // of a string
	}

	// nameExpr is a variable.
	nameExpr struct {
		anchor
		end    position
		symbol *symbol
		kind   nameKind // scope: local, upvalue or global
		index  int      // scope: its register, or its number among the upvalues
	}

	// varargExpr is "...".
	varargExpr struct{ anchor }

	// parenExpr has exactly one value, and can't be assigned to.
	parenExpr struct {
		anchor
		inner expr // never a parenExpr
	}

	unaryExpr struct {
		anchor
		op      tokenKind
		operand expr
		line    int32
	}

	concatExpr struct {
		anchor
		left, right expr
		line        int32
	}

	// logicalExpr is "a or b or c", or the same with "and".
	logicalExpr struct {
		anchor
		stopsAt  bool // the first operand of this truth is the result: true for "or"
		operands []expr
	}

	// chainExpr applies steps to a value from left to right. "t.f(x) + 1 < n" has four.
	chainExpr struct {
		anchor
		first expr
		steps []step
	}

	tableExpr struct {
		anchor
		before position // the token before the brace
		items  []tableItem
	}

	// funcExpr is a function, or the whole script.
	funcExpr struct {
		anchor
		line       int32 // 0 for the script
		params     []*variable
		vararg     bool
		usesVararg bool
		arg        *variable // a function with "..." has the variable arg of Lua 5.0
		body       block
		upvalues   []*variable     // scope: the variables of outer functions that it uses,
		captures   []captureSource // scope: and where the enclosing function has them
	}
)

// step is an index (tokLBracket), a call (tokLParen), a method call (tokColon), or an operator that
// computes or compares.
type step struct {
	op      tokenKind
	line    int32    // of a call or an operator; an index fails where its value is taken
	input   position // where the value so far is taken
	operand expr     // the key, the method's name, or the right operand
	args    []expr
}

func (s *step) calls() bool { return s.op == tokLParen || s.op == tokColon }

func (c *chainExpr) last() *step { return &c.steps[len(c.steps)-1] }

// tableItem is an entry of a table constructor. An element of the list has no key.
type tableItem struct{ key, value expr }

// variable is the declaration of a local variable.
type variable struct {
	symbol *symbol
	end    position

	owner    *funcExpr // scope
	register int       // scope
	shadows  *variable // scope: what the name has meant before
	captured bool      // scope: an inner function uses it
	escapes  bool      // scope: it is used other than in v[k], v.k and #v
}

// stmt is one of the types below. Each has a method for each pass.
type stmt interface {
	resolve(r *resolver)
	generate(g *generator)
}

type (
	block []stmt

	callStmt struct{ call *chainExpr }

	localStmt struct {
		variables []*variable
		values    []expr
		recursive bool // "local function f": the value sees the variable
		end       position
	}

	// assignStmt is an assignment, or a statement "function name() end".
	assignStmt struct {
		targets, values []expr
		end             position
	}

	ifStmt struct {
		clauses   []clause
		otherwise block
	}

	whileStmt  struct{ clause }
	repeatStmt struct{ clause }

	// forStmt is a numeric or a generic loop. Its first loopState variables are hidden.
	forStmt struct {
		numeric   bool
		variables []*variable
		values    []expr
		body      block
		head      position // the end of the values
		line      int32    // for errors about the values
	}

	breakStmt  struct{}
	returnStmt struct{ values []expr }
)

// loopState is how many values a for loop keeps: counter, limit and step, or function, state and
// control value.
const loopState = 3

type clause struct {
	condition expr
	body      block
}

// bare returns an expression without its parentheses.
func bare(e expr) expr {
	if p, ok := e.(*parenExpr); ok {
		return p.inner
	}
	return e
}

// asConst returns e if it is a constant, else nil.
func asConst(e expr) *constExpr {
	c, _ := bare(e).(*constExpr)
	return c
}

// asNumeral returns e if it is a constant number, else nil.
func asNumeral(e expr) *constExpr {
	if c := asConst(e); c != nil && c.value.isNumber() {
		return c
	}
	return nil
}

// asCall returns e if it is a call without parentheses around it, else nil.
func asCall(e expr) *chainExpr {
	if c, ok := e.(*chainExpr); ok && c.last().calls() {
		return c
	}
	return nil
}

// isMultiple reports whether e may have any number of values.
func isMultiple(e expr) bool {
	_, vararg := e.(*varargExpr)
	return vararg || asCall(e) != nil
}

// nodes has the memory for the most frequent parts of a tree.
type nodes struct {
	symbols   slab.Of[symbol]
	variables slab.Of[variable]
	consts    slab.Of[constExpr]
	names     slab.Of[nameExpr]
	chains    slab.Of[chainExpr]
	steps     slab.Of[step]
	lists     slab.Of[expr]
	blocks    slab.Of[stmt]
}

func (n *nodes) reset() {
	n.symbols.Reset()
	n.variables.Reset()
	n.consts.Reset()
	n.names.Reset()
	n.chains.Reset()
	n.steps.Reset()
	n.lists.Reset()
	n.blocks.Reset()
}

// stored returns a copy of a node in a slab.
func stored[T any](s *slab.Of[T], node T) *T { return &append(s.Room(1), node)[0] }
