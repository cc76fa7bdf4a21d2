package undo

import (
	"strings"
	"testing"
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
		skip := sameStart(value{text: c.found}, value{text: c.former}, value{})
		if got := cut(c.found, skip); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
