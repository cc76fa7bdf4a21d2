package lua

import "strings"

// envOwner returns the function that getfenv or setfenv is about: argument 1, or the one that runs
// at that level.
func (c *Call) envOwner() *Function {
	if f := c.Arg(1).AsFunction(); f != nil {
		return f
	}
	return c.runningAt(c.Int(1))
}

func (c *Call) runningAt(level int) *Function {
	switch running, lost := c.thread.level(level); {
	case running != nil:
		return running.fn
	case level < 0:
		c.ArgError(1, "level must be non-negative")
	case lost:
		c.Errorf("no function environment for tail call at level %d", level)
	}
	c.ArgError(1, "invalid level")
	return nil
}

func baseGetfenv(c *Call) int {
	var f *Function
	if c.Arg(1).IsNil() {
		f = c.runningAt(1)
	} else {
		f = c.envOwner()
	}
	if f.code != nil {
		return c.Return(f.env.Value())
	}
	return c.Return(c.thread.globals.Value())
}

func baseSetfenv(c *Call) int {
	env := c.Table(2)
	f := c.envOwner()
	if level, ok := c.Arg(1).ToNumber(); ok && level == 0 {
		c.thread.globals = env
		return 0
	}
	if f.code == nil {
		c.Errorf("'setfenv' cannot change environment of given object")
	}
	f.env = env
	return c.Return(f.Value())
}

// load compiles a script. It returns the function, or nil and the message.
func (c *Call) load(source, name string) int {
	c.Alloc(len(source))
	p, err := compile(source, cString(name), c.thread.st.goCalls)
	if err != nil {
		c.Push(Nil)
		c.Push(String(err.Error()))
		return 2
	}
	return c.Return(c.State().bind(p, c.thread.globals))
}

func baseLoadString(c *Call) int {
	s := c.String(1)
	return c.load(s, c.OptString(2, s))
}

// baseLoad compiles the text that a function yields piece by piece.
func baseLoad(c *Call) int {
	name := c.OptString(2, "=(load)")
	reader := c.Function(1)
	var text strings.Builder
	for {
		piece, err := c.readPiece(reader)
		if !err.IsNil() {
			c.Push(Nil)
			c.Push(err)
			return 2
		}
		if piece == "" {
			return c.load(text.String(), name)
		}
		c.Poll()
		c.Alloc(len(piece))
		text.WriteString(piece)
	}
}

// readPiece calls the reader of load. Its errors are results of load.
func (c *Call) readPiece(reader Value) (piece string, err Value) {
	t := c.thread
	stack := t.stack
	at := t.top(0)
	at[0] = reader
	ok := t.protect(at, 0, t.handler)
	t.unwindStack(stack)
	switch {
	case !ok:
		return "", t.open[0]
	case len(t.open) == 0 || t.open[0].IsNil():
		return "", Nil
	}
	piece, isText := t.open[0].ToString()
	if !isText {
		return "", String(c.Where(1) + "reader function must return a string")
	}
	return piece, Nil
}
