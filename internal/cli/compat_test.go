package cli

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/compat"
)

// flagLine is a flag in the text of --help: its letter, its name and what it takes.
var flagLine = regexp.MustCompile(`(?m)^ +(?:-(\w), )? *--([\w-]+)(?:\[=\S+\])?(?: (\S+))?  `)

// TestStillOffered wants every tool and flag that a released version has. Package config has the
// flags of serve.
func TestStillOffered(t *testing.T) {
	tools := []string{
		"diff", "feed tail", "import", "log dump", "log list", "restore", "snapshot create", "snapshot list",
		"snapshot prune", "verify",
	}
	for name := range benchTools {
		tools = append(tools, "bench "+name)
	}

	offered := map[string]string{}
	for _, tool := range tools {
		var stdout, stderr bytes.Buffer
		if code := run(append(strings.Fields(tool), "--help"), &stdout, &stderr); code != exitOK {
			t.Errorf("kevy %s --help ends with %d: %s", tool, code, &stderr)
		}
		offered["kevy "+tool] = ""
		for _, m := range flagLine.FindAllStringSubmatch(stdout.String(), -1) {
			letter, name, takes := m[1], m[2], m[3]
			offered["kevy "+tool+" --"+name] = takes
			if letter != "" {
				offered["kevy "+tool+" -"+letter] = takes
			}
		}
	}
	compat.Check(t, "testdata/offered.txt", offered)
}
