package activity

import (
	"cmp"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/kevydb/kevy/internal/base/words"
)

// flagNames has the flags of kevy undo whose names differ from those of their options.
var flagNames = map[string]string{"ADDR": "client-addr", "EXCEPT": "except-prefix"}

// flags returns the selection as flags of kevy undo. A shell ends an argument at a NUL, so binary
// prefixes are hexadecimal.
func (sel Selection) flags() (list []string) {
	binary := slices.ContainsFunc(slices.Concat(sel["PREFIX"], sel["EXCEPT"]), IsBinary)
	if binary {
		list = append(list, "--hex-keys")
	}
	for _, option := range Options {
		flag := "--" + cmp.Or(flagNames[option], strings.ToLower(option))
		if values, given := sel[option]; given && len(values) == 0 {
			list = append(list, flag)
		}
		for _, value := range sel[option] {
			if binary && (option == "PREFIX" || option == "EXCEPT") {
				value = hex.EncodeToString([]byte(value))
			}
			list = append(list, flag, value)
		}
	}
	return list
}

// UndoFlags returns the flags of the kevy undo that takes the row back. It merges, because the
// application has kept writing. A swap is one transaction over all keys, so without --partial any
// later write would keep all of it.
func (r *Row) UndoFlags() []string {
	list := r.Selection().flags()
	if r.Unusual == Swap {
		list = append(list, "--partial")
	}
	return append(list, "--on-conflict", "merge")
}

// CommandLine returns a kevy undo for any POSIX shell.
func CommandLine(flags ...string) string {
	line := []string{"kevy undo"}
	for _, flag := range flags {
		line = append(line, words.ForShell(flag))
	}
	return strings.Join(line, " ")
}

// IsBinary reports whether a text has bytes that a terminal would not show.
func IsBinary(text string) bool {
	return !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) })
}
