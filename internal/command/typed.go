package command

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/log/effect"
)

// Typed is a write command as somebody types it. It finds the effects that the command can have
// become. Words at the end may be missing, and all words may have the wildcards of KEYS.
type Typed struct {
	// Cause is "script" or "restore" if all frames of the command have this cause. It is "" for
	// other commands.
	Cause string
	// Parts is the number of effects that a group must have to come from the command: RENAME sets
	// one key and deletes another.
	Parts int

	values map[string][][]byte // by the names of the arguments
	parts  [][]outcome         // for each part the effects that it may be

	verb, args []string    // the line
	bound      []boundWord // what args mean
	ttl        *typedTTL   // nil if the line has none
	amount     string      // the name of the argument that an increment adds, or ""
}

// outcome is an effect that a command may become. In the field "logs" of docs/*.json it is written
// like "count? SREM/DEL key any member":
//
//   - "count?" means that the line must have this argument. "past?" wants a deadline that had
//     passed. Nothing satisfies "rare?". A search that finds nothing is repeated without these
//     conditions.
//   - SREM/DEL are the verbs. NEW stands for all verbs that make a value. The words "script" and
//     "restore" stand for all effects with this cause.
//   - The arguments follow, as in the log. A lower-case name has the value of that argument in the
//     line, "-" may be anything, and other words stand for themselves.
//   - After "any" come arguments that are repeated in the log. They must be among those of the
//     line, or the line must have only one of them. After "all" they must be in the same order.
type outcome struct {
	when    string
	ops     []effect.Op // nil: all
	head    []string
	list    []string
	ordered bool
}

// newValue are the effects that make a value of each type.
var newValue = []effect.Op{
	effect.Set, effect.HSet, effect.RPush, effect.SAdd, effect.ZAdd, effect.XAdd, effect.XSetID,
}

// mostTyped is how many words ParseTyped accepts.
const mostTyped = 1000

// ParseTyped reads a command line. REQUIRES: len(words) > 0.
func ParseTyped(words []string) (*Typed, error) {
	c := cmp.Or(Lookup([]byte(words[0])), Named([]byte(words[0]))) // the history shows no new name
	if c == nil {
		return nil, fmt.Errorf("there is no command %.64q", words[0])
	}
	if len(words) > mostTyped {
		return nil, fmt.Errorf("the command has %d words, want at most %d: leave out the last ones", len(words), mostTyped)
	}
	rest := words[1:]
	if len(c.Sub) > 0 {
		if len(rest) == 0 {
			return nil, fmt.Errorf("%s needs a subcommand", title(c))
		}
		sub := c.Subcommand([]byte(rest[0]))
		if sub == nil {
			return nil, fmt.Errorf("%s has no subcommand %.64q", title(c), rest[0])
		}
		c, rest = sub, rest[1:]
	}

	doc := commandDocs()[c.Name]
	if len(doc.Logs) == 0 {
		return nil, fmt.Errorf("%s changes no keys: name a command that does", title(c))
	}
	t := &Typed{Parts: len(doc.Logs), verb: words[:len(words)-len(rest)], args: rest}
	var ok bool
	if t.values, t.bound, ok = bind(doc.Arguments, rest); !ok {
		return nil, fmt.Errorf("want %s%s", title(c), synopsis(doc.Arguments))
	}
	for _, part := range doc.Logs {
		var outcomes []outcome
		for text := range strings.SplitSeq(part, " | ") {
			o, cause, err := parseOutcome(text)
			if err != nil {
				panic(err) // the files are part of the program, and TestOutcomes reads them
			}
			outcomes, t.Cause = append(outcomes, o), cause
		}
		t.parts = append(t.parts, outcomes)
	}
	t.readNumbers(c)
	return t, nil
}

// parseOutcome reads an outcome. cause is that of Typed.
func parseOutcome(text string) (o outcome, cause string, err error) {
	words := strings.Fields(text)
	if when, ok := strings.CutSuffix(words[0], "?"); ok {
		o.when, words = when, words[1:]
	}
	if len(words) == 0 {
		return o, "", errors.New("an outcome without a verb")
	}

	switch words[0] {
	case "script", "restore":
		cause = words[0]
	case "NEW":
		o.ops = newValue
	default:
		for verb := range strings.SplitSeq(words[0], "/") {
			all := effect.Ops()
			i := slices.IndexFunc(all, func(op effect.Op) bool { return op.String() == verb })
			if i < 0 {
				return o, "", fmt.Errorf("outcome %q: there is no effect %s", text, verb)
			}
			o.ops = append(o.ops, all[i])
		}
	}

	o.head = words[1:]
	if i := slices.IndexFunc(o.head, func(w string) bool { return w == "any" || w == "all" }); i >= 0 {
		o.list, o.ordered, o.head = o.head[i+1:], o.head[i] == "all", o.head[:i]
	}
	return o, cause, nil
}

// Ops returns the effects that the command can have become, or nil if it can be all.
func (t *Typed) Ops() (ops []effect.Op) {
	for _, part := range t.parts {
		for i := range part {
			if part[i].ops == nil {
				return nil
			}
			ops = append(ops, part[i].ops...)
		}
	}
	return ops
}

// KeyPrefixes returns prefixes of which each matching effect has one in some key. It returns nil if
// the line does not say enough.
func (t *Typed) KeyPrefixes() (prefixes [][]byte) {
	for _, key := range t.KeyPatterns() {
		prefixes = append(prefixes, key[:strings.IndexAny(string(key)+"*", `*?[\`)])
	}
	slices.SortFunc(prefixes, bytes.Compare)
	return slices.CompactFunc(prefixes, bytes.Equal)
}

// KeyPatterns returns the line's words for the keys that it writes, or nil if it lacks some.
func (t *Typed) KeyPatterns() (keys [][]byte) {
	for _, o := range slices.Concat(t.parts...) {
		if o.ops == nil {
			return nil
		}
		for _, op := range o.ops {
			names := slices.Concat(o.head, o.list)
			if op.KeyAt() >= len(names) || len(t.values[names[op.KeyAt()]]) == 0 {
				return nil
			}
			keys = append(keys, t.values[names[op.KeyAt()]]...)
		}
	}
	slices.SortFunc(keys, bytes.Compare)
	return slices.CompactFunc(keys, bytes.Equal)
}

// Match returns the parts of the command that an effect of the time ms can be, one bit for each.
// With rare, conditions and TTLs don't count.
func (t *Typed) Match(e *effect.Effect, ms int64, rare bool) (parts uint) {
	if t.ttl != nil && !rare && !t.ttl.isSetBy(e, ms) {
		return 0
	}
	for n, part := range t.parts {
		for i := range part {
			if t.is(&part[i], e, ms, rare) {
				parts |= 1 << n
				break
			}
		}
	}
	return parts
}

func (t *Typed) is(o *outcome, e *effect.Effect, ms int64, rare bool) bool {
	switch {
	case o.ops == nil:
		is := len(o.head) == 0 || len(t.values[o.head[0]]) == 0
		e.EachKey(func(key []byte) { is = is || t.tuple(o.head, [][]byte{key}) })
		return is
	case !slices.Contains(o.ops, e.Op) || !rare && !t.holds(o.when, ms) || !t.tuple(o.head, e.Args):
		return false
	}
	return len(o.list) == 0 || t.listed(o, e.Args[min(len(o.head), len(e.Args)):])
}

// holds reports whether the line satisfies the condition of an outcome at a time.
func (t *Typed) holds(when string, ms int64) bool {
	if when != "past" {
		return when == "" || len(t.values[when]) > 0
	}
	for name, unit := range map[string]int64{
		"seconds": 0, "milliseconds": 0, "unix-time-seconds": 1000, "unix-time-milliseconds": 1,
	} {
		for _, text := range t.values[name] {
			n, err := strconv.ParseInt(string(text), 10, 64)
			if err == nil && (n <= 0 || unit > 0 && n <= ms/unit) {
				return true
			}
		}
	}
	return false
}

// listed reports whether the repeated arguments of an effect can come from the line.
func (t *Typed) listed(o *outcome, args [][]byte) bool {
	typed, logged := t.count(o.list), len(args)/len(o.list)
	at := func(i int) [][]byte { return args[i*len(o.list):] }
	same := typed <= logged
	for i := 0; i < typed && same; i++ {
		same = t.row(o.list, at(i), i)
	}
	if same || o.ordered {
		return same
	}
	for i := range logged {
		if is := t.tuple(o.list, at(i)); is == (typed == 1) {
			return is // any one, or not all
		}
	}
	return typed > 1
}

// count returns how often the line has the arguments.
func (t *Typed) count(names []string) (n int) {
	for _, name := range names {
		n = max(n, len(t.values[name]))
	}
	return n
}

// tuple reports whether args can be values that the line has for the names.
func (t *Typed) tuple(names []string, args [][]byte) bool {
	for i := range max(t.count(names), 1) {
		if t.row(names, args, i) {
			return true
		}
	}
	return false
}

// row reports whether args can be the values number i of the names. If an argument is not repeated,
// its only value counts.
func (t *Typed) row(names []string, args [][]byte, i int) bool {
	for n, name := range names {
		values := t.values[name]
		literal := ascii.Lower(name) != name || name == "''"
		switch {
		case !literal && len(values) == 0: // the line does not say
		case n >= len(args):
			return false
		case literal && !ascii.EqualFold(strings.Trim(name, "'"), string(args[n])):
			return false
		case !literal && !sameValue(name, values[min(i, len(values)-1)], args[n]):
			return false
		}
	}
	return true
}

// sameValue reports whether a word of the line can have become an argument in the log. Some
// arguments are written in another way there.
func sameValue(name string, typed, logged []byte) bool {
	if bytes.Equal(typed, logged) || string(typed) == "*" || Match(typed, logged) {
		return true
	}
	switch name {
	case "score":
		a, err := strconv.ParseFloat(string(typed), 64)
		b, err2 := strconv.ParseFloat(string(logged), 64)
		return err == nil && err2 == nil && a == b
	case "id", "last-id":
		return string(logged) == string(typed)+"-0"
	case "unix-time-seconds":
		return string(logged) == string(typed)+"000"
	case "offset": // BITFIELD: #3 is the third number of this width
		return bytes.HasPrefix(typed, []byte("#"))
	}
	return false
}
