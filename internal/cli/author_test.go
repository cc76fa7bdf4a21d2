package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestAuthorsInTools: the feed and the dump show who has made a change, after a kill and from the
// archive. Names can't put control characters on a terminal.
func TestAuthorsInTools(t *testing.T) {
	dir, folder := filepath.Join(t.TempDir(), "data"), t.TempDir()
	url := "file://" + filepath.ToSlash(folder)
	s := proc.StartIn(t, dir, "--shards", "1")
	c := wire.DialT(t, s.Addr)
	for _, line := range []string{
		"SET k 1", "ACL SETUSER a\x1bn on >pw ~* +@all", "AUTH a\x1bn pw", `CLIENT SETNAME w"b`, "SET k 2",
	} {
		if _, err := c.Must(strings.Fields(line)...); err != nil {
			t.Fatal(line, err)
		}
	}

	tail, err := c.Must("FEED.TAIL", "0")
	if err != nil {
		t.Fatal(err)
	}
	r, err := c.Must("FEED.READ", "0", tail.Elems[0].Text(), "0", "WITHMETA")
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"", "a\x1bn,w\"b,"} {
		got := ""
		for _, name := range []string{"user", "client"} {
			if v, ok := r.Elems[2].Elems[i].Elems[2].Field(name); ok {
				got += v.Text() + ","
			}
		}
		if got != want {
			t.Errorf("WITHMETA of change %d names %q", i, got)
		}
	}

	if err := s.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := proc.StartIn(t, dir, "--archive-url", url).Stop(); err != nil {
		t.Fatal(err)
	}
	for _, from := range []string{dir, url} {
		for format, want := range map[string]string{
			"text": `) (user "a\x1bn") (client "w\"b") SET "k" "2"`,
			"json": `"user":"a\u001bn","client":"w\"b"`,
		} {
			if _, out, errs := kevy("log", "dump", from, "--format", format); strings.Count(out, want) != 1 {
				t.Errorf("the dump of %s lacks %s:\n%s%s", from, want, out, errs)
			}
		}
		if code, _, errs := kevy("restore", "--from", from, "--to", filepath.Join(t.TempDir(), "new")); code != exitOK {
			t.Errorf("restore from %s: %s", from, errs)
		}
	}

	// Versions that know no authors or commands must refuse the archive.
	manifest, err := os.ReadFile(filepath.Join(folder, "ARCHIVE"))
	if err != nil || !regexp.MustCompile(`"version": ?9,`).Match(manifest) {
		t.Errorf("the archive's manifest: %.100s, %v", manifest, err)
	}
}
