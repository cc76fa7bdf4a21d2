package lua

import (
	"math"
	"strconv"
	"strings"
)

// cString returns s up to its first NUL, which is what C functions see of it.
func cString(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return s
}

// skipSpace returns s without the white space it begins with.
func skipSpace(s string) string {
	for s != "" && isSpace(s[0]) {
		s = s[1:]
	}
	return s
}

// ParseNumber converts a string to the number it stands for, as arithmetic and tonumber do. White
// space may surround the number. ok is false if the string is no number.
func ParseNumber(s string) (f float64, ok bool) {
	if f, ok := parseShort(s); ok {
		return f, true
	}
	f, n := scanNumber(s)
	if n == 0 {
		return 0, false
	}
	if rest := skipSpace(s[n:]); rest != "" && rest[0] != 0 {
		return 0, false
	}
	return f, true
}

// parseShort converts what most numbers are: up to 15 digits, perhaps with a point between them.
// The digits and the power of ten are exact floats, so their quotient is rounded correctly.
func parseShort(s string) (f float64, ok bool) {
	if s == "" || len(s) > 15 {
		return 0, false
	}
	digits, point := int64(0), 0
	for i := range len(s) {
		switch {
		case s[i]-'0' <= 9:
			digits = digits*10 + int64(s[i]-'0')
		case s[i] == '.' && point == 0 && i > 0:
			point = i
		default:
			return 0, false
		}
	}
	if point == 0 {
		return float64(digits), true
	}
	return float64(digits) / math.Pow10(len(s)-1-point), true
}

// parseDecimal converts a number that scanDecimal has found.
func parseDecimal(s string) float64 {
	f, ok := parseShort(s)
	if !ok {
		f, _ = strconv.ParseFloat(s, 64) // beyond the range it is infinite, as in C
	}
	return f
}

// scanNumber reads the number that s begins with, as C's strtod does, and returns how many bytes it
// takes, 0 if there is none.
func scanNumber(s string) (f float64, n int) {
	digits := skipSpace(s)
	n = len(s) - len(digits)
	negative := false
	if digits != "" && (digits[0] == '-' || digits[0] == '+') {
		negative = digits[0] == '-'
		digits = digits[1:]
		n++
	}
	var size int
	if f, size = scanWord(digits); size == 0 {
		if size = scanHex(digits); size > 0 {
			text := digits[:size]
			if !strings.ContainsAny(text, "pP") {
				text += "p0"
			}
			f, _ = strconv.ParseFloat(text, 64) // beyond the range it is infinite, as in C
		} else if size = scanDecimal(digits); size > 0 {
			f = parseDecimal(digits[:size])
		}
	}
	if size == 0 {
		return 0, 0
	}
	if negative {
		f = -f
	}
	return f, n + size
}

// scanWord reads "inf", "infinity", "nan" or "nan(...)" in any case.
func scanWord(s string) (f float64, n int) {
	has := func(word string) bool { return len(s) >= len(word) && strings.EqualFold(s[:len(word)], word) }
	switch {
	case s == "" || !isAlpha(s[0]):
		return 0, 0
	case has("infinity"):
		return math.Inf(1), len("infinity")
	case has("inf"):
		return math.Inf(1), len("inf")
	case has("nan"):
		n = len("nan")
		if n < len(s) && s[n] == '(' {
			end := n + 1
			for end < len(s) && (isAlnum(s[end]) || s[end] == '_') {
				end++
			}
			if end < len(s) && s[end] == ')' {
				n = end + 1
			}
		}
		return math.Float64frombits(0x7ff8 << 48), n // Go's own has another bit, which the library bit shows
	}
	return 0, 0
}

// scanDigits returns how many bytes the digits of a mantissa take, with a point in or around them,
// and whether there is a digit.
func scanDigits(s string, class charClass) (n int, found bool) {
	point := false
	for n < len(s) && (charIs(s[n], class) || s[n] == '.' && !point) {
		if s[n] == '.' {
			point = true
		} else {
			found = true
		}
		n++
	}
	return n, found
}

// scanExponent returns how many bytes an exponent takes that begins with the given letter.
func scanExponent(s string, letter byte) int {
	if s == "" || s[0]|0x20 != letter {
		return 0
	}
	n := 1
	if n < len(s) && (s[n] == '-' || s[n] == '+') {
		n++
	}
	from := n
	for n < len(s) && isDigit(s[n]) {
		n++
	}
	if n == from {
		return 0
	}
	return n
}

func scanDecimal(s string) int {
	n, ok := scanDigits(s, classDigit)
	if !ok {
		return 0
	}
	return n + scanExponent(s[n:], 'e')
}

func scanHex(s string) int {
	if len(s) < 3 || s[0] != '0' || s[1]|0x20 != 'x' {
		return 0
	}
	n, ok := scanDigits(s[2:], classHex)
	if !ok {
		return 0
	}
	return 2 + n + scanExponent(s[2+n:], 'p')
}

// parseInteger converts a string of digits in a base other than 10, as tonumber does with a base.
// It is C's strtoul: a minus sign negates modulo 2^64, and what is too large becomes 2^64-1.
func parseInteger(s string, base int) (f float64, ok bool) {
	s = skipSpace(s)
	negative := false
	if s != "" && (s[0] == '-' || s[0] == '+') {
		negative = s[0] == '-'
		s = s[1:]
	}
	if base == 16 && len(s) > 2 && s[0] == '0' && s[1]|0x20 == 'x' && charIs(s[2], classHex) {
		s = s[2:]
	}
	v, n, over := uint64(0), 0, false
	for ; n < len(s); n++ {
		d := digitOf(s[n])
		if d >= base {
			break
		}
		if v > (math.MaxUint64-uint64(d))/uint64(base) {
			over = true
		}
		v = v*uint64(base) + uint64(d)
	}
	rest := skipSpace(s[n:])
	if n == 0 || rest != "" && rest[0] != 0 {
		return 0, false
	}
	switch {
	case over:
		v = math.MaxUint64
	case negative:
		v = -v
	}
	return float64(v), true
}

// digitOf returns the value of a digit or letter, 36 for any other byte.
func digitOf(c byte) int {
	switch {
	case isDigit(c):
		return int(c - '0')
	case isAlpha(c):
		return int(c|0x20-'a') + 10
	}
	return 36
}

// AppendNumber appends a number as tostring and the operator .. write it: C's %.14g.
func AppendNumber(dst []byte, f float64) []byte {
	const whole = 1e14 // from here on there is an exponent
	if f > -whole && f < whole {
		if n := int64(f); float64(n) == f && (n != 0 || !math.Signbit(f)) {
			return strconv.AppendInt(dst, n, 10)
		}
	}
	return appendG(dst, f, 14)
}

// numberText returns a number as tostring writes it.
func numberText(f float64) string {
	if f >= 0 && f < 100 {
		if n := int(f); float64(n) == f && (n != 0 || !math.Signbit(f)) {
			return strconv.Itoa(n) // has these at hand
		}
	}
	var b [32]byte
	return string(AppendNumber(b[:0], f))
}

// appendG appends f as C's %.<precision>g does. precision is at least 1.
func appendG(dst []byte, f float64, precision int) []byte {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return appendInvalid(dst, f)
	}
	return strconv.AppendFloat(dst, f, 'g', precision, 64)
}

// appendInvalid appends an infinite number or NaN with its sign.
func appendInvalid(dst []byte, f float64) []byte {
	if math.Signbit(f) {
		dst = append(dst, '-')
	}
	if math.IsNaN(f) {
		return append(dst, "nan"...)
	}
	return append(dst, "inf"...)
}

// C's conversions of a double to an integer, as the C compilers for x86-64 do them. Go leaves the
// result open for what is out of range.

// toInt64 is (int64_t)f.
func toInt64(f float64) int64 {
	if f >= -(1<<63) && f < 1<<63 {
		return int64(f)
	}
	return math.MinInt64
}

// toInt32 is (int32_t)f.
func toInt32(f float64) int32 {
	if f > math.MinInt32-1 && f < math.MaxInt32+1 {
		return int32(f)
	}
	return math.MinInt32
}

// toUint64 is (uint64_t)f.
func toUint64(f float64) uint64 {
	if f >= 1<<63 {
		return uint64(toInt64(f-1<<63)) ^ 1<<63
	}
	return uint64(toInt64(f))
}
