package lua

// call calls at[0] with the nargs arguments after it, from the running function. The results are in
// t.open.
func (t *thread) call(at *window, nargs int) {
	f, stack := t.frame, t.stack
	t.countGoCall()
	fv, args := at[0], at.from(1)
	if fv.n != nFunction {
		fv, nargs = t.callable(fv, args, nargs, noReg)
	}
	fn := fv.function()
	next := t.after(f)
	if fn.code == nil {
		n := t.callGo(next, fn, args, nargs)
		t.open = append(t.open[:0], next.results[len(next.results)-n:]...)
	} else {
		t.enter(f, next, fn, args, nargs)
		next.flags |= fromGo
		t.run(next)
	}
	t.unwindStack(stack)
	t.frame = f
	t.st.goCalls--
}

// countGoCall counts a call that needs Go's stack, and limits them as C Lua limits those of the C
// stack.
func (t *thread) countGoCall() {
	s := t.st
	s.goCalls++
	if s.goCalls >= maxDepth {
		if s.goCalls == maxDepth {
			s.runtimeError("C stack overflow")
		}
		if s.goCalls >= maxDepth+maxDepth/8 {
			t.unwind(String(errorInHandler))
		}
	}
}

// top returns the free part of the stack above the running function, with room for a function and n
// arguments. It may add a segment, which the caller removes by unwindStack.
func (t *thread) top(n int) *window {
	f := t.frame
	if f.isLua() {
		if n <= 3 {
			return f.regs.from(f.fn.code.maxStack)
		}
	} else if f.regs.address()+uintptr(n*valueSize) <= t.limit {
		return f.regs
	}
	t.push(max(firstSegment, n+2*len(window{})))
	return (*window)(t.stack.slots)
}

// protect is call, but returns false if an error was raised; the error is then in t.open. handler
// is the message handler, or nil.
func (t *thread) protect(at *window, nargs int, handler Value) (ok bool) {
	s, f, stack := t.st, t.frame, t.stack
	calls, outer := s.goCalls, t.handler
	t.handler = handler
	s.catchers++
	defer func() {
		s.catchers--
		t.handler = outer
		if !ok {
			t.abandon(f)
			t.unwindStack(stack)
			s.goCalls = calls
			t.caught(recover())
		}
	}()
	t.call(at, nargs)
	return true
}

// caught puts the error of a panic into t.open. Other panics, and an error that ends the script, go
// on.
func (t *thread) caught(r any) {
	if _, ok := r.(raised); !ok || t.st.raised.Cause != nil && t.st.catchers > 0 {
		panic(r)
	}
	t.open = append(t.open[:0], t.st.raised.Value)
}

// abandon ends all functions above f.
func (t *thread) abandon(f *Call) {
	for c := t.frame; c != f; c = c.prev {
		c.closeFrom(0)
	}
	t.frame = f
}

// Call calls a function and returns its results, which are valid until c's next call. Errors of the
// function pass through the caller.
func (c *Call) Call(fn Value, args ...Value) []Value {
	t := c.thread
	stack := t.stack
	at := t.top(len(args))
	at[0] = fn
	copy(at.from(1).values(len(args)), args)
	t.call(at, len(args))
	t.unwindStack(stack)
	return t.open
}

// Call1 is Call for one result.
func (c *Call) Call1(fn Value, args ...Value) Value {
	if results := c.Call(fn, args...); len(results) > 0 {
		return results[0]
	}
	return Nil
}

// Call calls a function from outside. The results are valid until the next call. The error is an
// *Error. A Func that calls back into Lua uses Call.Call.
func (s *State) Call(fn Value, args ...Value) ([]Value, error) {
	t := s.current
	s.raised = Error{}
	globals := t.globals
	if f := fn.AsFunction(); f != nil && f.env != nil {
		t.globals = f.env
	}
	stack := t.stack
	at := t.top(len(args))
	at[0] = fn
	copy(at.from(1).values(len(args)), args)
	ok := t.protect(at, len(args), Nil)
	t.unwindStack(stack)
	t.globals = globals
	s.release()
	if !ok {
		e := s.raised
		return nil, &e
	}
	return t.open, nil
}
