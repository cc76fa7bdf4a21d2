package lua

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// run runs a program with the libraries base, string, table and math, and returns the lines that it
// prints.
func run(t *testing.T, program string) (lines []string) {
	t.Helper()
	s := New(Options{})
	env := s.NewTable(0, 0)
	s.OpenBase(env)
	s.OpenString(env)
	s.OpenTable(env)
	s.OpenMath(env)
	env.SetString("print", s.NewFunction(func(c *Call) int {
		lines = append(lines, c.String(1))
		return 0
	}))
	chunk, err := Compile(showFunction+program, "=stdin")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Call(s.Bind(chunk, env)); err != nil {
		t.Fatal(err)
	}
	return lines
}

// sameAsC runs calls here and by C Lua. No call may print, because each has one line of the output.
func sameAsC(t *testing.T, calls []string) {
	t.Helper()
	var program strings.Builder
	for _, c := range calls {
		program.WriteString("show(pcall(function() return " + c + " end))\n")
	}
	got, want := run(t, program.String()), cLua(t, program.String())
	if len(got) != len(want) {
		t.Fatalf("%d lines, want %d", len(got), len(want))
	}
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("%s\n  got  %s\n  want %s", calls[i], got[i], want[i])
		}
	}
}

func TestStringLibraryIsC(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 1))
	args := []string{
		"''", "'a'", "'hello'", "'aXbXc'", `'a\0b'`, "12", "-3.5", "nil", "true", "{}", "type", "1", "2", "-1", "0", "-2",
		"3", "'2'", "100", "'%w+'", "'(l)(.)'", "'%1%0'", "'X'", "'.'", "'()'", "'%'",
		"{a='b', X=1, h=false}", "function(...) return ... end", "function() return {} end", "'%d|%s'", "'%5.1f'", "2^31",
		"1e10", "'%q'",
	}
	names := []string{
		"byte", "char", "find", "format", "gmatch", "gsub", "len", "lower", "match", "rep", "reverse", "sub", "upper", "gsub",
		"find", "format",
	}
	var calls []string
	for range *randomCases {
		var list []string
		name := names[r.IntN(len(names))]
		for range r.IntN(5) {
			list = append(list, args[r.IntN(len(args))])
		}
		if name == "rep" && len(list) > 1 && (list[1] == "2^31" || list[1] == "1e10") {
			continue
		}
		call := fmt.Sprintf("string.%s(%s)", name, strings.Join(list, ", "))
		if name == "gmatch" {
			call = "(" + call + ")()"
		}
		calls = append(calls, call)
	}
	sameAsC(t, calls)
}

func TestNaNHasNoOtherBits(t *testing.T) {
	s := New(Options{})
	env := s.NewTable(0, 0)
	s.OpenBit(env)
	chunk, err := Compile("return bit.bor('nan', 2)", "=test")
	if err != nil {
		t.Fatal(err)
	}
	got, err := s.Call(s.Bind(chunk, env))
	if err != nil || len(got) != 1 || !RawEqual(got[0], Int(2)) {
		t.Errorf("%v, %v", got, err)
	}
}
