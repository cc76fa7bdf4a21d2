package command

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

// startOracle72 starts a redis-server to compare the table with. The table describes Redis 7.2.
func startOracle72(t *testing.T) *oracle {
	t.Helper()
	return oracleAt(t, proc.PeerForTest(t, "redis72"))
}

func (o *oracle) knows(t *testing.T, c *Command) bool {
	return o.run(t, words("COMMAND", "LIST", "FILTERBY", "PATTERN", c.Name)) != "*0\r\n"
}

// extendedSince72 are the commands that have options of newer servers. TestMissingOptions compares
// these.
var extendedSince72 = strings.Fields(`set bitop hscan zscan zunion zinter zunionstore zinterstore geosearch
	geosearchstore xadd xtrim xreadgroup client|kill client|list`)

// prose matches an explanation in COMMAND INFO or COMMAND DOCS, after its name or its version.
var prose = regexp.MustCompile(
	`(?m)^(summary|complexity|replaced_by|notes|\*2\r\n\$\d\r\n\d\.\d+\.\d+)\r\n\$\d+\r\n.*\n`)

// withoutProse removes the explanations, which are each server's own.
func withoutProse(reply string) string { return prose.ReplaceAllString(reply, "$1\r\n") }

// TestOracleInfo compares the table with what a Redis of the same version says about its commands.
func TestOracleInfo(t *testing.T) {
	o := startOracle72(t)
	for _, proto := range []int{2, 3} {
		o.run(t, words("HELLO", strconv.Itoa(proto)))
		for _, c := range All() {
			if !o.knows(t, c) || len(c.Sub) > 0 {
				continue // newer, ours, or with subcommands in another order
			}
			for _, what := range []string{"INFO", "DOCS"} {
				if what == "DOCS" && slices.Contains(extendedSince72, c.Name) {
					continue
				}
				args := words("COMMAND", what, c.Name)
				want := withoutProse(o.run(t, args))
				if got := withoutProse(introspect(args, proto)); got != want {
					t.Errorf("COMMAND %s %s\n got  %q\n want %q", what, c.Name, got, want)
				}
			}
		}
	}
}

// TestOracleContainers compares the rows of container commands without their subcommands.
func TestOracleContainers(t *testing.T) {
	o := startOracle72(t)
	for _, c := range TopLevel() {
		if len(c.Sub) == 0 || !o.knows(t, c) {
			continue
		}
		bare := *c
		bare.Sub = nil
		h := newHarness(t, 1)
		WriteInfo(&h.w, &bare)
		got := string(h.w.Buf)
		got = got[:len(got)-len("*0\r\n")] // the subcommands
		want := o.run(t, words("COMMAND", "INFO", c.Name))[len("*1\r\n"):]
		if len(want) < len(got) || want[:len(got)] != got {
			t.Errorf("COMMAND INFO %s\n got  %.800q\n want %.800q", c.Name, got, want)
		}
	}
}

func TestOracleGetKeys(t *testing.T) {
	o := startOracle72(t)
	o.run(t, words("HELLO", "3"))
	for _, request := range [][]string{
		{"GET", "a"},
		{"SET", "a", "1"},
		{"SET", "a", "1", "GET"},
		{"SET", "a", "1", "EX", "10", "GET"},
		{"MSET", "a", "1", "b", "2"},
		{"MSETNX", "a", "1", "b"},
		{"DEL", "a", "b", "c"},
		{"MGET", "a"},
		{"RENAME", "a", "b"},
		{"COPY", "a", "b", "REPLACE"},
		{"LCS", "a", "b"},
		{"OBJECT", "ENCODING", "k"},
		{"MEMORY", "USAGE", "k"},
		{"WATCH", "a", "b"},
		{"GETEX", "a", "EX", "10"},
		{"TOUCH", "a", "b"},
		{"PING"},
		{"GET"},
		{"NOSUCH", "a"},
		{"CLIENT", "ID"},
		{"CLIENT", "NOSUCH"},
		{"CLIENT"},
		{"SCAN", "0"},
		{"KEYS", "*"},
		{"OBJECT", "HELP"},
		{"EXPIRE", "a", "10"},
		{"SETRANGE", "a", "0", "x"},
	} {
		for _, sub := range []string{"GETKEYS", "GETKEYSANDFLAGS"} {
			args := words(append([]string{"COMMAND", sub}, request...)...)
			got, want := introspect(args, 3), o.run(t, args)
			if got != want {
				t.Errorf("%q\n got  %.800q\n want %.800q", args, got, want)
			}
		}
	}
	for _, args := range [][][]byte{
		words("COMMAND", "LIST", "FILTERBY"), words("COMMAND", "LIST", "x"),
		words("COMMAND", "LIST", "FILTERBY", "PATTERN", "lpu*"),
		words("COMMAND", "LIST", "FILTERBY", "PATTERN", "GE?"),
		words("COMMAND", "LIST", "FILTERBY", "PATTERN", "nosuch"),
		words("COMMAND", "LIST", "FILTERBY", "ACLCAT", "nosuch"),
		words("COMMAND", "LIST", "FILTERBY", "MODULE", "x"),
		words("COMMAND", "LIST", "FILTERBY", "X", "x"),
		words("COMMAND", "INFO", "nosuch"), words("COMMAND", "DOCS", "nosuch"),
		words("COMMAND", "INFO", "client|nosuch", "a|b|c"),
		words("COMMAND", "COUNT", "x"), words("COMMAND", "NOSUCH"), words("COMMAND", "GETKEYS"),
	} {
		got, want := sortReply(introspect(args, 3)), sortReply(o.run(t, args))
		if got != want {
			t.Errorf("%q\n got  %.800q\n want %.800q", args, got, want)
		}
	}
}

func introspect(args [][]byte, proto int) string {
	h := &harness{}
	h.w.Proto = proto
	c, bad := Resolve(args)
	if bad != "" {
		h.w.Error(bad)
	} else {
		Introspect(&h.w, c, args)
	}
	return string(h.w.Buf)
}
