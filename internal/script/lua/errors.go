package lua

import (
	"fmt"
	"strconv"
)

// Error is an error that no pcall caught, or a mistake in a script's text.
type Error struct {
	Value Value // what the script raised: any value, mostly a string

	// Source and Line say where the innermost Lua function was when it raised the error; Source is the
	// chunk's name as given to Compile. Line is 0 if no Lua function ran.
	Source string
	Line   int

	// Cause is the error of the function given to Interrupt, if that ended the script.
	Cause error
}

// Error returns the message, or a fixed text if the error value is neither a string nor a number.
func (e *Error) Error() string {
	if s, ok := e.Value.ToString(); ok {
		return s
	}
	return "(error object is a " + e.Value.Kind().String() + " value)"
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// raised is what the package panics with. The error itself is in State.raised.
type raised struct{}

const (
	noMemory       = "not enough memory"
	errorInHandler = "error in error handling"
)

// throw raises v as an error. The message handler of xpcall sees it first, while the functions that
// lead to the error still run.
func (t *thread) throw(v Value) {
	t.notePosition()
	if t.handler.n != nNil {
		if t.handler.n != nFunction {
			t.unwind(String(errorInHandler))
		}
		v = t.callMeta(t.handler, v)
	}
	t.unwind(v)
}

// unwind leaves all functions up to the one that catches errors.
func (t *thread) unwind(v Value) {
	t.st.raised.Value = v
	panic(raised{})
}

// notePosition keeps the position of an error that nothing will catch.
func (t *thread) notePosition() {
	if t.st.catchers > 1 && t.st.raised.Cause == nil {
		return
	}
	e := &t.st.raised
	e.Source, e.Line = "", 0
	c := t.frame
	if !c.isLua() {
		c, _ = t.level(1)
	}
	if c != nil && c.isLua() {
		e.Source, e.Line = c.fn.code.source, c.line()
	}
}

// runtimeError raises a message, with the position in front if a Lua function runs.
func (s *State) runtimeError(msg string) {
	t := s.current
	if t.frame.isLua() {
		msg = t.frame.position() + msg
	}
	t.throw(String(msg))
}

// typeError raises the error of an operation that does not work on v. reg is the register that has
// v, or noReg.
func (t *thread) typeError(op string, v Value, reg int) {
	kind := v.Kind().String()
	if f := t.frame; f.isLua() && reg != noReg {
		if what, name := f.operandName(reg); what != "" {
			t.st.runtimeError(fmt.Sprintf("attempt to %s %s '%s' (a %s value)", op, what, name, kind))
		}
	}
	t.st.runtimeError(fmt.Sprintf("attempt to %s a %s value", op, kind))
}

// orderError raises the error of a comparison. C Lua takes two kinds for the same if the third
// letters of their names agree.
func (t *thread) orderError(a, b Value) {
	x, y := a.Kind().String(), b.Kind().String()
	if x[2] == y[2] {
		t.st.runtimeError("attempt to compare two " + x + " values")
	}
	t.st.runtimeError("attempt to compare " + x + " with " + y)
}

// Raise raises v as an error, as the Lua function error does with level 0. It does not return.
func (c *Call) Raise(v Value) { c.thread.throw(v) }

// Errorf raises a message with the position of the calling Lua code in front: "user_script:3: ...".
func (c *Call) Errorf(format string, args ...any) {
	c.Raise(String(c.Where(1) + fmt.Sprintf(format, args...)))
}

// ArgError raises "bad argument #i to 'name' (msg)".
func (c *Call) ArgError(i int, msg string) {
	kind, name := c.calledName()
	if kind == "method" {
		i-- // the object does not count
		if i == 0 {
			c.Errorf("calling '%s' on bad self (%s)", name, msg)
		}
	}
	if kind == "" {
		name = "?"
	}
	c.Errorf("bad argument #%d to '%s' (%s)", i, name, msg)
}

// TypeError raises "bad argument #i to 'name' (want expected, got the argument's type)".
func (c *Call) TypeError(i int, want string) {
	got := "no value"
	if i <= len(c.args) {
		got = c.args[i-1].Kind().String()
	}
	c.ArgError(i, want+" expected, got "+got)
}

func itoa(n int) string { return strconv.Itoa(n) }
