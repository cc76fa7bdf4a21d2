package cli

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/client/login"
)

const manHelp = `Usage: kevy man

Prints the man page kevy(1), which has the help of all commands. The Debian package installs it. To read
it without the package:

  kevy man | man -l -
`

func manCommand() *command {
	return printer("man", "print the man page", manHelp, func(w io.Writer) error {
		_, err := w.Write(manPage(tree()))
		return err
	})
}

// roff writes a page with the macros of man(7).
type roff struct{ bytes.Buffer }

// manPage returns the man page. It has no date, so that a build can be repeated.
func manPage(root *command) []byte {
	var page roff
	fmt.Fprintf(&page, ".TH KEVY 1 \"\" kevy \"kevy manual\"\n.ad l\n.nh\n.SH NAME\nkevy \\- %s\n", root.summary)
	page.WriteString(".SH DESCRIPTION\n")
	page.paragraphs(root.helpText())

	// The flags for login and TLS are the same in all tools, so the page has them once.
	var common *pflag.FlagSet
	page.WriteString(".SH COMMANDS\n")
	root.walk(func(c *command) {
		if c == root || c.help == c.parent.help {
			return
		}
		page.WriteString(".SS " + c.path() + "\n")
		page.paragraphs(c.help)
		for _, g := range c.flagGroups() {
			switch {
			case !g.Flags.HasAvailableFlags():
				continue
			case g.Title == serverFlagsTitle:
				common = g.Flags
				page.paragraphs("The command also takes the flags under LOGIN AND TLS.\n")
			default:
				page.paragraphs(g.Title + ":\n")
				page.flags(g.Flags)
			}
		}
		page.paragraphs(c.exitCodes)
	})

	page.WriteString(".SH LOGIN AND TLS\n")
	page.paragraphs(login.Help)
	page.flags(common)
	return page.Bytes()
}

// paragraphs writes a text of the help. A paragraph with indented lines keeps its layout.
func (r *roff) paragraphs(text string) {
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		switch {
		case paragraph == "":
			continue
		case strings.HasPrefix(paragraph, " ") || strings.Contains(paragraph, "\n "):
			r.WriteString(".PP\n.nf\n")
			r.text(paragraph)
			r.WriteString(".fi\n")
		default:
			r.WriteString(".PP\n")
			r.text(paragraph)
		}
	}
}

// flags writes an item for each flag that the help shows.
func (r *roff) flags(fs *pflag.FlagSet) {
	fs.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		value, usage := pflag.UnquoteUsage(f)
		name := "--" + f.Name
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		switch f.DefValue {
		case "", "0", "0s", "false", "[]": // a zero is not worth naming
		default:
			usage += " (default " + f.DefValue + ")"
		}
		fmt.Fprintf(r, ".TP\n\\fB%s\\fR \\fI%s\\fR\n", roffEscapes.Replace(name), roffEscapes.Replace(value))
		r.text(strings.ReplaceAll(usage, "|", " | ")) // a long list of words needs places to break
	})
}

// roffEscapes keeps the characters of commands as they are typed, so that they can be copied.
var roffEscapes = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "~", `\(ti`, "^", `\(ha`)

// text writes lines that roff must not take for requests.
func (r *roff) text(lines string) {
	for line := range strings.Lines(lines) {
		r.WriteString(`\&` + roffEscapes.Replace(strings.TrimSuffix(line, "\n")) + "\n")
	}
}
