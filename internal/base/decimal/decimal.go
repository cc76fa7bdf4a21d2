// Package decimal parses and formats integers, and parses the numbers that most scores are. It is
// faster than strconv.
package decimal

// mostBytes is the longest text that is read, without its sign. So many digits fit a uint64.
const mostBytes = 19

// powers has powers of ten. A float64 holds each exactly.
var powers = [mostBytes]float64{
	1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18,
}

// Short parses a number such as 12 or -0.25, with the same result as strconv.ParseFloat. ok is
// false for every other text, which may still be a number: one with an exponent, a plus sign, or
// more digits than a float64 holds.
func Short(b []byte) (f float64, ok bool) {
	negative := len(b) > 0 && b[0] == '-'
	if negative {
		b = b[1:]
	}
	if len(b) == 0 || len(b) > mostBytes {
		return 0, false
	}

	var digits uint64
	decimals := 0
	for i, c := range b {
		switch {
		case c-'0' <= 9:
			digits = 10*digits + uint64(c-'0')
		case c == '.' && decimals == 0 && i < len(b)-1:
			decimals = len(b) - 1 - i
		default:
			return 0, false
		}
	}

	// The result is right if it is rounded only once: by the conversion, or by the division.
	f = float64(digits)
	if decimals > 0 {
		if digits > 1<<53 {
			return 0, false
		}
		f /= powers[decimals]
	}
	if negative {
		f = -f
	}
	return f, true
}
