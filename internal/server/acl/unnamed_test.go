package acl

import (
	"bytes"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/command"
)

// TestCheckUnnamedKeys checks commands that show keys which the request does not name.
func TestCheckUnnamedKeys(t *testing.T) {
	for _, c := range []checkCase{
		{"+@all ~a:*", "FEED.READ 0 1 2 COUNT 5 prefix a: PREFIX a:b", Granted},
		{"+@all ~a:*", "FEED.READ 0 1 2 PREFIX a: PREFIX b:", DeniedKey},
		{"+@all ~a:*", "FEED.READ 0 1 2 PREFIX a", DeniedKey},
		{"+@all ~a:*", "FEED.READ 0 1 2 PREFIX", DeniedKey},
		{"+@all %W~a:*", "FEED.READ 0 1 2 PREFIX a:", DeniedKey},
		{"+@all ~a:?*", "FEED.READ 0 1 2 PREFIX a:", DeniedKey},
		{"+@all ~a:*", "FEED.FOLLOW $ PREFIX a:", Granted},
		{"+@all ~a:*", "FEED.FOLLOW $ KEYSONLY", DeniedKey},
		{"+@all ~a:*", "FEED.FOLLOW PREFIX a:", DeniedKey},
		{"+feed.read ~*", "FEED.FOLLOW $", Granted},
		{"+feed.follow ~*", "FEED.FOLLOW $", Granted},
		{"+@all -feed.read ~*", "FEED.FOLLOW $", DeniedCommand},
		{"+feed.read -feed.follow ~*", "FEED.FOLLOW $", DeniedCommand},
		{"+@all ~a:*", "FEED.SCAN 0 PREFIX PREFIX a:", Granted}, // the first PREFIX is the key to start from
		{"+@all ~a:*", "FEED.SCAN 0 PREFIX a:", DeniedKey},
		{"+@all ~a:1", "PAST.UNDO SINCE -1m KEY a:1", Granted},
		{"+@all ~*:[12]", "PAST.UNDO COMMAND DEL key a:1 DRYRUN", Granted},
		{"+@all ~a:1", "PAST.UNDO SINCE -1m KEY a:10", DeniedKey},
		{"+@all ~a:1", "PAST.UNDO SINCE -1m PREFIX a:1", DeniedKey},
		{"+@all ~a:1", "PAST.UNDO CLIENT KEY USER a:1 SINCE -1m", DeniedKey},
		{"+@all ~a:1", "PAST.UNDO SINCE -1m KEY a:1 KEY b", DeniedKey},
		{"+@all %R~a:1", "PAST.UNDO SINCE -1m KEY a:1", DeniedKey},
		{"+@all %W~a:1", "PAST.UNDO SINCE -1m KEY a:1", DeniedKey},
		{"+@all ~a:1", "PAST.RESTORE -1m KEY a:1", Granted},
		{"+@all ~a:1", "PAST.LOG a:1", Granted},
		{"+@all ~a:*", "DEBUG DIGEST-VALUE a:1 a:2", Granted},
		{"+@all ~a:*", "DEBUG digest-value a:1 b", DeniedKey},
		{"+@all ~a:*", "DEBUG OBJECT b", DeniedKey},
		{"+@all ~a:*", "DEBUG DIGEST", DeniedKey},
		{"+@all ~*", "DEBUG DIGEST", Granted},
	} {
		c.check(t)
	}
}

// TestKeysAfterKeywords checks the access to keys whose place depends on the options before them.
func TestKeysAfterKeywords(t *testing.T) {
	for request, want := range map[string]Reason{
		`MIGRATE h 1 "" 0 5 KEYS both`:              Granted,
		`MIGRATE h 1 "" 0 5 KEYS both read`:         DeniedKey,
		`MIGRATE h 1 "" 0 5 AUTH KEYS KEYS write`:   DeniedKey,
		"SORT read STORE write STORE write":         Granted,
		"SORT read STORE write STORE read":          DeniedKey,
		"SORT read BY store STORE read":             DeniedKey,
		"SORT read STORE by STORE other":            DeniedKey,
		"GEORADIUS read 0 0 1 m STORE b STORE read": DeniedKey,
	} {
		c := checkCase{"+@all %R~read %W~write ~b*", request, want}
		c.check(t)
	}
}

// TestPsyncAllowsCopying checks which commands of kevy replicas the rule +psync allows.
func TestPsyncAllowsCopying(t *testing.T) {
	for _, c := range []checkCase{
		{"+psync", "FEED.SHARDS", Granted},
		{"+psync", "REPL.HELLO 1 2 id port host", Granted},
		{"+psync", "REPL.SNAPSHOT", Granted},
		{"+psync", "REPL.TAKEOVER id 1 2 3", DeniedCommand},
		{"+psync ~*", "FEED.READ 0 1 2", DeniedCommand},
		{"+replconf +ping", "REPL.SNAPSHOT", DeniedCommand},
		{"+psync -psync", "REPL.SNAPSHOT", DeniedCommand},
		{"+psync -@admin", "REPL.SNAPSHOT", DeniedCommand},
		{"+psync -@all", "REPL.SNAPSHOT", DeniedCommand},
		{"+psync -repl.snapshot", "REPL.SNAPSHOT", DeniedCommand},
		{"-repl.snapshot +psync", "REPL.SNAPSHOT", DeniedCommand},
	} {
		c.check(t)
	}
}

// checkCase is a request of a user with some rules, and what Check says of it.
type checkCase struct {
	rules, request string
	want           Reason
}

func (c *checkCase) check(t *testing.T) {
	t.Helper()
	args := argsOf(c.request)
	for i := range args {
		args[i] = bytes.Trim(args[i], `"`)
	}
	row, bad := command.Resolve(args)
	if row == nil {
		t.Fatalf("%s: %s", c.request, bad)
	}
	if got, _ := mustUser(t, c.rules).Check(row, args); got != c.want {
		t.Errorf("%q runs %q: %s, want %s", c.rules, c.request, got, c.want)
	}
}

// TestCategoriesOfThePast checks that @past and @feed have exactly the commands with these names.
func TestCategoriesOfThePast(t *testing.T) {
	for _, row := range command.All() {
		for _, category := range []string{"past", "feed"} {
			if row.HasCategory(category) != strings.HasPrefix(row.Name, category+".") {
				t.Errorf("%s has the categories %s", row.Name, row.Categories)
			}
		}
	}
	for _, c := range []checkCase{
		{"~* +@read", "PAST.LOG a", Granted},
		{"~* +@read -@past -@feed", "PAST.LOG a", DeniedCommand},
		{"~* +@read -@past -@feed", "FEED.READ 0 1 2", DeniedCommand},
		{"~* +@read -@past -@feed", "GET a", Granted},
		{"~* +@feed", "FEED.READ 0 1 2", Granted},
		{"~* +@feed", "GET a", DeniedCommand},
		{"+psync -@feed", "FEED.SHARDS", Granted}, // a replica needs it, and it shows no data
	} {
		c.check(t)
	}
}
