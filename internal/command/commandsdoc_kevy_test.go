package command

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// TestCommandsDocOfKevy checks that docs/reference/kevy-commands.md has a section for each of
// kevy's own commands, which begins with the command's synopsis and summary. REWRITE=1 writes those
// two. TestManual runs the examples.
func TestCommandsDocOfKevy(t *testing.T) {
	const file = "../../docs/reference/kevy-commands.md"
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range All() {
		if !slices.Contains([]string{"feed", "past", "prefix"}, c.Group) && c.Name != "snapshot.prune" {
			continue
		}
		doc := commandDocs()[c.Name]
		heading := "### " + title(c) + "\n\n"
		want := heading + "```\n" + title(c) + synopsis(doc.Arguments) + "\n```\n\n" + doc.Summary + "\n\n"
		begin := regexp.MustCompile(regexp.QuoteMeta(heading) + "(```\n.*\n```\n\n.*\n\n)?")
		switch got := begin.Find(page); {
		case got == nil:
			t.Errorf("docs/reference/kevy-commands.md needs a section %q with the reply and an example", heading)
		case rewriting():
			page = begin.ReplaceAllLiteral(page, []byte(want))
		case string(got) != want:
			t.Errorf("%s is stale for %s: REWRITE=1 go test ./internal/command -run Doc", file, title(c))
		}
	}
	if rewriting() {
		if err := os.WriteFile(file, page, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
