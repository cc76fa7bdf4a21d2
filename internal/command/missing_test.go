package command

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// tokens returns the words of options among the arguments in a reply to COMMAND DOCS.
func tokens(lines []string) (out []string) {
	for i, line := range lines {
		if line == "token" && i+2 < len(lines) {
			out = append(out, strings.ToUpper(lines[i+2]))
		}
	}
	return out
}

// TestMissingOptions compares the options in COMMAND DOCS with those of the newest servers. Each
// one that kevy lacks must stand in docs/reference/compatibility.md.
func TestMissingOptions(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/compatibility.md")
	if err != nil {
		t.Fatal(err)
	}
	h := newHarness(t, 1)
	for _, server := range []string{"redis88", "valkey91"} {
		t.Run(server, func(t *testing.T) {
			o := startNewest(t, server)
			for _, c := range All() {
				if len(c.Sub) > 0 {
					continue
				}
				request := words("COMMAND", "DOCS", c.Name)
				h.w.Buf = h.w.Buf[:0]
				row, _ := Resolve(request)
				Introspect(&h.w, row, request)
				known := tokens(strings.Split(string(h.w.Buf), "\r\n"))
				for _, token := range tokens(strings.Split(o.run(t, request), "\r\n")) {
					name := title(c) + " " + token
					if !slices.Contains(known, token) && !strings.Contains(string(page), "`"+name+"`") {
						t.Errorf("docs/reference/compatibility.md does not say why %s is missing", name)
					}
				}
			}
		})
	}
}

// TestMissingCommands compares COMMAND LIST with that of the newest servers. Each command that kevy
// lacks must stand in docs/reference/compatibility.md. A subcommand may stand there by its
// container's name.
func TestMissingCommands(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/compatibility.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Missing commands\n")
	section, _, _ = strings.Cut(section, "\n## ")
	known := map[string]bool{}
	for _, c := range All() {
		known[c.Name] = true
	}
	explained := func(name string) bool {
		return strings.Contains(section, "`"+strings.ToUpper(strings.ReplaceAll(name, "|", " "))+"`")
	}

	for _, server := range []string{"redis88", "valkey91"} {
		t.Run(server, func(t *testing.T) {
			names := strings.Fields(startNewest(t, server).run(t, words("COMMAND", "LIST")))
			if len(names) < 500 {
				t.Fatalf("COMMAND LIST has only %d lines", len(names))
			}
			for _, name := range names {
				container, _, sub := strings.Cut(name, "|")
				isHeader := name[0] == '$' || name[0] == '*'
				if !isHeader && !known[strings.ToLower(name)] && !explained(name) && !(sub && explained(container)) {
					t.Errorf("docs/reference/compatibility.md does not say why %s is missing", name)
				}
			}
		})
	}
}
