package script

import (
	"fmt"
	"testing"

	"github.com/kevydb/kevy/internal/vfs"
)

// walk visits every table that a script can reach, from its globals, from the metatables and
// environments that it is shown, and from fields that only __index finds. It tries to change each
// of them in every way that Lua has, and returns the paths of those that took a change. It ends
// after 1000 tables, because a function such as getmetatable could return a new table each time.
const walk = `
local seen, open, tables = {}, {}, 0
local function tried(how, t)
	if how == 1 then t.intruder = 1 end
	if how == 2 then rawset(t, 'intruder', 1) end
	if how == 3 then setmetatable(t, {}) end
	if how == 4 then table.insert(t, 1) end
	if how == 5 then table.sort(t, function() return true end) t[1] = 1 end
end
local own = {[seen] = true, [open] = true, [KEYS] = true, [ARGV] = true}
local function visit(v, path)
	if type(v) == 'function' and rawget(_G, 'getfenv') then
		local ok, env = pcall(getfenv, v)
		if ok then visit(env, 'getfenv(' .. path .. ')') end
		if v ~= visit and v ~= tried and pcall(setfenv, v, {}) then open[#open + 1] = 'setfenv(' .. path .. ')' end
	end
	if v ~= nil and type(v) ~= 'table' then
		local ok, meta = pcall(getmetatable, v)
		if ok and type(meta) == 'table' then visit(meta, 'getmetatable(' .. path .. ')') end
	end
	if type(v) ~= 'table' or seen[v] or own[v] or tables == 1000 then return end
	seen[v], tables = true, tables + 1
	for how = 1, 5 do
		if pcall(tried, how, v) then open[#open + 1] = path .. ' by way ' .. how end
	end
	visit(getmetatable(v), 'getmetatable(' .. path .. ')')
	for _, name in ipairs({'__index', '__newindex', '__metatable', '_G', 'string'}) do
		local ok, field = pcall(function() return v[name] end)
		if ok then visit(field, path .. '.' .. name) end
	end
	for k, field in pairs(v) do visit(field, path .. '.' .. tostring(k)) end
end
visit(_G, '_G')
visit('', '""')
visit(1, '1')
visit(true, 'true')
visit(cjson.null, 'cjson.null')
if tables == 1000 then open[#open + 1] = 'tables without end' end
return open`

// TestArgumentsAreNew checks that a script finds its own KEYS and ARGV, whatever the one before it
// did with these tables.
func TestArgumentsAreNew(t *testing.T) {
	s := open(t, vfs.NewMem())
	defer s.close()
	const look = `return {#KEYS, #ARGV, KEYS[1], ARGV[1], ARGV[2] or 'none', KEYS.x or 'none',
tostring(getmetatable(ARGV)), tostring(rawequal(KEYS, ARGV))}`
	for i, change := range []string{
		"KEYS.x = 1", "KEYS[2] = 'b' KEYS[3] = 'c'", "KEYS[1] = nil", "setmetatable(ARGV, {__index = KEYS})",
		"table.insert(ARGV, 1, 'new')", "for i = 1, 100 do ARGV[i] = i end", "setmetatable({}, ARGV)", "ARGV = 1", "",
	} {
		s.do("EVAL", "pcall(function() "+change+" end) return 1", "2", "one", "two", "long text", "x", "y")
		key, arg := fmt.Sprint("key", i), fmt.Sprint("arg", i)
		want := fmt.Sprintf("*8 :1 :1 $4 %s $4 %s $4 none $4 none $3 nil $5 false", key, arg)
		if got := s.do("EVAL", look, "1", key, arg); got != want {
			t.Errorf("after %q: %s, want %s", change, got, want)
		}
	}
}

// TestArgumentsOfFunctions checks that a function may keep its arguments and their strings, and
// finds its own arguments, although functions that only index these tables share them.
func TestArgumentsOfFunctions(t *testing.T) {
	s := open(t, vfs.NewMem())
	defer s.close()
	s.do("FUNCTION", "LOAD", `#!lua name=l
local table, text, closure
redis.register_function('keep', function(keys, args) table, text = keys, args[1] end)
redis.register_function('capture', function(keys) closure = function() return keys[1] end end)
redis.register_function('change', function(keys, args) keys.x, args[#args + 1] = 1, 'more' end)
redis.register_function('look', function(keys, args)
	return {table[1], text, closure(), keys[1], keys.x or 0, #args}
end)`)
	s.do("FCALL", "KEEP", "1", "a", "b")
	s.do("FCALL", "capture", "1", "c")
	s.do("FCALL", "change", "1", "d", "e", "f")
	if got, want := s.do("FCALL", "look", "1", "g", "h"), "*6 $1 a $1 b $1 c $1 g :0 :1"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestFunctionsAreNew checks that the functions of a script have their own variables, although they
// take the memory of the last script's functions. A library's function keeps its variables.
func TestFunctionsAreNew(t *testing.T) {
	s := open(t, vfs.NewMem())
	defer s.close()
	s.do("FUNCTION", "LOAD", `#!lua name=l
local n = 0
local function count() n = n + 1 return n end
redis.register_function('count', function() return (function() return count() end)() end)`)
	const sum = `local fs, sum = {}, 0
for i = 1, ARGV[1] do local a, b = i, 0 fs[i] = function() b = b + a return b end end
for _, f in ipairs(fs) do f() sum = sum + f() end
return sum`
	for i, before := range []string{
		"local x = 7 local function f() return x end return f()",
		"local x, y, z = 1, 2, 3 local function f() return x + y + z end error(f)",
		"coroutine.wrap(function() local x = 7 coroutine.yield(function() return x end) end)()",
		"local x = {} local function f() return x end collectgarbage() return f()",
	} {
		for _, n := range []int{3, 1000} {
			s.do("EVAL", before, "0")
			if got, want := s.do("EVAL", sum, "0", fmt.Sprint(n)), fmt.Sprint(":", n*(n+1)); got != want {
				t.Errorf("after %q: %s, want %s", before, got, want)
			}
		}
		if got, want := s.do("FCALL", "count", "0"), fmt.Sprint(":", i+1); got != want {
			t.Errorf("the library counts %s, want %s", got, want)
		}
	}
}

// TestRepliesLast checks that the string of a reply keeps its bytes: in a script until its end, and
// in a library of functions after that.
func TestRepliesLast(t *testing.T) {
	s := open(t, vfs.NewMem())
	defer s.close()
	s.do("FUNCTION", "LOAD", `#!lua name=l
local first
redis.register_function('first', function(keys) first = first or redis.call('GET', keys[1]) return first end)`)
	const collect = `local got = {}
for i = 1, 2000 do redis.call('SET', KEYS[1], 'value ' .. i) got[i] = redis.call('GET', KEYS[1]) end
for i = 1, 2000 do if got[i] ~= 'value ' .. i then return got[i] end end
return #got`
	s.do("SET", "k", "kept")
	for range 2 {
		if got := s.do("FCALL", "first", "1", "k"); got != "$4 kept" {
			t.Errorf("the library has %s", got)
		}
		if got := s.do("EVAL", collect, "1", "k"); got != ":2000" {
			t.Errorf("the script has %s", got)
		}
	}
}

// TestNothingShared proves that a script leaves nothing behind for the next one: no table that
// outlives it can be written to.
func TestNothingShared(t *testing.T) {
	s := open(t, vfs.NewMem())
	defer s.close()
	if got := s.eval(walk); got != "*0" {
		t.Errorf("a script can change: %s", got)
	}
	s.want([][2]string{
		{`string.__index.rep = function() return 'changed' end return 1`, "-*"},
		{`return ('x'):rep(3)`, "$3 xxx"},
	})
}
