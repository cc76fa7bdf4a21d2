package lua

import "slices"

// resolver is the pass that finds out what each name means. It gives each local variable its
// register, and each function its upvalues. There is one resolver for each function.
type resolver struct {
	*unit
	outer    *resolver
	fn       *funcExpr
	visible  []*variable // in scope; the index is the register
	declared int
}

func resolve(u *unit, script *funcExpr) { (&resolver{unit: u}).function(script) }

func (r *resolver) function(f *funcExpr) {
	inner := resolver{unit: r.unit, outer: r, fn: f, visible: make([]*variable, 0, 8)}
	inner.declare(f.params...)
	if f.arg != nil {
		inner.declare(f.arg)
	}
	inner.statements(f.body)
	inner.forgetFrom(0)
}

// declare brings variables into scope.
func (r *resolver) declare(list ...*variable) {
	for _, v := range list {
		v.owner, v.register = r.fn, len(r.visible)
		v.shadows, v.symbol.variable = v.symbol.variable, v
		r.visible = append(r.visible, v)
		r.declared++

		if len(r.visible) > maxLocals {
			r.reportLimit(v.end, r.fn, maxLocals, "local variables")
		}
		if r.declared > maxDeclared {
			r.report(v.end.overLimit(), 0, "too many local variables")
		}
	}
}

// forgetFrom ends the scope of the variables in a register and above.
func (r *resolver) forgetFrom(register int) {
	for _, v := range slices.Backward(r.visible[register:]) {
		v.symbol.variable = v.shadows
	}
	r.visible = r.visible[:register]
}

// use resolves a name. escapes says whether the value may be kept somewhere else.
func (r *resolver) use(e *nameExpr, escapes bool) {
	switch v := e.symbol.variable; {
	case v == nil:
		e.kind = globalName
	case v.owner == r.fn:
		e.kind, e.index = localName, v.register
		v.escapes = v.escapes || escapes
	default:
		e.kind, e.index = upvalueName, r.capture(v, e.end)
		v.captured, v.escapes = true, true
	}
}

// capture returns the number of an outer variable among the function's upvalues. The functions in
// between get it too, because they hand it down.
func (r *resolver) capture(v *variable, at position) int {
	f := r.fn
	if i := slices.Index(f.upvalues, v); i >= 0 {
		return i
	}
	from := captureSource{isRegister: true, index: v.register}
	if v.owner != r.outer.fn {
		from = captureSource{index: r.outer.capture(v, at)}
	}
	if len(f.upvalues) == maxUpvalues {
		r.reportLimit(at, f, maxUpvalues, "upvalues")
		return 0
	}
	f.upvalues, f.captures = append(f.upvalues, v), append(f.captures, from)
	return len(f.upvalues) - 1
}

// expressions resolves the names in a list, which may have nils.
func (r *resolver) expressions(list ...expr) {
	for _, e := range list {
		r.expression(e, true)
	}
}

func (r *resolver) expression(e expr, escapes bool) {
	switch e := bare(e).(type) {
	case *nameExpr:
		r.use(e, escapes)
	case *unaryExpr:
		r.expression(e.operand, e.op != tokHash)
	case *concatExpr:
		r.expressions(e.left, e.right)
	case *logicalExpr:
		r.expressions(e.operands...)
	case *chainExpr:
		r.expression(e.first, e.steps[0].op != tokLBracket)
		for i := range e.steps {
			r.expressions(e.steps[i].operand)
			r.expressions(e.steps[i].args...)
		}
	case *tableExpr:
		for _, item := range e.items {
			r.expressions(item.key, item.value)
		}
	case *funcExpr:
		r.function(e)
	}
}

// statements resolves a block, and leaves its variables in scope.
func (r *resolver) statements(b block) {
	for _, s := range b {
		s.resolve(r)
	}
}

func (b block) resolve(r *resolver) {
	defer r.forgetFrom(len(r.visible))
	r.statements(b)
}

func (s *localStmt) resolve(r *resolver) {
	if s.recursive {
		r.declare(s.variables...)
		r.expressions(s.values...)
	} else {
		r.expressions(s.values...)
		r.declare(s.variables...)
	}
}

func (s *assignStmt) resolve(r *resolver) {
	r.expressions(s.targets...)
	r.expressions(s.values...)
}

func (c *clause) resolve(r *resolver) {
	r.expressions(c.condition)
	c.body.resolve(r)
}

func (s *ifStmt) resolve(r *resolver) {
	for i := range s.clauses {
		s.clauses[i].resolve(r)
	}
	s.otherwise.resolve(r)
}

func (s *repeatStmt) resolve(r *resolver) {
	defer r.forgetFrom(len(r.visible))
	r.statements(s.body)
	r.expressions(s.condition) // it sees the body's variables
}

func (s *forStmt) resolve(r *resolver) {
	defer r.forgetFrom(len(r.visible))
	r.expressions(s.values...)
	r.declare(s.variables...)
	r.statements(s.body)
}

func (s callStmt) resolve(r *resolver)    { r.expressions(s.call) }
func (s *returnStmt) resolve(r *resolver) { r.expressions(s.values...) }
func (breakStmt) resolve(*resolver)       {}
