package manual

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestTroubleshooting checks that each message in docs/troubleshooting.md is part of a string in
// kevy's code.
func TestTroubleshooting(t *testing.T) {
	texts := stringsInCode(t)
	rows := regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllStringSubmatch(readPage(t, "docs/troubleshooting.md"), -1)
	if len(rows) < 30 {
		t.Errorf("the page has only %d messages", len(rows))
	}
	for _, row := range rows {
		if !strings.Contains(texts, row[1]) {
			t.Errorf("docs/troubleshooting.md quotes %q, which the code does not have", row[1])
		}
	}
}

// stringsInCode returns the string literals of the server and its tools, one on a line. Literals
// that + connects count as one.
func stringsInCode(t *testing.T) string {
	t.Helper()
	var all strings.Builder
	root := os.DirFS("../../..")
	err := fs.WalkDir(root, ".", func(name string, _ fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == "test" || name == "examples" || name == "mirror" || name == "internal/testkit":
			return fs.SkipDir // these quote messages themselves
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		code, err := fs.ReadFile(root, name)
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile(name, -1, len(code)), code, nil, 0)
		for previous := token.ILLEGAL; previous != token.EOF; {
			_, kind, literal := s.Scan()
			if kind == token.STRING {
				text, _ := strconv.Unquote(literal) // the file compiles
				all.WriteString(text)
			} else if kind != token.ADD && (previous == token.STRING || previous == token.ADD) {
				all.WriteByte('\n')
			}
			previous = kind
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all.String()
}

// TestLinks checks that each link between the pages leads to a file, and to a heading if it names
// one. The README must link to every page.
func TestLinks(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^):#]*)(?:#([^)]*))?\)`)
	readme := readPage(t, "README.md")
	for _, page := range append(manualPages(t), "DESIGN.md", "SECURITY.md") {
		if page != "README.md" && !strings.Contains(readme, "]("+page+") |") {
			t.Errorf("the README's table lacks %s", page)
		}
		for _, m := range link.FindAllStringSubmatch(fenced.ReplaceAllString(readPage(t, page), ""), -1) {
			target := page
			if m[1] != "" {
				target = path.Join(path.Dir(page), m[1])
			}
			if _, err := os.Stat("../../../" + target); err != nil {
				t.Errorf("%s links to %s, which does not exist", page, target)
			} else if m[2] != "" && !slices.Contains(anchors(readPage(t, target)), m[2]) {
				t.Errorf("%s links to the heading %s, which %s does not have", page, m[2], target)
			}
		}
	}
}

// anchors returns the names that GitHub gives to the headings of a page.
func anchors(text string) (names []string) {
	punctuation := regexp.MustCompile(`[^\w -]`)
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(text, -1) {
		names = append(names, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return names
}

// TestUsualWords looks for phrases that stand in for the words that people search for.
func TestUsualWords(t *testing.T) {
	for _, page := range append(manualPages(t), "SECURITY.md") {
		prose := regexp.MustCompile("(?s)```.*?```|<!--.*?-->|`[^`\n]*`").ReplaceAllString(readPage(t, page), "")
		for phrase, usual := range map[string]string{
			`deadlines?`: "TTL, expiry", `keys\s+that\s+(begin|start)\s+with`: "prefix", `rights`: "permissions",
			`authorities`: "CA", `files?\s+of\s+settings`: "configuration file",
		} {
			if found := regexp.MustCompile(`(?i)\b` + phrase + `\b`).FindString(prose); found != "" {
				t.Errorf("%s has %q: write %s", page, found, usual)
			}
		}
	}
}
