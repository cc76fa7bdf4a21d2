package lua

import (
	"fmt"
	"strings"
)

// OpenBase puts the base library into env: pairs, pcall, tostring and so on, and the table
// coroutine. env gets a field _G that is env itself. What reads or writes files, and print, is not
// there.
func (s *State) OpenBase(env *Table) {
	env.SetString("_G", env.Value())
	s.Register(env, []Reg{
		{"assert", baseAssert},
		{"collectgarbage", baseCollectGarbage},
		{"error", baseError},
		{"gcinfo", baseGCInfo},
		{"getfenv", baseGetfenv},
		{"getmetatable", baseGetMetatable},
		{"load", baseLoad},
		{"loadstring", baseLoadString},
		{"next", baseNext},
		{"pcall", basePcall},
		{"rawequal", baseRawEqual},
		{"rawget", baseRawGet},
		{"rawset", baseRawSet},
		{"select", baseSelect},
		{"setfenv", baseSetfenv},
		{"setmetatable", baseSetMetatable},
		{"tonumber", baseToNumber},
		{"tostring", baseToString},
		{"type", baseType},
		{"unpack", baseUnpack},
		{"xpcall", baseXpcall},
	})
	env.SetString("_VERSION", String("Lua 5.1"))
	env.GetString("next").function().next = true
	next, nextIndex := s.nextFunction(), s.NewFunction(ipairsNext)
	env.SetString("pairs", s.NewFunction(func(c *Call) int {
		t := c.Table(1)
		c.Push(next)
		c.Push(t.Value())
		c.Push(Nil)
		return 3
	}))
	env.SetString("ipairs", s.NewFunction(func(c *Call) int {
		t := c.Table(1)
		c.Push(nextIndex)
		c.Push(t.Value())
		c.Push(Int(0))
		return 3
	}))
	env.SetString("newproxy", s.NewFunction(s.newProxy()))
	s.openCoroutine(env)
}

func (s *State) nextFunction() Value {
	f := s.NewFunction(baseNext)
	f.function().next = true
	return f
}

func baseNext(c *Call) int {
	k, v, ok := c.Table(1).Next(c.Arg(2))
	if !ok {
		return c.Return(Nil)
	}
	c.Push(k)
	c.Push(v)
	return 2
}

func ipairsNext(c *Call) int {
	i := c.Int(2) + 1
	v := c.Table(1).GetInt(i)
	if v.IsNil() {
		return 0
	}
	c.Push(Int(int64(i)))
	c.Push(v)
	return 2
}

func baseAssert(c *Call) int {
	if !c.Any(1).Truthy() {
		c.Errorf("%s", cString(c.OptString(2, "assertion failed!")))
	}
	c.results = append(c.results, c.args...)
	return len(c.args)
}

func baseError(c *Call) int {
	v := c.Arg(1)
	if level := c.OptInt(2, 1); level > 0 {
		if s, ok := v.ToString(); ok {
			v = String(c.Where(level) + s)
		}
	}
	c.Raise(v)
	return 0
}

// Pcall calls argument 1 with the arguments after it, and returns whether that worked, and the
// results or the error. They are valid until c's next call.
func (c *Call) Pcall() (ok bool, results []Value) {
	c.Any(1)
	t := c.thread
	ok = t.protect(c.regs.from(-len(c.args)), len(c.args)-1, Nil)
	return ok, t.open
}

func basePcall(c *Call) int {
	ok, results := c.Pcall()
	c.Push(Bool(ok))
	c.results = append(c.results, results...)
	return 1 + len(results)
}

func baseXpcall(c *Call) int {
	c.Any(2)
	t := c.thread
	ok := t.protect(c.regs.from(-len(c.args)), 0, c.args[1])
	c.Push(Bool(ok))
	c.results = append(c.results, t.open...)
	return 1 + len(t.open)
}

func baseGetMetatable(c *Call) int {
	m := c.State().Metatable(c.Any(1))
	if m == nil {
		return c.Return(Nil)
	}
	if v := m.GetString("__metatable"); !v.IsNil() {
		return c.Return(v)
	}
	return c.Return(m.Value())
}

func baseSetMetatable(c *Call) int {
	t := c.Table(1)
	m := c.Arg(2)
	if len(c.args) < 2 || !m.IsNil() && m.n != nTable {
		c.ArgError(2, "nil or table expected")
	}
	if t.meta != nil && !t.meta.GetString("__metatable").IsNil() {
		c.Errorf("cannot change a protected metatable")
	}
	c.checkWritable(t)
	t.SetMetatable(m.AsTable())
	return c.Return(t.Value())
}

// checkWritable raises an error if t is readonly.
func (c *Call) checkWritable(t *Table) {
	if t.readonly {
		c.thread.st.runtimeError("Attempt to modify a readonly table")
	}
}

func baseRawEqual(c *Call) int {
	a, b := c.Any(1), c.Any(2)
	return c.Return(Bool(RawEqual(a, b)))
}

func baseRawGet(c *Call) int {
	t := c.Table(1)
	return c.Return(t.Get(c.Any(2)))
}

func baseRawSet(c *Call) int {
	t := c.Table(1)
	key, v := c.Any(2), c.Any(3)
	c.checkWritable(t)
	t.Set(key, v)
	return c.Return(t.Value())
}

func baseSelect(c *Call) int {
	values := c.args[min(1, len(c.args)):]
	if selector, _ := c.Arg(1).AsString(); strings.HasPrefix(selector, "#") {
		return c.Return(Int(int64(len(values))))
	}
	first := int(relative(int64(c.Int(1)), len(values)))
	if first == 0 {
		c.ArgError(1, "index out of range")
	}
	c.results = append(c.results, values[min(first-1, len(values)):]...)
	return len(c.results)
}

func baseType(c *Call) int { return c.Return(String(c.Any(1).Kind().String())) }

func baseToNumber(c *Call) int {
	base := c.OptInt(2, 10)
	if base == 10 {
		if f, ok := c.Any(1).ToNumber(); ok {
			return c.Return(number(f))
		}
		return c.Return(Nil)
	}
	s := c.String(1)
	if base < 2 || base > 36 {
		c.ArgError(2, "base out of range")
	}
	if f, ok := parseInteger(s, base); ok {
		return c.Return(number(f))
	}
	return c.Return(Nil)
}

func baseToString(c *Call) int { return c.Return(c.ToString(c.Any(1))) }

// ToString converts any value as the Lua function tostring does.
func (c *Call) ToString(v Value) Value {
	if m := c.State().Metatable(v); m != nil {
		if f := m.GetString("__tostring"); !f.IsNil() {
			return c.Call1(f, v)
		}
	}
	switch v.Kind() {
	case KindString:
		return v
	case KindNumber:
		return String(numberText(v.num()))
	case KindNil:
		return String("nil")
	case KindBoolean:
		if v == True {
			return String("true")
		}
		return String("false")
	case KindLightUserdata:
		return String("userdata: (nil)")
	}
	return String(fmt.Sprintf("%s: 0x%012x", v.Kind(), firstAddress+64*uint64(objectID(v))))
}

// firstAddress makes the numbers of objects look like the addresses that C Lua shows.
const firstAddress = 0x7f0000000000

const maxUnpacked = 8000

func baseUnpack(c *Call) int {
	t := c.Table(1)
	first := c.OptInt(2, 1)
	count := max(c.OptInt(3, t.Len())-first+1, 0)
	if count > 0 && count+c.NArgs() > maxUnpacked {
		c.Errorf("too many results to unpack")
	}
	c.results = t.appendElements(c.results, first, count)
	return count
}

func baseGCInfo(c *Call) int { return c.Return(Int(int64(c.State().MemoryUsed() / 1024))) }

func baseCollectGarbage(c *Call) int {
	s := c.State()
	option := c.OptString(1, "collect")
	c.OptInt(2, 0)
	switch option {
	case "collect":
		s.collect()
	case "count":
		return c.Return(Number(float64(s.MemoryUsed()) / 1024))
	case "step":
		s.collect()
		return c.Return(True)
	case "setpause", "setstepmul":
		return c.Return(Int(200))
	case "stop", "restart":
	default:
		c.ArgError(1, "invalid option '"+cString(option)+"'")
	}
	return c.Return(Int(0))
}

// newProxy returns the function newproxy. Metatables that it made can be given to other proxies.
func (s *State) newProxy() Func {
	valid := make(map[*Table]bool)
	return func(c *Call) int {
		s.alloc(functionSize)
		s.lastID++
		u := &Userdata{id: s.lastID}
		switch v := c.Arg(1); {
		case !v.Truthy():
		case v == True:
			u.meta = s.NewTable(0, 0)
			valid[u.meta] = true
		default:
			m := s.Metatable(v)
			if !valid[m] {
				c.ArgError(1, "boolean or proxy expected")
			}
			u.meta = m
		}
		return c.Return(userdataValue(u))
	}
}
