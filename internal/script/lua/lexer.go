package lua

import (
	"fmt"
	"strings"
)

// token is the kind of a lexical element: the character itself for those of one character, else one
// of the constants below.
type token int

const (
	tkAnd token = iota + 257
	tkBreak
	tkDo
	tkElse
	tkElseif
	tkEnd
	tkFalse
	tkFor
	tkFunction
	tkIf
	tkIn
	tkLocal
	tkNil
	tkNot
	tkOr
	tkRepeat
	tkReturn
	tkThen
	tkTrue
	tkUntil
	tkWhile
	tkConcat
	tkDots
	tkEq
	tkGe
	tkLe
	tkNe
	tkNumber
	tkName
	tkString
	tkEOF // the end of the text
)

var tokenNames = [...]string{
	"and", "break", "do", "else", "elseif", "end", "false", "for", "function", "if", "in", "local", "nil", "not", "or",
	"repeat", "return", "then", "true", "until", "while", "..", "...", "==", ">=", "<=", "~=",
	"<number>", "<name>", "<string>", "<eof>",
}

var reserved = makeReserved()

func makeReserved() map[string]token {
	m := make(map[string]token)
	for t := tkAnd; t <= tkWhile; t++ {
		m[tokenNames[t-tkAnd]] = t
	}
	return m
}

// String returns the token as error messages name it.
func (t token) String() string {
	switch {
	case t >= tkAnd:
		return tokenNames[t-tkAnd]
	case charIs(byte(t), classCntrl):
		return fmt.Sprintf("char(%d)", int(t))
	}
	return string([]byte{byte(t)})
}

// lexeme is a token with its value.
type lexeme struct {
	token
	text string  // of a name or string
	num  float64 // of a number
}

// lexer splits a script's text into tokens.
type lexer struct {
	src       string
	pos       int
	chunkName string

	tok      lexeme // the current token
	ahead    lexeme // the one after it, if peek was called
	line     int    // where pos is
	lastLine int    // where the token before tok ended

	buf   []byte            // the newest token as error messages quote it
	texts map[string]string // names and strings, each once and apart from src
}

func newLexer(src, name string) *lexer {
	return &lexer{
		src: src, chunkName: name, line: 1, lastLine: 1,
		ahead: lexeme{token: tkEOF}, texts: make(map[string]string),
	}
}

// syntaxError is what the compiler panics with. Compile turns it into an *Error.
type syntaxError struct {
	msg  string
	line int
}

// fail ends the compilation. near names the token that the message points to; 0 stands for none.
func (lx *lexer) fail(msg string, near token) {
	msg = fmt.Sprintf("%s:%d: %s", shortName(lx.chunkName, 80), lx.line, msg)
	switch near {
	case 0:
	case tkName, tkString, tkNumber:
		msg += " near '" + cString(string(lx.buf)) + "'"
	default:
		msg += " near '" + near.String() + "'"
	}
	panic(syntaxError{msg, lx.line})
}

// failHere reports an error at the current token.
func (lx *lexer) failHere(msg string) { lx.fail(msg, lx.tok.token) }

// next moves on to the next token.
func (lx *lexer) next() {
	lx.lastLine = lx.line
	if lx.ahead.token != tkEOF {
		lx.tok = lx.ahead
		lx.ahead.token = tkEOF
		return
	}
	lx.tok = lx.scan()
}

// peek returns the token after the current one.
func (lx *lexer) peek() token {
	lx.ahead = lx.scan()
	return lx.ahead.token
}

const eof = -1

// char returns the next character, or eof.
func (lx *lexer) char() int {
	if lx.pos < len(lx.src) {
		return int(lx.src[lx.pos])
	}
	return eof
}

func (lx *lexer) charIs(class charClass) bool {
	return lx.pos < len(lx.src) && charIs(lx.src[lx.pos], class)
}

// take moves the next character into the buffer.
func (lx *lexer) take() {
	lx.buf = append(lx.buf, lx.src[lx.pos])
	lx.pos++
}

// takeAny takes the next character if it is one of set. A NUL always is, as in C Lua.
func (lx *lexer) takeAny(set string) bool {
	if c := lx.char(); c == eof || c != 0 && strings.IndexByte(set, byte(c)) < 0 {
		return false
	}
	lx.take()
	return true
}

func (lx *lexer) atNewline() bool { return lx.char() == '\n' || lx.char() == '\r' }

// newline skips the end of a line, which may take two characters.
func (lx *lexer) newline() {
	first := lx.char()
	lx.pos++
	if lx.atNewline() && lx.char() != first {
		lx.pos++
	}
	lx.line++
}

func (lx *lexer) scan() lexeme {
	lx.buf = lx.buf[:0]
	for {
		c := lx.char()
		switch {
		case c == eof:
			return lexeme{token: tkEOF}
		case c == '\n' || c == '\r':
			lx.newline()
		case isSpace(byte(c)):
			lx.pos++
		case c == '-':
			lx.pos++
			if lx.char() != '-' {
				return lexeme{token: '-'}
			}
			lx.pos++
			lx.comment()
		case isAlpha(byte(c)) || c == '_':
			return lx.word()
		case isDigit(byte(c)):
			return lx.numeral()
		default:
			return lx.symbol(c)
		}
	}
}

// comment skips a comment after its two dashes.
func (lx *lexer) comment() {
	if lx.char() == '[' {
		if level := lx.bracket(); level >= 0 {
			lx.longString(level, true)
			lx.buf = lx.buf[:0]
			return
		}
		lx.buf = lx.buf[:0]
	}
	for !lx.atNewline() && lx.char() != eof {
		lx.pos++
	}
}

func (lx *lexer) word() lexeme {
	start := lx.pos
	for lx.charIs(classAlnum) || lx.char() == '_' {
		lx.pos++
	}
	word := lx.src[start:lx.pos]
	lx.buf = append(lx.buf, word...)
	if t := reserved[word]; t != 0 {
		return lexeme{token: t}
	}
	return lexeme{token: tkName, text: lx.text(word)}
}

// text returns a copy of s that shares no memory with the script, the same for equal strings.
func (lx *lexer) text(s string) string {
	if t, ok := lx.texts[s]; ok {
		return t
	}
	t := strings.Clone(s)
	lx.texts[t] = t
	return t
}

func (lx *lexer) symbol(c int) lexeme {
	switch c {
	case '[':
		level := lx.bracket()
		if level >= 0 {
			return lx.longString(level, false)
		}
		if level != noBracket {
			lx.fail("invalid long string delimiter", tkString)
		}
		return lexeme{token: '['}
	case '"', '\'':
		return lx.quoted(byte(c))
	case '.':
		return lx.dot()
	case '=':
		return lx.maybeEqual('=', tkEq)
	case '<':
		return lx.maybeEqual('<', tkLe)
	case '>':
		return lx.maybeEqual('>', tkGe)
	case '~':
		return lx.maybeEqual('~', tkNe)
	}
	lx.pos++
	return lexeme{token: token(c)}
}

// maybeEqual reads a symbol that an equals sign may follow.
func (lx *lexer) maybeEqual(alone, with token) lexeme {
	lx.pos++
	if lx.char() != '=' {
		return lexeme{token: alone}
	}
	lx.pos++
	return lexeme{token: with}
}

func (lx *lexer) dot() lexeme {
	lx.take()
	switch {
	case lx.takeAny("."):
		if lx.takeAny(".") {
			return lexeme{token: tkDots}
		}
		return lexeme{token: tkConcat}
	case lx.charIs(classDigit):
		return lx.numeral()
	}
	return lexeme{token: '.'}
}

// numeral reads a number. It takes all that might belong to one and leaves the check to
// ParseNumber.
func (lx *lexer) numeral() lexeme {
	for lx.charIs(classDigit) || lx.char() == '.' {
		lx.take()
	}
	if lx.takeAny("Ee") {
		lx.takeAny("+-")
	}
	for lx.charIs(classAlnum) || lx.char() == '_' {
		lx.take()
	}
	f, ok := ParseNumber(string(lx.buf))
	if !ok {
		lx.fail("malformed number", tkNumber)
	}
	return lexeme{token: tkNumber, num: f}
}
