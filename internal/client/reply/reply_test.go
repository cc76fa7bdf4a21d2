package reply

import (
	"errors"
	"math"
	"strings"
	"testing"
)

func TestNext(t *testing.T) {
	for _, tc := range []struct {
		in   string
		kind byte
		n    int64
		text string
		rest string
	}{
		{"+OK\r\n:1\r\n", '+', 0, "OK", ":1\r\n"},
		{"-ERR no\r\n", '-', 0, "ERR no", ""},
		{":-9223372036854775808\r\n", ':', math.MinInt64, "-9223372036854775808", ""},
		{":9223372036854775807\r\n", ':', math.MaxInt64, "9223372036854775807", ""},
		{"$3\r\na\r\n\r\n_\r\n", '$', 3, "a\r\n", "_\r\n"},
		{"$0\r\n\r\n", '$', 0, "", ""},
		{"$-1\r\nx", '$', -1, "", "x"},
		{"=7\r\ntxt:abc\r\n", '=', 7, "txt:abc", ""},
		{",1.5\r\n", ',', 0, "1.5", ""},
		{"*-1\r\n", '*', -1, "-1", ""},
		{"%1\r\n+a\r\n_\r\n", '%', 1, "1", "+a\r\n_\r\n"},
	} {
		p, rest, err := Next([]byte(tc.in))
		if err != nil || p.Kind != tc.kind || p.N != tc.n || string(p.Text) != tc.text || string(rest) != tc.rest {
			t.Errorf("%q: %c %d %q, rest %q, %v", tc.in, p.Kind, p.N, p.Text, rest, err)
		}
	}
	for _, in := range []string{
		"", "+OK", "\r\n", ":\r\n", ":-\r\n", ":1x\r\n", "*1.5\r\n", "$5\r\nabc\r\n", "$3\r\nabc",
		":9223372036854775808\r\n", ":99999999999999999999\r\n", ":-9223372036854775809\r\n",
		"*9223372036854775807\r\n", "%2\r\n+a\r\n",
	} {
		if p, _, err := Next([]byte(in)); !errors.Is(err, ErrMalformed) {
			t.Errorf("%q: %+v %v", in, p, err)
		}
	}
}

func TestSkip(t *testing.T) {
	for _, one := range []string{
		"+OK\r\n", "$-1\r\n", "*0\r\n", "*-1\r\n", "*2\r\n*1\r\n:1\r\n$1\r\na\r\n", "%1\r\n+a\r\n*1\r\n_\r\n",
		"|1\r\n+a\r\n:1\r\n~1\r\n#t\r\n", strings.Repeat("*1\r\n", 10000) + "+x\r\n",
	} {
		if rest := Skip([]byte(one + ":7\r\n")); string(rest) != ":7\r\n" {
			t.Errorf("after %.40q: %q", one, rest)
		}
		if rest := Skip([]byte(one[:len(one)-1])); rest != nil {
			t.Errorf("an incomplete %.40q: %q", one, rest)
		}
	}
}

// FuzzSkip checks that the parts of any input come one after the other and have its bytes.
func FuzzSkip(f *testing.F) {
	f.Add([]byte("*2\r\n$1\r\na\r\n%1\r\n+b\r\n:-1\r\n-ERR\r\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		after := Skip(b)
		parts, rest := 0, b
		for len(rest) > len(after) {
			p, next, err := Next(rest)
			if err != nil {
				break
			}
			if len(next) >= len(rest) || len(p.Text) >= len(rest) {
				t.Fatalf("%q: %+v, then %q", rest, p, next)
			}
			parts, rest = parts+1, next
		}
		if after != nil && (parts == 0 || len(rest) != len(after)) {
			t.Fatalf("%q: %d parts end at %q, Skip at %q", b, parts, rest, after)
		}
	})
}
