package lua

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

var randomCases = flag.Int("lua.cases", 2000, "random cases that each comparison with C Lua makes")

// cLua runs a program by C Lua and returns the lines it prints. The program has a function show,
// which prints values unmistakably.
func cLua(t *testing.T, program string) []string {
	t.Helper()
	path, err := exec.LookPath("lua5.1")
	if err != nil {
		t.Skip("no lua5.1 on PATH")
	}
	cmd := exec.Command(path, "-")
	cmd.Stdin = strings.NewReader(showFunction + program)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("lua5.1: %v: %s", err, errs.Bytes())
	}
	return strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")
}

const showFunction = `
local function show(...)
  local out = {}
  for i = 1, select("#", ...) do
    local v = select(i, ...)
    if type(v) == "string" then
      v = '"' .. v:gsub("[^%w%p ]", function(c) return ("\\x%02x"):format(c:byte()) end) .. '"'
    end
    out[i] = tostring(v)
  end
  print(table.concat(out, " "))
end
`

// showString spells a string as the function show does.
func showString(s string) string {
	b := []byte{'"'}
	for _, c := range []byte(s) {
		if c < ' ' || c > '~' {
			b = fmt.Appendf(b, `\x%02x`, c)
		} else {
			b = append(b, c)
		}
	}
	return string(append(b, '"'))
}

// literal spells a string as a Lua literal.
func literal(s string) string {
	b := []byte{'"'}
	for _, c := range []byte(s) {
		b = fmt.Appendf(b, `\%03d`, c)
	}
	return string(append(b, '"'))
}

// randomText makes a string of up to n pieces.
func randomText(r *rand.Rand, n int, pieces ...string) string {
	var b strings.Builder
	for range r.IntN(n + 1) {
		b.WriteString(pieces[r.IntN(len(pieces))])
	}
	return b.String()
}

// compare makes cases, runs them by C Lua and wants the same of kevy's functions. A case is a Lua
// call, and what kevy's functions say.
func compare(t *testing.T, newCase func(r *rand.Rand) (call, got string)) {
	t.Helper()
	r := rand.New(rand.NewPCG(5, 1))
	var program strings.Builder
	var calls, got []string
	for range *randomCases {
		call, g := newCase(r)
		calls, got = append(calls, call), append(got, g)
		program.WriteString("show(pcall(" + call + "))\n")
	}
	for i, want := range cLua(t, program.String()) {
		if got[i] != want {
			t.Errorf("%s\n  got  %s\n  want %s", calls[i], got[i], want)
		}
	}
}

func TestParseNumberIsC(t *testing.T) {
	pieces := []string{
		"0", "1", "9", "12", "0x", "x", "X", "e", "E5", "p3", ".", "-", "+", " ", "\t", "\v", "inf", "NaN", "infinity",
		"nan(", ")", "_", "a", "F", "\x00", "e-400", "99999999999999999999",
	}
	compare(t, func(r *rand.Rand) (call, got string) {
		s := randomText(r, 5, pieces...)
		f, ok := ParseNumber(s)
		got = "true nil"
		if ok {
			got = "true " + showString(string(appendG(nil, f, 17)))
		}
		return "function() local n = tonumber(" + literal(s) + ") return n and ('%.17g'):format(n) end", got
	})
}

func TestParseIntegerIsC(t *testing.T) {
	pieces := []string{"0", "1", "7", "f", "z", "G", "0x", "x", "-", "+", " ", "\n", "\x00", "12345678", "ffffffff"}
	compare(t, func(r *rand.Rand) (call, got string) {
		s, base := randomText(r, 6, pieces...), 2+r.IntN(35)
		if base == 10 {
			base = 16
		}
		f, ok := parseInteger(s, base)
		got = "true nil"
		if ok {
			got = "true " + numberText(f)
		}
		return fmt.Sprintf("tonumber, %s, %d", literal(s), base), got
	})
}

// randomNumber makes numbers of every size, and a Lua expression for each.
func randomNumber(r *rand.Rand) (expr string, f float64) {
	switch r.IntN(8) {
	case 0:
		special := []string{
			"0", "-1/math.huge", "1/0", "-1/0", "0/0", "-(0/0)", "2^63", "-2^63", "2^64", "2^31", "-2^31-1", "2^32", "1e14",
			"1e15", "99999999999999.5", "1e100", "0.5", "-0.5",
		}
		expr = special[r.IntN(len(special))]
		return expr, evalNumber(expr)
	case 1, 2:
		f = float64(r.IntN(2000) - 1000)
	case 3:
		f = float64(r.Int64())
	case 4:
		f = float64(r.IntN(2000000)-1000000) / 1000
	default:
		expr = fmt.Sprintf("%de%d", r.IntN(2000000)-1000000, r.IntN(620)-310)
		f, _ = ParseNumber(expr)
		return expr, f
	}
	return string(appendG(nil, f, 17)), f
}

func evalNumber(expr string) float64 {
	zero := 0.0
	switch expr {
	case "-1/math.huge":
		return -1 / (1 / zero)
	case "1/0":
		return 1 / zero
	case "-1/0":
		return -1 / zero
	case "0/0":
		return -notANumber()
	case "-(0/0)":
		return notANumber()
	case "-2^31-1":
		return -2147483649
	}
	minus := strings.HasPrefix(expr, "-")
	if base, exponent, ok := strings.Cut(strings.TrimPrefix(expr, "-"), "^"); ok && base == "2" {
		f := 1.0
		n, _ := ParseNumber(exponent)
		for range int(n) {
			f *= 2
		}
		if minus {
			return -f
		}
		return f
	}
	f, _ := ParseNumber(expr)
	return f
}

func notANumber() float64 { f, _ := ParseNumber("nan"); return f }

func TestNumberTextIsC(t *testing.T) {
	compare(t, func(r *rand.Rand) (call, got string) {
		expr, f := randomNumber(r)
		return "tostring, " + expr, "true " + showString(numberText(f))
	})
}

func TestFormatIsC(t *testing.T) {
	compare(t, func(r *rand.Rand) (call, got string) {
		format := randomText(r, 3, "-", "+", " ", "#", "0")
		if r.IntN(2) == 0 {
			format += fmt.Sprint(r.IntN(30))
		}
		if r.IntN(2) == 0 {
			format += "." + []string{"", "0", "1", "3", "17", "40"}[r.IntN(6)]
		}
		verbs := "cdiouxXeEfgGs"
		verb := verbs[r.IntN(len(verbs))]
		format += string(verb)
		c, n, bad := parseConversion(format)
		if bad != "" || n != len(format) {
			t.Fatalf("%s: %s, %d", format, bad, n)
		}
		expr, f := randomNumber(r)
		var out []byte
		switch verb {
		case 'c':
			out = c.char(nil, byte(toInt32(f)))
		case 'd', 'i':
			out = c.integer(nil, toInt64(f))
		case 'o', 'u', 'x', 'X':
			out = c.unsigned(nil, toUint64(f))
		case 's':
			s := randomText(r, 12, "a", "bc", "\x00", "\xff", "1234567890123456789012345678901234567890")
			expr, out = literal(s), c.string(nil, s)
		default:
			out = c.float(nil, f)
		}
		return "string.format, " + literal("%"+format) + ", " + expr, "true " + showString(string(out))
	})
}

func TestQuotedIsC(t *testing.T) {
	compare(t, func(r *rand.Rand) (call, got string) {
		s := randomText(r, 8, "a", "\"", "\\", "\n", "\r", "\x00", "\t", "\xff", "0")
		return "string.format, '%q', " + literal(s), "true " + showString(string(appendQuoted(nil, s)))
	})
}

func TestPatternIsC(t *testing.T) {
	pieces := []string{
		"a", "b", "c", ".", "%a", "%W", "%d", "%s", "%z", "%%", "%-", "[ab]", "[^a-c]", "[%w-_]", "[]]", "[^]]", "[%a%-]",
		"[a-]", "[", "]",
		"(", ")", "(", ")", "()", "%1", "%2", "%0", "*", "+", "-", "?", "*", "-", "$", "^", "%bab", "%b()", "%b", "%f[%w]",
		"%f", "%f[a]", "%f[^%z]", "%", "\x00", "_",
	}
	r := rand.New(rand.NewPCG(5, 1))
	var calls []string
	for range *randomCases {
		text := randomText(r, 12, "a", "b", "c", "a", "b", "1", " ", "-", "_", "(", ")", "\x00", "\xe4", "A")
		pattern := randomText(r, 6, pieces...)
		if r.IntN(4) == 0 {
			pattern = "^" + pattern
		}
		args := literal(text) + ", " + literal(pattern)
		calls = append(calls, "string.find("+args+")", "string.gsub("+args+", '<%1>')")
	}
	for batch := range slices.Chunk(calls, 20_000) {
		sameAsC(t, batch)
	}
}
