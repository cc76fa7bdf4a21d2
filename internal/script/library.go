package script

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/script/lua"
	"github.com/kevydb/kevy/state"
)

// loadTimeout bounds what a library does when it is loaded.
const loadTimeout = 500 * time.Millisecond

const msgBadName = "Library names can only contain letters, numbers, or underscores(_) and must be at least one " +
	"character long"

// library is a compiled library.
type library struct {
	name  string
	code  string
	funcs map[string]*function
}

// function is a registered function.
type function struct {
	library *library
	name    string
	desc    string
	hasDesc bool
	flags   flags
	fn      lua.Value
}

// names returns the names of the functions in order.
func (l *library) names() []string { return slices.Sorted(maps.Keys(l.funcs)) }

// metadata reads a library's header line. bad is an error without its code, or "".
func metadata(code string) (name, body, bad string) {
	if !strings.HasPrefix(code, "#!") {
		return "", "", "Missing library metadata"
	}
	end := strings.IndexByte(code, '\n')
	if end < 0 {
		return "", "", "Invalid library metadata"
	}
	words, ok := state.SplitWords(code[:end])
	if !ok || len(words) == 0 {
		return "", "", "Invalid library metadata"
	}
	named := false
	for _, w := range words[1:] {
		if len(w) < 5 || !strings.EqualFold(w[:5], "name=") {
			return "", "", "Invalid metadata value given: " + w
		}
		if named {
			return "", "", "Invalid metadata value, name argument was given multiple times"
		}
		name, named = w[5:], true
	}
	switch engine := words[0][2:]; {
	case !named:
		return "", "", "Library name was not given"
	case !validName(name):
		return "", "", msgBadName
	case !strings.EqualFold(engine, "lua"):
		return "", "", "Engine '" + engine + "' not found"
	}
	return name, code[end:], ""
}

func validName(s string) bool {
	for i := range len(s) {
		if c := s[i]; (c < '0' || c > '9') && c != '_' && (c|0x20 < 'a' || c|0x20 > 'z') {
			return false
		}
	}
	return s != ""
}

// CheckLibrary returns why FUNCTION LOAD would refuse a library's code, "" if it would not. Clashes
// with other libraries are none of its business.
func CheckLibrary(code string) (bad string) {
	name, body, bad := metadata(code)
	if bad == "" {
		_, bad = newFunctions(newInterp(New(nil), true)).compile(name, code, body, loadTimeout)
	}
	if bad != "" {
		bad = "ERR " + bad
	}
	return bad
}

// compile compiles and runs a library's code, so that it registers its functions. limit 0 is none.
// bad is an error without its code, or "".
func (fs *functions) compile(name, code, body string, limit time.Duration) (l *library, bad string) {
	chunk, bad := compile(body, "user_function")
	if bad != "" {
		return nil, "Error compiling function: " + bad
	}
	ip := fs.ip
	l = &library{name: name, code: code, funcs: make(map[string]*function)}
	ip.envMeta.SetString("__index", ip.loadGlobals.Value())
	ip.load = l
	if limit > 0 {
		ip.limit = time.Now().Add(limit)
		defer time.AfterFunc(limit+time.Millisecond, func() { ip.st.Interrupt(ip.look) }).Stop()
	}
	defer func() {
		ip.envMeta.SetString("__index", ip.globals.Value())
		ip.load, ip.limit = nil, time.Time{}
	}()
	if _, err := ip.st.Call(ip.st.Bind(chunk, ip.env)); err != nil {
		return nil, "Error registering functions: " + ip.loadFailure(err)
	}
	if len(l.funcs) == 0 {
		return nil, "No functions registered"
	}
	return l, ""
}

// loadFailure is what an error says that ended the loading of a library.
func (ip *interp) loadFailure(err error) string {
	var e *lua.Error
	if errors.As(err, &e) && e.Cause == nil {
		if t := e.Value.AsTable(); t != nil {
			text, _ := errorOf(t)
			return text
		}
	}
	return "ERR " + cString(err.Error())
}

// openLoading makes the globals of functions, and those that libraries see while they are loaded: a
// table redis with little in it, and nothing else.
func (ip *interp) openLoading() {
	open := func() *lua.Table {
		t := ip.st.NewTable(0, 0)
		ip.st.Register(t, []lua.Reg{{Name: "register_function", Func: ip.register}})
		ip.addLog(t)
		t.SetMetatable(ip.noGlobal())
		return t
	}
	ip.loadGlobals = ip.st.NewTable(0, 0)
	ip.loadGlobals.SetString("redis", open().Value())
	ip.loadGlobals.SetString("server", asValkey(open()).Value())
	ip.loadGlobals.SetMetatable(ip.noGlobal())
	ip.env, ip.envMeta = ip.st.NewTable(0, 0), ip.st.NewTable(0, 0)
	ip.envMeta.SetString("__index", ip.globals.Value())
	ip.env.SetMetatable(ip.envMeta)
	seal(ip.loadGlobals)
	seal(ip.env)
}

// register is redis.register_function.
func (ip *interp) register(c *lua.Call) int {
	if ip.load == nil {
		return ip.raise(c, "redis.register_function can only be called on FUNCTION LOAD command")
	}
	var f *function
	var bad string
	switch c.NArgs() {
	case 1:
		f, bad = namedArgs(c)
	case 2:
		f, bad = positionalArgs(c)
	default:
		bad = "wrong number of arguments to redis.register_function"
	}
	switch {
	case bad != "":
	case !validName(f.name):
		bad = msgBadName
	case ip.load.funcs[f.name] != nil:
		bad = "Function already exists in the library"
	}
	if bad != "" {
		return ip.raise(c, bad)
	}
	f.library, ip.load.funcs[f.name] = ip.load, f
	return 0
}

func positionalArgs(c *lua.Call) (f *function, bad string) {
	name, ok := c.Arg(1).ToString()
	if !ok {
		return nil, "first argument to redis.register_function must be a string"
	}
	if c.Arg(2).AsFunction() == nil {
		return nil, "second argument to redis.register_function must be a function"
	}
	return &function{name: strings.Clone(name), fn: c.Arg(2)}, ""
}

func namedArgs(c *lua.Call) (f *function, bad string) {
	t := c.Arg(1).AsTable()
	if t == nil {
		return nil, "calling redis.register_function with a single argument is only applicable to Lua table (representing " +
			"named arguments)."
	}
	f = &function{}
	named := false
	for k, v := range t.All() {
		key, ok := k.ToString()
		if !ok {
			return nil, "named argument key given to redis.register_function is not a string"
		}
		text, isText := v.ToString()
		switch strings.ToLower(key) {
		case "function_name":
			f.name, named = strings.Clone(text), true
			bad = mustBe(isText, "function_name argument given to redis.register_function must be a string")
		case "description":
			f.desc, f.hasDesc = strings.Clone(text), true
			bad = mustBe(isText, "description argument given to redis.register_function must be a string")
		case "callback":
			f.fn = v
			bad = mustBe(v.AsFunction() != nil, "callback argument given to redis.register_function must be a function")
		case "flags":
			f.flags, bad = readFlags(v.AsTable())
		default:
			bad = "unknown argument given to redis.register_function"
		}
		if bad != "" {
			return nil, bad
		}
	}
	switch {
	case !named:
		bad = "redis.register_function must get a function name argument"
	case f.fn.IsNil():
		bad = "redis.register_function must get a callback argument"
	}
	return f, bad
}

func mustBe(ok bool, text string) string {
	if ok {
		return ""
	}
	return text
}

func readFlags(t *lua.Table) (f flags, bad string) {
	if t == nil {
		return 0, "flags argument to redis.register_function must be a table representing function flags"
	}
	for i := 1; !t.GetInt(i).IsNil(); i++ {
		name, _ := t.GetInt(i).ToString()
		x := flagOf(strings.ToLower(name))
		if x == 0 {
			return 0, "unknown flag given"
		}
		f |= x
	}
	return f, ""
}
