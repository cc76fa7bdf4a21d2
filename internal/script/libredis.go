package script

import (
	"crypto/sha1"
	"encoding/hex"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/script/lua"
	"github.com/kevydb/kevy/resp"
)

// Levels of redis.log.
const (
	LogDebug = iota
	LogVerbose
	LogNotice
	LogWarning
)

// These are the versions of Redis and Valkey that scripts see.
const (
	version          = "7.2.4"
	versionNum       = 0x00070204
	valkeyVersion    = "8.0.1"
	valkeyVersionNum = 0x00080001
)

func sha1Hex(s string) string {
	sum := sha1.Sum([]byte(s))
	return hex.EncodeToString(sum[:])
}

// openRedis makes the table redis; functions do not get what is for scripts only.
func (ip *interp) openRedis(forFunctions bool) *lua.Table {
	t := ip.st.NewTable(0, 0)
	ip.st.Register(t, []lua.Reg{
		{Name: "call", Func: func(c *lua.Call) int { return ip.redisCall(c, true) }},
		{Name: "pcall", Func: func(c *lua.Call) int { return ip.redisCall(c, false) }},
	})
	ip.addLog(t)
	ip.st.Register(t, []lua.Reg{
		{Name: "setresp", Func: ip.setResp},
		{Name: "sha1hex", Func: ip.sha1hex},
		{Name: "error_reply", Func: ip.errorReply},
		{Name: "status_reply", Func: ip.statusReply},
		{Name: "set_repl", Func: ip.setRepl},
	})
	for _, x := range []struct {
		name  string
		value int64
	}{{"REPL_NONE", 0}, {"REPL_AOF", 1}, {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2}, {"REPL_ALL", 3}} {
		t.SetString(x.name, lua.Int(x.value))
	}
	ip.st.Register(t, []lua.Reg{{Name: "acl_check_cmd", Func: ip.aclCheck}})
	if !forFunctions {
		ip.st.Register(t, []lua.Reg{
			{Name: "breakpoint", Func: func(c *lua.Call) int { return c.Return(lua.False) }},
			{Name: "debug", Func: func(*lua.Call) int { return 0 }},
			{Name: "replicate_commands", Func: func(c *lua.Call) int { return c.Return(lua.True) }},
		})
	}
	return t
}

// addLog adds redis.log and the version.
func (ip *interp) addLog(t *lua.Table) {
	ip.st.Register(t, []lua.Reg{{Name: "log", Func: ip.log}})
	for i, name := range []string{"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"} {
		t.SetString(name, lua.Int(int64(i)))
	}
	t.SetString("REDIS_VERSION_NUM", lua.Int(versionNum))
	t.SetString("REDIS_VERSION", lua.String(version))
}

// asValkey adds what Valkey's table server has beyond Redis's table redis.
func asValkey(t *lua.Table) *lua.Table {
	t.SetString("SERVER_NAME", lua.String("valkey"))
	t.SetString("VALKEY_VERSION", lua.String(valkeyVersion))
	t.SetString("VALKEY_VERSION_NUM", lua.Int(valkeyVersionNum))
	return t
}

const (
	msgNoArgument = "Please specify at least one argument for this redis lib call"
	msgBadArgs    = "Lua redis lib command arguments must be strings or integers"
	msgReadOnly   = "Write commands are not allowed from read-only scripts."
	msgOOM        = "-OOM command not allowed when used memory > 'maxmemory'."
)

// collect makes the request of a call's arguments. It copies no strings. The digits of numbers lie
// in memory that lives until the next request. bad is an error, or "".
func (c *call) collect(values []lua.Value) (args [][]byte, bad string) {
	if len(values) == 0 {
		return nil, msgNoArgument
	}
	c.args, c.buf = c.args[:0], c.buf[:0]
	for _, v := range values {
		if s, ok := v.SharedText(); ok {
			c.args = append(c.args, s)
			continue
		}
		from := len(c.buf)
		if f, ok := v.AsNumber(); !ok {
			return nil, msgBadArgs
		} else if n := truncate(f); float64(n) == f && n > -1<<62 && n < 1<<62 {
			c.buf = strconv.AppendInt(c.buf, n, 10)
		} else {
			if f != f && math.Signbit(f) {
				c.buf = append(c.buf, '-') // of 0/0
			}
			c.buf = resp.AppendDouble(c.buf, f)
		}
		c.args = append(c.args, slices.Clip(c.buf[from:]))
	}
	return c.args, ""
}

// redisCall is redis.call and, without raise, redis.pcall.
func (ip *interp) redisCall(l *lua.Call, raise bool) int {
	c := ip.call
	if c == nil {
		return ip.raise(l, "redis.call can only be used inside a script")
	}
	args, bad := c.collect(l.Args())
	if bad != "" {
		if raise {
			return ip.raise(l, bad)
		}
		return l.Return(ip.errorTable(bad).Value())
	}
	cmd, bad := c.admit(args)
	if bad != "" {
		if c.host.Refused != nil {
			c.host.Refused(cmd, bad)
		}
		t := ip.countedError(bad).Value()
		if raise {
			l.Raise(t)
		}
		return l.Return(t)
	}
	reply := c.run(cmd, args)
	if reply[0] != '-' && l.Unused() {
		return 0
	}
	l.Alloc(len(reply))
	r := reader{ip: ip, b: reply}
	v := r.value()
	if raise && reply[0] == '-' {
		l.Raise(v)
	}
	return l.Return(v)
}

// admit finds the row that serves a call and checks that the script may run it. bad is an error, or
// "".
func (c *call) admit(args [][]byte) (cmd *command.Command, bad string) {
	cmd = command.Named(args[0])
	if cmd != nil && len(cmd.Sub) > 0 && len(args) > 1 {
		cmd = cmd.Subcommand(args[1])
	}
	write := command.Write
	switch {
	case cmd == nil:
		return nil, "Unknown Redis command called from script"
	case !cmd.ArityOK(len(args)):
		return cmd, "Wrong number of args calling Redis command from script"
	case cmd.Flags&command.NoScript != 0 && !c.anything:
		return cmd, "This Redis command is not allowed from script"
	case c.readOnly && cmd.Flags&(write|command.MayReplicate) != 0:
		return cmd, msgReadOnly
	case c.host.OutOfMemory && !c.allowOOM && !c.dirty && cmd.Flags&command.DenyOOM != 0:
		return cmd, msgOOM
	case c.host.NoWrites != "" && !c.dirty && cmd.Flags&write != 0:
		return cmd, "-" + c.host.NoWrites
	}
	if c.host.Allowed != nil {
		if bad := c.host.Allowed(cmd, args); bad != "" {
			return cmd, bad
		}
	}
	if c.host.Slot != nil {
		if bad := c.checkSlot(cmd, args); bad != "" {
			return cmd, bad
		}
	}
	if cmd.Flags&write != 0 && !c.dirty {
		c.dirty = true
		c.running.wrote()
	}
	return cmd, ""
}

// checkSlot returns the error for a call with keys that the script may not use in a cluster, or "".
func (c *call) checkSlot(cmd *command.Command, args [][]byte) string {
	slot, bad := c.host.Slot(cmd, args)
	if bad != "" || slot < 0 || !c.oneSlot {
		return bad
	}
	if c.slot >= 0 && c.slot != slot {
		return "Script attempted to access keys that do not hash to the same slot"
	}
	c.slot = slot
	return ""
}

// run runs a command as a part of the script's group and returns its reply, valid until the next
// run.
func (c *call) run(cmd *command.Command, args [][]byte) []byte {
	x := c.ctx
	c.w.Buf, c.w.Proto = c.w.Buf[:0], c.proto
	x.Cmd, x.Args, x.W = cmd, args, &c.w
	began := c.host.clock()
	if err := x.Nested(x, c.host.Local); err != nil {
		c.w.Buf = c.w.Buf[:0]
		c.w.Error(engine.Misconf(err))
	}
	if len(c.w.Buf) == 0 {
		c.w.Error("ERR command is not allowed from script: it has no reply")
	}
	if c.host.Called != nil {
		c.host.Called(cmd, args, c.w.Buf, max(0, c.host.clock()-began))
	}
	return c.w.Buf
}

func (ip *interp) sha1hex(c *lua.Call) int {
	if c.NArgs() != 1 {
		return ip.raise(c, "wrong number of arguments")
	}
	s, _ := c.Arg(1).ToString()
	return c.Return(lua.String(sha1Hex(s)))
}

const msgWrongArgs = "wrong number or type of arguments"

// oneString returns the only argument of a call, if it is a string.
func oneString(c *lua.Call) (string, bool) {
	s, ok := c.Arg(1).AsString()
	return s, ok && c.NArgs() == 1
}

func (ip *interp) errorReply(c *lua.Call) int {
	s, ok := oneString(c)
	s = cString(s)
	switch {
	case !ok:
		s = msgWrongArgs
	case !strings.HasPrefix(s, "-"):
		s = "-" + s
	}
	return c.Return(ip.errorTable(s).Value())
}

func (ip *interp) statusReply(c *lua.Call) int {
	s, ok := oneString(c)
	if !ok {
		return c.Return(ip.errorTable(msgWrongArgs).Value())
	}
	t := ip.st.NewTable(0, 0)
	t.SetString("ok", lua.String(s))
	return c.Return(t.Value())
}

// whole returns the only argument of a call as a whole number, 0 if it is none.
func whole(c *lua.Call) int64 {
	f, _ := c.Arg(1).ToNumber()
	return truncate(f)
}

func (ip *interp) setResp(c *lua.Call) int {
	if c.NArgs() != 1 {
		return ip.raise(c, "redis.setresp() requires one argument.")
	}
	n := whole(c)
	if n != 2 && n != 3 {
		return ip.raise(c, "RESP version must be 2 or 3.")
	}
	if ip.call != nil {
		ip.call.proto = int(n)
	}
	return 0
}

// setRepl is redis.set_repl: what a script does is always logged, as effects.
func (ip *interp) setRepl(c *lua.Call) int {
	if c.NArgs() != 1 {
		return ip.raise(c, "redis.set_repl() requires one argument.")
	}
	if whole(c)&^3 != 0 {
		return ip.raise(c, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return 0
}

func (ip *interp) aclCheck(l *lua.Call) int {
	c := ip.call
	if c == nil {
		return ip.raise(l, "redis.acl_check_cmd can only be used inside a script")
	}
	args, bad := c.collect(l.Args())
	if bad != "" {
		return ip.raise(l, bad)
	}
	cmd := command.Named(args[0])
	if cmd != nil && len(cmd.Sub) > 0 && len(args) > 1 {
		cmd = cmd.Subcommand(args[1])
	}
	if cmd == nil {
		return ip.raise(l, "Invalid command passed to redis.acl_check_cmd()")
	}
	return l.Return(lua.Bool(c.host.May == nil || c.host.May(cmd, args)))
}

func (ip *interp) log(c *lua.Call) int {
	n := c.NArgs()
	if n < 2 {
		return ip.raise(c, "redis.log() requires two arguments or more.")
	}
	if _, ok := c.Arg(1).ToNumber(); !ok {
		return ip.raise(c, "First argument must be a number (log level).")
	}
	level := whole(c)
	if level < LogDebug || level > LogWarning {
		return ip.raise(c, "Invalid log level.")
	}
	var words []string
	for i := 2; i <= n; i++ {
		if s, ok := c.Arg(i).ToString(); ok {
			words = append(words, s)
		}
	}
	if ip.rt.Log != nil {
		ip.rt.Log(int(level), strings.Clone(strings.Join(words, " "))) // what scripts have goes with them
	}
	return 0
}
