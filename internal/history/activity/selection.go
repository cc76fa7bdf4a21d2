package activity

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/log"
)

// Selection has the options of a PAST.UNDO with their values. A flag such as EXACT has no values.
type Selection map[string][]string

// Options are those that a selection can have, in the order in which they are written.
var Options = strings.Fields("ID SINCE UNTIL CAUSE ADDR USER CLIENT UNNAMED COMMAND EXACT PREFIX EXCEPT DB")

func (sel Selection) set(option string, values ...string) { sel[option] = values }

func (sel Selection) args() []string {
	args := []string{}
	for _, option := range Options {
		if values, given := sel[option]; given && len(values) == 0 {
			args = append(args, option)
		}
		for _, value := range sel[option] {
			args = append(args, option, value)
		}
	}
	return args
}

// Selection returns the options of the row's undo.
func (r *Row) Selection() Selection {
	sel := Selection{}
	for i := 0; i < len(r.Undo); i++ {
		option := r.Undo[i]
		if option == "EXACT" || option == "UNNAMED" || i+1 == len(r.Undo) {
			sel.set(option)
			continue
		}
		i++
		sel[option] = append(sel[option], r.Undo[i])
	}
	return sel
}

// selectionOf returns the selection of a group's changes, or nil if no undo can select them. prefix
// is that of the query.
func (s *survey) selectionOf(g *group, prefix string) Selection {
	sel := Selection{}
	if prefix != "" {
		sel.set("PREFIX", prefix)
	}
	if id := undo.IDIn(g.by.Client); id != "" && g.kind.cause == log.ByRestore {
		sel.set("ID", id)
		return sel
	}
	sel.set("SINCE", history.FormatMS(g.first-1))
	sel.set("UNTIL", history.FormatMS(max(g.last+g.slack, g.suiteEnd)))

	switch {
	case g.changes == 0: // a copy that has found no difference
		return nil
	case g.reason == Copy || g.reason == Evictions:
		sel.set("CAUSE", g.kind.cause.String())
		return sel
	case g.command == log.NoCommand: // an expiry or an import
		return nil
	}
	s.selectWriter(sel, g.by)
	if g.suiteEnd != 0 {
		return sel
	}

	sel.set("COMMAND", g.command.String())
	if g.exact && !g.variants {
		sel.set("EXACT")
	}
	if db := g.database(); db != nil {
		sel.set("DB", strconv.Itoa(*db))
	}
	s.selectKeys(sel, g, prefix)
	return sel
}

// literal escapes the wildcards in a name.
var literal = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)

// selectWriter adds the options that tell a writer from the others of the span.
func (s *survey) selectWriter(sel Selection, by history.Sender) {
	if by == history.ManySenders {
		return
	}
	if by.Addr.IsValid() {
		sel.set("ADDR", by.Address())
	} else if s.hasAddrs {
		sel.set("ADDR", undo.NoAddr)
	}
	if s.hasUsers {
		sel.set("USER", literal.Replace(cmp.Or(by.User, "default")))
	}
	if by.Client != "" {
		sel.set("CLIENT", literal.Replace(by.Client))
	} else if s.hasNames && !by.IsConnection() {
		sel.set("UNNAMED")
	}
}

// selectKeys adds the options for a group's prefixes. asked is the prefix of the query.
func (s *survey) selectKeys(sel Selection, g *group, asked string) {
	own := g.prefixes()
	if !slices.Contains(own, "") && !slices.Contains(own, AnyPrefix) {
		if len(own[0]) > len(asked) {
			sel.set("PREFIX", own...)
		}
		return
	}

	// No prefix selects the keys without a colon. So the host's other prefixes are left out.
	var others []string
	for _, k := range s.kinds {
		if k.family != g.kind.family || k.prefix == "" || k.prefix == AnyPrefix || slices.Contains(own, k.prefix) {
			continue
		}
		if t := k.hosts[g.by.Host()]; g.by == history.ManySenders || (t != nil && t.overlaps(g.span)) {
			others = append(others, k.prefix)
		}
	}
	if len(others) > 0 {
		sel.set("EXCEPT", sortedSet(others)...)
	}
}
