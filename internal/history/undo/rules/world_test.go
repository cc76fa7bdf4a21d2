package rules

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// world is a store in a few lines: real commands, one keyspace, a clock that the test sets, and the
// changes of each key.
type world struct {
	t      testing.TB
	keys   Keys
	memory Memory
	ctx    command.Ctx
	now    int64

	changes map[string][]byte // packed, by key; they begin with the first command of a named client
	frames  []origin          // at the offsets of the changes' IDs
	groups  int               // the number of commands, transactions and groups of undos so far
	undos   int
	named   bool // a named client has written

	byField     bool                 // of the running undo
	only        []*OnlyPath          // of the running undo
	repairable  int                  // the keys that the last undo has left to one by field
	batchSize   int                  // if not 0, the most transactions in a batch
	continues   bool                 // plans continue from batch to batch
	showsValues bool                 // all reports do
	condense    func(*Plan) []Change // if set, it replaces the changes of a new plan
}

// origin says where a frame comes from.
type origin struct {
	client      string // of an undo: "undo" and its number
	transaction int    // the number of its group, if that is undone whole or not at all
}

func newWorld(t testing.TB) *world {
	w := &world{t: t, keys: Keys{Former: state.New(1), Logged: state.New(1), Seed: 1}}
	w.ctx = command.Ctx{Shards: []*state.Keyspace{w.keys.Logged}, Seed: 1, W: new(resp.Writer)}
	t.Cleanup(w.keys.Release)
	w.reset()
	return w
}

// reset makes the world new. That is much quicker than newWorld.
func (w *world) reset() {
	for key := range w.changes {
		w.must(Fold(w.keys.Former, Deletion([]byte(key))))
		w.must(Fold(w.keys.Logged, Deletion([]byte(key))))
	}
	w.changes, w.frames = map[string][]byte{}, []origin{{}}
	w.now, w.named = 1000, false
	w.groups, w.undos = 0, 0
}

func (w *world) must(err error) {
	if err != nil {
		w.t.Helper()
		w.t.Fatal(err)
	}
}

func (w *world) names() []string { return slices.Sorted(maps.Keys(w.changes)) }

// run runs steps that are separated by semicolons, and returns the result of the last one:
//
//	SET k v               a command of the application; several that are joined by & are a MULTI
//	bad SET k v           the same of the client "bad"; any word in lower case is a client
//	at 2000               sets the clock, which begins at 1000 ms, and expires what is due
//	late 2000             sets the clock, and expires nothing
//	evict k               evicts a key
//	keep, merge, overwrite  undoes "bad", or the clients that follow; "undo1" is the first undo
//	fields                the same with a merge by field
//	only .a .b            undoes "bad" at these paths
//	... = text            a step with the result that it must have; for undos see undo
func (w *world) run(steps string) (result string) {
	for step := range strings.SplitSeq(steps, ";") {
		line, want, checked := strings.Cut(strings.Join(strings.Fields(step), " "), " = ")
		word, rest, _ := strings.Cut(line, " ")
		values := w.showsValues || strings.Contains(want, "{")
		switch policy := slices.Index([]string{"keep", "merge", "overwrite"}, word); {
		case word == "":
			continue
		case word == "fields":
			w.byField = true
			result = w.undo(Merge, strings.Fields(cmp.Or(rest, "bad")), values)
			w.byField = false
		case word == "only":
			result = w.undoOnly(strings.Fields(rest), values)
		case policy >= 0:
			result = w.undo(Policy(policy), strings.Fields(cmp.Or(rest, "bad")), values)
		case word == "at":
			w.now, _ = strconv.ParseInt(rest, 10, 64)
			w.expire()
		case word == "late":
			w.now, _ = strconv.ParseInt(rest, 10, 64)
		case word == "evict":
			w.observe(Change{ID: w.newFrame(""), Role: Eviction, Effect: *Deletion([]byte(rest))})
		case word == strings.ToLower(word):
			w.beginHistory()
			result = w.exec(word, strings.Split(rest, " & "))
		default:
			result = w.exec("", strings.Split(line, " & "))
		}
		if checked && result != want {
			w.t.Errorf("%s\n got: %s\nwant: %s", line, result, want)
		}
	}
	return result
}

// beginHistory makes the keys the former keys, when it is first called.
func (w *world) beginHistory() {
	if w.named {
		return
	}
	w.named = true
	for key := range w.changes {
		w.must(Lookup(w.keys.Logged, []byte(key)).CopyTo(w.keys.Former))
		w.changes[key] = nil
	}
}

// expire removes the keys and fields whose TTL has passed.
func (w *world) expire() {
	for _, name := range w.names() {
		key := []byte(name)
		if Passed(Lookup(w.keys.Logged, key).TTL(), w.now) {
			w.observe(Change{ID: w.newFrame(""), Role: Expiry, Effect: *Deletion(key)})
		}
		for _, id := range Lookup(w.keys.Logged, key).appendParts(nil) {
			if Passed(Lookup(w.keys.Logged, key).read(id).TTL, w.now) {
				w.observe(Change{ID: w.newFrame(""), Role: Expiry, Effect: effectOn(key, effect.HDel, []byte(id.Name))})
			}
		}
	}
}

func (w *world) newFrame(client string) log.Cursor {
	w.frames = append(w.frames, origin{client: client})
	return log.Cursor{Generation: 1, Offset: uint64(len(w.frames) - 1)}
}

// observe applies a change, and adds it to those of its key.
func (w *world) observe(c Change) {
	c.TimeMS = w.now
	changes, err := w.keys.Observe(nil, c)
	w.must(err)
	for _, c := range changes {
		w.changes[string(c.Key())] = c.Pack(w.changes[string(c.Key())])
	}
}

// exec runs commands as one group, and returns the words of the last reply. The frames of the
// client "old" name no command, like those of the old format. Those of "copy" are a full copy.
func (w *world) exec(client string, lines []string) string {
	first, keys := len(w.frames), map[string]bool{}
	writers, onlyDeletes := 0, true
	for _, line := range lines {
		planned := w.plan(line)
		writers += min(len(planned), 1)
		for _, p := range planned {
			c := typed(client, line)
			c.Condition = p.Condition
			c.ID, c.InTransaction = w.newFrame(client), max(len(lines), len(planned), p.Effect.NumKeys()) > 1
			onlyDeletes = onlyDeletes && p.Effect.Op.OnlyDeletes()
			for i := range p.Effect.NumKeys() {
				_, c.Effect = p.Effect.OnKey(i)
				keys[string(c.Key())] = true
				w.observe(c)
			}
		}
	}
	w.groups++
	for i := first; i < len(w.frames) && !onlyDeletes && max(len(keys), writers) > 1; i++ {
		w.frames[i].transaction = w.groups
	}
	return replyWords(string(w.ctx.W.Buf))
}

// plan returns the effects of a command.
func (w *world) plan(line string) (planned []command.Planned) {
	c := &w.ctx
	c.Reset()
	c.KeepExpired = true // as for the commands of a primary
	c.Now, c.W.Buf = w.now, c.W.Buf[:0]
	c.Args = bytes.Fields([]byte(line))
	c.Cmd, _ = command.Resolve(c.Args)
	c.Cmd.Plan(c)
	for _, p := range c.Planned() {
		p.Effect = CloneEffect(&p.Effect)
		planned = append(planned, p)
	}
	return planned
}

// typed returns a change with what the log says about a typed command.
func typed(client, line string) (c Change) {
	words := strings.Fields(line)
	switch {
	case client == "old" || client == "copy":
		c.Copied = client == "copy"
	case words[0] == "ZADD" && slices.Contains(words, "INCR"):
		c.Command = log.ZAddIncr
	default:
		c.Command = cmp.Or(log.CommandNamed(words[0]), log.CommandNamed(words[0]+" "+words[1]))
	}
	return c
}

// replyWords returns the strings and numbers of a reply, or "nil" if it has none.
func replyWords(reply string) string {
	var words []string
	for word := range strings.FieldsSeq(strings.ReplaceAll(reply, "$-1", "nil")) {
		if word[0] != '*' && word[0] != '$' {
			words = append(words, strings.TrimLeft(word, ":+"))
		}
	}
	return cmp.Or(strings.Join(words, " "), "nil")
}

// dump returns all keys with their values and TTLs.
func (w *world) dump() string {
	var b strings.Builder
	for _, name := range w.names() {
		k := Lookup(w.keys.Logged, []byte(name))
		if k.Exists {
			fmt.Fprintf(&b, "%s: %s of %d, %x, TTL %d; ", name, k.Type(), k.Len(), k.Entry.Digest(), k.TTL())
		}
	}
	return b.String()
}
