package rediscli

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/client/reply"
)

// maxDepth is how deep aggregates may be nested.
const maxDepth = 1024

// value is a whole reply of RESP2 or RESP3.
type value struct {
	kind     byte // first byte of the reply; '_' for every null, and '-' for every error
	text     string
	elements []value // of a map: keys and values in turns
}

// emptyAggregates has the text of each kind of aggregate without elements.
var emptyAggregates = map[byte]string{
	'*': "(empty array)", '%': "(empty hash)", '~': "(empty set)", '>': "(empty push)",
}

// readValue reads a reply that lies within depth aggregates.
func readValue(in *bufio.Reader, depth int) (value, error) {
	line, err := in.ReadBytes('\n')
	if err != nil {
		return value{}, err
	}
	p, err := reply.Line(bytes.TrimSuffix(line, []byte("\r\n")))
	switch {
	case err != nil:
		return value{}, err
	case p.Kind == '_', p.Kind != ':' && p.N < 0:
		return value{kind: '_'}, nil
	case strings.IndexByte("+-:,#(", p.Kind) >= 0:
		return value{kind: p.Kind, text: string(p.Text)}, nil
	case strings.IndexByte("$=!", p.Kind) >= 0:
		return readString(in, p)
	case strings.IndexByte("*%~>|", p.Kind) < 0, depth == maxDepth, p.N > 1<<40:
		return value{}, fmt.Errorf("%w: %.40q", reply.ErrMalformed, line)
	}

	v := value{kind: p.Kind}
	for range p.Elements() {
		element, err := readValue(in, depth+1)
		if err != nil {
			return value{}, err
		}
		v.elements = append(v.elements, element)
	}
	if v.kind == '|' { // attributes, and at the end the reply that they describe
		return v.elements[len(v.elements)-1], nil
	}
	return v, nil
}

// readString reads the string that p announces.
func readString(in *bufio.Reader, p reply.Part) (value, error) {
	var text strings.Builder
	if _, err := io.CopyN(&text, in, p.N); err != nil {
		return value{}, err
	}
	v := value{kind: p.Kind, text: text.String()}
	switch p.Kind {
	case '=':
		_, v.text, _ = strings.Cut(v.text, ":") // "txt:" names the format
	case '!':
		v.kind = '-'
	}
	_, err := in.Discard(len("\r\n"))
	return v, err
}

func (v value) isError() bool { return v.kind == '-' }

// appendRaw appends v as --raw prints it, without the last line end.
func (v value) appendRaw(out []byte) []byte {
	switch v.kind {
	case '-':
		return fmt.Appendln(out, v.text)
	case '#':
		return fmt.Appendf(out, "(%t)", v.text == "t")
	}
	for i, element := range v.elements {
		if v.kind == '%' && i%2 == 1 {
			out = append(out, ' ')
		} else if i > 0 {
			out = append(out, '\n')
		}
		out = element.appendRaw(out)
	}
	return append(out, v.text...)
}

// appendTyped appends v as a terminal shows it, without the last line end. All lines but the first
// begin with indent spaces.
func (v value) appendTyped(out []byte, indent int) []byte {
	switch v.kind {
	case '_':
		return append(out, "(nil)"...)
	case '-':
		return append(out, "(error) "+v.text...)
	case ':':
		return append(out, "(integer) "+v.text...)
	case ',':
		return append(out, "(double) "+v.text...)
	case '(':
		return append(out, "(big number) "+v.text...)
	case '$':
		return appendQuoted(out, v.text)
	case '+', '=', '#':
		return v.appendRaw(out)
	}
	if len(v.elements) == 0 {
		return append(out, emptyAggregates[v.kind]...)
	}
	return v.appendNumbered(out, indent)
}

// appendNumbered appends the elements of an aggregate, each after its number.
func (v value) appendNumbered(out []byte, indent int) []byte {
	mark, step := ')', 1
	switch v.kind {
	case '~':
		mark = '~'
	case '%':
		mark, step = '#', 2
	}
	rows := len(v.elements) / step
	width := len(strconv.Itoa(rows))
	inner := indent + width + len(") ")

	for row := range rows {
		if row > 0 {
			out = appendNewLine(out, indent)
		}
		out = fmt.Appendf(out, "%*d%c ", width, row+1, mark)
		out = v.elements[row*step].appendTyped(out, inner)
		if v.kind != '%' {
			continue
		}

		mapped := v.elements[row*step+1]
		out = append(out, " => "...)
		if mapped.hasSeveralRows() {
			out = appendNewLine(out, inner)
		}
		out = mapped.appendTyped(out, inner)
	}
	return out
}

func appendNewLine(out []byte, indent int) []byte { return fmt.Appendf(out, "\n%*s", indent, "") }

// hasSeveralRows reports whether v, or an aggregate in v, has a row with the number 2.
func (v value) hasSeveralRows() bool {
	n := len(v.elements)
	if n == 1 || (n == 2 && v.kind == '%') {
		return v.elements[n-1].hasSeveralRows()
	}
	return n > 0
}

// appendQuoted appends text in quotes, with escapes for all but printable ASCII.
func appendQuoted(out []byte, text string) []byte {
	const special, escapes = "\\\"\n\r\t\a\b", `\"nrtab`
	out = append(out, '"')
	for _, c := range []byte(text) {
		switch i := strings.IndexByte(special, c); {
		case i >= 0:
			out = append(out, '\\', escapes[i])
		case c < ' ' || c > '~':
			out = fmt.Appendf(out, `\x%02x`, c)
		default:
			out = append(out, c)
		}
	}
	return append(out, '"')
}
