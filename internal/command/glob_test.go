package command

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestGlob(t *testing.T) {
	for _, c := range []struct {
		pattern, s string
		want       bool
	}{
		{"", "", true},
		{"", "a", false},
		{"*", "", false},
		{"*", "a", true},
		{"**", "abc", true},
		{"a*", "a", true},
		{"a*", "b", false},
		{"*a", "ba", true},
		{"*a", "ab", false},
		{"a**", "a", true},
		{"a?c", "abc", true},
		{"a?c", "ac", false},
		{"?", "", false},
		{"job[15].q", "job1.q", true},
		{"job[15].q", "job9.q", false},
		{"job[^5].q", "job5.q", false},
		{"job[^5].q", "job1.q", true},
		{"job[1-2].q", "job2.q", true},
		{"job[2-1].q", "job2.q", true},
		{"job[1-2].q", "job3.q", false},
		{`\*`, "*", true},
		{`\*`, "a", false},
		{`a\`, `a\`, true},
		{`\\`, `\`, true},
		{`[\]]`, "]", true},
		{`[\]]`, `\`, false},
		{"[]", "a", false},
		{"[^]", "a", true},
		{"[", "a", false},
		{"[^", "a", true},
		{"[a", "a", true},
		{"[a-", "a", true},
		{"[a-", "-", true},
		{"[a-]", "-", false},
		{"[a-]", "^", true},
		{`[a\`, `\`, true},
		{"*a*b*c*", "xaxbxcx", true},
		{"*a*b*c*", "xaxcxbx", false},
		{"a*b?d", "axxbcd", true},
		{"*[ab]", "xb", true},
		{"foo*", "foo", true},
		{"a", "aa", false},
	} {
		if got := glob([]byte(c.pattern), []byte(c.s)); got != c.want {
			t.Errorf("glob(%q, %q) = %v", c.pattern, c.s, got)
		}
	}
}

func TestGlobIsNotExponential(t *testing.T) {
	pattern := []byte(strings.Repeat("a*", 5000) + "b")
	s := []byte(strings.Repeat("a", 20_000))
	start := time.Now()
	if glob(pattern, s) {
		t.Error("matched")
	}
	if d := time.Since(start); d > 5*time.Second {
		t.Errorf("took %v", d)
	}
}

func TestLiteralPrefix(t *testing.T) {
	for pattern, want := range map[string]string{
		"abc*": "abc", "a?c": "a", "[a]": "", `a\*`: "a", "*": "", "abc": "abc", "": "",
	} {
		got, whole := literalPrefix([]byte(pattern))
		if string(got) != want || whole != (pattern == want) {
			t.Errorf("literalPrefix(%q) = %q, %v", pattern, got, whole)
		}
	}
}

func BenchmarkScan(b *testing.B) {
	h := newHarness(b, 2)
	for i := range 1000 {
		h.run("SET", fmt.Sprint("session:", i), "v")
		h.run("HSET", "h", fmt.Sprint("field:", i), "v")
	}
	for _, request := range []string{"SCAN 0 MATCH session:1*", "SCAN 0 MATCH *77", "HSCAN h 0"} {
		b.Run(request, func(b *testing.B) {
			args := fields(request + " COUNT 100")
			b.ReportAllocs()
			for b.Loop() {
				h.plan(args)
			}
		})
	}
}
