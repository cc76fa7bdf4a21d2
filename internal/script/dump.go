package script

import (
	"errors"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// dump returns FUNCTION DUMP's payload.
func dump(libs *state.Libraries, plain bool) []byte {
	var codes [][]byte
	for _, l := range libs.List() {
		codes = append(codes, []byte(l.Code))
	}
	return rdb.AppendFunctions(nil, codes, plain)
}

// badDump words, without its code, the error of a payload.
func badDump(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, rdb.ErrVersion):
		return "DUMP payload version or checksum are wrong"
	case errors.Is(err, rdb.ErrFunctionOld):
		return "Pre-GA function format not supported"
	case errors.Is(err, rdb.ErrNoFunction):
		return "given type is not a function"
	}
	return "failed loading the given functions payload"
}

// restore is FUNCTION RESTORE payload [FLUSH|APPEND|REPLACE].
func (rt *Runtime) restore(c *command.Ctx) {
	policy := "append"
	switch {
	case len(c.Args) > 4:
		c.W.Error("ERR unknown subcommand or wrong number of arguments for '" + string(c.Args[1]) + "'. Try FUNCTION HELP.")
		return
	case len(c.Args) == 4:
		policy = ascii.Lower(c.Args[3])
	}
	if policy != "append" && policy != "replace" && policy != "flush" {
		c.W.Error("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
		return
	}
	codes, err := rdb.DecodeFunctions(c.Args[2])
	bad := badDump(err)
	var libs []*library
	if bad == "" {
		libs, bad = rt.tryAll(codes, policy)
	}
	if bad != "" {
		c.W.Error("ERR " + bad)
		return
	}
	if policy == "flush" {
		if err := rt.change(c, "FLUSH"); err != nil {
			c.W.Error(refused(err))
			return
		}
	}
	rt.adopt(c, rt.fns, libs, (*resp.Writer).OK)
}

// tryAll compiles libraries and checks that they fit to each other and, unless those go, to the
// ones there are.
func (rt *Runtime) tryAll(codes [][]byte, policy string) (libs []*library, bad string) {
	fs := rt.sync()
	fresh := newFunctions(fs.ip)
	replaced := make(map[string]bool)
	for _, b := range codes {
		code := string(b)
		name, body, bad := metadata(code)
		if bad == "" && fresh.libs[name] != nil {
			bad = "Library '" + name + "' already exists"
		}
		if bad != "" {
			return nil, bad
		}
		l, bad := fresh.compile(name, code, body, loadTimeout)
		if bad != "" {
			return nil, bad
		}
		if dup := fresh.clash(l, nil); dup != "" {
			return nil, "Function " + dup + " already exists"
		}
		fresh.replace(name, l)
		libs = append(libs, l)
		replaced[name] = true
	}
	if policy == "flush" {
		return libs, ""
	}
	for _, l := range libs {
		if fs.libs[l.name] != nil && policy != "replace" {
			return nil, "Library " + l.name + " already exists"
		}
	}
	for _, l := range libs {
		if dup := fs.clash(l, replaced); dup != "" {
			return nil, "Function " + dup + " already exists"
		}
	}
	return libs, ""
}

// refused words why the log took no change.
func refused(err error) string { return engine.Misconf(err) }
