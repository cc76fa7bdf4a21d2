package script

import (
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
)

// changeLibraries is the row that plans an effect on the libraries: its arguments are the effect's.
var changeLibraries = &command.Command{
	Name: "function", Arity: -1, Scope: command.ScopeAll,
	Plan: func(c *command.Ctx) { c.EmitOn(0, effect.Function, c.Args...) },
}

// Run runs a row of the group scripting that needs the locks of all shards: EVAL, FCALL and what
// shows or changes the libraries. It appends the reply to c.W. REQUIRES: the locks are held and
// c.Nested is set: inside Engine.Script or Engine.Exec. An error means that the script was ended
// halfway: what it has done is to be undone.
func (rt *Runtime) Run(c *command.Ctx, h *Host) error {
	if rt.stopped.Load() {
		return ErrStopped
	}
	switch name, _, _ := strings.Cut(c.Cmd.Name, "_ro"); name {
	case "eval", "evalsha":
		rt.runEval(c, h)
	case "fcall":
		rt.runFcall(c, h)
	case "function|load":
		rt.loadLibrary(c)
	case "function|delete":
		rt.deleteLibrary(c)
	case "function|flush":
		rt.flushLibraries(c)
	case "function|list":
		rt.list(c.W, c.Args[2:])
	case "function|dump":
		c.W.Bulk(dump(rt.eng.Libraries(), c.Limits().PlainDump))
	case "function|restore":
		rt.restore(c)
	default:
		c.W.Error(command.ArityError(c.Cmd))
	}
	if rt.stopped.Load() {
		return ErrStopped
	}
	if err := rt.aborted; err != nil {
		rt.aborted = nil
		return err
	}
	if rt.running.undone.Load() {
		rt.running.undone.Store(false)
		return errUndone
	}
	return nil
}

// Sync makes the functions ready that the engine's state has. REQUIRES: as Run.
func (rt *Runtime) Sync() { rt.sync() }

// sync derives the compiled functions from the libraries that the state has. REQUIRES: the locks of
// all shards.
func (rt *Runtime) sync() *functions {
	if rt.fns == nil {
		rt.fns = newFunctions(newInterp(rt, true))
		rt.declared.Store(rt.fns)
	}
	if libs := rt.eng.Libraries(); rt.fns.of != libs {
		rt.fns.follow(libs, func(name, bad string) {
			if rt.Log != nil {
				rt.Log(LogWarning, "library "+name+" can't be loaded: "+strings.TrimSpace(bad))
			}
		})
		rt.libraries.Store(int64(len(rt.fns.libs)))
		rt.functions.Store(int64(len(rt.fns.byName)))
	}
	return rt.fns
}

// change plans an effect on the libraries. REQUIRES: as Run.
func (rt *Runtime) change(c *command.Ctx, args ...string) error {
	w, cmd, old := c.W, c.Cmd, c.Args
	defer func() { c.W, c.Cmd, c.Args = w, cmd, old }()
	row := *changeLibraries
	if cmd != nil {
		row.ID = cmd.ID // the log names the command by it
	}
	c.Cmd, c.Args, c.W = &row, nil, &resp.Writer{}
	for _, a := range args {
		c.Args = append(c.Args, []byte(a))
	}
	return c.Nested(c, nil)
}

// runFcall is FCALL and FCALL_RO.
func (rt *Runtime) runFcall(c *command.Ctx, h *Host) {
	fs := rt.sync()
	f := fs.find(c.Args[1])
	if f == nil {
		c.W.Error("ERR Function not found")
		return
	}
	keys, argv, bad := splitKeys(c.Args, "ERR Bad number of keys provided")
	if bad != "" {
		c.W.Error(bad)
		return
	}
	rt.execute(c, h, fs.ip, &job{
		name: f.name, fn: f.fn, flags: f.flags, ro: c.Cmd.Name == "fcall_ro", keys: keys, argv: argv,
	})
}

// loadLibrary is FUNCTION LOAD [REPLACE] code.
func (rt *Runtime) loadLibrary(c *command.Ctx) {
	replace, last := false, len(c.Args)-1
	for _, a := range c.Args[2:last] {
		if !ascii.EqualFold(a, "replace") {
			c.W.Error("ERR Unknown option given: " + string(a))
			return
		}
		replace = true
	}
	code := string(c.Args[last])
	name, body, bad := metadata(code)
	if bad != "" {
		c.W.Error("ERR " + bad)
		return
	}
	fs := rt.sync()
	if fs.libs[name] != nil && !replace {
		c.W.Error("ERR Library '" + name + "' already exists")
		return
	}
	l, bad := fs.compile(name, code, body, loadTimeout)
	if bad == "" {
		if dup := fs.clash(l, nil); dup != "" {
			bad = "Function " + dup + " already exists"
		}
	}
	if bad != "" {
		c.W.Error("ERR " + bad)
		return
	}
	rt.adopt(c, fs, []*library{l}, func(w *resp.Writer) { w.BulkString(name) })
}

// adopt puts libraries that are compiled into the state, and replies.
func (rt *Runtime) adopt(c *command.Ctx, fs *functions, libs []*library, ok func(*resp.Writer)) {
	defer rt.sync()
	for _, l := range libs {
		if err := rt.change(c, "LOAD", "REPLACE", l.code); err != nil {
			c.W.Error(refused(err))
			return
		}
		fs.replace(l.name, l)
	}
	ok(c.W)
}

func (rt *Runtime) deleteLibrary(c *command.Ctx) {
	name := string(c.Args[2])
	if rt.sync().libs[name] == nil {
		c.W.Error("ERR Library not found")
		return
	}
	rt.changed(c, "DELETE", name)
}

func (rt *Runtime) flushLibraries(c *command.Ctx) {
	switch {
	case len(c.Args) > 3:
		c.W.Error("ERR unknown subcommand or wrong number of arguments for '" + string(c.Args[1]) + "'. Try FUNCTION HELP.")
		return
	case len(c.Args) == 3 && !isMode(c.Args[2]):
		c.W.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
		return
	case len(rt.eng.Libraries().List()) == 0:
		c.W.OK()
		return
	}
	rt.changed(c, "FLUSH")
}

// changed changes the libraries and replies OK.
func (rt *Runtime) changed(c *command.Ctx, args ...string) {
	if err := rt.change(c, args...); err != nil {
		c.W.Error(refused(err))
		return
	}
	rt.sync()
	c.W.OK()
}

// list is FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE].
func (rt *Runtime) list(w *resp.Writer, args [][]byte) {
	var pattern []byte
	withCode, named := false, false
	for i := 0; i < len(args); i++ {
		switch word := ascii.Lower(args[i]); {
		case word == "withcode" && !withCode:
			withCode = true
		case word == "libraryname" && !named:
			if i+1 == len(args) {
				w.Error("ERR library name argument was not given")
				return
			}
			i++
			pattern, named = args[i], true
		default:
			w.Error("ERR Unknown argument " + string(args[i]))
			return
		}
	}
	fs := rt.sync()
	var shown []*library
	for _, l := range rt.eng.Libraries().List() {
		if lib := fs.libs[l.Name]; lib != nil && (!named || command.MatchFold(pattern, []byte(l.Name))) {
			shown = append(shown, lib)
		}
	}
	w.Array(len(shown))
	for _, l := range shown {
		l.show(w, withCode)
	}
}

func (l *library) show(w *resp.Writer, withCode bool) {
	n := 3
	if withCode {
		n++
	}
	w.Map(n)
	w.BulkString("library_name")
	w.BulkString(l.name)
	w.BulkString("engine")
	w.BulkString("LUA")
	w.BulkString("functions")
	w.Array(len(l.funcs))
	for _, name := range l.names() {
		f := l.funcs[name]
		w.Map(3)
		w.BulkString("name")
		w.BulkString(f.name)
		w.BulkString("description")
		if f.hasDesc {
			w.BulkString(f.desc)
		} else {
			w.Null()
		}
		w.BulkString("flags")
		var names []string
		for _, x := range flagNames {
			if f.flags&x.flag != 0 {
				names = append(names, x.name)
			}
		}
		w.Set(len(names))
		for _, x := range names {
			w.Simple(x)
		}
	}
	if withCode {
		w.BulkString("library_code")
		w.BulkString(l.code)
	}
}
