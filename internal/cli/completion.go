package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/config"
)

const completionHelp = `Usage: kevy completion bash|zsh|fish

Prints a script with which a shell completes the commands and flags of kevy. The Debian package installs
all three. To try one in the running shell:

  source <(kevy completion bash)    needs the package bash-completion
  source <(kevy completion zsh)     after compinit
  kevy completion fish | source
`

func completionCommand() *command {
	shell := func(name string, write func(root *cobra.Command, w io.Writer) error) *command {
		return printer(name, "print the script for "+name, completionHelp, func(w io.Writer) error {
			return write(&cobra.Command{Use: "kevy"}, w) // the script asks kevy for everything else
		})
	}
	return &command{
		name: "completion", summary: "print a script for tab completion", help: completionHelp,
		verbs: []*command{
			shell("bash", func(root *cobra.Command, w io.Writer) error { return root.GenBashCompletionV2(w, true) }),
			shell("zsh", (*cobra.Command).GenZshCompletion),
			shell("fish", func(root *cobra.Command, w io.Writer) error { return root.GenFishCompletion(w, true) }),
		},
	}
}

// printer returns a command that takes no arguments, and prints a text.
func printer(name, summary, help string, write func(w io.Writer) error) *command {
	return &command{
		name: name, summary: summary, help: help,
		define: func(t *tool) (func() error, func() int) {
			return t.noArguments, func() int {
				if err := write(t.stdout); err != nil {
					return t.fail(err)
				}
				return exitOK
			}
		},
	}
}

// complete answers the question that a completion script asks after the Tab key. No command runs.
func complete(args []string, s streams) int {
	root := tree().cobra(func(c *command, node *cobra.Command) {
		node.Run = func(*cobra.Command, []string) {} // cobra offers only commands that have a function
		switch {
		case c.parent == nil:
			offerFlags(node, serveCommand())
		case c.name == "help":
			node.ValidArgsFunction = completeTopic
		default:
			offerFlags(node, c)
		}
	})
	return execute(root, args, s)
}

// offerFlags gives the flags of c to cobra, with the words that a setting of the server takes.
func offerFlags(node *cobra.Command, c *command) {
	for _, g := range c.flagGroups() {
		g.Flags.VisitAll(func(f *pflag.Flag) {
			f.Usage = strings.ReplaceAll(f.Usage, "`", "")
			node.Flags().AddFlag(f)
			if k, ok := config.Lookup(f.Name); ok && c.name == "serve" && len(k.Enum) > 0 {
				words := cobra.FixedCompletions(k.Enum, cobra.ShellCompDirectiveNoFileComp)
				_ = node.RegisterFlagCompletionFunc(f.Name, words) // the flag exists, and has no function yet
			}
		})
	}
}

// completeTopic completes the arguments of kevy help.
func completeTopic(help *cobra.Command, words []string, begun string) ([]string, cobra.ShellCompDirective) {
	var topics []string
	if group, rest, err := help.Root().Find(words); err == nil && len(rest) == 0 {
		for _, verb := range group.Commands() {
			if verb.IsAvailableCommand() && strings.HasPrefix(verb.Name(), begun) {
				topics = append(topics, fmt.Sprintf("%s\t%s", verb.Name(), verb.Short))
			}
		}
	}
	return topics, cobra.ShellCompDirectiveNoFileComp
}
