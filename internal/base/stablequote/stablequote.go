// Package stablequote quotes text for checksums that are stored, or that nodes compare.
//
// strconv.Quote and the verb %q escape the characters that Go's Unicode tables lack, so their
// result changes with the version of Go. kevy's releases have made their checksums with Unicode 15.
package stablequote

import (
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/rangetable"
)

var unicode15 = rangetable.Assigned("15.0.0")

// String returns what strconv.Quote returns with the tables of Unicode 15.
func String(text string) string {
	var b strings.Builder
	for _, r := range strconv.Quote(text) {
		if unicode.Is(unicode15, r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return b.String()
}
