package units

import (
	"errors"
	"math/big"
	"regexp"
	"strings"
)

var (
	sizeForm = regexp.MustCompile(`^(\d+|\d*\.\d+) ?([a-z]*)$`)

	errSizeForm = errors.New("write a size such as 512mb or 1.5gb")
	errComma    = errors.New("a comma may mark decimals or thousands: write 1.5 or 1500")
	errNegative = errors.New("the value can't be negative")
	errTooLarge = errors.New("the value is too large")

	commaInNumber = regexp.MustCompile(`\d,\d`)
)

// sizeUnits has the bytes of each unit. As in Redis, k is 1000 and kb is 1024.
var sizeUnits = map[string]int64{
	"": 1, "b": 1, "byte": 1, "bytes": 1,
	"k": 1e3, "kb": 1 << 10, "ki": 1 << 10, "kib": 1 << 10,
	"m": 1e6, "mb": 1 << 20, "mi": 1 << 20, "mib": 1 << 20,
	"g": 1e9, "gb": 1 << 30, "gi": 1 << 30, "gib": 1 << 30,
	"t": 1e12, "tb": 1 << 40, "ti": 1 << 40, "tib": 1 << 40,
}

// ParseSize reads a number of bytes: 1000, 64mb, "1.5 GB", 3GiB, 512Mi. It rounds down to whole
// bytes.
func ParseSize(text string) (int64, error) {
	text = strings.ToLower(tidy(text))
	m := sizeForm.FindStringSubmatch(text)
	switch {
	case commaInNumber.MatchString(text):
		return 0, errComma
	case strings.HasPrefix(text, "-"):
		return 0, errNegative
	case m == nil || sizeUnits[m[2]] == 0:
		return 0, errSizeForm
	case sizeUnits[m[2]] == 1 && strings.Contains(m[1], "."): // 1.500 is 1500 in much of the world
		return 0, errors.New("a number with a fraction needs a unit, as in 1.5gb")
	}
	return scale(m[1], sizeUnits[m[2]])
}

// scale returns a decimal number times unit, rounded down. A float64 would lose digits.
func scale(number string, unit int64) (int64, error) {
	const maxDigits = 100 // the text may come from a client
	if len(number) > maxDigits {
		return 0, errTooLarge
	}
	whole, fraction, _ := strings.Cut(number, ".")
	n, ok := new(big.Int).SetString(whole+fraction, 10)
	if !ok {
		return 0, errors.New("the number has no digits")
	}
	n.Mul(n, big.NewInt(unit))
	n.Quo(n, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(len(fraction))), nil))
	if !n.IsInt64() {
		return 0, errTooLarge
	}
	return n.Int64(), nil
}

// tidy removes what copying from a page or a document adds: more spaces, spaces of other widths,
// and dashes in place of a minus.
func tidy(text string) string { return dashes.Replace(strings.Join(strings.Fields(text), " ")) }

var dashes = strings.NewReplacer("\u2212", "-", "\u2013", "-")
