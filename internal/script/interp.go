package script

import (
	"errors"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/script/lua"
)

// scriptMemory is what the values of scripts may take, in bytes.
const scriptMemory = 1 << 30

// interp is a Lua state as scripts see it: the sandbox and its libraries. Used by one goroutine at
// a time, except for its interrupts.
type interp struct {
	rt       *Runtime
	st       *lua.State
	globals  *lua.Table // readonly, like all tables in it
	tostring lua.Value
	call     *call // of the script that runs, nil if none does
	epoch    int64 // the runtime's when the state was made
	look     func() error

	keys, argv *lua.Table // the values of KEYS and ARGV; for functions see argument
	texts      []byte     // strings of replies, which the next script overwrites; nil for functions

	// These are for functions only. Their globals are an empty table. Its metatable shows libraries
	// one set of globals while they are loaded, and another one when their functions run.
	env, envMeta *lua.Table
	loadGlobals  *lua.Table
	load         *library  // being loaded, nil if none is
	limit        time.Time // when that has taken too long; zero: never
}

// newInterp makes a state. Functions get fewer members of redis than scripts.
func newInterp(rt *Runtime, forFunctions bool) *interp {
	ip := &interp{rt: rt, st: lua.New(lua.Options{Memory: rt.scriptMemory})}
	ip.look = ip.interrupted
	st, g := ip.st, ip.st.NewTable(0, 0)
	ip.globals = g
	ip.openLibraries(g)
	ip.tostring = g.GetString("tostring")
	g.SetString("pcall", st.NewFunction(pcall))
	g.SetString("redis", ip.openRedis(forFunctions).Value())
	g.SetString("server", asValkey(ip.openRedis(forFunctions)).Value())
	g.SetMetatable(ip.noGlobal())
	if !forFunctions {
		g.SetString("KEYS", lua.Nil)
		ip.texts = make([]byte, 0, textRoom)
	}
	ip.env = g
	seal(g)
	if forFunctions {
		ip.openLoading()
	}
	return ip
}

// openLibraries puts the libraries of Redis into a table of globals.
func (ip *interp) openLibraries(g *lua.Table) {
	st := ip.st
	st.OpenBase(g)
	for _, name := range []string{"getfenv", "setfenv", "newproxy"} {
		g.SetString(name, lua.Nil)
	}
	st.OpenTable(g)
	st.OpenString(g)
	st.OpenMath(g)
	st.OpenOS(g)
	st.OpenCJSON(g)
	st.OpenStruct(g)
	st.OpenCMsgpack(g)
	st.OpenBit(g)
	seal(st.Metatable(lua.String("")))
}

// needs says which tables of arguments a script may read.
type needs uint8

const (
	needsKeys needs = 1 << iota
	needsArgv
)

// needsOf looks for the names in a script's text. A script without them can still find the tables
// in _G, and by code that it loads.
func needsOf(code string) (n needs) {
	all := strings.Contains(code, "_G") || strings.Contains(code, "load")
	if all || strings.Contains(code, "KEYS") {
		n |= needsKeys
	}
	if all || strings.Contains(code, "ARGV") {
		n |= needsArgv
	}
	return n
}

// seal makes a table readonly, and all tables that lead on from it, metatables included.
func seal(t *lua.Table) {
	if t == nil || t.Readonly() {
		return
	}
	t.SetReadonly(true)
	seal(t.Metatable())
	for k, v := range t.All() {
		seal(k.AsTable())
		seal(v.AsTable())
	}
}

// noGlobal is a metatable that makes reading what a table does not have an error.
func (ip *interp) noGlobal() *lua.Table {
	m := ip.st.NewTable(0, 0)
	m.SetString("__index", ip.st.NewFunction(func(c *lua.Call) int {
		name, _ := c.Arg(2).ToString()
		c.Errorf("Script attempted to access nonexistent global variable '%s'", name)
		return 0
	}))
	return m
}

// pcall is pcall as Redis has it: of an error that is a table it returns the field err. If that is
// no text, it comes after the table.
func pcall(c *lua.Call) int {
	if c.NArgs() == 0 {
		c.Push(lua.False) // Redis calls what its own result begins with
		c.Push(lua.String("attempt to call a boolean value"))
		return 2
	}
	ok, results := c.Pcall()
	n := len(results)
	c.Push(lua.Bool(ok))
	if !ok && n > 0 && results[0].AsTable() != nil {
		e := results[0]
		text := c.Index(e, lua.String("err"))
		if _, isText := text.ToString(); !isText {
			c.Push(e)
			n++
		}
		c.Push(text)
		return 1 + n
	}
	for _, v := range results {
		c.Push(v)
	}
	return 1 + n
}

// killedError ends a script that SCRIPT KILL has stopped. The text is Redis's.
type killedError struct{}

func (killedError) Error() string { return "Script killed by user with SCRIPT KILL..." }

var (
	errKilled  error = killedError{}
	errOverdue       = errors.New("FUNCTION LOAD timeout")
)

// interrupted is called in the middle of a script, at the next possible place after
// State.Interrupt. An error ends the script.
func (ip *interp) interrupted() error {
	switch {
	case ip.rt.stopped.Load():
		return ErrStopped
	case ip.call != nil && ip.rt.running.killed.Load():
		return errKilled
	case !ip.limit.IsZero() && time.Now().After(ip.limit):
		return errOverdue
	}
	if ip.call != nil {
		if ip.rt.aborted = ip.call.abort(); ip.rt.aborted != nil {
			ip.rt.running.killed.Store(true)
			return errKilled
		}
	}
	if ip.call != nil && ip.call.host.GiveWay != nil {
		ip.call.host.GiveWay()
	}
	return nil
}

// compile compiles code. bad is an error, or "".
func compile(code, name string) (chunk *lua.Chunk, bad string) {
	chunk, err := lua.Compile(code, "@"+name)
	if err != nil {
		return nil, strings.TrimSpace(err.Error())
	}
	return chunk, ""
}
