package cli

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/client/login"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/daemon"
)

// screenWidth is the number of columns that kevy help may fill.
const screenWidth = 80

const rootHelp = `kevy is a Redis-compatible server that keeps its history.

Usage: kevy [command] [flags]
       kevy FILE [flags]       run the server with a redis.conf
`

const rootExitCodes = `Exit codes: 0 done, 1 failed, 2 a wrong flag. Some commands have further ones.
kevy help COMMAND describes a command, with its flags and exit codes.
`

// serverFlagsTitle is the heading of the flags for login and TLS.
const serverFlagsTitle = "Login and TLS"

func helpCommand() *command {
	return &command{
		name: "help", summary: "print the list of commands, or the help of a command",
		help: "Usage: kevy help [COMMAND]\n\nPrints the list of commands, or what kevy COMMAND --help prints.\n",
		runRaw: func(c *command, args []string, s streams) int {
			// Flags are dropped: one could take --help as its value, and then the command would run.
			if i := slices.IndexFunc(args, isFlag); i >= 0 {
				args = args[:i]
			}
			if len(args) == 0 {
				return c.parent.printHelp(s)
			}
			return dispatch(slices.Concat(args, []string{"--help"}), s)
		},
	}
}

func versionCommand() *command {
	return &command{
		name: "version", summary: "print the version",
		help: "Usage: kevy version\n\n" +
			"Prints the version of kevy, the commit and the Go version it was built with, and the platform.\n",
		runRaw: func(c *command, args []string, s streams) int {
			if slices.ContainsFunc(args, isHelpFlag) {
				return c.printHelp(s)
			}
			fmt.Fprintln(s.stdout, daemon.VersionLine())
			return exitOK
		},
	}
}

func (c *command) printHelp(s streams) int {
	fmt.Fprint(s.stdout, c.helpText())
	return exitOK
}

// helpText returns what --help prints.
func (c *command) helpText() string { return c.describe(c.flagGroups()) }

// describe returns the help with these groups of flags.
func (c *command) describe(groups []config.FlagGroup) string {
	if c.parent == nil {
		return rootHelp + "\n" + c.overview() + "\n" + rootExitCodes
	}

	paragraphs := []string{c.help}
	if c.verbs != nil {
		paragraphs = append(paragraphs, c.verbList(), c.path()+" COMMAND --help describes a command and its flags.\n")
	}
	for _, g := range groups {
		if !g.Flags.HasAvailableFlags() {
			continue
		}
		paragraphs = append(paragraphs, g.Help())
		if g.Title == serverFlagsTitle {
			paragraphs = append(paragraphs, login.Help)
		}
	}
	if c.exitCodes != "" {
		paragraphs = append(paragraphs, c.exitCodes)
	}
	return strings.Join(paragraphs, "\n")
}

// minorCommands share a line of the overview, so that it fits one screen.
var minorCommands = []string{"bench", "ping", "completion", "man", "version", "help"}

// overview lists the commands of the first level. A group's line names its verbs if they fit, if
// need be in place of its summary.
func (c *command) overview() string {
	lines := []string{"Commands:"}
	for _, verb := range c.verbs {
		if slices.Contains(minorCommands, verb.name) {
			continue
		}
		name, verbs := fmt.Sprintf("  %-11s ", verb.name), strings.Join(verb.verbNames(), ", ")
		line := name + verb.summary
		for _, long := range []string{name + verbs, line + ": " + verbs} {
			if verb.verbs != nil && len(long) < screenWidth {
				line = long
			}
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n") + "\n  " + strings.Join(minorCommands, ", ") + "\n"
}

// verbList lists all commands of a group.
func (c *command) verbList() string {
	rows := [][]string{}
	c.walk(func(below *command) {
		if below.verbs == nil {
			rows = append(rows, []string{"  " + strings.TrimPrefix(below.path(), c.path()+" "), below.summary})
		}
	})
	b := bytes.NewBufferString("Commands:\n")
	writeTable(b, rows)
	return b.String()
}

// flagGroups returns the command's flags by their headings. Those for login and TLS come last.
func (c *command) flagGroups() []config.FlagGroup {
	switch {
	case c.rawFlags != nil:
		return c.rawFlags()
	case c.define != nil:
		t, _, _ := c.newTool(streams{})
		return splitLoginFlags(t.flags)
	}
	return nil
}

// splitLoginFlags divides the flags of a tool into its own and those for login and TLS.
func splitLoginFlags(fs *pflag.FlagSet) []config.FlagGroup {
	own, common := newFlags(), newFlags()
	fs.VisitAll(func(f *pflag.Flag) {
		if slices.ContainsFunc(login.Flags, func(l login.Flag) bool { return l.Name == f.Name }) {
			common.AddFlag(f)
		} else {
			own.AddFlag(f)
		}
	})
	groups := []config.FlagGroup{{Title: "Flags", Flags: own}, {Title: serverFlagsTitle, Flags: common}}
	return slices.DeleteFunc(groups, func(g config.FlagGroup) bool { return !g.Flags.HasFlags() })
}
