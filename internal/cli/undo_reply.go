package cli

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"text/tabwriter"

	"github.com/kevydb/kevy/internal/base/slot"
)

// undoReply is the reply of PAST.UNDO.
type undoReply struct {
	ID             string     `json:"id,omitempty"`
	Since          string     `json:"since"`
	Until          string     `json:"until"`
	Keys           int64      `json:"keys"`
	Conflicts      int64      `json:"conflicts"`
	FirstKeys      []undoPart `json:"first_keys"`
	FirstConflicts []undoPart `json:"first_conflicts"`
	SinceCursors   string     `json:"since_cursors"`
	UntilCursors   string     `json:"until_cursors"`

	// Only a node of a cluster sends these.
	NoMatch          string `json:"no_match,omitempty"`
	slots            slot.Set
	nowMS, commandMS int64
}

// undoPart is a part of a key in the reply of PAST.UNDO.
type undoPart struct {
	DB     int64   `json:"db"`
	Key    string  `json:"key"`
	Part   string  `json:"part"`
	Name   string  `json:"name,omitempty"`
	Found  *string `json:"found"`
	Former *string `json:"former"`
}

// namedFields is a reply that is a map.
type namedFields map[string]any

func replyFields(reply any) namedFields {
	f := namedFields{}
	list, _ := reply.([]any)
	for pair := range slices.Chunk(list, 2) {
		f[fmt.Sprint(pair[0])] = pair[len(pair)-1]
	}
	return f
}

func (f namedFields) text(name string) string {
	s, _ := f[name].(string)
	return s
}

func (f namedFields) number(name string) int64 {
	n, _ := f[name].(int64)
	return n
}

// nullable returns a text, or nil if the field is null.
func (f namedFields) nullable(name string) *string {
	if f[name] == nil {
		return nil
	}
	return new(f.text(name))
}

func parseUndoReply(reply any) *undoReply {
	f := replyFields(reply)
	parts := func(name string) []undoPart {
		list, _ := f[name].([]any)
		parts := make([]undoPart, len(list))
		for i := range list {
			p := replyFields(list[i])
			parts[i] = undoPart{
				p.number("db"), p.text("key"), p.text("part"), p.text("name"), p.nullable("found"), p.nullable("former"),
			}
		}
		return parts
	}
	slots, _ := slot.ParseSet(f.text("slots")) // without them the undo counts as incomplete
	return &undoReply{
		NoMatch: f.text("no-match"), slots: slots, nowMS: f.number("time"), commandMS: f.number("command-time"),
		ID: f.text("id"), Since: f.text("since"), Until: f.text("until"),
		Keys: f.number("keys"), Conflicts: f.number("conflicts"),
		FirstKeys: parts("first-keys"), FirstConflicts: parts("first-conflicts"),
		SinceCursors: f.text("since-cursors"), UntilCursors: f.text("until-cursors"),
	}
}

// preview describes the result of a dry run.
func (r *undoReply) preview() []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "since  %s\nuntil  %s\n", r.Since, r.Until)
	if r.Keys == 0 {
		b.WriteString("\nNo key has to change.\n")
	} else {
		fmt.Fprintf(&b, "\n%s will change:\n", counted(r.Keys, "key"))
		listParts(&b, r.FirstKeys, "%s -> %s")
	}
	if r.Conflicts > 0 {
		fmt.Fprintf(&b, "\n%s, where later changes stay:\n", counted(r.Conflicts, "conflict"))
		listParts(&b, r.FirstConflicts, "%s, was %s")
	}
	return b.Bytes()
}

// summary describes the result of an undo.
func (r *undoReply) summary() []byte {
	text := fmt.Appendf(nil, "Changed %s, with %s.\n", counted(r.Keys, "key"), counted(r.Conflicts, "conflict"))
	if r.Keys > 0 {
		text = fmt.Appendf(text, "To take this back: kevy undo --id %s\n", r.ID)
	}
	return text
}

// mostListed is the number of parts at which the server's list ends.
const mostListed = 20

// listParts writes a line for each part. format has a verb for the found and for the former value.
func listParts(b *bytes.Buffer, parts []undoPart, format string) {
	w := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	for _, p := range parts {
		value := func(text *string) string {
			switch {
			case text == nil:
				return "(none)"
			case p.Part == "member" && *text == "":
				return "(present)"
			}
			return strconv.Quote(*text)
		}
		what := p.Part
		if p.Part == "field" || p.Part == "member" {
			what += " " + strconv.Quote(p.Name)
		}
		fmt.Fprintf(w, "  db %d\t%q\t%s\t"+format+"\n", p.DB, p.Key, what, value(p.Found), value(p.Former))
	}
	_ = w.Flush() // a buffer takes everything
	if len(parts) == mostListed {
		fmt.Fprintf(b, "  (the first %d)\n", mostListed)
	}
}

// counted returns a number with a noun in the singular or plural.
func counted(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
