package lua

import "testing"

// load compiles a script for a state with all libraries, and a function call that answers like a
// command.
func load(tb testing.TB, text string) (*State, Value) {
	tb.Helper()
	s, env := newTestState()
	value := String("a value")
	env.SetString("call", s.NewFunction(func(c *Call) int {
		if c.String(1) == "GET" {
			return c.Return(value)
		}
		return c.Return(Int(int64(len(c.String(2)))))
	}))
	keys := s.NewTable(1, 0)
	keys.SetInt(1, String("key"))
	env.SetString("KEYS", keys.Value())
	chunk, err := Compile(text, "@script")
	if err != nil {
		tb.Fatal(err)
	}
	return s, s.Bind(chunk, env)
}

var benchmarks = map[string]string{
	"ShortCall": `return call('GET', KEYS[1])`,
	"Limiter": `
		local n = tonumber(call('INCR', KEYS[1]))
		if n == 1 then call('EXPIRE', KEYS[1], 10) end
		if n > 5 then return 0 end
		return 1`,
	"Helpers": `
		local key = KEYS[1]
		local function get() return call('GET', key) end
		local function twice() return get(), get() end
		return twice()`,
	"Fib":    `local function fib(n) if n < 2 then return n end return fib(n - 1) + fib(n - 2) end return fib(25)`,
	"Sort":   `local s, t = 42, {} for i = 1, 10000 do s = (s * 1103515245 + 12345) % 2147483648 t[i] = s end table.sort(t)`,
	"SortBy": `local s, t = 42, {} for i = 1, 10000 do s = (s * 1103515245 + 12345) % 2147483648 t[i] = s end table.sort(t, function(a, b) return a < b end)`,
	"Append": `local s = '' for i = 1, 10000 do s = s .. 'x' .. i end return #s`,
	"Concat": `local t = {} for i = 1, 10000 do t[#t + 1] = 'x' .. i end return #table.concat(t, ',')`,
	"Tables": `local n = 0 for i = 1, 10000 do local t = {x = i, y = 2} n = n + t.x + t.y end return n`,
}

func BenchmarkLua(b *testing.B) {
	for name, text := range benchmarks {
		b.Run(name, func(b *testing.B) {
			s, f := load(b, text)
			b.ReportAllocs()
			for b.Loop() {
				if _, err := s.Call(f); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func TestShortCallsAllocateNothing(t *testing.T) {
	for _, name := range []string{"ShortCall", "Limiter", "Helpers"} {
		s, f := load(t, benchmarks[name])
		n := testing.AllocsPerRun(100, func() {
			s.Recycle()
			if _, err := s.Call(f); err != nil {
				t.Fatal(err)
			}
		})
		if n != 0 {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
}
