package jsonfield

import (
	"cmp"
	"strconv"
	"strings"
)

// Equal reports whether two values are the same. Numbers must be spelled alike: a program that
// expects 1 may fail on 1.0.
func Equal(a, b *Value) bool { return equal(a, b, false) }

// equal is Equal. With byAmount, the spelling of a number makes no difference.
func equal(a, b *Value, byAmount bool) bool {
	switch {
	case a.Text() == b.Text():
		return true
	case a == nil || b == nil || a.isObject != b.isObject || len(a.items) != len(b.items):
		return false
	case !a.isObject:
		return equalTexts(a.text, b.text, byAmount)
	}

	for i := range a.items {
		if m := &a.items[i]; !equal(m, b.member(m.name, i), byAmount) {
			return false
		}
	}
	return true
}

func equalScalars(a, b string, byAmount bool) bool {
	switch {
	case a == b:
		return true
	case a[0] == '"' && b[0] == '"':
		return unescaped(a) == unescaped(b)
	}
	return byAmount && isNumber(a) && isNumber(b) && amountOf(a) == amountOf(b)
}

func isNumber(scalar string) bool { return scalar[0] == '-' || ('0' <= scalar[0] && scalar[0] <= '9') }

// amount is a number as digits times a power of ten. The digits neither begin nor end with 0.
type amount struct {
	negative bool
	digits   string
	exponent int64
}

// amountOf returns the same amount for 150, 150.0 and 1.5e2.
func amountOf(number string) amount {
	unsigned, negative := strings.CutPrefix(strings.ToLower(number), "-")
	mantissa, power, _ := strings.Cut(unsigned, "e")
	exponent, err := strconv.ParseInt(cmp.Or(power, "0"), 10, 32)
	if err != nil {
		return amount{digits: number} // such an exponent equals only its own spelling
	}

	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimRight(whole+fraction, "0")
	if digits == "" {
		return amount{}
	}
	return amount{negative, strings.TrimLeft(digits, "0"), exponent + int64(len(whole)-len(digits))}
}

// Diff calls f with each member in which two objects differ. The path is valid during the call.
func Diff(before, after *Value, f func(path Path, before, after *Value)) { diff(nil, before, after, f) }

func diff(path Path, before, after *Value, f func(Path, *Value, *Value)) {
	if !before.hasMembers() || !after.hasMembers() {
		if !Equal(before, after) {
			f(path, before, after)
		}
		return
	}
	for i := range after.items {
		m := &after.items[i]
		if old := before.member(m.name, i); old.Text() != m.text {
			diff(append(path, m.name), old, m, f)
		}
	}
	for i := range before.items {
		if m := &before.items[i]; after.member(m.name, i) == nil {
			f(append(path, m.name), m, nil)
		}
	}
}
