package cli

import (
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/migrate/clustercopy"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/migrate/livecopy"
	"github.com/kevydb/kevy/snapshot"
)

// cliHead is the text before the generated sections of docs/cli.md.
const cliHead = `# Command line

<!-- Generated from the help texts. After a change: REWRITE=1 go test ./internal/cli -run TestCLIDoc -->

The CLI reference: every subcommand of kevy with its flags, exit codes and JSON output.

In the JSON output, a field marked with ? is left out when it is empty, zero or false. Times are Unix
milliseconds. A cursor is a position in the log of one shard.

`

// jsonOutput is what a command prints with --json.
type jsonOutput struct {
	when  string // empty if the command has only this one
	value any
}

// jsonOutputs has the outputs of the commands that take --json, except for the benchmarks.
var jsonOutputs = map[string][]jsonOutput{
	"feed tail": {{"one line for each change", change{}}},
	"restore": {
		{"from a directory or an archive", history.Restored{}},
		{"from a server", livecopy.Result{}},
		{"with --rebuild-manifest for an archive", archive.Rebuilt{}},
	},
	"undo": {{"", undoReply{}}},
	"diff": {{"", []changeJSON{}}},
	"import": {
		{"from files, or into a directory", fromredis.Result{}},
		{"with --from and --addr", clustercopy.Result{}},
		{"with --compare", clustercopy.Comparison{}},
	},
	"log list": {{"", history.Listing{}}},
	"log dump": {{"one line for each change", change{}}},
	"verify":   {{"for a directory or an archive", history.Verified{}}, {"with --replica", comparison{}}},
	"snapshot": {{"of list", []listedSet{}}, {"of create", createdSet{}}, {"of prune", []snapshot.Decision{}}},
	"ping":     {{"", pingAnswer{}}},

	"cluster status":  {{"", groupStatus{}}},
	"cluster forget":  {{"", plannedChange{}}},
	"cluster recover": {{"", plannedChange{}}},
}

// TestCLIDoc compares docs/cli.md with the help of every command. REWRITE=1 writes the page.
func TestCLIDoc(t *testing.T) {
	var index, sections strings.Builder
	index.WriteString("| command | what it does |\n|---|---|\n")
	for _, c := range subcommands() {
		fmt.Fprintf(&index, "| [kevy %s](#kevy-%s) | %s |\n", c.name, strings.ReplaceAll(c.name, " ", "-"), c.summary)
		sections.WriteString(cliSection(t, "##", c.name))
		if c.name == "bench" {
			for _, name := range slices.Sorted(maps.Keys(benchTools)) {
				sections.WriteString(cliSection(t, "###", "bench "+name))
			}
		}
	}

	want := cliHead + index.String() + sections.String()
	if os.Getenv("REWRITE") == "1" {
		if err := os.WriteFile("../../docs/cli.md", []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if readPage(t, "docs/cli.md") != want {
		t.Error("docs/cli.md is stale: REWRITE=1 go test ./internal/cli -run TestCLIDoc")
	}
}

// cliSection returns the help of a command and the form of its JSON output.
func cliSection(t *testing.T, heading, name string) string {
	t.Helper()
	t.Setenv("BENCH_SHORT", "") // it changes the defaults in the help
	_, text, _ := kevy(append([]string{"help"}, strings.Fields(name)...)...)
	after := ""
	if name == "serve" {
		text, _, _ = strings.Cut(text, "\nFlags:")
		after = "\n[configuration.md](configuration.md) lists the flags, and [kevy help](#kevy-help) the exit codes.\n"
	}
	if strings.Contains(text, " --json ") && !strings.HasPrefix(name, "bench") && jsonOutputs[name] == nil {
		t.Errorf("kevy %s takes --json: add the type of its output to jsonOutputs", name)
	}
	for _, o := range jsonOutputs[name] {
		after += fmt.Sprintf("\n%s:\n\n```text\n%s\n```\n", strings.TrimSuffix("JSON output, "+o.when, ", "),
			jsonForm(reflect.TypeOf(o.value), ""))
	}
	return fmt.Sprintf("\n%s kevy %s\n\n```text\n%s```\n%s", heading, name, text, after)
}

// jsonForm describes what encoding/json makes of a type. A short object takes one line.
func jsonForm(t reflect.Type, indent string) string {
	switch t.Kind() {
	case reflect.Pointer:
		return jsonForm(t.Elem(), indent)
	case reflect.Slice, reflect.Array:
		if t.Elem().Kind() == reflect.Uint8 {
			return "base64"
		}
		return "[" + jsonForm(t.Elem(), indent) + "]"
	case reflect.Map:
		return "{NAME: " + jsonForm(t.Elem(), indent) + "}"
	case reflect.Struct:
		fields := jsonFields(t, indent+"  ")
		if line := strings.Join(fields, ", "); len(indent)+len(line) < 90 {
			return "{" + line + "}"
		}
		return "{\n  " + indent + strings.Join(fields, ",\n  "+indent) + "\n" + indent + "}"
	case reflect.String:
		return "string"
	case reflect.Bool:
		return "boolean"
	case reflect.Interface:
		return "any"
	default:
		return "number"
	}
}

// jsonFields returns the fields of an object, with those of embedded structs.
func jsonFields(t reflect.Type, indent string) (fields []string) {
	for _, f := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if !f.IsExported() || f.Anonymous && name == "" || name == "-" {
			continue
		}
		if name == "" {
			name = f.Name
		}
		form := jsonForm(f.Type, indent)
		if strings.Contains(options, "omit") {
			name += "?"
		} else if f.Type.Kind() == reflect.Pointer {
			form += " or null"
		}
		fields = append(fields, name+": "+form)
	}
	return fields
}

func readPage(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile("../../" + page)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
