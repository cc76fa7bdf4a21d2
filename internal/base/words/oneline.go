package words

import (
	"strings"
	"unicode"
)

// OneLine replaces line ends and other control codes by spaces. The result fits a line of INFO, and
// a terminal only shows it.
func OneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
}
