package command

import (
	"cmp"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
)

// title returns a command's name as people write it, such as CLIENT ID for client|id.
func title(c *Command) string {
	return ascii.Upper(strings.ReplaceAll(c.Name, "|", " "))
}

// synopsis renders arguments as Redis's pages do, each with a space before it.
func synopsis(args []argDoc) string {
	var b strings.Builder
	for i := range args {
		b.WriteString(" " + argument(&args[i]))
	}
	return b.String()
}

func argument(a *argDoc) string {
	var s string
	switch a.Type {
	case "pure-token":
		s = cmp.Or(a.Token, `""`)
	case "oneof":
		s = strings.ReplaceAll(strings.TrimSpace(alternatives(a.Arguments)), "\n", " | ")
		if !a.Optional || a.Multiple {
			s = "<" + s + ">"
		}
	case "block":
		s = strings.TrimSpace(synopsis(a.Arguments))
	default:
		s = cmp.Or(a.Display, a.Name)
	}
	token := a.Token
	if a.Type == "pure-token" {
		token = ""
	}
	return decorate(s, token, a)
}

// alternatives renders the arguments, one on a line.
func alternatives(args []argDoc) string {
	var b strings.Builder
	for i := range args {
		b.WriteString(argument(&args[i]) + "\n")
	}
	return b.String()
}

// decorate adds the token, the repetition and the brackets of an option.
func decorate(s, token string, a *argDoc) string {
	switch {
	case a.Multiple && a.MultipleToken:
		s = strings.TrimSpace(token+" "+s) + " [" + strings.TrimSpace(token+" "+s) + " ...]"
	case a.Multiple:
		s = strings.TrimSpace(token + " " + s + " [" + s + " ...]")
	default:
		s = strings.TrimSpace(token + " " + s)
	}
	if a.Optional {
		s = "[" + s + "]"
	}
	return s
}
