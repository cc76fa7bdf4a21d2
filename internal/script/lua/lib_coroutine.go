package lua

// openCoroutine puts the library coroutine into env.
func (s *State) openCoroutine(env *Table) {
	s.library(env, "coroutine", []Reg{
		{"create", func(c *Call) int { return c.Return(threadValue(c.newCoroutine())) }},
		{"resume", coResume},
		{"running", coRunning},
		{"status", coStatus},
		{"wrap", coWrap},
		{"yield", coYield},
	})
}

// newCoroutine makes a coroutine that will run argument 1.
func (c *Call) newCoroutine() *thread {
	f := c.Arg(1).AsFunction()
	if f == nil || f.code == nil {
		c.ArgError(1, "Lua function expected")
	}
	co := c.State().newThread(smallSegment)
	co.function = f.Value()
	co.globals = c.thread.globals
	return co
}

func (c *Call) coroutine(i int) *thread {
	v := c.Arg(i)
	if v.n != nThread {
		c.ArgError(i, "coroutine expected")
	}
	return v.thread()
}

var statusNames = [...]string{"suspended", "running", "normal", "dead"}

func coStatus(c *Call) int { return c.Return(String(statusNames[c.coroutine(1).status])) }

func coRunning(c *Call) int {
	if c.thread == c.State().main {
		return c.Return(Nil)
	}
	return c.Return(threadValue(c.thread))
}

func coResume(c *Call) int {
	co := c.coroutine(1)
	ok := co.resume(c.thread, c.args[1:])
	c.Push(Bool(ok))
	c.results = append(c.results, co.open...)
	return 1 + len(co.open)
}

func coWrap(c *Call) int {
	co := c.newCoroutine()
	return c.Return(c.State().NewFunction(func(c *Call) int {
		if !co.resume(c.thread, c.args) {
			v := co.open[0]
			if s, ok := v.ToString(); ok {
				v = String(c.Where(1) + s)
			}
			c.Raise(v)
		}
		c.results = append(c.results, co.open...)
		return len(co.open)
	}, threadValue(co)))
}

func coYield(c *Call) int {
	t := c.thread
	if t.st.goCalls > t.baseCall {
		t.st.runtimeError("attempt to yield across metamethod/C-call boundary")
	}
	t.open = append(t.open[:0], c.args...)
	return -1
}

// resume runs the coroutine until it yields, returns or fails. The values, or the error, are in
// t.open.
//
// The machine runs the coroutine inside the Go function that resumes it, and returns from there
// when the coroutine yields: what the coroutine needs to go on is in its own stack.
func (t *thread) resume(from *thread, args []Value) (ok bool) {
	s := t.st
	if t.status != suspended || s.goCalls >= maxDepth {
		msg := "cannot resume " + statusNames[t.status] + " coroutine"
		if t.status == suspended {
			msg = "C stack overflow"
		}
		t.open = append(t.open[:0], String(msg))
		return false
	}
	calls := s.goCalls
	s.goCalls++
	s.catchers++
	t.baseCall = s.goCalls
	from.status, t.status = normal, running
	s.current = t
	defer func() {
		s.catchers--
		s.goCalls = calls
		s.current = from
		from.status = running
		if !ok {
			t.status = dead
			t.caught(recover())
		}
	}()

	var yielded bool
	if t.function.n != nNil {
		f := t.function.function()
		t.function = Nil
		at := t.top(len(args))
		copy(at.values(len(args)), args)
		next := t.after(&t.base)
		t.enter(&t.base, next, f, at, len(args))
		next.flags |= fromGo
		yielded = t.run(next)
	} else {
		f := t.frame.prev // the function that called yield
		t.setResults(f, f.word(), args)
		yielded = t.run(f)
	}
	t.status = dead
	if yielded {
		t.status = suspended
	}
	return true
}
