package cli

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/client/login"
)

// cliHead is the text before the generated sections of docs/reference/cli.md.
const cliHead = `# Command line

<!-- Generated from the help texts. After a change: REWRITE=1 go test ./internal/cli -run TestCLIDoc -->

The CLI reference: every subcommand of kevy with its flags, exit codes and JSON output.

In the JSON output, a field marked with ? is left out when it is empty, zero or false. Times are Unix
milliseconds. A cursor is a position in the log of one shard.

`

// cliRules is the text between the flags for login and the commands.
const cliRules = `
Flags for TLS with an address that does not use TLS are refused. With a CA's file, the server's certificate
may have any host name. With the system's CAs it must have the host name in the address.

The password in REDISCLI_AUTH or VALKEYCLI_AUTH may be meant for another server, so a server gets it only if it
requires a login. If only one of a tool's two servers has TLS, the other one gets it only on this machine. The
probes kevy ping and kevy cluster status --ready ignore these variables.

## Repeated flags

| flags | given twice with different values |
|---|---|
| lists, such as --prefix of the feed and --only | all values count |
| flags that choose data or its target, such as --since, --client, --prefix, --db, --from and --to | exit code 2, and the error names the flag |
| flags that say how a tool works: --addr, login and TLS, switches, --format, --parts, --shards, those of ping, snapshot prune and bench | the last value counts, with a warning |
| flags of the relay | the last value counts, with a warning; a second --to is refused |
| flags of the server | the last value counts, as in Redis; --save and --user add up |
`

// TestCLIDoc compares docs/reference/cli.md with the help of every command. REWRITE=1 writes the
// page.
func TestCLIDoc(t *testing.T) {
	t.Setenv("BENCH_SHORT", "") // it changes the defaults in the help
	root := tree()
	var index, sections strings.Builder
	index.WriteString("| command | what it does |\n|---|---|\n")
	root.walk(func(c *command) {
		if c == root || c.help == c.parent.help {
			return
		}
		if inBench := strings.HasPrefix(c.path(), "kevy bench "); !inBench {
			fmt.Fprintf(&index, "| [%s](#%s) | %s |\n", c.path(), strings.ReplaceAll(c.path(), " ", "-"), c.summary)
		}
		sections.WriteString(cliSection(c))
	})

	common := pingCommand().flagGroups()[1]
	want := fmt.Sprintf("%s%s\n## Servers\n\n```text\n%s\n%s```\n%s%s", cliHead, &index, login.Help, common.Help(),
		cliRules, &sections)
	if os.Getenv("REWRITE") == "1" {
		if err := os.WriteFile("../../docs/reference/cli.md", []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if readPage(t, "docs/reference/cli.md") != want {
		t.Error("docs/reference/cli.md is stale: REWRITE=1 go test ./internal/cli -run TestCLIDoc")
	}
}

// cliSection returns the help of a command and the form of its JSON output.
func cliSection(c *command) string {
	heading, groups, after := "###", c.flagGroups(), ""
	if c.parent.parent == nil {
		heading = "##"
	}

	// Flags that another place lists are left out.
	if c.name == "serve" {
		groups, after = nil, "\n[configuration.md](configuration.md) lists the flags.\n"
	} else if last := len(groups) - 1; last >= 0 && groups[last].Title == serverFlagsTitle {
		if groups[last].Flags.HasAvailableFlags() {
			after = "\nThe command also takes the [flags for login and TLS](#servers).\n"
		}
		groups = groups[:last]
	}

	for _, o := range c.outputs {
		after += fmt.Sprintf("\n%s:\n\n```text\n%s\n```\n", strings.TrimSuffix("JSON output, "+o.when, ", "),
			jsonForm(o.form, ""))
	}
	return fmt.Sprintf("\n%s %s\n\n```text\n%s```\n%s", heading, c.path(), c.describe(groups), after)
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
