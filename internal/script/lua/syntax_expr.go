package lua

import "math"

// precedence orders the operators from the loosest to the tightest.
type precedence uint8

const (
	precOr precedence = iota + 1
	precAnd
	precCompare
	precConcat // groups to the right
	precSum
	precProduct
	precPower // groups to the right; only it binds more tightly than the unary operators
)

// precedences has 0 for tokens that are no binary operators.
var precedences = [tokenKinds]precedence{
	tokOr: precOr, tokAnd: precAnd, tokConcat: precConcat, tokCaret: precPower,
	tokEqual: precCompare, tokLess: precCompare, tokGreater: precCompare,
	tokNotEqual: precCompare, tokLessEqual: precCompare, tokGreaterEqual: precCompare,
	tokPlus: precSum, tokMinus: precSum, tokStar: precProduct, tokSlash: precProduct, tokPercent: precProduct,
}

func (p *parser) here() anchor { return anchor{p.taken} }

// takeHere moves an expression's anchor to the token that was just taken.
func (p *parser) takeHere(e expr) { *e.at() = p.here() }

func (p *parser) expression() expr { return p.operation(precOr) }

// expressions parses expression {"," expression}.
func (p *parser) expressions() []expr {
	list := append(p.nodes.lists.Room(3), p.expression())
	for p.accept(tokComma) {
		p.takeHere(list[len(list)-1])
		list = append(list, p.expression())
	}
	return list
}

// operation parses operands and the operators between them, down to a precedence.
func (p *parser) operation(loosest precedence) expr {
	p.nest()
	e := p.term()
	for precedences[p.token.kind] >= loosest {
		op, right := p.token.kind, precedences[p.token.kind]
		if right != precConcat && right != precPower {
			right++
		}
		p.advance()
		p.takeHere(e)
		e = p.binary(op, e, p.operation(right))
	}
	p.depth--
	return e
}

// term parses an operand of a binary operator.
func (p *parser) term() expr {
	switch t := p.token; t.kind {
	case tokNil:
		p.advance()
		return p.constant(Nil)
	case tokTrue, tokFalse:
		p.advance()
		return p.constant(Bool(t.kind == tokTrue))
	case tokNumber:
		p.advance()
		return p.constant(Number(t.number))
	case tokString:
		p.advance()
		return p.text(t.symbol)
	case tokNot, tokMinus, tokHash:
		p.advance()
		return p.unary(t.kind, p.operation(precPower))
	case tokFunction:
		p.advance()
		return p.function(p.token.end.line)
	case tokLBrace:
		return p.table()
	case tokEllipsis:
		if !p.fn.vararg {
			p.fail("cannot use '...' outside a vararg function")
		}
		p.fn.usesVararg = true
		p.advance()
		return &varargExpr{p.here()}
	default:
		return p.suffixed()
	}
}

func (p *parser) constant(v Value) expr {
	return stored(&p.nodes.consts, constExpr{anchor: p.here(), value: v})
}

func (p *parser) text(s *symbol) expr {
	return stored(&p.nodes.consts, constExpr{p.here(), String(s.text), s})
}

func (p *parser) name() expr {
	s := p.identifier()
	return stored(&p.nodes.names, nameExpr{anchor: p.here(), end: p.taken, symbol: s})
}

// unary makes the node of an operator, or computes it if the operand is a constant.
func (p *parser) unary(op tokenKind, operand expr) expr {
	switch c := asConst(operand); {
	case c != nil && op == tokNot:
		return p.constant(Bool(!c.value.Truthy()))
	case c != nil && op == tokMinus && c.value.isNumber():
		return p.constant(number(-c.value.num()))
	case op == tokNot:
		operand = tested(operand)
	}
	return &unaryExpr{p.here(), op, operand, p.taken.line}
}

// tested prepares an expression of which only the truth is used. A number at its end is never
// loaded, so the -0 of "not (x or -0)" does not become the function's zero: see generator.constant.
func tested(e expr) expr {
	if last := asNumeral(lastOperand(e)); last != nil {
		last.value = Bool(true)
	}
	return e
}

// binary makes the node of an operator, or computes it if the operands are numbers. Scripts can
// tell which operations are computed here, by the sign of zero: see generator.constant.
func (p *parser) binary(op tokenKind, left, right expr) expr {
	if op == tokAnd || op == tokOr {
		return p.logical(op == tokOr, left, right)
	}
	if op == tokConcat {
		return &concatExpr{p.here(), left, right, p.taken.line}
	}
	if a, b := asNumeral(left), asNumeral(right); op.computes() && a != nil && b != nil {
		result := compute(arithmeticOps[op].registers, a.value.num(), b.value.num())
		if !math.IsNaN(result) && (op != tokSlash || b.value.num() != 0) {
			return p.constant(number(result))
		}
	}
	return p.extend(left, step{op: op, operand: right, line: p.taken.line})
}

func (p *parser) logical(stopsAt bool, left, right expr) expr {
	if c := asConst(left); c != nil && c.value.Truthy() != stopsAt {
		return &parenExpr{p.here(), bare(right)} // "nil or x" is "(x)"
	}
	e, ok := left.(*logicalExpr)
	if !ok || e.stopsAt != stopsAt {
		e = &logicalExpr{stopsAt: stopsAt, operands: append(p.nodes.lists.Room(2), left)}
	}
	e.operands = append(e.operands, right)
	p.takeHere(e)
	return e
}

// extend adds a step to an expression.
func (p *parser) extend(e expr, s step) expr {
	s.input = e.at().position
	c, ok := e.(*chainExpr)
	if !ok {
		c = stored(&p.nodes.chains, chainExpr{first: e, steps: p.nodes.steps.Room(2)})
	}
	c.steps = append(c.steps, s)
	p.takeHere(c)
	return c
}

// suffixed parses a name or an expression in parentheses, and the indexes and calls after it.
func (p *parser) suffixed() (e expr) {
	switch line := p.token.end.line; {
	case p.token.kind == tokName:
		e = p.name()
	case p.accept(tokLParen):
		e = p.expression()
		p.expectCloser(tokRParen, tokLParen, line)
		p.takeHere(e)
		e = &parenExpr{p.here(), bare(e)}
	default:
		p.fail("unexpected symbol")
		return p.constant(Nil)
	}

	for {
		switch p.token.kind {
		case tokDot:
			e = p.field(e)
		case tokLBracket:
			e = p.extend(e, step{op: tokLBracket, operand: p.subscript()})
		case tokLParen, tokString, tokLBrace:
			e = p.call(e, step{op: tokLParen})
		case tokColon:
			p.advance()
			method := p.text(p.identifier())
			p.takeHere(e)
			e = p.call(e, step{op: tokColon, operand: method})
		default:
			return e
		}
	}
}

// field parses "." name.
func (p *parser) field(object expr) expr {
	p.advance()
	return p.extend(object, step{op: tokLBracket, operand: p.text(p.identifier())})
}

// subscript parses "[" expression "]".
func (p *parser) subscript() expr {
	p.advance()
	key := p.expression()
	p.expect(tokRBracket)
	return key
}

// call parses the arguments of the step s.
func (p *parser) call(callee expr, s step) expr {
	s.line = p.token.end.line
	switch {
	case p.token.kind == tokString || p.token.kind == tokLBrace:
		s.args = []expr{p.term()}
	case p.token.kind != tokLParen:
		p.fail("function arguments expected")
	case s.line != p.taken.line:
		p.fail("ambiguous syntax (function call x new statement)")
	default:
		p.advance()
		if !p.accept(tokRParen) {
			s.args = p.expressions()
			p.expectCloser(tokRParen, tokLParen, s.line)
			p.takeHere(s.args[len(s.args)-1])
		}
	}
	return p.extend(callee, s)
}

// table parses a constructor.
func (p *parser) table() expr {
	t, line := &tableExpr{before: p.taken}, p.token.end.line
	takeElement := func() {
		if n := len(t.items); n > 0 && t.items[n-1].key == nil {
			p.takeHere(t.items[n-1].value)
		}
	}
	p.advance()
	for more := true; more && p.token.kind != tokRBrace; more = p.accept(tokComma) || p.accept(tokSemicolon) {
		takeElement()
		key := p.itemKey()
		if key != nil {
			p.expect(tokAssign)
		}
		t.items = append(t.items, tableItem{key, p.expression()})
	}
	p.expectCloser(tokRBrace, tokLBrace, line)
	takeElement()
	p.takeHere(t)
	return t
}

// itemKey parses the key of a constructor's item, if it has one.
func (p *parser) itemKey() expr {
	if p.token.kind == tokLBracket {
		return p.subscript()
	}
	if p.token.kind == tokName {
		// The name counts as being on the line of the next token: Lua accepts "{f \n ()}".
		next := p.tokenAfter(p.token.end)
		p.token.end = position{next.start, next.end.line}
		if next.kind == tokAssign {
			return p.text(p.identifier())
		}
	}
	return nil
}
