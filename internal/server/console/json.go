package console

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"unicode/utf8"
)

// bytesText is a string of any bytes. In JSON it has one character for each byte, with the byte's
// number, because JSON has only Unicode. The page turns such strings into text.
type bytesText string

// UnmarshalJSON implements json.Unmarshaler.
func (t *bytesText) UnmarshalJSON(b []byte) error {
	var s string
	if err := json.Unmarshal(b, &s); err != nil {
		return err
	}
	out := make([]byte, 0, len(s))
	for _, c := range s {
		if c > 0xff {
			return fmt.Errorf("the character %q is no byte", c)
		}
		out = append(out, byte(c))
	}
	*t = bytesText(out)
	return nil
}

// limits say how much of the replies the page wants.
type limits struct {
	Longest int `json:"longest"` // bytes of a string
	Most    int `json:"most"`    // elements of a reply
}

const (
	maxString   = 64 << 10
	maxElements = 10_000
	maxOutput   = 16 << 20 // bytes of JSON for all replies
	maxDepth    = 16
)

func (l limits) orDefault() limits {
	if l.Longest <= 0 || l.Longest > maxString {
		l.Longest = maxString
	}
	if l.Most <= 0 || l.Most > maxElements {
		l.Most = maxElements
	}
	return l
}

// encoder turns replies into JSON while they arrive:
//
//	string   a string as in bytesText, or {"start": string, "bytes": length} for a longer one
//	integer  a number, or a string if JavaScript has no such number
//	array    an array. That of the reply itself ends with {"more": n} if n elements were left out
//	error    {"error": text}
type encoder struct {
	*conn
	limits
	out []byte
}

var errTooLarge = errors.New("the reply is too large for the console")

// reply reads one reply and appends it.
func (e *encoder) reply(depth int) error {
	p, err := e.line()
	switch {
	case err != nil:
		return err
	case len(e.out) > maxOutput:
		return errTooLarge
	case depth > maxDepth:
		return errors.New("the reply is too deep for the console")
	}
	switch p.Kind {
	case '+':
		e.text(p.Text)
	case '-':
		e.out = append(e.out, `{"error":`...)
		e.text(p.Text)
		e.out = append(e.out, '}')
	case ':':
		const exact = 1 << 53
		if p.N > exact || p.N < -exact {
			e.out = strconv.AppendQuote(e.out, string(p.Text))
		} else {
			e.out = strconv.AppendInt(e.out, p.N, 10)
		}
	case '$':
		return e.bulk(p.N)
	case '*':
		return e.array(p.N, depth)
	default:
		return fmt.Errorf("a reply begins with %q", p.Kind)
	}
	return nil
}

// bulk reads a string of n bytes and appends its beginning.
func (e *encoder) bulk(n int64) error {
	if n < 0 {
		e.out = append(e.out, "null"...)
		return nil
	}
	start := make([]byte, min(n, int64(e.Longest)))
	if _, err := io.ReadFull(e.in, start); err != nil {
		return err
	}
	if _, err := io.CopyN(io.Discard, e.in, n-int64(len(start))+2); err != nil {
		return err
	}
	if n == int64(len(start)) {
		e.text(start)
		return nil
	}
	e.out = append(e.out, `{"start":`...)
	e.text(start)
	e.out = fmt.Appendf(e.out, `,"bytes":%d}`, n)
	return nil
}

// array reads an array of n elements. Of the reply itself it leaves out those after the first
// e.Most.
func (e *encoder) array(n int64, depth int) error {
	if n < 0 {
		e.out = append(e.out, "null"...)
		return nil
	}
	e.out = append(e.out, '[')
	for i := range n {
		if i > 0 {
			e.out = append(e.out, ',')
		}
		if depth == 0 && i == int64(e.Most) {
			e.out = fmt.Appendf(e.out, `{"more":%d}`, n-i)
			if err := e.skip(n - i); err != nil {
				return err
			}
			break
		}
		if err := e.reply(depth + 1); err != nil {
			return err
		}
	}
	e.out = append(e.out, ']')
	return nil
}

// skip reads n replies and drops them.
func (e *encoder) skip(n int64) error {
	for ; n > 0; n-- {
		p, err := e.line()
		if err != nil {
			return err
		}
		switch {
		case p.Kind == '$' && p.N >= 0:
			if _, err := io.CopyN(io.Discard, e.in, p.N+2); err != nil {
				return err
			}
		case p.Kind == '*':
			n += max(0, p.N)
		}
	}
	return nil
}

// text appends bytes as a string, one character for each byte.
func (e *encoder) text(b []byte) {
	e.out = append(e.out, '"')
	for _, c := range b {
		if c < ' ' || c == '"' || c == '\\' || c == 0x7f {
			e.out = fmt.Appendf(e.out, `\u%04x`, c)
		} else {
			e.out = utf8.AppendRune(e.out, rune(c))
		}
	}
	e.out = append(e.out, '"')
}
