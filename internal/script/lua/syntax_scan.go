package lua

import "strings"

// scanner cuts a script into tokens. It is a small value, so a copy can look ahead.
type scanner struct {
	*unit
	offset int
	line   int32
	token  token // the newest one
}

func (s *scanner) rest() string { return s.source[s.offset:] }

// at returns the byte at an offset, or 0 after the end.
func (s *scanner) at(offset int) byte {
	if offset < len(s.source) {
		return s.source[offset]
	}
	return 0
}

// malformed reports the token that is being scanned. The script ends there.
func (s *scanner) malformed(message, text string) tokenKind {
	s.report(s.token.end.badToken(), s.line, message+near(text))
	s.offset = len(s.source)
	return tokEOF
}

// scan reads the next token.
func (s *scanner) scan() {
	s.skipBlanks()
	t := &s.token
	t.start = uint32(s.offset)
	switch c := s.at(s.offset); {
	case isAlpha(c) || c == '_':
		t.kind = s.word()
	case isDigit(c) || (c == '.' && isDigit(s.at(s.offset+1))):
		t.kind = s.numeral()
	case c == '"' || c == '\'':
		t.kind = s.quoted(c)
	case c == '[' && (s.at(s.offset+1) == '[' || s.at(s.offset+1) == '='):
		t.kind = s.longString()
	case s.offset == len(s.source):
		t.kind = tokEOF
	default:
		t.kind = s.punctuation(c)
	}
	t.end = position{uint32(s.offset), s.line}
}

// skipBlanks passes over white space and comments.
func (s *scanner) skipBlanks() {
	for {
		switch c := s.at(s.offset); {
		case isLineBreak(c):
			s.lineBreak()
		case isSpace(c):
			s.offset++
		case c == '-' && s.at(s.offset+1) == '-':
			s.offset += 2
			s.comment()
		default:
			return
		}
	}
}

func isLineBreak(c byte) bool { return c == '\n' || c == '\r' }

// lineBreaks turns each of the four spellings of a line break into the usual one.
var lineBreaks = strings.NewReplacer("\r\n", "\n", "\n\r", "\n", "\r", "\n")

// lineBreak passes over one line break.
func (s *scanner) lineBreak() {
	if rest := s.rest(); strings.HasPrefix(rest, "\r\n") || strings.HasPrefix(rest, "\n\r") {
		s.offset++
	}
	s.offset++
	s.line++
}

func (s *scanner) comment() {
	if opener, complete := longOpener(s.rest()); complete {
		s.bracketed(opener, "comment")
	} else if n := strings.IndexAny(s.rest(), "\r\n"); n >= 0 {
		s.offset += n
	} else {
		s.offset = len(s.source)
	}
}

func (s *scanner) punctuation(initial byte) tokenKind {
	for _, kind := range tokensByInitial[initial] {
		if text := tokenTexts[kind]; len(text) == 1 || strings.HasPrefix(s.rest(), text) {
			s.offset += len(text)
			return kind
		}
	}
	s.offset++
	return tokStray
}

// takeWord takes n bytes, and the letters, digits and underscores after them.
func (s *scanner) takeWord(n int) string {
	rest := s.rest()
	for n < len(rest) && (isAlnum(rest[n]) || rest[n] == '_') {
		n++
	}
	s.offset += n
	return rest[:n]
}

// word scans a keyword or a name.
func (s *scanner) word() tokenKind {
	text := s.takeWord(1)
	for _, kind := range tokensByInitial[text[0]] {
		if tokenTexts[kind] == text {
			return kind
		}
	}
	s.token.symbol = s.symbol(text)
	return tokName
}

// numeral scans all that matches [0-9.]+([eE][+-]?)?\w*, so "3..4" and "12x" are malformed numbers
// and not several tokens.
func (s *scanner) numeral() tokenKind {
	end := s.offset
	for isDigit(s.at(end)) || s.at(end) == '.' {
		end++
	}
	for _, allowed := range [...]string{"eE\x00", "+-\x00"} { // Lua accepts "return 12\0"
		if end == len(s.source) || strings.IndexByte(allowed, s.source[end]) < 0 {
			break
		}
		end++
	}
	text := s.takeWord(end - s.offset)
	value, ok := ParseNumber(text)
	if !ok {
		return s.malformed("malformed number", text)
	}
	s.token.number = value
	return tokNumber
}

// quoted scans a string in quotes, as runs of plain bytes with escapes between them.
func (s *scanner) quoted(quote byte) tokenKind {
	content := make([]byte, 0, 64)
	s.offset++
	for {
		rest, n := s.rest(), 0
		for n < len(rest) && rest[n] != quote && rest[n] != '\\' && !isLineBreak(rest[n]) {
			n++
		}
		if rest[n:] == "" || rest[n:] == `\` {
			return s.malformed("unfinished string", tokenTexts[tokEOF])
		}
		s.offset += n + 1
		if rest[n] == quote {
			s.token.symbol = s.symbol(string(content) + rest[:n])
			return tokString
		}

		content = append(content, rest[:n]...)
		if isLineBreak(rest[n]) {
			return s.malformed("unfinished string", string(quote)+string(content))
		}
		code := s.escape()
		if code > 0xff {
			return s.malformed("escape sequence too large", string(quote)+string(content))
		}
		content = append(content, byte(code))
	}
}

// escape scans what follows a backslash, and returns the code that it stands for.
func (s *scanner) escape() (code int) {
	c := s.at(s.offset)
	switch {
	case isLineBreak(c):
		s.lineBreak()
		return '\n'
	case isDigit(c):
		for end := s.offset + 3; s.offset < end && isDigit(s.at(s.offset)); s.offset++ {
			code = 10*code + digitOf(s.at(s.offset))
		}
		return code
	}
	s.offset++
	if i := strings.IndexByte("abtnvfr", c); i >= 0 { // in the order of ASCII
		return '\a' + i
	}
	return int(c)
}

// longOpener returns as much of an opening bracket like "[==[" as text begins with.
func longOpener(text string) (opener string, complete bool) {
	rest, ok := strings.CutPrefix(text, "[")
	if !ok {
		return "", false
	}
	rest, complete = strings.CutPrefix(strings.TrimLeft(rest, "="), "[")
	return text[:len(text)-len(rest)], complete
}

func (s *scanner) longString() tokenKind {
	opener, complete := longOpener(s.rest())
	if !complete {
		return s.malformed("invalid long string delimiter", opener)
	}
	content, closed := s.bracketed(opener, "string")
	if !closed {
		return tokEOF
	}
	s.token.symbol = s.symbol(strings.TrimPrefix(content, "\n"))
	return tokString
}

// bracketed takes a long string or comment, from its opening bracket to the matching one.
func (s *scanner) bracketed(opener, what string) (content string, closed bool) {
	content, after, closed := strings.Cut(s.rest()[len(opener):], strings.ReplaceAll(opener, "[", "]"))
	if strings.Contains(content, "\r") {
		content = lineBreaks.Replace(content)
	}
	s.offset = len(s.source) - len(after)
	s.line += int32(strings.Count(content, "\n"))
	if !closed {
		s.malformed("unfinished long "+what, tokenTexts[tokEOF])
	}
	return content, closed
}
