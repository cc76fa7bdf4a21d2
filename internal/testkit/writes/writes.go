// Package writes makes random writes. It picks them from the command table, so that a new command
// is part of every workload as soon as it has a form in forms.go.
package writes

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/testkit/forms"
)

// Options fit the writes to a test.
type Options struct {
	// Key returns a key of one of the kinds in forms.go, such as "list". RENAME and COPY can give the
	// key another type.
	Key func(r *rand.Rand, kind string) string
	// Vars replace variables of the forms, and add those that Favored needs.
	Vars forms.Vars
	// Favored are forms of the cases that the test is about. They make half of the writes.
	Favored []string
	// Only, if set, chooses among the rows of the command table.
	Only func(*command.Command) bool
	// Without leaves out the forms that have one of these words: a command, an option or a variable.
	Without []string
}

// Keys returns an Options.Key for n keys of each kind: list:0, list:1 and so on.
func Keys(n int) func(*rand.Rand, string) string {
	return func(r *rand.Rand, kind string) string { return kind + ":" + strconv.Itoa(r.IntN(n)) }
}

// Generator makes writes, of which some fail or change nothing. It has no state of its own, so
// goroutines can share it.
type Generator struct {
	vars                         forms.Vars
	favored, onKeys, onDatabases []string
	missing                      []string // commands without a form
}

// New returns a generator of all write commands that have a planner.
func New(o Options) *Generator {
	g := &Generator{vars: variables(o.Key), favored: o.Favored}
	maps.Copy(g.vars, o.Vars)
	unwanted := func(word string) bool { return slices.Contains(o.Without, word) }

	for _, c := range command.All() {
		if c.Flags&command.Write == 0 || c.Plan == nil || (o.Only != nil && !o.Only(c)) {
			continue
		}
		if Rows()[c].Forms == nil {
			g.missing = append(g.missing, c.Name)
		}
		list := &g.onKeys
		if len(c.KeySpecs) == 0 {
			list = &g.onDatabases
		}
		for _, form := range Rows()[c].Forms {
			if !slices.ContainsFunc(strings.Fields(form), unwanted) {
				*list = append(*list, form)
			}
		}
	}
	return g
}

func variables(key func(*rand.Rand, string) string) forms.Vars {
	v := forms.Vars{"payload": forms.OneOf(string(rdb.Append(nil, &rdb.Value{Text: []byte("a")}, rdb.Redis, true)))}
	for word, kind := range kinds {
		v[word] = forms.Arg(func(r *rand.Rand) string { return key(r, kind) })
	}
	for word, choices := range words {
		v[word] = v.Forms(strings.Split(choices, ",")...)
	}
	return v
}

// Next returns a write to some keys.
func (g *Generator) Next(r *rand.Rand) []string {
	if len(g.favored) > 0 && r.IntN(2) == 0 {
		return g.Spell(r, g.favored...)
	}
	return g.Spell(r, g.onKeys...)
}

// Line is Next with spaces between the arguments.
func (g *Generator) Line(r *rand.Rand) string { return strings.Join(g.Next(r), " ") }

// OnDatabases returns a write without keys, such as FLUSHDB. These leave little of the data, so
// each test says how often they come.
func (g *Generator) OnDatabases(r *rand.Rand) []string { return g.Spell(r, g.onDatabases...) }

// Spell returns a command in one of the given forms.
func (g *Generator) Spell(r *rand.Rand, oneOf ...string) []string {
	// New may run before the tests of a package, where a panic would stop the unrelated ones too.
	if len(g.missing) > 0 {
		panic("internal/testkit/writes/forms.go has no form of " + strings.Join(g.missing, ", "))
	}
	return g.vars.Spell(r, oneOf...)
}

// ForHistories returns a generator of lines for a gate.Store, with 60 keys of each kind. It favors
// what makes a history hard to restore: transactions over several shards, short TTLs, and values
// that fill segments.
func ForHistories() *Generator {
	unique := func(width int) forms.Var {
		return forms.Arg(func(r *rand.Rand) string { return fmt.Sprintf("%0*d", width, r.Uint32()) })
	}
	return New(Options{
		Key: Keys(60), Without: []string{"db"},
		Vars: forms.Vars{
			"v": unique(1), "long": unique(30_000), "big": forms.Number("big:", 0, 119), "count": forms.Number("count:", 0, 59),
		},
		Favored: []string{
			"SET big long", "SET s v PX 2", "MSET s v s v s v", "DEL s s l",
			"MULTI ; INCR count ; RPUSH l v ; SADD e v",
			`EVAL redis.call("INCR",KEYS[1])redis.call("SADD",KEYS[2],ARGV[1]) 2 count e v`,
		},
	})
}
