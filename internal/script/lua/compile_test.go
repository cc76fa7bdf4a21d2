package lua

import (
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"strings"
	"testing"
)

// grammar has the forms of blocks, statements, targets, prefixes and expressions. The first two of
// each lead to an end.
var grammar = map[string][]string{
	"B": {"S", "", "S S", "S ; S S", "S return E", "return E , E"},
	"S": {
		"a = E", "f ( E )", "T = E", "T , T = E , E", "T , T , T = E", "T = E , E", "local a , b = E", "local b",
		"P ( E , E )", "if E then B end", "if E then B elseif E then B else B end", "do B end",
		"while E do S break end", "repeat S until E or f", "for a = 1 , 2 do B end", "for b = E , 1 , E do break end",
		"for a , b in ipairs { E , E } do S if E then break end end", "function t . x : m ( a ) B end",
		"local function b ( ... ) B end", "t . k = function ( ) a = b return a end",
	},
	"T": {"a", "t . x", "b", "g", "u", "t [ a ]", "m [ E ]", "P . y", "a [ b ]"},
	"P": {"m", "f", "m", "t", "a", "g", "u", "( E )", "P . x", "P [ E ]", "P : m ( E )", "P 's'", "P { E }"},
	"E": {
		"a", "2", "b", "m", "m", "0", "- 0", "'7'", "nil", "true", "false", "...", "P", "T", "f ( E , E )", "bump ( )",
		"E and E", "E or E", "E and E or E", "not E", "( E )", "( E )", "- E", "# E", "E + E", "E - E", "E * E", "E / E",
		"E % E", "E ^ 2", "E .. E", "E == E", "E ~= E", "E < E", "E >= E", "{ E , x = E ; [ E ] = E , E }", "{ E , }",
		"[[\nx]]", "( function ( ... ) B end ) ( E )",
	},
}

// derive returns the tokens of a random form of a rule.
func derive(r *rand.Rand, rule string, depth int) (tokens []string) {
	forms := grammar[rule]
	if forms == nil {
		return []string{rule}
	}
	if depth <= 0 {
		forms = forms[:2]
	}
	for part := range strings.SplitSeq(forms[r.IntN(len(forms))], " ") {
		tokens = append(tokens, derive(r, part, depth-1)...)
	}
	return tokens
}

// traceFunction runs a text, and prints its calls and metamethods in their order, and its end.
const traceFunction = `
local log
function f(...)
  for i = 1, select('#', ...) do
    local v = select(i, ...)
    log[#log + 1] = type(v) == 'table' and 'table' .. #v or type(v) == 'function' and 'f' or tostring(v)
  end
  return ...
end
local meta = {}
for e in ('index newindex call add sub mul div mod pow unm concat lt le'):gmatch('%w+') do
  meta['__' .. e] = function(...) f(e, ...) return m end
end
local function trace(text, intact)
  log, g, m = {}, 3, setmetatable({}, meta)
  local chunk, message = loadstring([[local u = 4 return function(...) local a, b, t = 1, 5, {x = {}}
    local function bump() a, b = b, 9 return 6 end do ]] .. text .. ' end return a, b, g, u, t.x end', '=s')
  if chunk and intact then f(pcall(chunk(), 8, nil)) end
  show(text, message, (table.concat(log, ' '):gsub('%-nan', 'nan')))
end
`

// TestCompilerIsC compares the order of evaluation, and the lines and names in errors. Its programs
// have line breaks between any two tokens, and some have a token that does not belong.
func TestCompilerIsC(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 1))
	strays := append(tokenTexts[tokNil:], "", "'", `"\300`, "[=", "[=[", "--[=[", "1e", "\x01", "\\", "~")
	for range max(1, *randomCases/2000) {
		program := []byte(traceFunction)
		for range 2000 {
			tokens := derive(r, "B", 3+r.IntN(4))
			intact := r.IntN(5) > 0 // the others are only compiled: a loop may have lost its exit
			if !intact {
				tokens[r.IntN(len(tokens))] = strays[r.IntN(len(strays))]
			}
			text := ""
			for _, token := range tokens {
				if token != "(" || r.IntN(20) == 0 {
					text += randomText(r, 1, "\n", "\r\n", " --\r")
				}
				text += " " + token
			}
			program = fmt.Appendf(program, "trace(%s, %v)\n", literal(text), intact)
		}
		programIsC(t, string(program))
	}
}

// TestFirstMistakeIsC has scripts with mistakes that different passes find.
func TestFirstMistakeIsC(t *testing.T) {
	programIsC(t, tryFunction+`
for _, unit in ipairs{'f(1,\n', 'f{1,2,\n', 'a:b(\n', 'local a\n', 'for i=1,2 do\n', 'a,\n', 'function f(a) return\n',
    'f(a..\n', 'f(a+(\n', 'f(-\n', 'a[\n', 'do local a,b\n', 'for k,v in x do\n'} do
  for _, n in ipairs{50, 51, 83, 124, 125, 197, 200, 201, 300} do
    try(unit:rep(n)) try(unit:rep(n) .. '@') try(unit:rep(n) .. '"')
  end
end`)
}

// TestLongChainsNeedNoStack guards the server: Go can't recover from a stack overflow.
func TestLongChainsNeedNoStack(t *testing.T) {
	defer debug.SetMaxStack(debug.SetMaxStack(1 << 20))
	for _, link := range []string{"+a", ".a", "()", ":a()", "==a", " or a", " and a or a", " then elseif a"} {
		if _, err := Compile("if a"+strings.Repeat(link, 20_000)+" then end", "=s"); err != nil {
			t.Errorf("%q: %v", link, err)
		}
	}
}

// FuzzCompile wants an error, or code that stays inside its function.
func FuzzCompile(f *testing.F) {
	for _, program := range semantics {
		f.Add(program)
	}
	f.Fuzz(func(t *testing.T, text string) {
		chunk, err := Compile(text, "=s")
		if err != nil {
			return
		}
		for todo := []*proto{chunk.main}; len(todo) > 0; todo = todo[1:] {
			p := todo[0]
			todo = append(todo, p.protos...)
			for pc, w := range p.code {
				polls := w.op() == mLoop || w.op() == mForLoop || w.op() == mForIn
				if w.op().jumps() && (w.d() >= len(p.code) || polls != (w.d() <= pc)) {
					t.Fatalf("word %d jumps to %d", pc, w.d())
				}
				if w.op() < mEq && int(w.a()) >= max(p.maxStack, 1) {
					t.Fatalf("word %d uses register %d of %d", pc, w.a(), p.maxStack)
				}
			}
		}
	})
}

func BenchmarkCompile(b *testing.B) {
	for name, text := range map[string]string{
		"Short": benchmarks["Limiter"],
		"Long":  "do " + strings.Join(semantics, " end\ndo ") + " end",
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := Compile(text, "=s"); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
