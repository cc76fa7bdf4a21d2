package server

import (
	"net"
	"strings"
	"testing"
)

// TestUndoSelectsWhatWasTyped: amounts and TTLs count, and words that the log lacks are refused.
func TestUndoSelectsWhatWasTyped(t *testing.T) {
	c := start(t, testOptions{}).client()
	for _, x := range []struct{ writes, selection, read, want string }{
		{"SET hits 10; INCRBY hits 1000; INCR hits", "INCRBY hits 1000", "GET hits", "11"},
		{"SET a 10; INCRBY a 1; DECRBY a 7; INCRBY a 7", "DECRBY a 7", "GET a", "18"},
		{"MULTI; SET b 1; INCRBY b 5; INCRBY b 2; EXEC", "INCRBY [b] 5", "GET b", "3"},
		{"HINCRBY h f 3; HINCRBY h f 50; HINCRBY h f 4", "HINCRBY h f 50", "HGET h f", "7"},
		{"ZADD z 1 m; ZINCRBY z 0.5 m; ZINCRBY z 2 m", "ZINCRBY z 0.5 m", "ZSCORE z m", "3"},
		{"MSET x 1 y 1; EXPIRE x 1000; EXPIRE y 86400", "EXPIRE * 1000", "TTL x", ":-1"},
		{"SET p 1 EX 500; SET q 1 EX 501; SET r 1", "SET * * EX 500", "EXISTS p q r", ":2"},
	} {
		c.all(strings.Split(x.writes, "; ")...)
		c.undo(1, 0, "SINCE", "-1h", "COMMAND", x.selection, "ONCONFLICT", "MERGE", "DRYRUN")
		c.undo(1, 0, "COMMAND", x.selection, "ONCONFLICT", "MERGE")
		c.want(x.read, x.want)
	}
	c.replyHas([]string{"SET hits 1010"}, "PAST.POINT", "before:INCRBY hits 1000")

	c.all("RPUSH l a b c", "LTRIM l 0 0")
	c.replyHas([]string{"Select 'LTRIM l * *'"}, "PAST.UNDO", "COMMAND", "LTRIM l 0 0")
	c.undo(1, 0, "COMMAND", "LTRIM l * *")
}

// replyHas checks that the reply to a command has some texts. After a "!" it must lack the text.
func (c *client) replyHas(texts []string, args ...string) {
	c.t.Helper()
	r, err := c.Do(args...)
	for _, text := range texts {
		text, lacks := strings.CutPrefix(text, "!")
		if err != nil || strings.Contains(show(&r), text) == lacks {
			c.t.Errorf("%q: want %q in %s (%v)", args, texts, show(&r), err)
		}
	}
}

func TestUndoSelectors(t *testing.T) {
	srv := start(t, testOptions{})
	app, script := srv.client(), srv.client()
	app.all("MSET a:1 1 a:2 1 b:1 1 b:2 1 c 1", "CLIENT SETNAME app", "DEL a:1")
	script.all("UNLINK a:2 b:1 b:2 c")
	info, _ := script.Do("CLIENT", "INFO")
	addr := strings.TrimPrefix(strings.Fields(string(info.Str))[1], "addr=")
	_, port, _ := net.SplitHostPort(addr)

	const dels = "SINCE -1h DRYRUN COMMAND DEL "
	for options, keys := range map[string]int{
		"": 5, "EXACT": 1, "UNNAMED": 4, "UNNAMED CLIENT app": 5, "KEY c WHOLE": 4, "KEY c WHOLE EXCEPT b:": 2,
		"ADDR " + addr: 4, "ADDR 127.0.0.1": 5, "ADDR 127.0.0.0/8": 5, "ADDR *:" + port: 4, "ADDR ::1 ADDR 127.*": 5,
		"PREFIX b: PREFIX a:1 PREFIX b:1": 3, "KEY c KEY a:1 KEY b:": 2, "EXCEPT a: EXCEPT b:2": 2, "PREFIX a EXCEPT a:1": 1,
	} {
		app.undo(keys, 0, strings.Fields(dels+options)...)
	}
	for options, want := range map[string]string{
		"":               "changes :4 address " + addr + " command UNLINK connections :1 wrote-more :0",
		"ADDR 127.0.0.2": "unknown-names *[127.0.0.2]",
		"ADDR web-1":     "want one like 10.0.3.7",
		"EXCEPT a:*":     "a prefix is not a pattern",
		"CAUSE expired":  "want evicted or copy",
		"CAUSE copy":     "have no command",
	} {
		app.replyHas([]string{want}, strings.Fields("PAST.UNDO "+dels+options)...)
	}

	// Each repeated option needs its permission.
	app.all("ACL SETUSER u on nopass ~a:* +@all", "AUTH u x")
	app.undo(2, 0, strings.Fields(dels+"KEY a:1 KEY a:2")...)
	for _, options := range []string{"KEY a:1 KEY c", "PREFIX a: PREFIX b:", "EXCEPT b: EXCEPT c", "PREFIX a: WHOLE"} {
		app.replyHas([]string{"NOPERM"}, strings.Fields("PAST.UNDO "+dels+options)...)
	}
}

func TestActivityOptionsAndPermissions(t *testing.T) {
	c := start(t, testOptions{databases: 2}).client()
	c.replyHas([]string{"[]"}, "PAST.ACTIVITY")
	c.all("MSET {a}:1 1 {a}:2 1 {a}secret:1 1", "SELECT 1", "HSET other:1 f v")
	before := moment()
	c.all("FLUSHDB")
	for options, want := range map[string][]string{
		"":                     {"changes :2 command MSET prefix {a}: db :0", "other: db :1", "secret"},
		"COUNT 1":              {"changes :1 command FLUSHDB", "unusual flush", "COMMAND FLUSHDB DB 1]", "!MSET"},
		"PREFIX {a}:1":         {"COMMAND MSET PREFIX {a}:1 ", "FLUSHDB PREFIX {a}:1 ", "!secret"},
		"UNTIL " + before:      {"MSET", "!FLUSHDB"},
		"SINCE before:FLUSHDB": {"!MSET", "FLUSHDB"},
		"SINCE -1m UNTIL -2m":  {"is before"},
		"COUNT 1 COUNT 2":      {"syntax error"},
		"SINCE":                {"syntax error"},
	} {
		c.replyHas(want, strings.Fields("PAST.ACTIVITY "+options)...)
	}
	c.all("ACL SETUSER u on nopass ~{a}:* +@all", "AUTH u x")
	c.replyHas([]string{"changes :2 command MSET", "!secret", "!other:"}, "PAST.ACTIVITY")
}
