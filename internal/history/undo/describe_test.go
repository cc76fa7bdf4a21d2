package undo

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/history/undo/rules"
)

// TestCutShowsTheDifference: the description of a long value has the place at which it has changed.
func TestCutShowsTheDifference(t *testing.T) {
	x := func(n int) string { return strings.Repeat("x", n) }
	for _, c := range []struct{ found, former, want string }{
		{x(190) + "a", x(190) + "b", x(190) + "a"},
		{"a" + x(300), "b" + x(300), "a" + x(199) + "... (301 bytes)"},
		{x(300) + "a", x(300) + "b", "..." + x(40) + "a (301 bytes)"},
		{x(300) + "a" + x(300), x(300), "..." + x(40) + "a" + x(159) + "... (601 bytes)"},
		{x(300), "", x(200) + "... (300 bytes)"},
	} {
		skip := sameStart(rules.Value{Text: c.found}, rules.Value{Text: c.former}, rules.Value{})
		if got := cut(c.found, skip); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
