package script

import (
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/resp"
)

const msgNoScript = "NOSCRIPT No matching script. Please use EVAL."

// find returns a cached script by its digest, in any case of letters.
func (rt *Runtime) find(sha []byte) *program {
	if len(sha) != 40 {
		return nil
	}
	return rt.cache.find(sha)
}

// add returns the script of a body, compiling it if it is new. bad is an error, or "".
func (rt *Runtime) add(body []byte) (p *program, bad string) {
	if p := rt.cache.findText(body); p != nil {
		return p, ""
	}
	text := string(body)
	f, code, bad := header(text)
	if bad != "" {
		return nil, bad
	}
	chunk, bad := compile(code, "user_script")
	if bad != "" {
		return nil, "ERR Error compiling script (new function): " + bad
	}
	p = &program{text: text, sha: sha1Hex(text), flags: f, needs: needsOf(code), chunk: chunk}
	rt.cache.add(p)
	return p, ""
}

// Flags returns the flags of a request's row, as the script it runs declares them.
func (rt *Runtime) Flags(cmd *command.Command, args [][]byte) command.Flags {
	switch cmd.Name {
	case "eval", "eval_ro":
		if f, _, bad := header(string(args[1][:min(len(args[1]), 1<<10)])); bad == "" {
			return f.command(cmd.Flags)
		}
	case "evalsha", "evalsha_ro":
		if p := rt.find(args[1]); p != nil {
			return p.flags.command(cmd.Flags)
		}
	case "fcall", "fcall_ro":
		if all := rt.declared.Load(); all != nil {
			if f := all.find(args[1]); f != nil {
				return f.flags.command(cmd.Flags)
			}
		}
	}
	return cmd.Flags
}

// runEval is EVAL, EVALSHA and their _RO forms. REQUIRES: the locks of all shards.
func (rt *Runtime) runEval(c *command.Ctx, h *Host) {
	sha := strings.HasPrefix(c.Cmd.Name, "evalsha")
	if sha && len(c.Args[1]) != 40 {
		c.W.Error(msgNoScript)
		return
	}
	keys, argv, bad := splitKeys(c.Args, "ERR value is not an integer or out of range")
	if bad != "" {
		c.W.Error(bad)
		return
	}
	var p *program
	if sha {
		if p = rt.find(c.Args[1]); p == nil {
			bad = msgNoScript
		}
	} else {
		p, bad = rt.add(c.Args[1])
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}
	ip := rt.evalInterp()
	if p.of != ip {
		p.fn, p.of = ip.st.Bind(p.chunk, ip.env), ip
	}
	rt.execute(c, h, ip, &job{
		name: p.sha, eval: true, fn: p.fn, flags: p.flags, ro: strings.HasSuffix(c.Cmd.Name, "_ro"),
		keys: keys, argv: argv, needs: p.needs,
	})
}

// evalInterp returns the state that scripts run in; SCRIPT FLUSH makes the next one a new one.
func (rt *Runtime) evalInterp() *interp {
	epoch := rt.cache.epoch.Load()
	if rt.eval == nil || rt.eval.epoch != epoch {
		old := rt.eval
		rt.eval = newInterp(rt, false)
		rt.eval.epoch = epoch
		if old != nil {
			*rt.eval.st.Random() = *old.st.Random()
		}
	}
	return rt.eval
}

// splitKeys splits EVAL script numkeys key... arg... notInt is the error if numkeys is no number.
func splitKeys(args [][]byte, notInt string) (keys, argv [][]byte, bad string) {
	n, ok := command.ParseInt(args[2])
	switch {
	case !ok:
		return nil, nil, notInt
	case n > int64(len(args)-3):
		return nil, nil, "ERR Number of keys can't be greater than number of args"
	case n < 0:
		return nil, nil, "ERR Number of keys can't be negative"
	}
	return args[3 : 3+n], args[3+n:], ""
}

// Load is SCRIPT LOAD. Safe at any time.
func (rt *Runtime) Load(w *resp.Writer, body []byte) {
	p, bad := rt.add(body)
	if bad != "" {
		w.Error(bad)
		return
	}
	rt.cache.keep(p)
	w.BulkString(p.sha)
}

// Loaded returns the scripts that SCRIPT LOAD has loaded. Safe at any time.
func (rt *Runtime) Loaded() (texts []string) {
	rt.cache.mu.Lock()
	defer rt.cache.mu.Unlock()
	for text, p := range rt.cache.byText {
		if p.place == nil {
			texts = append(texts, text)
		}
	}
	return texts
}

// Show is SCRIPT SHOW, a command of Valkey. Safe at any time.
func (rt *Runtime) Show(w *resp.Writer, sha []byte) {
	if text, ok := rt.cache.text(sha); ok {
		w.BulkString(text)
		return
	}
	w.Error("NOSCRIPT No matching script.")
}

// Exists is SCRIPT EXISTS. Safe at any time.
func (rt *Runtime) Exists(w *resp.Writer, shas [][]byte) {
	w.Array(len(shas))
	for _, s := range shas {
		if rt.cache.has(s) {
			w.Int(1)
		} else {
			w.Int(0)
		}
	}
}

// Flush is SCRIPT FLUSH [ASYNC|SYNC]. Safe at any time.
func (rt *Runtime) Flush(w *resp.Writer, args [][]byte) {
	if len(args) > 1 || len(args) == 1 && !isMode(args[0]) {
		w.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
		return
	}
	rt.cache.clear()
	w.OK()
}

func isMode(b []byte) bool {
	return ascii.EqualFold(b, "sync") || ascii.EqualFold(b, "async")
}
