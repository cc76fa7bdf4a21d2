package command

import (
	"bytes"
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestDocs checks that docs/*.json have each command once, in the file of its group, and nothing
// else. It also checks how the files are written; with REWRITE=1 it writes them so.
func TestDocs(t *testing.T) {
	missing := map[string]map[string]bool{} // by group and title
	for _, c := range All() {
		if missing[c.Group] == nil {
			missing[c.Group] = map[string]bool{}
		}
		missing[c.Group][title(c)] = true
	}

	for _, group := range docGroups() {
		file := "docs/" + group + ".json"
		docs, err := readDocs(group)
		if err != nil {
			t.Error(err)
			continue
		}
		for name, doc := range docs {
			switch {
			case !missing[group][name]:
				t.Errorf("%s documents %s, which is no command of the group %s", file, name, group)
			case doc.Summary == "" || doc.Since == "":
				t.Errorf("%s: %s needs a summary and since", file, name)
			case doc.Complexity != "" && !strings.ContainsAny(doc.Complexity, "( "):
				t.Errorf("%s: the complexity of %s is neither a formula nor a phrase: %s", file, name, doc.Complexity)
			}
			delete(missing[group], name)
		}
		checkDocsFormat(t, file, docs)
	}
	for group, names := range missing {
		for name := range names {
			t.Errorf("docs/%s.json has no documentation of %s", group, name)
		}
	}
}

func checkDocsFormat(t *testing.T, file string, docs map[string]*commandDoc) {
	t.Helper()
	want := formatDocs(t, docs)
	if rewriting() {
		if err := os.WriteFile(file, want, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%s is not in order, or has a command twice: REWRITE=1 go test ./internal/command -run Doc", file)
	}
}

var (
	// A list or an object inside a command's documentation that has no further ones in it.
	innermost = regexp.MustCompile(`[\[{]\n {12}[^\[\]{}]*\n *[\]}]`)
	lineBreak = regexp.MustCompile(`\n *`)
)

// formatDocs returns the text of a file: the commands in alphabetical order, and arguments without
// further arguments in one line.
func formatDocs(t *testing.T, docs map[string]*commandDoc) []byte {
	t.Helper()
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "    ")
	if err := e.Encode(docs); err != nil {
		t.Fatal(err)
	}
	return innermost.ReplaceAllFunc(b.Bytes(), func(lines []byte) []byte {
		line := lineBreak.ReplaceAll(lines, []byte(" ")) // "{ a, b }"
		return append(append(line[:1:1], line[2:len(line)-2]...), line[len(line)-1])
	})
}
