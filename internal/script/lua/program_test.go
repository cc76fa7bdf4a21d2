package lua

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// runProgram runs a program as cLua does and returns the lines it prints.
func runProgram(t *testing.T, program string) []string {
	t.Helper()
	s, env := newTestState()
	s.OpenBit(env)
	var out strings.Builder
	env.SetString("print", s.NewFunction(func(c *Call) int {
		for i, v := range c.Args() {
			if i > 0 {
				out.WriteByte('\t')
			}
			text, _ := c.ToString(v).AsString()
			out.WriteString(text)
		}
		out.WriteByte('\n')
		return 0
	}))
	chunk, err := Compile(showFunction+program, "=stdin")
	if err != nil {
		t.Fatal(err)
	}
	// The command lua5.1 calls the program from a C function, which counts towards the limits.
	main := s.Bind(chunk, env)
	s.main.globals = env
	if _, err := s.Call(s.NewFunction(func(c *Call) int { c.Call(main); return 0 })); err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
}

// programIsC runs a program here and by C Lua, and wants the same lines.
func programIsC(t *testing.T, program string) {
	t.Helper()
	want := cLua(t, program)
	got := runProgram(t, program)
	if portable(strings.Join(got, "\n")) == portable(strings.Join(want, "\n")) {
		return
	}
	shown := 0
	for i := range max(len(got), len(want)) {
		a, b := lineOf(got, i), lineOf(want, i)
		if a != b && shown < 5 {
			t.Errorf("line %d:\n got %s\nwant %s", i+1, a, b)
			shown++
		}
	}
	if len(program) < 5000 {
		t.Logf("program:\n%s", program)
	}
}

func lineOf(lines []string, i int) string {
	if i < len(lines) {
		return lines[i]
	}
	return "(nothing)"
}

const tryFunction = `
local function try(text)
  local f, msg = loadstring(text)
  if f then f, msg = pcall(f) end
  print((text:sub(1, 70):gsub("%c", "?")), f and "works" or (tostring(msg):gsub("0x%x+", "address")))
end
`

// TestErrorsAreC compares the texts of errors: of the syntax, of operations with the names of their
// operands, and of the libraries.
func TestErrorsAreC(t *testing.T) {
	var b strings.Builder
	b.WriteString(tryFunction)
	for line := range strings.SplitSeq(strings.TrimSpace(failing), "\n") {
		fmt.Fprintf(&b, "try[====[\n%s]====]\n", strings.ReplaceAll(line, `\n`, "\n"))
	}
	for _, text := range []string{"\x01", "x = \xc8", "x = 'a\\400'", "x = 'a\\\nb' .. nil", "return 12\x00", "a\x00"} {
		fmt.Fprintf(&b, "try(%s)\n", literal(text))
	}
	programIsC(t, b.String())
}

const failing = `
a=1; bbbb=2; a=math.sin(3)+bbbb(3)
a=1; local a,bbbb=2,3; a = math.sin(1) and bbbb(3)
a={}; do local a=1 end a:bbbb(3)
local a={}; a.bbbb(3)
a={13}; local bbbb=1; a=a[bbbb](3)
a={}; x=a.bbbb.c.d
aaa=(1)..{}
aaa={}..1
aaa=#print
aaa=#3
a=9 local b=a.x.y.z
local a=nil a()
x=nil+1
local s='a' return s+1
return 1 < 'x'
return {} < {}
return 2<nil
return print < true
return coroutine.create(function() end) < 'x'
for i={},10 do end
for i=1,'x' do end
for i=1,2,{} do end
error()
error(nil)
error({})
error('x',2)
error('x',0)
error('x',3)
local t=setmetatable({},{__index=function() error('in index') end}) return t.x
local t=setmetatable({},{__index=5}) return t.x
local t=setmetatable({},{__index=5}) return t.x.y
local t=setmetatable({},{__add=5}) return t+1
local t={} t[nil]=1
local t={} t[0/0]=1
return next({},1)
string.rep()
('x'):rep()
('x'):rep({})
setmetatable(1,2)
setmetatable({})
return ('x').y.z
local a = 'x' a.b.c=1
tostring()
return #nil
return -{}
return -'x'
x=nil x.y.z=1
local x x.y=1
local function f() local y = x; return y.z end x=nil f()
return math.floor('a')
return math.floor({})
return ipairs()
return unpack()
return unpack({}, 1, 1e6)
return select(0)
return select(-5, 1)
coroutine.resume(1)
coroutine.wrap(function() error('z') end)()
coroutine.wrap(function() error({}) end)()
coroutine.yield()
coroutine.create(print)
local c = coroutine.create(function() coroutine.resume(c) end) coroutine.resume(c) print(coroutine.resume(c))
local a <const> = 1
goto x
x = }
x = 'abc
x = [[abc
x = [=abc
--[[ abc
x = 12e
x = 0x
x=0xg
x=3..4
break
for x do end
for x=1 do end
local function end
function f(a,b,) end
function f(...,a) end
x = ...  local function f() return ... end
return return
if x then
if x then else elseif
while true do
repeat
f\n(1)
a.b:c = 1
a, b
a b
(a) = 1
a() = 1
local 1
x = #
x = 1 .. 
return 'a' 'b'
x = a.1
x = a.
x = a:b
@
x = ~1
x = 'abc\ndef'
--[==[\n\n]]
x = y z = w 7
x = {1,2\n\n
(function()\n\n
table.concat({1,{},3})
table.concat({1,2},',',1,3)
table.insert({},1,2,3)
table.insert(1,2)
table.sort({1,'x'})
table.sort({3,2,1,5,4,7,6,8}, function() return true end)
table.setn({},1)
loadstring()
load(1)
print(load(function() error('x') end))
print(load(function() return {} end))
return getfenv(100)
return getfenv(-1)
setfenv(1)
setfenv(print,{})
rawset({},nil,1)
rawset(1,2,3)
newproxy(1)
collectgarbage('x')
xpcall()
pcall()
assert()
assert(false,{})
assert(nil, 'm')
tonumber('1', 99)
tonumber({}, 10)
tonumber(nil, 16)
math.random(0)
math.random(2,1)
math.random(1,2,3)
math.max()
local a = {} ; a.x.y()
local a = {x={}} ; a.x.y()
local a = {x={}} ; a.x:y()
local a = 1; local function f() a.x = 1 end f()
local a; local function f() return a() end f()
a=nil a.b.c.d = 1
local a = {} a.b.c.d = 1
local f = function() return nil + 1 end return f()
return (function() return nil..'x' end)()
return ('a'..nil)
local a, b = 'x' return a..b
local a,b = 'x' return a..'y'..b..'z'
local a,b = 1 return a+b
local a,b = 1 return b*a
return 1 + nil
return {}+1
t = {} return t.x + 1
t = {} return 1 + t.x.y
return #t.x.y
return t.x < 1
for k in nil do end
for k in 1,2 do end
for k,v in {} do end
for k,v in next do end
for k,v in pairs(nil) do end
local t = {} for k,v in t.x do end
print(xpcall(function() error('x') end, function(m) return m..'!' end))
print(xpcall(function() error('x') end, function(m) error(m) end))
print(xpcall(function() error('x') end, 1))
print(unpack(select(2, xpcall(function() local x = nil; x() end, function(m) return {m} end))))
print(pcall(pcall, error, 'x'))
print(pcall(string.rep))
print(select(2, pcall(error)))
local function f() return f() + 1 end f()
local function f() return pcall(f) end print(f())
local t = setmetatable({}, {}) getmetatable(t).__index = t return t.x
local t = setmetatable({}, {}) getmetatable(t).__newindex = t t.x = 1
setmetatable(setmetatable({}, {__metatable=1}), {})
string.gsub('x', 'x', function() error('in gsub') end)
string.gsub('x', 'x', coroutine.yield)
print(coroutine.resume(coroutine.create(function() table.sort({1,2,3}, coroutine.yield) end)))
print(coroutine.resume(coroutine.create(function() pcall(coroutine.yield) end)))
print(coroutine.resume(coroutine.create(function() for x in coroutine.yield do end end)))
`

// TestLimitsAreC compares what happens at the limits of the syntax.
func TestLimitsAreC(t *testing.T) {
	programIsC(t, tryFunction+`
local function many(n, f, sep) local t = {} for i = 1, n do t[i] = f(i) end return table.concat(t, sep or ",") end
local function a(i) return "a" .. i end
local function one() return "a" end
for _, n in ipairs{50, 150, 198, 199, 200, 201, 250, 300} do
  try("x = " .. ("("):rep(n) .. "1" .. (")"):rep(n))
  try("local " .. many(n, a))
  try("f = type f(" .. many(n, one) .. ")")
  try("a = 'a' return " .. many(n, one, ".."))
  try("a = 1 return " .. many(n, one, "^"))
  try(("do "):rep(n) .. ("end "):rep(n))
  try("return " .. ("function() return "):rep(n) .. "1" .. (" end"):rep(n))
  try("return " .. ("{"):rep(n) .. ("}"):rep(n))
  try("x = {" .. many(n, one) .. "} return #x")
  try("x = 0 " .. many(n, function(i) return "x = x + " .. i .. ".5" end, " ") .. " error(x)")
  try("x = {} " .. many(n, function(i) return "x['k" .. i .. "'] = '" .. i .. "'" end, " ") .. " error(x.k" .. n .. ")")
end
local function outer(n) return "local " .. many(n, a) .. "\nlocal function f() return " .. many(n, a, "+") .. " end" end
for n = 58, 62 do try(outer(n)) end
try("return function()\n" .. outer(61) .. " end")
`)
}

// TestSemanticsAreC compares programs about the order of evaluation and other fine points.
func TestSemanticsAreC(t *testing.T) {
	for _, program := range semantics {
		programIsC(t, program)
	}
}

var semantics = []string{
	`local a = 'x' a = not a show(a, tostring(a), not a, tostring(not a)) a = {} a = #a show(a) local t = {not t} show(t[1])`,
	`local a, b, c = 1, 2, 3 a, b, c = b, c, a show(a, b, c) a, b = b, a show(a, b)`,
	`local i, t = 1, {} i, t[i] = i + 1, 20 show(i, t[1], t[2])`,
	`local t = {1, 2} local i = 1 i, t[i], t[i + 1] = 2, 'x', 'y' show(i, t[1], t[2])`,
	`local a = {} local b = a a.x, a = 1, {} show(b.x, a.x)`,
	`local a = 1 local function f() a = 2 return 1 end show(a + f()) a = 1 show(f() + a) a = 1 show(a, f(), a)`,
	`local a = 1 local function f() a = 5 return a end local t = {a, f(), a} show(unpack(t))`,
	`local function f(...) return select('#', ...), ... end show(f()) show(f(nil, nil)) show((f(1, 2))) show(f(1, f(2, 3)))`,
	`local t = {(function() return 1, 2, 3 end)(), (function() return 1, 2, 3 end)()} show(#t, unpack(t))`,
	`for i = '1', '3' do show(i) end for i = 3, 1, '-1' do show(i) end for i = 1, 0 do show(i) end for i = 0.1, 0.35, 0.1 do show(i) end`,
	`for i = 1, 3 do local j = i i = 10 show(i, j) end for i = math.huge, 1 do show(i) end for i = 1, 3, 0 do show(i) break end`,
	`show(7 % 3, -7 % 3, 7 % -3, -7 % -3, 5.5 % 2, -1 % math.huge, 1 % 0, 2 ^ 0.5, 2 ^ -1, -2 ^ 2, 10 ^ 15, 0 / 0, -(0 / 0), 1 / 0)`,
	`show('10' + 5, '0x10' * 2, ' 7 ' - 1, 10 .. 20, 1 .. '', -'2', '3' ^ 2, 1e100, 2 ^ 53, 123456789012345678)`,
	`show(1 < 2, 'a' < 'b', 'a' < 'B', 'a\0b' < 'a\0c', '' < 'a', 'Z' <= 'Z', not (1 > 2), 1 == '1', '1' == '1', 0 == -0)`,
	`show(nil and 1, false and 1, 1 and nil, nil or false, false or nil, 1 or error(), nil == false, not 0, not nil)`,
	`local x = nil show(x and x.y, x or 'd', (x and 1) or 2, not (x and 1), x == nil and 'n' or 'y')`,
	`local fs = {} for i = 1, 3 do local j = i fs[i] = function() j = j + i return j end end show(fs[1](), fs[1](), fs[2](), fs[3]())`,
	`local f, g do local x = 1 f = function() x = x + 1 return x end g = function() return x end end show(f(), g(), f(), g())`,
	`local t = {} while true do local x = #t t[x + 1] = function() return x end if x == 3 then break end end show(t[1](), t[4]())`,
	`local n = 0 repeat local done = n == 2 local f = function() return done end n = n + 1 until f() show(n)`,
	`local function f(n) if n == 0 then return 'end' end return f(n - 1) end show(f(100000))`,
	`local function f(n, ...) if n == 0 then return select('#', ...) end return f(n - 1, n, ...) end show(f(200))`,
	`local function f(n, ...) if n == 0 then return ... end return f(n - 1, ...) end show(f(100000, 1, 2)) show(f(100000))`,
	`local function sum(...) local s = 0 for i = 1, select('#', ...) do s = s + (select(i, ...)) end return s end
	 local t = {} for i = 1, 7000 do t[i] = i end show(sum(unpack(t))) show(select('#', unpack(t))) show(#{unpack(t)})
	 show(math.max(unpack(t))) local function last(a, ...) if ... then return last(...) end return a end show(last(unpack(t, 1, 300)))`,
	`function old(a, ...) return arg.n, arg[1], #arg end show(old(1, 2, 3)) show(old()) function new(...) return arg, ... end show(new(1))`,
	`local mt = {} for _, e in ipairs{'add', 'sub', 'mul', 'div', 'mod', 'pow', 'concat'} do mt['__' .. e] = function(a, b) return e .. type(a) .. type(b) end end
	 mt.__unm = function(a, b) return rawequal(a, b) end mt.__len = function() return 7 end mt.__call = function(self, ...) return select('#', ...), ... end
	 local t = setmetatable({}, mt) show(t + 1, 1 - t, t * t, t / 'x', 2 % t, t ^ t, t .. 'x', 1 .. t, 'a' .. 'b' .. t .. 'c', -t, #t, t(1, nil), (t(5)))`,
	`local mt = {__eq = function(a, b) return true end, __lt = function(a, b) return 1 end} local a, b = setmetatable({}, mt), setmetatable({}, mt)
	 show(a == b, a ~= b, a < b, a <= b, a > b, a == 1, rawequal(a, b)) show(a == setmetatable({}, {__eq = function() return true end}))`,
	`local log = {} local t = setmetatable({}, {__index = function(t, k) log[#log + 1] = k return k end, __newindex = function(t, k, v) rawset(t, k, v .. '!') end})
	 t.a = 'x' t.a = 'y' show(t.a, t.b, t[1]) show(unpack(log)) t.c = 'z' show(t.c)`,
	`local a = setmetatable({}, {__index = setmetatable({x = 1}, {__index = {y = 2}})}) show(a.x, a.y, a.z, rawget(a, 'x'))`,
	`local t = setmetatable({}, {__tostring = function() return 'T' end, __metatable = 'locked'}) show(tostring(t), getmetatable(t), getmetatable('').__index == string)`,
	`local co = coroutine.wrap(function(...) local n = select('#', ...) while true do n = n + select('#', coroutine.yield(n)) end end) show(co(1, 2), co(), co(nil), co(1, 2, 3))`,
	`local function gen(n) return coroutine.wrap(function() for i = 1, n do coroutine.yield(i, i * i) end end) end for a, b in gen(4) do show(a, b) end`,
	`local co co = coroutine.create(function(a) show(coroutine.status(co), coroutine.running() == co) local b = coroutine.yield(a) error({b}) end)
	 show(coroutine.status(co), coroutine.resume(co, 1)) local ok, e = coroutine.resume(co, 2) show(ok, e[1], coroutine.status(co), coroutine.resume(co)) show(coroutine.running())`,
	`local function f(x) return coroutine.yield(x) end local co = coroutine.wrap(function(a) return 'r', f(a) end) show(co(1)) show(co(2, 3))`,
	`local co = coroutine.wrap(function() local t = {coroutine.yield(1), coroutine.yield(2)} return #t, unpack(t) end) co() co('a', 'b') show(co('c', 'd'))`,
	`local function deep(n) if n == 0 then return 0 end return 1 + deep(n - 1) end show(deep(15000)) local co = coroutine.wrap(function() return deep(15000) end) show(co())`,
	`local n = 0 local function f() n = n + 1 return pcall(f) end f() show(n) n = 0 local function g() n = n + 1 local ok, m = pcall(g) return m end show(g(), n)`,
	`local e = {x = 1, show = show} local function f() return x end setfenv(f, e) show(f(), getfenv(f) == e, getfenv(1) == _G, getfenv(0) == _G, getfenv(print) == _G) setfenv(1, e) show(x)`,
	`local t = {} t[1] = 1 t[2] = 2 t[4] = 4 show(#t, table.maxn(t), table.getn(t)) t = {1, 2, nil, 4} show(#t) t = {nil, nil, 3} show(#t) t = {n = 1, 1, 2, 3, nil} show(#t)`,
	`local t = {} for i = 1, 20 do t[i] = i end for i = 1, 20, 2 do t[i] = nil end show(#t) for k in pairs(t) do t[k] = nil end show(next(t), #t)`,
	`local t = {5, 2, 8, 1} table.sort(t, function(a, b) return a > b end) show(unpack(t)) table.insert(t, 1, 0) table.insert(t, 9) show(table.remove(t), table.remove(t, 1), table.remove(t, 20), #t, table.remove({}))`,
	`show(tostring(1e15), tostring(-0), 1e14, 0.1 + 0.2, 100 / 3, 3.0, 1e300 * 1e10, tostring(2 ^ 63), 2 ^ 31, -1e-7, 5e-324) show(0, -0) show(-0)`,
	`local x = {} if not (x or -0) then show(1) end show(not (x and (x or -0))) show(0)`,
	`local x repeat until x or -0 show(0)`,
	`show(select(-1, 1, 2, 3)) show(select(2, 1)) show(select('#')) show(type(next), type(nil), tonumber('0x1p4'), tonumber('z', 36), tonumber('8', 8), tonumber('1e1'), tonumber(''), tonumber('1 2'))`,
	`local s = '' for w in ('a,b,c'):gmatch('%w') do s = s .. w end show(s, #s) s = 'x' for i = 1, 300 do s = s .. i end show(#s, s:sub(-5))`,
	`local a = 'abc' local b = a .. 'd' local c = a .. 'e' local d = b .. 'f' local e = b .. 'g' show(a, b, c, d, e)`,
	`local p = newproxy(true) getmetatable(p).__index = function(_, k) return k end show(p.x, type(p), (pcall(newproxy, p))) show(newproxy() == newproxy())`,
	`show(loadstring("return ...", "n")(1, 2)) show(loadstring('x =', '=n')) show(loadstring('x =', '@n')) show(loadstring("x =\n", "a b")) show(loadstring('x = = ' .. ('y'):rep(100)))`,
}

// TestTableOrderIsC compares the order of pairs and the results of # after random changes of
// tables.
func TestTableOrderIsC(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	keys := []string{
		"1", "2", "3", "4", "5", "7", "8", "9", "16", "17", "33", "100", "-1", "0", "0.5", "1.5", "2^40", "true", "false",
	}
	for i := range 40 {
		keys = append(keys, fmt.Sprintf("'k%d'", i*i*7), fmt.Sprintf("'%s'", strings.Repeat("ab", min(i, 15))),
			fmt.Sprint(i+6))
	}
	for range max(1, *randomCases/200) {
		var b strings.Builder
		for range 20 {
			fmt.Fprint(&b, "do local t = {")
			for range r.IntN(6) {
				fmt.Fprintf(&b, []string{"%d, ", "['x%[1]d'] = 1, ", "nil, "}[r.IntN(3)]+"--[[%[1]d]]", r.IntN(9))
			}
			fmt.Fprint(&b, "}\n")
			for range r.IntN(80) {
				value := []string{"1", "1", "nil"}[r.IntN(3)]
				switch k := keys[r.IntN(len(keys))]; r.IntN(12) {
				case 0:
					fmt.Fprint(&b, "t[#t + 1] = 1 ")
				case 1:
					fmt.Fprint(&b, "table.insert(t, 1, 2) ")
				case 2:
					fmt.Fprint(&b, "t[#t] = nil ")
				default:
					fmt.Fprintf(&b, "t[%s] = %s ", k, value)
				}
			}
			fmt.Fprint(&b, "\nlocal s = {#t} for k, v in pairs(t) do s[#s + 1] = tostring(k) end print(table.concat(s, ' ')) "+
				"end\n")
		}
		programIsC(t, b.String())
		if t.Failed() {
			return
		}
	}
}
