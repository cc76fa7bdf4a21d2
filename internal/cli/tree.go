package cli

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kevydb/kevy/internal/config"
)

// tree returns all commands, in the order of the help. Dispatch, help, completion, the man page,
// docs/reference/cli.md and the list of TestStillOffered all come from it.
func tree() *command {
	root := &command{
		name: "kevy", summary: "a Redis-compatible server that keeps its history",
		verbs: []*command{
			serveCommand(), followCommand(), clientCommand(),
			feedCommand(), historyCommand(), undoCommand(), restoreCommand(), diffCommand(), importCommand(),
			logCommand(), verifyCommand(), archiveCommand(),
			snapshotCommand(), clusterCommand(), benchCommand(), pingCommand(),
			completionCommand(), manCommand(), versionCommand(), helpCommand(),
		},
	}
	root.walk(func(c *command) {
		for _, verb := range c.verbs {
			verb.parent = c
		}
	})
	return root
}

// command is a node of the tree. It has one of define, runRaw and verbs.
type command struct {
	name          string
	summary       string       // one line, for lists of commands
	help          string       // the lines of usage, and the description
	exitCodes     string       // ends the help
	outputs       []jsonOutput // what --json prints
	readsArchives bool         // it takes their key

	// define declares the flags in t.flags. After they are parsed, an error of check is a usage
	// error. Then run does the work, and returns the exit code.
	define func(t *tool) (check func() error, run func() int)

	// runRaw runs a command that parses its arguments and prints its help itself. rawFlags returns
	// its flags, if it has any.
	runRaw   func(c *command, args []string, s streams) int
	rawFlags func() []config.FlagGroup

	// verbs are the commands of a group. The groups differ in two habits on which scripts may rely.
	verbs           []*command
	helpWithoutVerb bool // without a verb, or with the verb help, it prints its help and exits with 0
	verbAfterFlags  bool // flags may stand before the verb

	parent *command
}

// jsonOutput is a form of what a command prints with --json.
type jsonOutput struct {
	when string // empty if the command has only this one
	form reflect.Type
}

// prints returns the output of values of type T.
func prints[T any](when string) jsonOutput { return jsonOutput{when, reflect.TypeFor[T]()} }

// walk visits c and all commands below it, each before its verbs.
func (c *command) walk(visit func(*command)) {
	visit(c)
	for _, verb := range c.verbs {
		verb.walk(visit)
	}
}

// path returns the words that run the command, such as "kevy log list".
func (c *command) path() string {
	if c.parent == nil {
		return c.name
	}
	return c.parent.path() + " " + c.name
}

// cobra returns the command and its verbs as commands of cobra. extend adds to each of them what
// the caller needs.
func (c *command) cobra(extend func(c *command, node *cobra.Command)) *cobra.Command {
	node := &cobra.Command{
		Use: c.name, Short: c.summary, Args: cobra.ArbitraryArgs,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	}
	extend(c, node)
	for _, verb := range c.verbs {
		child := verb.cobra(extend)
		node.AddCommand(child)
		if verb.name == "help" {
			node.SetHelpCommand(child)
		}
	}
	return node
}

// dispatch runs the command that the first words of args name.
func dispatch(args []string, s streams) (code int) {
	if args[0] == cobra.ShellCompRequestCmd || args[0] == cobra.ShellCompNoDescRequestCmd {
		return complete(args, s)
	}

	// cobra gets only the words before the first flag. It would look for verbs among the values of
	// flags too, as in "kevy feed --prefix relay tail".
	n := slices.IndexFunc(args, func(arg string) bool { return isFlag(arg) || arg == "" })
	if n < 0 {
		n = len(args)
	}
	root := tree().cobra(func(c *command, node *cobra.Command) {
		node.DisableFlagParsing = true
		node.Run = func(_ *cobra.Command, words []string) { code = c.run(slices.Concat(words, args[n:]), s) }
	})
	if execute(root, args[:n], s) != exitOK {
		return exitUsage
	}
	return code
}

// execute lets cobra run a command line. cobra prints its own errors.
func execute(root *cobra.Command, args []string, s streams) int {
	root.SetArgs(args)
	root.SetOut(s.stdout)
	root.SetErr(s.stderr)
	if err := root.Execute(); err != nil {
		return exitUsage
	}
	return exitOK
}

// run runs the command with the arguments that follow its path.
func (c *command) run(args []string, s streams) int {
	switch {
	case c.runRaw != nil:
		return c.runRaw(c, args, s)
	case c.define != nil:
		return c.runTool(args, s)
	}
	return c.runGroup(args, s)
}

// runGroup handles a line on which no verb follows the name of a group.
func (c *command) runGroup(args []string, s streams) int {
	wantsHelp := len(args) > 0 && isHelpFlag(args[0]) || c.helpWithoutVerb && (len(args) == 0 || args[0] == "help")
	if c.verbAfterFlags {
		for _, verb := range c.verbs {
			rest, found, help := verb.findAfterFlags(args)
			if found {
				return verb.run(rest, s)
			}
			wantsHelp = wantsHelp || help
		}
	}
	if wantsHelp {
		return c.printHelp(s)
	}

	// A word with other characters than those of a name could be a URL with a password.
	problem := "name a command before the flags: " + c.path() + " " + strings.Join(c.verbNames(), "|")
	if len(args) > 0 && !isFlag(args[0]) {
		problem = "unknown command"
		if !strings.ContainsAny(args[0], ":@") {
			problem = fmt.Sprintf("unknown command %q%s", args[0], c.suggest(args[0]))
		}
	}
	fmt.Fprintf(s.stderr, "%s: %s\n\n%s", c.path(), problem, c.helpText())
	return exitUsage
}

// suggest returns "; did you mean NAME?" if an unknown word resembles a verb of c, or else "".
func (c *command) suggest(word string) string {
	if word == "export" { // the nearest name is that of the opposite, import
		return "; redis-cli --rdb FILE writes the data of a server into an RDB file"
	}

	// The word may be right, and lack its group, as in "kevy status". Or it may be cut short.
	var meant []string
	c.walk(func(below *command) {
		if below != c && (below.name == word || below.parent == c && word != "" && strings.HasPrefix(below.name, word)) {
			meant = append(meant, strings.TrimPrefix(below.path(), c.path()+" "))
		}
	})
	if len(meant) > 0 {
		return "; did you mean " + strings.Join(meant, " or ") + "?"
	}
	return config.Nearest(strings.ToLower(word), c.verbNames())
}

func (c *command) verbNames() (names []string) {
	for _, verb := range c.verbs {
		names = append(names, verb.name)
	}
	return names
}

func isFlag(arg string) bool     { return strings.HasPrefix(arg, "-") }
func isHelpFlag(arg string) bool { return arg == "--help" || arg == "-h" }
