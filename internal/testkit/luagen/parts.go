package luagen

import (
	"fmt"
	"strings"
)

// body writes the body of a function and ends it.
func (g *Gen) body(params []string) {
	vars, loops := len(g.vars), g.loops
	g.vars, g.loops = append(g.vars, params...), 0
	g.block(g.small())
	if g.chance(2) {
		g.line("do return %s end", g.list(g.small(), 2))
	}
	g.line("end")
	g.vars, g.loops = g.vars[:vars], loops
}

// function defines a function and calls it.
func (g *Gen) function() {
	name := g.define()
	g.line("W(pcall(%s, %s))", name, g.list(g.small(), 1))
}

func (g *Gen) define() (name string) {
	name = fmt.Sprintf("f%d", g.names)
	g.names++
	params := []string{fmt.Sprintf("p%d", g.names), fmt.Sprintf("q%d", g.names)}[:g.r.IntN(3)]
	list := strings.Join(params, ", ")
	if g.chance(3) {
		list = strings.TrimPrefix(list+", ...", ", ")
		switch g.r.IntN(3) {
		case 0:
			g.line("local function %s(%s) T() W(select('#', ...), ...)", name, list)
		case 1:
			g.line("local function %s(%s) T() local e = {...} W(e)", name, list)
		default:
			g.line("local function %s(%s) T() local e, f = ... W(e, f)", name, list)
		}
	} else {
		g.line("local %s = function(%s) T()", name, list)
	}
	g.body(params)
	g.funcs = append(g.funcs, name)
	return name
}

// protected runs statements whose errors are shown.
func (g *Gen) protected() {
	switch g.r.IntN(8) {
	case 0:
		g.line("W(xpcall(function() T()")
		g.body(nil)
		g.line(", function(e) return {e} end))")
	case 1:
		g.line("W(pcall(error, %s))", g.list(g.small(), 1))
	case 2:
		g.line("W(pcall(function() error(%s) end))", g.list(g.small(), 1))
	case 3:
		g.line("W(pcall(function() return %s end))", g.expr(4))
	default:
		g.line("W(pcall(function() T()")
		g.body(nil)
		g.line("))")
	}
}

func (g *Gen) coroutine() {
	name := g.newName(anyKind)
	g.line("local %s = coroutine.%s(function(...) T() W(...)", name, g.pick("wrap", "create"))
	loops, vars := g.loops, len(g.vars)
	g.loops = 0
	g.block(g.small())
	g.line("local y = coroutine.yield(%s)", g.list(g.small(), 1))
	g.vars = append(g.vars, "y")
	g.block(g.small())
	g.line("return %s end)", g.list(g.small(), 1))
	g.loops, g.vars = loops, append(g.vars[:vars], name)
	g.line("for i = 1, 3 do if type(%s) == 'thread' then W(coroutine.status(%s), coroutine.resume(%s, i)) else "+
		"W(pcall(%s, i)) end end", name, name, name, name)
}

var events = []string{
	"__add", "__sub", "__mul", "__div", "__mod", "__pow", "__unm", "__concat", "__eq", "__lt", "__le", "__index",
	"__newindex", "__call", "__len", "__tostring", "__metatable",
}

func (g *Gen) metatable() {
	event := g.pick(events...)
	handler := fmt.Sprintf("function(x, y, z) T() W('%s', x == t, y, z) return %s end", event, g.expr(1))
	if g.chance(4) {
		handler = g.literal()
	}
	g.line("W(pcall(setmetatable, %s, {%s = %s}))", g.pick("t", "t", "t", g.variable(aTable), g.variable(anyKind)),
		event, handler)
	g.line("W(pcall(function() return %s end))",
		g.pick("t + 1", "1 .. t", "t .. 'x'", "t < t", "t <= {}", "t == {}", "t.q", "t(1, 2)", "#t", "-t", "t % 2", "t ^ a",
			"tostring(t)", "getmetatable(t)", "rawget(t, 'q')"))
	if g.chance(3) {
		g.line("pcall(setmetatable, t, nil)")
	}
}

// data calls commands of the server.
func (g *Gen) data() {
	key := g.pick("'k1'", "'k2'", "KEYS[1]")
	command := g.pick(
		"'set', "+key+", "+g.expr(1), "'get', "+key, "'incr', "+key, "'incrby', "+key+", "+g.expr(1),
		"'append', "+key+", "+g.expr(1), "'del', "+key,
		"'rpush', 'l', "+g.list(g.small(), 1), "'lrange', 'l', 0, -1", "'hset', 'h', "+g.expr(1)+", "+g.expr(1),
		"'hgetall', 'h'", "'zadd', 'z', "+g.expr(1)+", "+g.expr(1),
		"'zrange', 'z', 0, -1, 'withscores'", "'type', "+key, "'nosuch'", g.expr(1), "'incrbyfloat', "+key+", "+g.expr(1),
		"'mget', 'k1', 'k2'")
	switch g.r.IntN(3) {
	case 0:
		g.line("W(redis.pcall(%s))", command)
	case 1:
		g.line("W(pcall(redis.call, %s))", command)
	default:
		g.line("W(pcall(function() return redis.call(%s) end))", command)
	}
}

// result is what a program returns instead of its notes: for the conversion to a reply.
func (g *Gen) result() string {
	switch g.r.IntN(6) {
	case 0:
		return fmt.Sprintf("B{%s = %s}", g.pick("ok", "err", "double", "map", "set", "big_number", "verbatim_string"),
			g.expr(1))
	case 1:
		return "redis.error_reply(" + g.expr(1) + ")"
	case 2:
		return "redis.status_reply(" + g.expr(1) + ")"
	case 3:
		// No table with a metatable: Redis itself ends when that raises an error of its own.
		// No line break either: Redis would send it inside the error's line, which is invalid RESP.
		oneLine := strings.NewReplacer("\n", " ", `\n`, " ").Replace
		return "error(" + g.pick(oneLine(g.scalar()), "nil", "true", "{err = "+oneLine(g.scalar())+"}",
			"{err = 'MY text', ignore_error_stats_update = true}", "{ok = 'x'}", "{}") + g.pick("", "", ", 0", ", 2") + ")"
	}
	return "B(" + g.expr(3) + ")"
}

// table writes a table constructor.
func (g *Gen) table(depth int) string {
	var items []string
	for range g.r.IntN(6) {
		switch g.r.IntN(5) {
		case 0:
			items = append(items, g.pick("x", "y", "n", "k", "end_")+" = "+g.expr(depth-1))
		case 1:
			items = append(items, fmt.Sprintf("[%s] = %s", g.key(), g.expr(depth-1)))
		default:
			items = append(items, g.expr(depth-1))
		}
	}
	return "{" + strings.Join(items, g.pick(", ", "; ")) + "}"
}

func (g *Gen) key() string {
	return g.pick("1", "2", "3", "4", "5", "8", "-1", "0", "1.5", "'a'", "'1'", "true", "100", "2^40", g.scalar(),
		" "+g.text())
}

// keys fills a table, takes keys out again and shows the order of what is left, and its length.
func (g *Gen) keys() {
	name := g.newName(aTable)
	g.line("local %s = %s", name, g.table(1))
	g.vars = append(g.vars, name)
	for range 2 + g.r.IntN(6) {
		key := g.key()
		switch g.r.IntN(6) {
		case 0:
			g.line("for i = %s, %d do %s[i] = i end", g.pick("1", "2", "5", "-1"), 3+g.r.IntN(9), name)
		case 1:
			g.line("%s[%s] = nil", name, key)
		case 2:
			g.line("%s[#%s + 1] = %s", name, name, g.scalar())
		default:
			g.line("%s[%s] = %s", name, key, g.scalar())
		}
	}
	g.line("W(%s, #%s, next(%s))", name, name, name)
}
