package lua

import (
	"sort"
	"strings"
)

// This file finds the names and places that error messages show.

// nameKind says how a script has reached a value.
type nameKind uint8

const (
	noName nameKind = iota
	localName
	upvalueName
	globalName
	fieldName
	methodName
)

var nameKinds = [...]string{
	localName: "local", upvalueName: "upvalue", globalName: "global", fieldName: "field", methodName: "method",
}

// operandName is what the script calls the value that the word at pc finds in a register.
type operandName struct {
	pc       int32
	register uint8
	kind     nameKind
	text     string
}

// pcNow returns the address of the word that a Lua function is running.
func (c *Call) pcNow() int { return max(c.pc-1, 0) }

// word returns the word that a Lua function is running.
func (c *Call) word() word { return c.fn.code.code[c.pc-1] }

// operandName returns the name of an operand of the running word, or two empty strings.
func (c *Call) operandName(register int) (kind, name string) {
	names, pc := c.fn.code.names, int32(c.pcNow())
	i := sort.Search(len(names), func(i int) bool { return names[i].pc >= pc })
	for ; i < len(names) && names[i].pc == pc; i++ {
		if int(names[i].register) == register {
			return nameKinds[names[i].kind], cString(names[i].text)
		}
	}
	return "", ""
}

// calledName returns the name by which Lua code has called c. A metamethod has none.
func (c *Call) calledName() (kind, name string) {
	if c.prev.isLua() && c.tails() == 0 {
		if w := c.prev.word(); w.op() == mCall || w.op() == mTailCall || w.op() == mForIn {
			return c.prev.operandName(int(w.a()))
		}
	}
	return "", ""
}

// level returns the running function for 0, its caller for 1, and so on. It returns nil if there is
// none. Functions that have ended with a tail call keep their levels, but are lost.
func (t *thread) level(n int) (c *Call, lost bool) {
	at := 0
	for c := t.frame; c != &t.base; c = c.prev {
		if at == n {
			return c, false
		}
		at += 1 + c.tails()
		if at > n {
			return nil, true
		}
	}
	return nil, false
}

// Where returns the prefix of a message about the function at a level, such as "user_script:3: ".
// Level 1 is the caller of c. The prefix is empty unless that is a Lua function.
func (c *Call) Where(level int) string {
	if f, _ := c.thread.level(level); f != nil && f.isLua() {
		return f.position()
	}
	return ""
}

func (c *Call) position() string {
	return displayName(c.fn.code.source, runtimeNameWidth) + ":" + itoa(c.line()) + ": "
}

// nameWidth says how many bytes a message shows of each kind of chunk name.
type nameWidth struct{ label, path, source int }

var (
	syntaxNameWidth  = nameWidth{79, 72, 63}
	runtimeNameWidth = nameWidth{59, 52, 43}
)

// displayName shortens a chunk's name, which is "=label", "@path", or the source itself.
func displayName(name string, width nameWidth) string {
	if label, ok := strings.CutPrefix(name, "="); ok {
		return label[:min(len(label), width.label)]
	}
	if path, ok := strings.CutPrefix(name, "@"); ok {
		if len(path) > width.path {
			return "..." + path[len(path)-width.path:]
		}
		return path
	}
	shown := name[:min(len(name), width.source)]
	if end := strings.IndexAny(shown, "\r\n"); end >= 0 {
		shown = shown[:end]
	}
	if shown != name {
		shown += "..."
	}
	return `[string "` + shown + `"]`
}
