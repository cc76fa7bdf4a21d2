package acl

import (
	"slices"
	"strings"
	"sync"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
)

// commandRule is a rule such as +get, -@admin, -config|set or +select|0. A rule about a command
// that only other servers have has just its name.
type commandRule struct {
	allows bool
	name   string // without the sign, in lower case

	category string
	row      *command.Command
	argument string // if set, the rule concerns only requests of row with this first argument
}

// parseCommandRule parses a word that begins with + or -.
func parseCommandRule(word string) (commandRule, error) {
	r := commandRule{allows: word[0] == '+', name: ascii.Lower(word[1:])}
	if category, ok := strings.CutPrefix(r.name, "@"); ok && slices.Contains(Categories, category) {
		r.category = category
		return r, nil
	}
	if r.row = find(r.name); r.row != nil || isAbsent(r.name) {
		return r, nil
	}

	// Only the form +select|0 is left.
	if name, argument, ok := strings.CutLast(r.name, "|"); ok && r.allows {
		r.row, r.argument = find(name), argument
	}
	switch {
	case r.row == nil:
		return r, errUnknown
	case r.row.Container() != nil:
		return r, errFirstArg
	case r.argument == "", hasSpaces(r.argument): // ACL SAVE could not write it
		return r, errSyntax
	case len(r.row.Sub) > 0:
		return r, errUnknown
	}
	return r, nil
}

// find returns the row of a name such as "get" or "config|set", or nil.
func find(name string) *command.Command {
	top, sub, nested := strings.Cut(name, "|")
	row := command.Lookup([]byte(top))
	if row != nil && nested {
		return row.Subcommand([]byte(sub))
	}
	return row
}

// concerns reports whether the rule is about a command. One about a container, such as CONFIG, is
// about all its subcommands.
func (r *commandRule) concerns(row *command.Command) bool {
	for ; row != nil; row = row.Container() {
		if row == r.row || (r.category != "" && row.HasCategory(r.category)) {
			return true
		}
	}
	return false
}

// commandRules say which commands may run. The last rule that concerns a request decides.
type commandRules struct {
	byDefault bool // the list follows +@all, not -@all
	list      []commandRule

	// table has the result of evaluate for each command ID. Most users of a large ACL file are not
	// connected, so it is made on first use.
	table func() []bool
}

func (c *commandRules) add(word string) error {
	if ascii.EqualFold(word[1:], "@all") {
		*c = commandRules{byDefault: word[0] == '+'}
		return nil
	}
	rule, err := parseCommandRule(word)
	if err != nil {
		return err
	}

	// Earlier rules with this name, or for its subcommands, can't decide anything any more.
	c.list = append(slices.DeleteFunc(c.list, func(r commandRule) bool {
		rest, ok := strings.CutPrefix(r.name, rule.name)
		return ok && (rest == "" || rest[0] == '|')
	}), rule)
	return nil
}

func (c *commandRules) seal() {
	c.table = sync.OnceValue(func() (table []bool) {
		for _, row := range command.All() {
			table = append(table, c.evaluate(row, nil))
		}
		return table
	})
}

// deciding returns the rule that decides about a request, or nil. args may be nil.
func (c *commandRules) deciding(row *command.Command, args [][]byte) *commandRule {
	for i := len(c.list) - 1; i >= 0; i-- {
		r := &c.list[i]
		if r.concerns(row) && (r.argument == "" || (len(args) > 1 && ascii.EqualFold(args[1], r.argument))) {
			return r
		}
	}
	return nil
}

// evaluate reports whether the rules allow a request. Without args, it reports whether they allow
// the command with any arguments.
func (c *commandRules) evaluate(row *command.Command, args [][]byte) bool {
	if row.Flags&command.NoAuth != 0 {
		return true
	}

	// Two kinds of commands follow another one, unless a rule names them. FEED.FOLLOW shows the same
	// changes as FEED.READ. A user that was made for Redis replicas also serves kevy replicas.
	if !c.names(row) {
		if row.Name == "feed.follow" {
			row = find("feed.read")
		} else if (row.Job == command.Copies || row.Name == "feed.shards") && c.grantByName(find("psync")) {
			return true
		}
	}

	if r := c.deciding(row, args); r != nil {
		return r.allows
	}
	return c.byDefault
}

// allow is evaluate, and quick for an allowed command.
func (c *commandRules) allow(row *command.Command, args [][]byte) bool {
	return c.table()[row.ID] || (len(args) > 1 && c.evaluate(row, args))
}

func (c *commandRules) allowAll() bool {
	return c.byDefault && !slices.ContainsFunc(c.list, func(r commandRule) bool {
		return !r.allows && (r.row != nil || r.category != "")
	})
}

// names reports whether a rule has the name of the command.
func (c *commandRules) names(row *command.Command) bool {
	return slices.ContainsFunc(c.list, func(r commandRule) bool { return r.name == row.Name })
}

// grant reports whether the rules allow a command that clients can use. One that rename-command has
// removed must not stand in for another.
func (c *commandRules) grant(row *command.Command) bool {
	return row.Available() && c.evaluate(row, nil)
}

// grantByName is grant for a command that a rule allows by its name.
func (c *commandRules) grantByName(row *command.Command) bool {
	return slices.ContainsFunc(c.list, func(r commandRule) bool { return r.allows && r.name == row.Name }) && c.grant(row)
}

func (c *commandRules) String() string {
	signs := map[bool]string{true: "+", false: "-"}
	words := []string{signs[c.byDefault] + "@all"}
	for _, r := range c.list {
		words = append(words, signs[r.allows]+r.name)
	}
	return strings.Join(words, " ")
}
