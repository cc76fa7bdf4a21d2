// Package reply reads RESP replies, which package resp writes.
//
// It has no connection and allocates nothing. Clients that read from a connection pass each line to
// Line. Next and Skip work on replies that are complete in memory.
package reply

import (
	"bytes"
	"errors"
	"fmt"
	"math"
)

// ErrMalformed is the class of errors about replies that are not valid RESP.
var ErrMalformed = errors.New("unreadable reply")

// Part is a simple value, or the beginning of an aggregate whose elements follow.
type Part struct {
	Kind byte   // first byte of the reply, such as '$'
	N    int64  // value of an integer, length of a string, number of elements; -1 is null
	Text []byte // what follows Kind on the line; from Next the content of a string, nil if null
}

// Line reads a line of a reply, without its line end. The text belongs to the line.
func Line(line []byte) (p Part, err error) {
	err = p.readLine(line)
	return p, err
}

func (p *Part) readLine(line []byte) error {
	if len(line) == 0 {
		return fmt.Errorf("%w: an empty line", ErrMalformed)
	}
	p.Kind, p.N, p.Text = line[0], 0, line[1:]
	switch p.Kind {
	case ':', '$', '*', '=', '!', '~', '>', '%', '|':
		var ok bool
		if p.N, ok = number(p.Text); !ok {
			return fmt.Errorf("%w: %.40q", ErrMalformed, line)
		}
	}
	return nil
}

// number reads a decimal number of 64 bits.
func number(text []byte) (n int64, ok bool) {
	digits := text
	negative := len(text) > 0 && text[0] == '-'
	if negative {
		digits = text[1:]
	}
	if len(digits) == 0 || len(digits) > 19 {
		return 0, false
	}

	var u uint64 // 19 digits fit
	for _, c := range digits {
		if c -= '0'; c > 9 {
			return 0, false
		}
		u = u*10 + uint64(c)
	}
	switch {
	case negative && u <= math.MaxInt64+1:
		return -int64(u), true
	case negative || u > math.MaxInt64:
		return 0, false
	}
	return int64(u), true
}

// Next reads the first part of the replies in b and returns the rest. For a string the part has the
// whole content.
func Next(b []byte) (p Part, rest []byte, err error) {
	rest, err = p.Take(b)
	return p, rest, err
}

// Take is Next into p. That is quicker, because a processor stalls when it copies a struct whose
// fields were just written.
func (p *Part) Take(b []byte) (rest []byte, err error) {
	end := bytes.IndexByte(b, '\r')
	if end < 0 || len(b) < end+2 {
		return nil, fmt.Errorf("%w: a line without an end", ErrMalformed)
	}
	rest = b[end+2:]
	if err = p.readLine(b[:end]); err != nil {
		return rest, err
	}
	switch p.Kind {
	case '$', '=', '!':
		if p.N < 0 {
			p.Text = nil
			return rest, nil
		}
		if p.N > int64(len(rest)-2) {
			return nil, fmt.Errorf("%w: a string of %d bytes has only %d", ErrMalformed, p.N, len(rest))
		}
		p.Text, rest = rest[:p.N], rest[p.N+2:]
	case '*', '~', '>', '%', '|':
		const least = len("_\r\n") // the shortest element
		if p.N > int64(len(rest)/least) {
			return nil, fmt.Errorf("%w: %d bytes for %d elements", ErrMalformed, len(rest), p.N)
		}
	}
	return rest, nil
}

// Elements returns how many replies follow as elements of this part.
func (p *Part) Elements() int64 {
	switch p.Kind {
	case '*', '~', '>':
		return max(0, p.N)
	case '%':
		return 2 * max(0, p.N)
	case '|':
		return 2*max(0, p.N) + 1 // attributes, and the reply that they belong to
	}
	return 0
}

// Skip returns what follows the first reply in b, or nil if that reply is incomplete.
func Skip(b []byte) []byte {
	for left := int64(1); left > 0; left-- {
		p, rest, err := Next(b)
		if err != nil {
			return nil
		}
		b = rest
		left += p.Elements()
	}
	return b
}
