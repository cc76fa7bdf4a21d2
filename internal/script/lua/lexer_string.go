package lua

// bracket reads the start or end of a long string up to its second bracket: "[==" or "]==". It
// returns the number of equals signs if the second bracket follows, noBracket if neither a sign nor
// a bracket follows, and less otherwise.
func (lx *lexer) bracket() int {
	c := lx.char()
	lx.take()
	level := 0
	for lx.char() == '=' {
		lx.take()
		level++
	}
	if lx.char() == c {
		return level
	}
	return noBracket - level
}

const noBracket = -1

// longString reads a long string or comment from its second bracket on.
func (lx *lexer) longString(level int, comment bool) lexeme {
	lx.take()
	if lx.atNewline() {
		lx.newline() // a newline at the very start does not count
	}
	for {
		switch lx.char() {
		case eof:
			what := "unfinished long string"
			if comment {
				what = "unfinished long comment"
			}
			lx.fail(what, tkEOF)
		case ']':
			if lx.bracket() == level {
				lx.take()
				if comment {
					return lexeme{}
				}
				body := lx.buf[level+2 : len(lx.buf)-level-2]
				return lexeme{token: tkString, text: lx.text(string(body))}
			}
		case '\n', '\r':
			lx.buf = append(lx.buf, '\n')
			lx.newline()
		default:
			lx.take()
		}
	}
}

// quoted reads a string in quotes.
func (lx *lexer) quoted(quote byte) lexeme {
	lx.take()
	for lx.char() != int(quote) {
		switch lx.char() {
		case eof:
			lx.fail("unfinished string", tkEOF)
		case '\n', '\r':
			lx.fail("unfinished string", tkString)
		case '\\':
			lx.pos++
			lx.escape()
		default:
			lx.take()
		}
	}
	lx.take()
	return lexeme{token: tkString, text: lx.text(string(lx.buf[1 : len(lx.buf)-1]))}
}

// escape reads what follows a backslash.
func (lx *lexer) escape() {
	c := lx.char()
	switch c {
	case eof:
		return // the caller reports it
	case '\n', '\r':
		lx.buf = append(lx.buf, '\n')
		lx.newline()
		return
	case 'a':
		c = '\a'
	case 'b':
		c = '\b'
	case 'f':
		c = '\f'
	case 'n':
		c = '\n'
	case 'r':
		c = '\r'
	case 't':
		c = '\t'
	case 'v':
		c = '\v'
	default:
		if isDigit(byte(c)) {
			lx.decimalEscape()
			return
		}
	}
	lx.buf = append(lx.buf, byte(c))
	lx.pos++
}

// decimalEscape reads a character written as up to three digits.
func (lx *lexer) decimalEscape() {
	c := 0
	for range 3 {
		if !lx.charIs(classDigit) {
			break
		}
		c = 10*c + int(lx.src[lx.pos]-'0')
		lx.pos++
	}
	if c > 255 {
		lx.fail("escape sequence too large", tkString)
	}
	lx.buf = append(lx.buf, byte(c))
}
