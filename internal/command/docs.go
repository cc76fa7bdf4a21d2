package command

import (
	"bytes"
	"embed"
	"encoding/json"
	"fmt"
	"strings"
	"sync"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/resp"
)

// docFiles has one file for each group of commands. The files have the layout of Redis's
// src/commands/*.json, without the facts that the command table has.
//
//go:embed docs/*.json
var docFiles embed.FS

// commandDoc is what people want to know about a command. COMMAND DOCS and HELP show it.
type commandDoc struct {
	Summary         string      `json:"summary"`
	Complexity      string      `json:"complexity,omitempty"`
	Since           string      `json:"since"`
	DeprecatedSince string      `json:"deprecated_since,omitempty"`
	ReplacedBy      string      `json:"replaced_by,omitempty"`
	DocFlags        []string    `json:"doc_flags,omitempty"`   // DEPRECATED, SYSCMD
	Effects         string      `json:"effects,omitempty"`     // what a write command logs, for commands.md
	Differences     string      `json:"differences,omitempty"` // from Redis, for commands.md
	History         [][2]string `json:"history,omitempty"`     // version and change
	Logs            []string    `json:"logs,omitempty"`        // Effects for Typed: the outcomes of each part
	Arguments       []argDoc    `json:"arguments,omitempty"`
}

// argDoc is an argument of a command, or a group of arguments.
type argDoc struct {
	Name            string   `json:"name"`
	Type            string   `json:"type"`
	Display         string   `json:"display,omitempty"` // shown instead of Name
	Token           string   `json:"token,omitempty"`   // the word before the argument
	KeySpecIndex    int      `json:"key_spec_index,omitempty"`
	Since           string   `json:"since,omitempty"`
	DeprecatedSince string   `json:"deprecated_since,omitempty"`
	Optional        bool     `json:"optional,omitempty"`
	Multiple        bool     `json:"multiple,omitempty"`
	MultipleToken   bool     `json:"multiple_token,omitempty"` // the token is repeated, too
	Arguments       []argDoc `json:"arguments,omitempty"`      // of the types oneof and block
}

// commandDocs returns the documentation of all commands by the names of their rows. The first call
// parses the files.
var commandDocs = sync.OnceValue(func() map[string]*commandDoc {
	docs := map[string]*commandDoc{}
	for _, group := range docGroups() {
		byTitle, err := readDocs(group)
		if err != nil {
			panic(err) // the files are part of the program, and TestDocs reads them
		}
		for title, doc := range byTitle {
			docs[ascii.Lower(strings.ReplaceAll(title, " ", "|"))] = doc
		}
	}
	return docs
})

// docGroups returns the groups that have a file.
func docGroups() []string {
	entries, err := docFiles.ReadDir("docs")
	if err != nil {
		panic(err)
	}
	groups := make([]string, len(entries))
	for i, e := range entries {
		groups[i] = strings.TrimSuffix(e.Name(), ".json")
	}
	return groups
}

// readDocs parses the file of a group. The keys of the map are written like CLIENT ID.
func readDocs(group string) (map[string]*commandDoc, error) {
	name := "docs/" + group + ".json"
	text, err := docFiles.ReadFile(name)
	if err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	var docs map[string]*commandDoc
	if err := d.Decode(&docs); err != nil {
		return nil, fmt.Errorf("internal/command/%s: %w", name, err)
	}
	return docs, nil
}

// pair is a name and a text in a map of COMMAND DOCS. A pair with an empty text is left out.
type pair struct{ name, text string }

// WriteDocs writes a command's documentation, which is the value of its entry in COMMAND DOCS.
func WriteDocs(w *resp.Writer, c *Command) {
	doc := commandDocs()[c.Name]
	if doc == nil { // a command of the Sentinel port
		doc = new(commandDoc)
	}
	head := present(pair{"summary", doc.Summary}, pair{"since", doc.Since}, pair{"group", c.Group},
		pair{"complexity", doc.Complexity})
	deprecated := present(pair{"deprecated_since", doc.DeprecatedSince}, pair{"replaced_by", doc.ReplacedBy})
	n := len(head) + len(deprecated)
	for _, has := range []bool{len(doc.DocFlags) > 0, len(doc.History) > 0, len(doc.Arguments) > 0, len(c.Sub) > 0} {
		if has {
			n++
		}
	}

	w.Map(n)
	writePairs(w, head)
	if len(doc.DocFlags) > 0 {
		w.BulkString("doc_flags")
		w.Set(len(doc.DocFlags))
		for _, flag := range doc.DocFlags {
			w.Simple(ascii.Lower(flag))
		}
	}
	writePairs(w, deprecated)
	if len(doc.History) > 0 {
		w.BulkString("history")
		w.Set(len(doc.History))
		for _, h := range doc.History {
			w.Array(2)
			w.BulkString(h[0])
			w.BulkString(h[1])
		}
	}

	if len(doc.Arguments) > 0 {
		w.BulkString("arguments")
		writeArgs(w, doc.Arguments)
	}
	if len(c.Sub) > 0 {
		w.BulkString("subcommands")
		w.Map(len(c.Sub))
		for _, sub := range c.Sub {
			w.BulkString(sub.Name)
			WriteDocs(w, sub)
		}
	}
}

// present returns the pairs whose text is not empty.
func present(pairs ...pair) []pair {
	kept := pairs[:0]
	for _, p := range pairs {
		if p.text != "" {
			kept = append(kept, p)
		}
	}
	return kept
}

func writePairs(w *resp.Writer, pairs []pair) {
	for _, p := range pairs {
		w.BulkString(p.name)
		w.BulkString(p.text)
	}
}

func writeArgs(w *resp.Writer, args []argDoc) {
	w.Array(len(args))
	for i := range args {
		writeArg(w, &args[i])
	}
}

func writeArg(w *resp.Writer, a *argDoc) {
	nested := a.Type == "oneof" || a.Type == "block"
	hasSpec := a.Type == "key" || a.KeySpecIndex > 0
	display := a.Display
	switch {
	case nested:
		display = ""
	case display == "":
		display = a.Name
	}
	head := present(pair{"name", a.Name}, pair{"type", a.Type}, pair{"display_text", display})
	tail := present(pair{"token", a.Token}, pair{"since", a.Since},
		pair{"deprecated_since", a.DeprecatedSince})
	if a.Type == "pure-token" && a.Token == "" { // the empty string is the token
		tail = append([]pair{{"token", ""}}, tail...)
	}
	flags := a.flags()

	n := len(head) + len(tail)
	for _, has := range []bool{hasSpec, len(flags) > 0, nested} {
		if has {
			n++
		}
	}
	w.Map(n)
	writePairs(w, head)
	if hasSpec {
		writePair(w, "key_spec_index", a.KeySpecIndex)
	}
	writePairs(w, tail)
	if len(flags) > 0 {
		w.BulkString("flags")
		writeSet(w, "", flags)
	}
	if nested {
		w.BulkString("arguments")
		writeArgs(w, a.Arguments)
	}
}

// flags returns the argument's properties as COMMAND DOCS names them.
func (a *argDoc) flags() []string {
	var flags []string
	if a.Optional {
		flags = append(flags, "optional")
	}
	if a.Multiple {
		flags = append(flags, "multiple")
	}
	if a.MultipleToken {
		flags = append(flags, "multiple_token")
	}
	return flags
}
