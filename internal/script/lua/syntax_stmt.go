package lua

import (
	"fmt"
	"math"
)

// parser builds the syntax tree by recursive descent. After a mistake it sees only the end of the
// script, so every rule returns soon, with a node that the other passes can walk.
type parser struct {
	scanner
	taken  position // the end of the token before the current one
	depth  int
	fn     *funcExpr
	inLoop bool
}

func parse(u *unit, depth int) *funcExpr {
	script := &funcExpr{vararg: true}
	p := parser{unit: u, line: 1, depth: depth, fn: script}
	p.token.end.line = 1
	p.advance()
	script.body = p.block()
	p.expect(tokEOF)
	script.position = p.taken
	return script
}

func (p *parser) advance() {
	p.taken = p.token.end
	p.scan()
	if p.err != nil {
		p.giveUp()
	}
}

// giveUp skips the rest of the script. Nodes that are made from now on lie after every mistake.
func (p *parser) giveUp() {
	p.token.kind = tokEOF
	p.taken.offset = math.MaxUint32
}

// fail reports a mistake at the current token.
func (p *parser) fail(message string) {
	if p.err == nil {
		p.report(p.taken.badSyntax(), p.token.end.line, message+near(p.token.spelling(p.source)))
	}
	p.giveUp()
}

// accept takes the current token if it is of a kind.
func (p *parser) accept(kind tokenKind) bool {
	if p.token.kind != kind {
		return false
	}
	p.advance()
	return true
}

func (p *parser) expect(kind tokenKind) {
	if !p.accept(kind) {
		p.fail("'" + tokenTexts[kind] + "' expected")
	}
}

// expectCloser is expect for the end of a construct that has begun on a line.
func (p *parser) expectCloser(kind, opener tokenKind, line int32) {
	if p.token.kind != kind && p.token.end.line != line {
		p.fail(fmt.Sprintf("'%s' expected (to close '%s' at line %d)", tokenTexts[kind], tokenTexts[opener], line))
	}
	p.expect(kind)
}

// nest counts a level of nesting, which the caller takes off again.
func (p *parser) nest() {
	p.depth++
	if p.depth > maxDepth {
		p.report(p.taken.badSyntax(), p.token.end.line, "chunk has too many syntax levels")
		p.giveUp()
	}
}

func (p *parser) identifier() *symbol {
	name := p.token.symbol
	if p.token.kind != tokName {
		name = p.symbol("")
	}
	p.expect(tokName)
	return name
}

func (p *parser) variable(name *symbol) *variable {
	return stored(&p.nodes.variables, variable{symbol: name, end: p.taken})
}

// moreVariables parses {"," name}, and appends to a list.
func (p *parser) moreVariables(list ...*variable) []*variable {
	for p.accept(tokComma) {
		list = append(list, p.variable(p.identifier()))
	}
	return list
}

// block parses statements. Nothing may follow a return or a break.
func (p *parser) block() block {
	p.nest()
	list := p.nodes.blocks.Room(4)
	for !p.token.kind.endsBlock() {
		first := p.token.kind
		list = append(list, p.statement())
		p.accept(tokSemicolon)
		if first == tokReturn || first == tokBreak {
			break
		}
	}
	p.depth--
	return list
}

func (p *parser) loopBody() block {
	outer := p.inLoop
	p.inLoop = true
	body := p.block()
	p.inLoop = outer
	return body
}

func (p *parser) statement() stmt {
	keyword, line := p.token.kind, p.token.end.line
	ended := func(s stmt) stmt {
		p.expectCloser(tokEnd, keyword, line)
		return s
	}
	switch {
	case keyword == tokName:
		// The most frequent case skips the others.
	case p.accept(tokLocal):
		return p.local()
	case p.accept(tokFunction):
		return p.namedFunction(line)
	case p.accept(tokDo):
		return ended(p.block())
	case p.accept(tokIf):
		return ended(p.conditional())
	case p.accept(tokFor):
		return ended(p.forLoop())
	case p.accept(tokWhile):
		condition := p.expression()
		p.expect(tokDo)
		return ended(&whileStmt{clause{condition, p.loopBody()}})
	case p.accept(tokRepeat):
		body := p.loopBody()
		p.expectCloser(tokUntil, keyword, line)
		return &repeatStmt{clause{tested(p.expression()), body}}
	case p.accept(tokBreak):
		if !p.inLoop {
			p.fail("no loop to break")
			return block{}
		}
		return breakStmt{}
	case p.accept(tokReturn):
		if p.token.kind.endsBlock() || p.token.kind == tokSemicolon {
			return &returnStmt{}
		}
		return &returnStmt{p.expressions()}
	}

	first := p.suffixed()
	if call := asCall(first); call != nil {
		return callStmt{call}
	}
	return p.assignment(first)
}

// assignment parses {"," target} "=" expressions, after the first target.
func (p *parser) assignment(target expr) stmt {
	s := &assignStmt{targets: p.nodes.lists.Room(1)}
	for {
		// Lua counts each further target as a level of nesting.
		if limit := maxDepth - p.depth; len(s.targets) > limit {
			p.reportLimit(p.taken, p.fn, limit, "variables in assignment")
			p.giveUp()
		}
		if !isAssignable(target) {
			p.fail("syntax error")
			return &returnStmt{[]expr{target}} // it may hold an earlier mistake
		}
		s.targets = append(s.targets, target)
		if !p.accept(tokComma) {
			break
		}
		target = p.suffixed()
	}
	p.expect(tokAssign)
	s.values = p.expressions()
	s.end = p.taken
	return s
}

func isAssignable(e expr) bool {
	if c, ok := e.(*chainExpr); ok {
		return c.last().op == tokLBracket
	}
	_, ok := e.(*nameExpr)
	return ok
}

// local parses what follows "local".
func (p *parser) local() stmt {
	s := &localStmt{recursive: p.accept(tokFunction)}
	s.variables = []*variable{p.variable(p.identifier())}
	if s.recursive {
		s.values = []expr{p.function(p.token.end.line)}
	} else {
		s.variables = p.moreVariables(s.variables...)
		if p.accept(tokAssign) {
			s.values = p.expressions()
		}
	}
	s.end = p.taken
	return s
}

// namedFunction parses the rest of "function a.b:c() end", which is "a.b.c = function(self) end".
func (p *parser) namedFunction(line int32) stmt {
	var self []*variable
	target := p.name()
	for self == nil && (p.token.kind == tokDot || p.token.kind == tokColon) {
		if p.token.kind == tokColon {
			self = append(self, p.variable(p.symbol("self")))
		}
		target = p.field(target)
	}
	value := p.function(line, self...)
	return &assignStmt{[]expr{target}, []expr{value}, position{p.taken.offset, line}}
}

// function parses "(" parameters ")" block "end".
func (p *parser) function(line int32, implied ...*variable) expr {
	f := &funcExpr{line: line, params: implied}
	p.expect(tokLParen)
	for more := p.token.kind != tokRParen; more; more = p.accept(tokComma) {
		if p.accept(tokEllipsis) {
			f.vararg, f.arg = true, p.variable(p.symbol("arg"))
			break
		}
		if p.token.kind != tokName {
			p.fail("<name> or '...' expected")
		}
		f.params = append(f.params, p.variable(p.identifier()))
	}
	p.expect(tokRParen)

	outer, inLoop := p.fn, p.inLoop
	p.fn, p.inLoop = f, false
	f.body = p.block()
	p.fn, p.inLoop = outer, inLoop

	p.expectCloser(tokEnd, tokFunction, line)
	f.position = p.taken
	return f
}

// conditional parses what is between "if" and "end".
func (p *parser) conditional() stmt {
	s := &ifStmt{}
	for more := true; more; more = p.accept(tokElseif) {
		condition := p.expression()
		p.expect(tokThen)
		s.clauses = append(s.clauses, clause{condition, p.block()})
	}
	if p.accept(tokElse) {
		s.otherwise = p.block()
	}
	return s
}

// forLoop parses what is between "for" and "end".
func (p *parser) forLoop() stmt {
	first, hidden := p.identifier(), p.symbol("(for generator)")
	s := &forStmt{variables: []*variable{p.variable(hidden), p.variable(hidden), p.variable(hidden), p.variable(first)}}
	if p.accept(tokAssign) {
		s.numeric = true
		start := p.expression()
		p.expect(tokComma)
		s.values = []expr{start, p.expression(), p.constant(Int(1))}
		if p.accept(tokComma) {
			s.values[2] = p.expression()
		}
		s.line = p.token.end.line
	} else {
		if p.token.kind != tokComma && p.token.kind != tokIn {
			p.fail("'=' or 'in' expected")
		}
		s.variables = p.moreVariables(s.variables...)
		p.expect(tokIn)
		s.line = p.token.end.line
		s.values = p.expressions()
	}
	s.head = p.taken
	p.expect(tokDo)
	s.body = p.loopBody()
	return s
}
