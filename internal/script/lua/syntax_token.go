package lua

import "strings"

type tokenKind uint8

const (
	tokEOF   tokenKind = iota
	tokStray           // a byte that begins no token
	tokName
	tokNumber
	tokString

	// Keywords
	tokNil
	tokTrue
	tokFalse
	tokFunction
	tokLocal
	tokIf
	tokThen
	tokElseif
	tokElse
	tokFor
	tokIn
	tokWhile
	tokDo
	tokEnd
	tokRepeat
	tokUntil
	tokBreak
	tokReturn
	tokNot
	tokOr
	tokAnd

	// Operators and punctuation. A token stands before those that are its prefixes.
	tokEqual
	tokNotEqual
	tokLessEqual
	tokLess
	tokGreaterEqual
	tokGreater
	tokPlus
	tokMinus
	tokStar
	tokSlash
	tokPercent
	tokCaret
	tokHash
	tokEllipsis
	tokConcat
	tokDot
	tokColon
	tokComma
	tokSemicolon
	tokAssign
	tokLParen
	tokRParen
	tokLBracket
	tokRBracket
	tokLBrace
	tokRBrace

	tokenKinds
)

var tokenTexts = [tokenKinds]string{
	tokEOF: "<eof>", tokName: "<name>",

	tokNil: "nil", tokTrue: "true", tokFalse: "false", tokFunction: "function", tokLocal: "local",
	tokIf: "if", tokThen: "then", tokElseif: "elseif", tokElse: "else",
	tokFor: "for", tokIn: "in", tokWhile: "while", tokDo: "do", tokEnd: "end", tokRepeat: "repeat", tokUntil: "until",
	tokBreak: "break", tokReturn: "return", tokNot: "not", tokOr: "or", tokAnd: "and",

	tokEqual: "==", tokNotEqual: "~=", tokLessEqual: "<=", tokLess: "<", tokGreaterEqual: ">=", tokGreater: ">",
	tokPlus: "+", tokMinus: "-", tokStar: "*", tokSlash: "/", tokPercent: "%", tokCaret: "^", tokHash: "#",
	tokEllipsis: "...", tokConcat: "..", tokDot: ".", tokColon: ":", tokComma: ",", tokSemicolon: ";", tokAssign: "=",
	tokLParen: "(", tokRParen: ")", tokLBracket: "[", tokRBracket: "]", tokLBrace: "{", tokRBrace: "}",
}

// tokensByInitial lists the keywords, operators and punctuation that begin with each byte.
var tokensByInitial = func() (lists [256][]tokenKind) {
	for kind := tokNil; kind < tokenKinds; kind++ {
		initial := tokenTexts[kind][0]
		lists[initial] = append(lists[initial], kind)
	}
	return lists
}()

func (k tokenKind) compares() bool { return k >= tokEqual && k <= tokGreater }
func (k tokenKind) computes() bool { return k >= tokPlus && k <= tokCaret }

func (k tokenKind) endsBlock() bool {
	return k == tokEnd || k == tokEOF || k == tokElse || k == tokElseif || k == tokUntil
}

// position is the end of a token.
type position struct {
	offset uint32
	line   int32
}

type token struct {
	kind   tokenKind
	start  uint32
	end    position
	symbol *symbol // of a name or a string
	number float64
}

// spelling returns a token as messages quote it. They show a string with its escapes resolved.
func (t *token) spelling(source string) string {
	if t.kind == tokEOF {
		return tokenTexts[tokEOF]
	}
	text := source[t.start:t.end.offset]
	switch {
	case t.kind == tokString:
		delimiter := 1
		if text[0] == '[' {
			delimiter = 2 + strings.IndexByte(text[1:], '[')
		}
		return text[:delimiter] + t.symbol.text + text[len(text)-delimiter:]
	case text[0] != 0 && charIs(text[0], classCntrl):
		return "char(" + itoa(int(text[0])) + ")"
	}
	return text
}
