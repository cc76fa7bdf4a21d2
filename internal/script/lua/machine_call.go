package lua

// enter prepares next, the Call after f, to run fn, whose nargs arguments lie at args. The machine
// has a faster copy of this for the simplest functions.
func (t *thread) enter(f, next *Call, fn *Function, args *window, nargs int) {
	p := fn.code
	next.fn, next.flags, next.pc = fn, 0, 0
	room := 0 // the registers of a vararg function begin above its arguments
	if p.vararg {
		room = max(nargs, p.params)
	}
	if args.address()+uintptr(room*valueSize) > t.limit {
		old := args.values(nargs)
		t.push(max(2*len(t.stack.slots), nargs+2*len(window{})))
		args = (*window)(t.stack.slots)
		copy(args.values(nargs), old)
		next.flags = ownSegment
	}
	regs := args.from(room)
	next.regs = regs
	n := min(nargs, p.params)
	if p.vararg {
		copy(regs[:n], args[:n])
	}
	clear(regs[n:max(p.nilTo, n)])
	if p.vararg {
		next.args = args.values(nargs)[n:]
		if p.packsExtras {
			t.frame = f
			regs[p.params] = tableValue(t.argTable(next.args))
		}
	}
}

// argTable makes the old variable arg.
func (t *thread) argTable(args []Value) *Table {
	h := t.st.NewTable(len(args), 1)
	for i, v := range args {
		h.SetInt(i+1, v)
	}
	h.SetString("n", Int(int64(len(args))))
	return h
}

// arguments returns the arguments of the call w, and makes them lie side by side in the stack:
// those of an open instruction are elsewhere.
func (t *thread) arguments(f *Call, w word) (args *window, nargs int) {
	first := int(w.a()) + 1
	args = f.regs.from(first)
	if w.b() != 0 {
		return args, int(w.b()) - 1
	}
	fixed := t.openAt - first
	nargs = fixed + len(t.open)
	if first+nargs > maxRegisters {
		t.push(nargs + 2*len(window{}))
		old := args
		args = (*window)(t.stack.slots)
		copy(args[:fixed], old[:fixed])
	}
	copy(args.values(nargs)[fixed:], t.open)
	return args, nargs
}

// callSlow executes an mCall. It returns the Call to go on with: f itself after a Go function, a
// new one for a Lua function, nil if the coroutine yielded.
func (t *thread) callSlow(f *Call, w word) *Call {
	t.frame = f
	if t.st.signal.Load() != 0 {
		t.interrupt(f)
	}
	stack := t.stack
	args, nargs := t.arguments(f, w)
	fv := f.regs[w.a()]
	if fv.n != nFunction {
		fv, nargs = t.callable(fv, args, nargs, int(w.a()))
	}
	fn := fv.function()
	if fn.code == nil {
		return t.callGoFrom(f, w, fn, args, nargs, stack)
	}
	next := t.after(f)
	t.enter(f, next, fn, args, nargs)
	if t.stack != stack {
		next.flags |= ownSegment
	}
	return next
}

// callGoFrom runs a Go function for the instruction w of f. It returns f, or nil if the coroutine
// yielded. stack is the stack's newest segment before the arguments were read.
func (t *thread) callGoFrom(f *Call, w word, fn *Function, args *window, nargs int, stack *segment) *Call {
	next := t.after(f)
	n := t.callGo(next, fn, args, nargs)
	t.unwindStack(stack)
	if n < 0 {
		return nil
	}
	t.setResults(f, w, next.results[len(next.results)-n:])
	return f
}

// after returns the Call after c.
func (t *thread) after(c *Call) *Call {
	if c.next != nil {
		return c.next
	}
	return t.newCall(c)
}

// unwindStack removes the segments above one.
func (t *thread) unwindStack(to *segment) {
	for t.stack != to {
		t.pop()
	}
}

// callGo runs a Go function. The number of results is negative if it yielded.
func (t *thread) callGo(c *Call, fn *Function, args *window, nargs int) int {
	c.fn, c.flags = fn, 0
	c.args = args.values(nargs)
	c.regs = args.from(nargs)
	c.results = c.results[:0]
	t.frame = c
	return fn.goFunc(c)
}

// setResults gives the results of a call to the function that made it.
func (t *thread) setResults(f *Call, w word, results []Value) {
	a := int(w.a())
	want := int(w.c()) - 1
	switch {
	case want == 1 && len(results) > 0: // by far the most frequent case
		f.regs[a] = results[0]
		return
	case want == 0:
		return
	case want == allResults:
		t.open = append(t.open[:0], results...)
		t.openAt = a
		return
	}
	n := copy(f.regs[a:a+want], results)
	clear(f.regs[a+n : a+want])
}

// oneResult is setResults for a function with one result.
func (t *thread) oneResult(f *Call, w word, x Value) {
	result := [1]Value{x}
	t.setResults(f, w, result[:])
}

// leave executes an mReturn. It returns the Call to go on with, or nil if that is Go code.
func (t *thread) leave(f *Call, w word) *Call {
	a := int(w.a())
	var results []Value
	switch {
	case w.op() == mReturn0:
	case w.op() == mReturn1:
		results = f.regs[a : a+1]
	case w.b() != 0:
		results = f.regs[a : a+int(w.b())-1]
	case t.openAt == a:
		results = t.open
	default:
		// Some values are in registers, the others are open: put all into t.open.
		fixed := t.openAt - a
		n := len(t.open)
		t.open = append(t.open, f.regs[a:a+fixed]...)
		copy(t.open[fixed:], t.open[:n])
		copy(t.open, f.regs[a:a+fixed])
		results = t.open
	}
	if f.open != nil {
		f.closeFrom(0)
	}
	flags := f.flags
	if flags&fromGo != 0 {
		t.open = append(t.open[:0], results...)
		return nil
	}
	f = f.prev
	t.setResults(f, f.word(), results)
	if flags&ownSegment != 0 {
		t.pop()
	}
	return f
}

// start returns where the arguments of a Lua function began.
func (c *Call) start() *window {
	if p := c.fn.code; p.vararg {
		return c.regs.from(-p.params - len(c.args))
	}
	return c.regs
}

// tailCall executes an mTailCall: a Lua function takes the place of f. It returns the Call to go on
// with, or nil if the coroutine yielded.
func (t *thread) tailCall(f *Call, w word) *Call {
	t.frame = f
	if t.st.signal.Load() != 0 {
		t.interrupt(f)
	}
	stack := t.stack
	args, nargs := t.arguments(f, w)
	fv := f.regs[w.a()]
	if fv.n != nFunction {
		fv, nargs = t.callable(fv, args, nargs, int(w.a()))
	}
	fn := fv.function()
	if fn.code == nil {
		return t.callGoFrom(f, w, fn, args, nargs, stack) // the next instruction returns its results
	}

	if f.open != nil {
		f.closeFrom(0)
	}
	flags := f.flags
	if t.stack == stack {
		start := f.start()
		copy(start.values(nargs), args.values(nargs))
		args = start
	} else {
		t.ownNewest(&flags)
	}
	t.enter(f.prev, f, fn, args, nargs)
	if f.flags&ownSegment != 0 {
		t.ownNewest(&flags)
	}
	f.flags = flags + oneTail
	return f
}

// ownNewest notes that a function now begins in the newest segment. If it owned the one before,
// that is not needed any more.
func (t *thread) ownNewest(flags *uint32) {
	if *flags&ownSegment != 0 {
		t.stack.prev = t.stack.prev.prev
	}
	*flags |= ownSegment
}
