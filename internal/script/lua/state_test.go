package lua

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// eval runs a script in env and returns its results as tostring shows them.
func eval(t *testing.T, s *State, env *Table, text string) (string, error) {
	t.Helper()
	chunk, err := Compile(text, "@script")
	if err != nil {
		t.Fatal(err)
	}
	results, err := s.Call(s.Bind(chunk, env))
	var out []string
	for _, v := range results {
		switch text, ok := v.ToString(); {
		case ok:
			out = append(out, text)
		case v.Kind() == KindBoolean:
			out = append(out, map[Value]string{True: "true", False: "false"}[v])
		default:
			out = append(out, v.Kind().String())
		}
	}
	return strings.Join(out, " "), err
}

func wantEval(t *testing.T, s *State, env *Table, text, want string) {
	t.Helper()
	if got, err := eval(t, s, env, text); err != nil || got != want {
		t.Errorf("%s\n  got  %q, %v\n  want %q", text, got, err, want)
	}
}

// TestReadonlyTables tries all ways in which a script could change a table.
func TestReadonlyTables(t *testing.T) {
	s, env := newTestState()
	r := s.NewTable(0, 0)
	for i := range 3 {
		r.SetInt(i+1, Int(int64(3-i)))
	}
	r.SetString("x", Int(1))
	r.SetReadonly(true)
	env.SetString("r", r.Value())
	for _, change := range []string{
		"r.x = 2", "r.y = 2", "r[1] = 5", "r[4] = 5", "r[1.5] = 5", "r['x'] = nil", "local k = 'x' r[k] = 3",
		"local k = 1 r[k] = 3",
		"rawset(r, 'x', 2)", "rawset(r, 1, 2)", "table.insert(r, 1)", "table.insert(r, 1, 1)", "table.remove(r)",
		"table.sort(r)",
		"setmetatable(r, {})", "setmetatable({}, {__newindex = r}).x = 1", "function r.f() end", "r.x, r.y = 1, 2",
		"setfenv(1, r) x = 2", "setfenv(1, r) y = 2",
	} {
		got, err := eval(t, s, env, "return pcall(function() "+change+" end)")
		if err != nil || !strings.HasPrefix(got, "false") || !strings.Contains(got, "Attempt to modify a readonly table") {
			t.Errorf("%s: %q, %v", change, got, err)
		}
	}
	wantEval(t, s, env, "return r[1], r[2], r[3], r[4], r.x, r.y", "3 2 1 nil 1 nil")
	r.SetString("x", Int(7)) // the program itself may
	wantEval(t, s, env, "return r.x", "7")
}

func TestEnvironmentsAreApart(t *testing.T) {
	s, one := newTestState()
	two := s.NewTable(0, 0)
	s.OpenBase(two)
	wantEval(t, s, one, "x = 1 return x, loadstring('return x')(), getfenv(0).x", "1 1 1")
	wantEval(t, s, two, "return x, loadstring('return x')(), getfenv(0).x, getfenv(1) == _G", "nil nil nil true")
	wantEval(t, s, two, "setfenv(0, {x = 5}) return loadstring('return x')()", "5")
	wantEval(t, s, two, "return loadstring('return x')()", "nil")
}

// TestMemoryLimit wants an error that a script can catch, and a state that works afterwards.
func TestMemoryLimit(t *testing.T) {
	s, env := newTestState()
	s.memory.init(4 << 20)
	for _, grow := range []string{
		"local t = {} for i = 1, 1e9 do t[i] = i end",
		"local t = {} for i = 1, 1e9 do t[i] = {} end",
		"local t = {} for i = 1, 1e9 do t['k' .. i] = i end",
		"local t = {} for i = 1, 1e9 do t[i] = function() return i end end",
		"local t = {} for i = 1, 1e9 do t[i] = coroutine.create(function() end) end",
		"local t = {} for i = 1, 1e9 do t[i] = (('x'):rep(1000) .. i):gmatch('.') end",
		"local s = 'x' while true do s = s .. s end",
		"local s = ('x'):rep(100) while true do s = s .. ('y'):rep(50) end",
		"local t = {} for i = 1, 100 do t[i] = ('x'):rep(1e6) end return table.concat(t)",
		"return ('x'):rep(1e9)",
		"local t = {('x'):rep(1e6)} for i = 2, 100 do t[i] = t[1] end return table.concat(t)",
	} {
		wantEval(t, s, env, "return pcall(function() "+grow+" end)", "false not enough memory")
		if _, err := eval(t, s, env, grow); err == nil || err.Error() != "not enough memory" {
			t.Errorf("%s: %v", grow, err)
		}
	}
	// A function that resumes a coroutine keeps it, and adds the place to its error.
	wantEval(t, s, env, `return pcall(function()
		local t = {}
		for i = 1, 1e9 do
			t[i] = coroutine.wrap(function() local u = {} for k = 1, 100 do u[k] = k end coroutine.yield() end)
			t[i]()
		end end)`, "false script:5: not enough memory")
	// What is dropped does not count.
	wantEval(t, s, env, "local n = 0 for i = 1, 1e5 do local t = {i, {}} n = n + #t end for i = 1, 100 do local s = "+
		"('x'):rep(1e6) end return n", "200000")
	// One string in many places counts once.
	wantEval(t, s, env, "local s, t = ('x'):rep(1e6), {} for i = 1, 3e4 do t[i] = s end return #t", "30000")
}

func TestWeakTables(t *testing.T) {
	s, env := newTestState()
	wantEval(t, s, env, `
		local kept = {}
		local k, v = setmetatable({}, {__mode = 'k'}), setmetatable({}, {__mode = 'v'})
		k[{}] = 1 k[kept] = 2 k.x = {} v[1] = {} v[2] = kept v[3] = 'text'
		collectgarbage()
		local n = 0 for _ in pairs(k) do n = n + 1 end
		return n, v[1] == nil, v[2] == kept, v[3]`, "2 true true text")
	wantEval(t, s, env, "local w = setmetatable({{}}, {__mode = 'v'}) while w[1] do local t = {} end return 'gone'",
		"gone")
}

// TestInterrupt stops scripts that would run for ever, whatever they do about errors.
func TestInterrupt(t *testing.T) {
	stop := errors.New("script killed")
	for _, endless := range []string{
		"while true do end",
		"repeat until false",
		"for i = 1, math.huge do end",
		"while true do pcall(function() while true do end end) end",
		"local function f() return f() end f()",
		"local function f(n) if n > 0 then f(n - 1) f(n - 1) end end f(1000)",
		"coroutine.wrap(function() while true do end end)()",
		"while true do xpcall(function() while true do end end, function() while true do end end) end",
		"for _ in function() return 1 end do end",
		"while true do pcall(string.rep) end",
		"table.sort({1, 2, 3}, function() while true do end end)",
	} {
		s, env := newTestState()
		calls := 0
		var hook func() error
		hook = func() error {
			if calls++; calls < 3 { // as long as the hook has no objection, the script goes on
				s.Interrupt(hook)
				return nil
			}
			return stop
		}
		timer := time.AfterFunc(time.Millisecond, func() { s.Interrupt(hook) })
		_, err := eval(t, s, env, endless)
		timer.Stop()
		if !errors.Is(err, stop) || calls != 3 {
			t.Errorf("%s: %v after %d calls", endless, err, calls)
		}
		wantEval(t, s, env, "for i = 1, 10 do end return pcall(error, 'x')", "false x")
	}
}

// TestErrorPosition wants the place of an error that nothing caught.
func TestErrorPosition(t *testing.T) {
	s, env := newTestState()
	for text, line := range map[string]int{
		"\nerror('x')":                            2,
		"\n\nerror({})":                           3,
		"local t\nt.x = 1":                        2,
		"pcall(error)\n\nstring.rep()":            3,
		"local function f()\nerror()\nend\n\nf()": 2,
	} {
		_, err := eval(t, s, env, text)
		var e *Error
		if !errors.As(err, &e) || e.Line != line || e.Source != "@script" {
			t.Errorf("%q: %#v", text, err)
		}
	}
	if _, err := Compile("x =\n=", "@script"); err == nil || err.Error() != "script:2: unexpected symbol near '='" {
		t.Error(err)
	}
}

// TestCompiledFormsOwnTheirText reuses the memory of an argument, as the server does.
func TestCompiledFormsOwnTheirText(t *testing.T) {
	s, env := newTestState()
	s.OpenStruct(env)
	arg := []byte("bb")
	env.SetString("arg", SharedBytes(arg))
	const script = "return struct.size(arg), ('bbhh'):match(arg)"
	wantEval(t, s, env, script, "2 bb")
	copy(arg, "hh")
	wantEval(t, s, env, script, "4 hh")
}

func TestGsubKeepsItsPattern(t *testing.T) {
	s, env := newTestState()
	wantEval(t, s, env, `return ('ab ab'):gsub('ab', function()
		for i = 1, 2000 do ('x'):match('cd' .. i) end return 'x' end)`, "x x 2")
}
