package lua

import (
	"fmt"
	"strings"
	"sync"
)

// The limits of Lua 5.1. A script that Redis refuses for one of them gets the same error here.
const (
	maxDepth     = 200       // nested blocks and expressions, together with the running calls of Go
	maxLocals    = 200       // variables of a function that are in scope at once
	maxDeclared  = 1<<15 - 1 // variables that a function declares in all
	maxUpvalues  = 60        // variables of outer functions that a function uses
	maxRegisters = 250       // a function's variables and intermediate values need fewer
	maxConstants = 1<<18 - 1 // different constants of a function
)

// Chunk is a compiled script. It never changes, so any number of States can run it.
type Chunk struct{ main *proto }

// Size returns about how many bytes the chunk takes.
func (c *Chunk) Size() int { return c.main.size() }

// Compile compiles a script. Messages call it "x" if name is "@x" or "=x". The error is an *Error.
func Compile(source, name string) (*Chunk, error) {
	main, err := compile(source, name, 0)
	if err != nil {
		return nil, err
	}
	return &Chunk{main}, nil
}

// compile runs the three passes. depth is how much of maxDepth the caller has used.
//
// Lua reports the first mistake in the text, and any pass may be the one that finds it:
// "f(1,f(1,f(1,..." runs out of registers before it is nested too deeply. So a mistake stops no
// pass. The parser returns the tree of the text before it, and the earliest report wins.
func compile(source, name string, depth int) (*proto, error) {
	u := units.Get().(*unit)
	defer u.release()
	u.source, u.name = source, name

	tree := parse(u, depth)
	resolve(u, tree)
	main := generate(u, tree)
	if u.err != nil {
		return nil, u.err
	}
	return main, nil
}

// unit is what the passes over one script share.
type unit struct {
	source, name string
	symbols      map[string]*symbol

	err     *Error // the earliest mistake so far
	errRank rank

	// This memory serves one script after another.
	nodes   nodes
	listing listing
}

var units = sync.Pool{New: func() any { return &unit{symbols: map[string]*symbol{}} }}

// release keeps the unit's memory for the next script, unless a large script has made it large.
func (u *unit) release() {
	if len(u.source) > 128<<10 {
		return
	}
	clear(u.symbols)
	u.nodes.reset()
	u.source, u.name = "", ""
	u.err = nil
	units.Put(u)
}

// symbol is a name or the content of a string literal. A script has one symbol for each text. So
// the passes need no maps of their own, and the machine can compare field names by address.
type symbol struct {
	text     string
	variable *variable // while scopes are resolved: what the name means, or nil for a global
	owner    *proto    // the newest function that has the text among its constants,
	constant int       // and its index there
}

func (u *unit) symbol(text string) *symbol {
	s := u.symbols[text]
	if s == nil {
		s = stored(&u.nodes.symbols, symbol{text: strings.Clone(text)}) // a constant must not keep the source alive
		u.symbols[s.text] = s
	}
	return s
}

// rank orders mistakes by their place. At one place, a malformed next token comes first, then a
// limit that the text so far exceeds, then a next token that does not fit the grammar.
type rank uint64

func (p position) badToken() rank  { return 3 * rank(p.offset) }
func (p position) overLimit() rank { return p.badToken() + 1 }
func (p position) badSyntax() rank { return p.badToken() + 2 }

func (u *unit) isEarliest(r rank) bool { return u.err == nil || r < u.errRank }

// report notes a mistake, unless an earlier one is known. Line 0 gives a message without a place.
func (u *unit) report(r rank, line int32, message string) {
	if !u.isEarliest(r) {
		return
	}
	if line > 0 {
		message = fmt.Sprintf("%s:%d: %s", displayName(u.name, syntaxNameWidth), line, message)
	}
	u.err = &Error{Value: String(message), Source: u.name, Line: int(line)}
	u.errRank = r
}

// reportNear notes a limit that is exceeded at a position, and quotes the token after it.
func (u *unit) reportNear(at position, message string) {
	if u.isEarliest(at.overLimit()) {
		t := u.tokenAfter(at)
		u.report(at.overLimit(), t.end.line, message+near(t.spelling(u.source)))
	}
}

// reportLimit notes that a function has too many of something, because of the token that ends at a
// position.
func (u *unit) reportLimit(at position, f *funcExpr, limit int, what string) {
	if !u.isEarliest(at.overLimit()) {
		return
	}
	who := "main function"
	if f.line > 0 {
		who = fmt.Sprintf("function at line %d", f.line)
	}
	u.report(at.overLimit(), u.tokenAfter(at).end.line, fmt.Sprintf("%s has more than %d %s", who, limit, what))
}

func (u *unit) tokenAfter(at position) token {
	s := scanner{unit: u, offset: int(at.offset), line: at.line, token: token{end: at}}
	s.scan()
	return s.token
}

// near returns the end of a message that quotes the script, up to a zero byte.
func near(text string) string {
	if text = cString(text); text == "" {
		return ""
	}
	return " near '" + text + "'"
}
