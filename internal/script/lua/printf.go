package lua

import (
	"bytes"
	"math"
	"strconv"
	"strings"
)

// conversion is one item of string.format: %<flags><width>.<precision><verb>.
type conversion struct {
	minus, plus, space, alternate, zero bool

	width     int
	precision int  // -1: none given
	verb      byte // 0: the format ends before it
}

// Texts of errors in formats.
const (
	msgRepeatedFlags = "invalid format (repeated flags)"
	msgLongWidth     = "invalid format (width or precision too long)"
)

// parseConversion reads what follows a % and returns how many bytes it takes. bad is an error, or
// "".
func parseConversion(s string) (c conversion, n int, bad string) {
	for ; n < len(s); n++ {
		switch s[n] {
		case '-':
			c.minus = true
		case '+':
			c.plus = true
		case ' ':
			c.space = true
		case '#':
			c.alternate = true
		case '0':
			c.zero = true
		default:
			goto width
		}
	}
width:
	if n > len("-+ #0") {
		return c, n, msgRepeatedFlags
	}
	number := func() (v int) {
		for from := n; n < len(s) && n < from+2 && isDigit(s[n]); n++ {
			v = v*10 + int(s[n]-'0')
		}
		return v
	}
	c.width, c.precision = number(), -1
	if n < len(s) && s[n] == '.' {
		n++
		c.precision = number()
	}
	if n < len(s) {
		if isDigit(s[n]) {
			return c, n, msgLongWidth
		}
		c.verb = s[n]
		n++
	}
	return c, n, ""
}

// pad appends text, filled up with spaces to the width.
func (c *conversion) pad(dst []byte, text string) []byte {
	gap := c.width - len(text)
	if !c.minus {
		dst = appendRun(dst, ' ', gap)
	}
	dst = append(dst, text...)
	if c.minus {
		dst = appendRun(dst, ' ', gap)
	}
	return dst
}

func appendRun(dst []byte, c byte, n int) []byte {
	for ; n > 0; n-- {
		dst = append(dst, c)
	}
	return dst
}

// number appends the digits of a number with its sign or prefix, filled up to the width. Zeros go
// between the two.
func (c *conversion) number(dst []byte, head string, digits []byte, zeros bool) []byte {
	gap := c.width - len(head) - len(digits)
	if !c.minus && !zeros {
		dst = appendRun(dst, ' ', gap)
	}
	dst = append(dst, head...)
	if !c.minus && zeros {
		dst = appendRun(dst, '0', gap)
	}
	dst = append(dst, digits...)
	if c.minus {
		dst = appendRun(dst, ' ', gap)
	}
	return dst
}

// sign returns what stands before a number.
func (c *conversion) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case c.plus:
		return "+"
	case c.space:
		return " "
	}
	return ""
}

// char appends a conversion %c. The text ends at a NUL, as C's strings do.
func (c *conversion) char(dst []byte, char byte) []byte {
	if char != 0 {
		return c.pad(dst, string([]byte{char}))
	}
	if !c.minus {
		dst = appendRun(dst, ' ', c.width-1)
	}
	return dst
}

// string appends a conversion %s.
func (c *conversion) string(dst []byte, s string) []byte {
	const longest = 100 // longer ones are copied whole if there is no precision
	if c.precision < 0 && len(s) >= longest {
		return append(dst, s...)
	}
	s = cString(s)
	if c.precision >= 0 && c.precision < len(s) {
		s = s[:c.precision]
	}
	return c.pad(dst, s)
}

// integer appends a conversion %d or %i.
func (c *conversion) integer(dst []byte, n int64) []byte {
	if *c == (conversion{precision: -1, verb: c.verb}) {
		return strconv.AppendInt(dst, n, 10)
	}
	size := uint64(n)
	if n < 0 {
		size = -size
	}
	return c.digits(dst, c.sign(n < 0), size, 10)
}

// unsigned appends a conversion %u, %o, %x or %X.
func (c *conversion) unsigned(dst []byte, n uint64) []byte {
	head, base := "", 10
	switch c.verb {
	case 'o':
		base = 8
	case 'x', 'X':
		base = 16
		if c.alternate && n != 0 {
			head = "0" + string(c.verb)
		}
	}
	return c.digits(dst, head, n, base)
}

func (c *conversion) digits(dst []byte, head string, n uint64, base int) []byte {
	var room [128]byte
	var number [64]byte
	plain := number[:0]
	if n != 0 || c.precision != 0 {
		plain = strconv.AppendUint(plain, n, base)
	}
	if c.verb == 'X' {
		plain = bytes.ToUpper(plain)
	}
	text := append(appendRun(room[:0], '0', c.precision-len(plain)), plain...)
	if base == 8 && c.alternate && (len(text) == 0 || text[0] != '0') {
		text = append([]byte{'0'}, text...)
	}
	return c.number(dst, head, text, c.zero && c.precision < 0)
}

// float appends a conversion %e, %f or %g, or one of those in upper case.
func (c *conversion) float(dst []byte, f float64) []byte {
	var room [512]byte
	head := c.sign(math.Signbit(f))
	f = math.Abs(f)
	invalid := math.IsNaN(f) || math.IsInf(f, 0)
	text := room[:0]
	if invalid {
		text = appendInvalid(text, f)
	} else {
		text = c.mantissa(text, f)
	}
	if c.verb < 'a' {
		text = bytes.ToUpper(text)
	}
	return c.number(dst, head, text, c.zero && !invalid)
}

// mantissa appends a number that is not negative, without a width.
func (c *conversion) mantissa(dst []byte, f float64) []byte {
	const usual = 6
	precision := c.precision
	if precision < 0 {
		precision = usual
	}
	switch c.verb {
	case 'e', 'E':
		return c.point(strconv.AppendFloat(dst, f, 'e', precision, 64), precision)
	case 'f':
		return c.point(strconv.AppendFloat(dst, f, 'f', precision, 64), precision)
	}
	precision = max(precision, 1)
	if !c.alternate {
		return strconv.AppendFloat(dst, f, 'g', precision, 64)
	}
	// With # all digits stay. Their number and the exponent after rounding say in which form.
	text := strconv.AppendFloat(dst, f, 'e', precision-1, 64)
	exponent, _ := strconv.Atoi(string(text[bytes.IndexByte(text, 'e')+1:]))
	if exponent < -4 || exponent >= precision {
		return c.point(text, precision-1)
	}
	precision -= 1 + exponent
	return c.point(strconv.AppendFloat(dst, f, 'f', precision, 64), precision)
}

// point adds the decimal point that # asks for behind a number without decimals.
func (c *conversion) point(text []byte, precision int) []byte {
	if !c.alternate || precision > 0 {
		return text
	}
	if i := bytes.IndexByte(text, 'e'); i >= 0 {
		exponent := string(text[i:])
		return append(append(text[:i], '.'), exponent...)
	}
	return append(text, '.')
}

// appendQuoted appends a string as the lexer reads it: %q.
func appendQuoted(dst []byte, s string) []byte {
	dst = append(dst, '"')
	for {
		i := strings.IndexAny(s, "\"\\\n\r\x00")
		if i < 0 {
			return append(append(dst, s...), '"')
		}
		dst = append(dst, s[:i]...)
		switch s[i] {
		case '\r':
			dst = append(dst, `\r`...)
		case 0:
			dst = append(dst, `\000`...)
		default:
			dst = append(dst, '\\', s[i])
		}
		s = s[i+1:]
	}
}
