package script

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/script/lua"
	"github.com/kevydb/kevy/resp"
)

// Runtime runs scripts and functions over an engine.
type Runtime struct {
	// Log takes what scripts say with redis.log; may be nil. Set before use.
	Log func(level int, text string)

	eng *engine.Engine

	// These belong to the holder of all shard locks.
	eval    *interp
	fns     *functions
	call    call  // reused
	aborted error // of Host.Abort, until Run returns it

	cache   cache
	running running
	stopped atomic.Bool

	libraries, functions atomic.Int64 // counts, for FUNCTION STATS

	// declared has the functions, for reading their flags without the shard locks.
	declared atomic.Pointer[functions]

	scriptMemory int         // what the values of scripts may take, in bytes
	allowAll     atomic.Bool // DEBUG SET-DISABLE-DENY-SCRIPTS
}

// New returns a runtime over e.
func New(e *engine.Engine) *Runtime {
	rt := &Runtime{eng: e, scriptMemory: scriptMemory}
	rt.cache.clear()
	return rt
}

// Host is what a runtime needs to know of who runs a script.
type Host struct {
	// Began is when the command that runs the script began: its time limit counts from then on.
	Began time.Time
	// Clock, if set, times the commands that the script calls. The default is the system's clock.
	Clock func() time.Duration
	// Local runs rows without a planner.
	Local func(*command.Ctx) error
	// GiveWay, if set, is called now and then while the script runs.
	GiveWay func()
	// Abort, if set, is called now and then too. Its error ends the script, whatever the script has
	// written. Run returns that error.
	Abort func() error
	// Timeout, if positive, ends a script in the same way. The wait for the locks does not count.
	Timeout time.Duration
	// OutOfMemory says that maxmemory was exceeded when the script started.
	OutOfMemory bool
	// NoWrites is the error with which writes are refused, without its "-"; empty if they are not.
	NoWrites string
	// Allowed, if set, checks permissions; it returns an error, or "".
	Allowed func(cmd *command.Command, args [][]byte) string
	// Slot is set in cluster mode. It returns the slot of a request's keys, or a negative number if
	// there is no key. bad is an error if this node can't run the request, else "".
	Slot func(cmd *command.Command, args [][]byte) (slot int, bad string)
	// May, if set, answers redis.acl_check_cmd.
	May func(cmd *command.Command, args [][]byte) bool
	// Called, if set, is told about each command that has run, and how long; args and reply are valid
	// during the call.
	Called func(cmd *command.Command, args [][]byte, reply []byte, took time.Duration)
	// Refused, if set, is told about each call that was refused; cmd may be nil.
	Refused func(cmd *command.Command, text string)
	// Counted, if set, is told that the script fails with the error of a command that Called or
	// Refused was told about.
	Counted func()
}

// clock reads the clock that times the script's commands. Only the difference of two readings
// counts.
func (h *Host) clock() time.Duration {
	if h.Clock != nil {
		return h.Clock()
	}
	return time.Since(h.Began)
}

// call is the script that runs, as its libraries see it.
type call struct {
	ctx      *command.Ctx
	host     *Host
	running  *running
	deadline time.Time // for Host.Timeout; zero until the first interruption
	dirty    bool      // it has called a write command
	proto    int
	readOnly bool
	allowOOM bool
	anything bool // NoScript does not count

	oneSlot bool // all keys must be in one slot
	slot    int  // of the keys so far, negative if there was none

	w    resp.Writer // the reply of the command that the script has called
	args [][]byte    // of that command
	buf  []byte      // memory of the numbers in args
}

// abort returns why the host wants the script to end, or nil.
func (c *call) abort() error {
	switch limit := c.host.Timeout; {
	case limit <= 0: // there is no limit
	case c.deadline.IsZero():
		c.deadline = time.Now().Add(limit)
	case time.Now().After(c.deadline):
		return fmt.Errorf("ERR the script was ended and undone after %v, the ScriptTimeout of this server", limit)
	}
	if c.host.Abort != nil {
		return c.host.Abort()
	}
	return nil
}

// job is what to run and how.
type job struct {
	name  string
	eval  bool
	fn    lua.Value
	flags flags
	needs needs
	ro    bool // EVAL_RO, FCALL_RO
	keys  [][]byte
	argv  [][]byte
}

// execute runs a job and appends its reply to ctx.W. REQUIRES: the locks of all shards are held,
// and ctx.Nested is set.
func (rt *Runtime) execute(ctx *command.Ctx, h *Host, ip *interp, j *job) {
	w, cmd, args := ctx.W, ctx.Cmd, ctx.Args
	if bad := j.refused(h); bad != "" {
		w.Error(bad)
		return
	}
	r := run{name: j.name, eval: j.eval, began: h.Began, ip: ip}
	if !j.eval {
		r.args = args
	}
	c := &rt.call
	*c = call{
		args: c.args[:0], buf: c.buf[:0], w: resp.Writer{Buf: c.w.Buf[:0]},
		ctx: ctx, host: h, running: &rt.running, proto: 2,
		readOnly: j.ro || j.flags&compat == 0 && j.flags&noWrites != 0,
		allowOOM: j.flags&compat == 0 && j.flags&allowOOM != 0,
		anything: rt.allowAll.Load(),
	}
	if c.oneSlot = h.Slot != nil && j.flags&(compat|allowCrossSlot) == 0; c.oneSlot {
		c.slot, _ = h.Slot(cmd, args)
	}
	ip.call = c
	rt.running.begin(r)
	defer func() {
		rt.running.end()
		ip.call = nil
		c.ctx, c.host = nil, nil
		c.trim()
		ctx.W, ctx.Cmd, ctx.Args = w, cmd, args
	}()
	v, err := ip.invoke(j)
	if err != nil {
		text, counted := ip.failure(j.name, err)
		w.Error(text)
		if counted && h.Counted != nil {
			h.Counted()
		}
		return
	}
	if t := v.AsTable(); t != nil && !t.IsList() && h.Counted != nil {
		if _, counted := errorOf(t); counted {
			h.Counted()
		}
	}
	(&replier{w: w, proto: c.proto}).reply(v, 0)
}

// fewArgs is the number of arguments up to which a request's memory is used again.
const fewArgs = 64

// trim lets go of the script's requests, and of buffers that one script has made large.
func (c *call) trim() {
	const most = 64 << 10
	if cap(c.w.Buf) > most {
		c.w.Buf = nil
	}
	if cap(c.buf) > most {
		c.buf = nil
	}
	if cap(c.args) > fewArgs {
		c.args = nil
	}
	clear(c.args[:cap(c.args)])
}

// invoke calls the function of a job.
func (ip *interp) invoke(j *job) (lua.Value, error) {
	var results []lua.Value
	var err error
	if j.eval {
		// A script leaves nothing behind, unlike a library of functions. So its memory serves again.
		ip.st.Recycle()
		ip.texts = ip.texts[:0]
		if j.needs&needsKeys != 0 {
			ip.setArguments("KEYS", &ip.keys, j.keys)
		}
		if j.needs&needsArgv != 0 {
			ip.setArguments("ARGV", &ip.argv, j.argv)
		}
		results, err = ip.st.Call(j.fn)
	} else {
		results, err = ip.st.Call(j.fn, ip.argument(j.fn, 0, &ip.keys, j.keys), ip.argument(j.fn, 1, &ip.argv, j.argv))
	}
	if err != nil || len(results) == 0 {
		return lua.Nil, err
	}
	return results[0], nil
}

// setArguments sets the global variable KEYS or ARGV of an EVAL. table is its value so far. Nothing
// that the last script had is left, so the table serves again, and the strings need no copies.
func (ip *interp) setArguments(name string, table **lua.Table, items [][]byte) {
	t := ip.st.Renew(*table, listSize(len(items)))
	for i, b := range items {
		t.SetInt(i+1, lua.SharedBytes(b))
	}
	if t != *table {
		*table = t
		ip.globals.SetString(name, t.Value())
	}
}

// argument returns argument n of a function, a table of items. Most functions only index their
// arguments. These get the table of the previous call again, which is in spare.
func (ip *interp) argument(fn lua.Value, n int, spare **lua.Table, items [][]byte) lua.Value {
	if lua.MayKeepArgument(fn, n) {
		return fillStrings(ip.list(len(items)), items)
	}
	*spare = ip.st.Renew(*spare, listSize(len(items)))
	return fillStrings(*spare, items)
}

// fillStrings puts copies of items into an empty table. Short ones share one piece of memory.
func fillStrings(t *lua.Table, items [][]byte) lua.Value {
	const most = 1 << 10
	size := 0
	for _, b := range items {
		if len(b) <= most {
			size += len(b)
		}
	}
	text := make([]byte, 0, size)
	for i, b := range items {
		if len(b) > most {
			t.SetInt(i+1, lua.Bytes(b))
			continue
		}
		from := len(text)
		text = append(text, b...)
		t.SetInt(i+1, lua.SharedBytes(text[from:]))
	}
	return t.Value()
}

// refused says why the job's flags forbid it to run, or "".
func (j *job) refused(h *Host) string {
	if j.flags&compat != 0 {
		return ""
	}
	switch {
	case h.Slot != nil && j.flags&noCluster != 0:
		return "ERR Can not run script on cluster, 'no-cluster' flag is set."
	case j.ro && j.flags&noWrites == 0:
		return "ERR Can not execute a script with write flag using *_ro command."
	case h.OutOfMemory && j.flags&(allowOOM|noWrites) == 0:
		return "OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'"
	case h.NoWrites != "" && !j.ro && j.flags&noWrites == 0:
		return h.NoWrites
	}
	return ""
}

const (
	msgBusyEval     = "BUSY Redis is busy running a script. Wait, or end it with SCRIPT KILL or SHUTDOWN NOSAVE."
	msgBusyFunction = "BUSY Redis is busy running a script. Wait, or end it with FUNCTION KILL or SHUTDOWN " +
		"NOSAVE."
)

func (r *run) busyText() string {
	if r.eval {
		return msgBusyEval
	}
	return msgBusyFunction
}

// Busy returns the error that others get because a script has been running for longer than limit,
// or "".
func (rt *Runtime) Busy(limit time.Duration) string {
	r, ok := rt.running.get()
	if !ok || limit <= 0 || time.Since(r.began) < limit {
		return ""
	}
	return r.busyText()
}

// AllowAll lets scripts run commands that are not for scripts (DEBUG SET-DISABLE-DENY-SCRIPTS).
func (rt *Runtime) AllowAll(on bool) { rt.allowAll.Store(on) }

// Stop ends the running script, whatever it has done, and lets Run fail. For the end of the
// process.
func (rt *Runtime) Stop() {
	rt.stopped.Store(true)
	rt.running.interrupt()
}

// UndoLongScripts ends each script that runs for longer than limit, and lets its Run fail, until
// stop is called. A node that changes its role can't wait for an endless script.
func (rt *Runtime) UndoLongScripts(limit time.Duration) (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for {
			select {
			case <-time.After(limit / 2):
				rt.running.undo(limit)
			case <-stopped:
				return
			}
		}
	}()
	return func() { close(stopped) }
}

var errUndone = errors.New("ERR the script was ended and undone, because the node's role changes")

// Running returns for how long the running script has run, 0 if none runs.
func (rt *Runtime) Running() time.Duration {
	if r, ok := rt.running.get(); ok {
		return time.Since(r.began)
	}
	return 0
}

// ErrStopped is returned for a script that Stop has ended.
var ErrStopped = errors.New("ERR the server is shutting down")

// Kill is SCRIPT KILL (eval) and FUNCTION KILL. Safe at any time.
func (rt *Runtime) Kill(w *resp.Writer, eval bool) {
	r, ok := rt.running.get()
	switch {
	case !ok:
		w.Error("NOTBUSY No scripts in execution right now.")
	case r.dirty:
		w.Error("UNKILLABLE Sorry the script already executed write commands against the dataset. If it never " +
			"ends, stop the server with SHUTDOWN NOSAVE.")
	case eval != r.eval:
		w.Error(r.busyText())
	default:
		rt.running.kill(r)
		w.OK()
	}
}

// Stats is FUNCTION STATS. Safe at any time.
func (rt *Runtime) Stats(w *resp.Writer) {
	r, ok := rt.running.getCopy()
	if ok && r.eval {
		w.Error(msgBusyEval)
		return
	}
	w.Map(2)
	w.BulkString("running_script")
	if !ok {
		w.Null()
	} else {
		w.Map(3)
		w.BulkString("name")
		w.BulkString(r.name)
		w.BulkString("command")
		w.Array(len(r.args))
		for _, a := range r.args {
			w.Bulk(a)
		}
		w.BulkString("duration_ms")
		w.Int(time.Since(r.began).Milliseconds())
	}
	w.BulkString("engines")
	w.Map(1)
	w.BulkString("LUA")
	w.Map(2)
	w.BulkString("libraries_count")
	w.Int(rt.libraries.Load())
	w.BulkString("functions_count")
	w.Int(rt.functions.Load())
}

// Memory tells what INFO shows: the number of cached scripts, of libraries and functions, and the
// bytes of the cached scripts and of the libraries.
func (rt *Runtime) Memory() (scripts, libraries, functions, cached int64) {
	rt.cache.mu.Lock()
	defer rt.cache.mu.Unlock()
	return int64(len(rt.cache.bySHA)), rt.libraries.Load(), rt.functions.Load(), rt.CacheBytes()
}

// CacheBytes returns about how much memory the cached scripts take. It takes no lock.
func (rt *Runtime) CacheBytes() int64 { return rt.cache.bytes.Load() }

// Evicted returns how many scripts the cache has dropped because there were too many.
func (rt *Runtime) Evicted() int64 {
	rt.cache.mu.Lock()
	defer rt.cache.mu.Unlock()
	return rt.cache.evicted
}
