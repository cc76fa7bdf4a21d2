package lua

import "strings"

// shortName returns a chunk's name as messages show it, in a buffer of size bytes as C Lua has it.
func shortName(name string, size int) string {
	name = cString(name)
	if name == "" {
		return `[string ""]`
	}
	switch name[0] {
	case '=':
		return name[1:min(len(name), size)]
	case '@':
		name = name[1:]
		if room := size - len(" '...' ") - 1; len(name) > room {
			return "..." + name[len(name)-room:]
		}
		return name
	}
	room := size - len(` [string "..."] `) - 1
	line := name
	if i := strings.IndexAny(line, "\r\n"); i >= 0 {
		line = line[:i]
	}
	line = line[:min(len(line), room)]
	if len(line) < len(name) {
		line += "..."
	}
	return `[string "` + line + `"]`
}

// lastSetter finds the instruction that put the value into reg which the instruction at pc uses. It
// reads the code from the start and follows jumps that lead no further than pc. It need not be
// right, but it must find what C Lua finds.
func (p *proto) lastSetter(pc, reg int) instr {
	last := len(p.code) - 1
	for at := 0; at < pc; at++ {
		i := p.code[at]
		a := int(i.a)
		if i.op.setsA() && a == reg {
			last = at
		}
		switch i.op {
		case opLoadNil:
			if a <= reg && reg <= int(i.b) {
				last = at
			}
		case opSelf:
			if reg == a+1 {
				last = at
			}
		case opForIn:
			if reg >= a+2 {
				last = at
			}
		case opCall, opTailCall:
			if reg >= a {
				last = at
			}
		case opJump, opForLoop, opForPrep:
			if to := int(i.d); at < to && to <= pc {
				at = to - 1
			}
		case opClosure:
			at += len(p.protos[i.d].upvals)
		}
	}
	return p.code[last]
}

// registerName says how the program calls what is in reg when it is at pc: kind is "local",
// "global", "field", "upvalue" or "method", or "" if it has no name.
func (p *proto) registerName(pc, reg int) (kind, name string) {
	if name := p.localName(reg, pc); name != "" {
		return "local", name
	}
	i := p.lastSetter(pc, reg)
	switch i.op {
	case opGetGlobal:
		return "global", cString(p.consts[i.d].str())
	case opMove:
		if int(i.b) < int(i.a) {
			return p.registerName(pc, int(i.b))
		}
	case opGetTable:
		return "field", p.constName(i.c)
	case opGetUpval:
		return "upvalue", p.upvals[i.b].name
	case opSelf:
		return "method", p.constName(i.c)
	}
	return "", ""
}

func (p *proto) constName(rk uint16) string {
	if rk >= konst && p.consts[rk-konst].isString() {
		return cString(p.consts[rk-konst].str())
	}
	return "?"
}

// pcNow returns the instruction that a Lua function is at.
func (c *Call) pcNow() int { return c.pc - 1 }

// position returns "chunk:line: " for a Lua function.
func (c *Call) position() string {
	p := c.fn.code
	return shortName(p.source, 60) + ":" + itoa(c.line()) + ": "
}

// level returns the function at a level of the call stack: 0 is the running function, 1 the one
// that called it. Tail calls leave levels without a function: then lost is true.
func (t *thread) level(n int) (c *Call, lost bool) {
	for c = t.frame; n > 0 && c != &t.base; c = c.prev {
		n--
		if c.isLua() {
			n -= c.tails()
		}
	}
	if n == 0 && c != &t.base {
		return c, false
	}
	return nil, n < 0
}

// Where returns the position of the Lua function at a level of the call stack, "user_script:3: ",
// or "" if there is none: 0 is the running function, 1 the function that called it.
func (c *Call) Where(level int) string {
	if at, _ := c.thread.level(level); at != nil && at.isLua() {
		return at.position()
	}
	return ""
}

// calledName says how the code that called c names it; kind is "" if that is not known.
func (c *Call) calledName() (kind, name string) {
	if c.isLua() && c.tails() > 0 || !c.prev.isLua() {
		return "", ""
	}
	caller := c.prev
	p := caller.fn.code
	switch i := p.code[caller.pcNow()]; i.op {
	case opCall, opTailCall, opForIn:
		return p.registerName(caller.pcNow(), int(i.a))
	}
	return "", ""
}
