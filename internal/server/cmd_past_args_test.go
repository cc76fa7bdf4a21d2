package server

import (
	"strconv"
	"strings"
	"testing"
)

// words runs a command whose arguments may have spaces, and returns its reply as one line.
func (c *client) words(args ...string) string {
	c.t.Helper()
	r, err := c.Do(args...)
	if err != nil {
		c.t.Fatal(err)
	}
	return show(&r)
}

// has runs a command and checks that its reply has all the texts.
func (c *client) has(line string, texts ...string) {
	c.t.Helper()
	got := c.do(line)
	for _, text := range texts {
		if !strings.Contains(got, text) {
			c.t.Errorf("%s\n got %s\nwant %s in it", line, got, text)
		}
	}
}

// fill sets n keys with a prefix to values of a size.
func (c *client) fill(prefix string, n, size int) {
	c.t.Helper()
	args, value := []string{"MSET"}, strings.Repeat("v", size)
	for i := range n {
		args = append(args, prefix+strconv.Itoa(i), value)
	}
	if got := c.words(args...); got != "+OK" {
		c.t.Fatal(got)
	}
}

// TestPastNamesMistakes: what a user has probably not meant gets an error that names the word.
func TestPastNamesMistakes(t *testing.T) {
	c := start(t, testOptions{}).client()
	c.all("MSET user:1 a user:2 b a*b 1")
	then := moment()
	c.all("DEL user:1 user:2")
	c.has("PAST.RESTORE "+then+" PREFIX user:* MISSING", `-ERR no key has the prefix "user:*"`, `Try "user:"`)
	c.has("PAST.DIFF "+then+" latest PREFIX user:*", `-ERR no key has the prefix "user:*"`)
	c.want("PAST.RESTORE "+then+" PREFIX a*", ":0")
	c.has("PAST.AT yesterday 10:42 GET a", `in quotes, as in "yesterday 10:42"`)
	c.has("PAST.AT before:DEL user:1 GET a", `in quotes, as in "before:DEL user:1"`)
	c.has("PAST.RESTORE 2020-12-26 10:42 KEY a", `in quotes, as in "2020-12-26 10:42"`)
	c.has("PAST.DIFF latest 2 hours ago", `in quotes, as in "2 hours ago"`)
	c.has("PAST.RESTORE latest PREFIX a EVERYWHERE", `-ERR syntax error at "EVERYWHERE"`)
	c.has("PAST.RESTORE latest KEYS 3 a b", `-ERR syntax error at "3"`)
	c.has("PAST.LOG a LIMIT 3", `-ERR syntax error at "LIMIT"`)
}

// TestPastAfterTwoFlushes: the state before the second FLUSHALL is empty, and the error has the
// point before the first.
func TestPastAfterTwoFlushes(t *testing.T) {
	c := start(t, testOptions{}).client()
	c.all("FLUSHALL")
	c.want("PAST.RESTORE before:FLUSHALL PREFIX k MISSING", ":0")
	c.all("MSET k1 a k2 b", "FLUSHALL", "FLUSHALL", "FLUSHALL", "SET k3 new")
	c.has("PAST.RESTORE before:FLUSHALL PREFIX k", "is empty", "An earlier FLUSHALL")
	words := strings.Fields(c.do("PAST.RESTORE before:FLUSHALL PREFIX k MISSING"))
	c.want("PAST.RESTORE "+words[len(words)-1]+" PREFIX k MISSING", ":2")
	c.want("MGET k1 k2 k3", "*[a b new]")
}

// TestPastExplains: PAST.POINT, PAST.HELP and PAST.LOG TEXT are for people.
func TestPastExplains(t *testing.T) {
	c := start(t, testOptions{}).client()
	c.all("CLIENT SETNAME shop", "SET k 1")
	then := moment()
	c.all("INCR k")
	c.want("PAST.POINT "+then, "*[time "+then+" before nil cursors *")
	c.has("PAST.POINT before:INCR", "before SET k 2 cursors")
	c.has("PAST.LOG k TEXT COUNT 1", "*["+then[:4]+"-", " user=default client=shop command=INCR SET k 2]")
	c.has("PAST.HELP", "PAST.RESTORE <point>")
}

// TestPastAtWholeDatabase: PAST.AT lists and counts the keys of the selected database.
func TestPastAtWholeDatabase(t *testing.T) {
	c := start(t, testOptions{databases: 2}).client()
	c.all("SET other 1", "SELECT 1", "SET k v")
	digest := c.do("PREFIX.DIGEST k")
	c.all("FLUSHALL")
	c.want("PAST.AT before:FLUSHALL DBSIZE", ":1")
	c.want("PAST.AT before:FLUSHALL KEYS *", "*[k]")
	c.want("PAST.AT before:FLUSHALL SCAN 0 COUNT 1000", "*[0 *[k]]")
	c.want("PAST.AT before:FLUSHALL PREFIX.DIGEST k", digest)
	c.want("PAST.AT latest DBSIZE", ":0")
}

// TestPastRestoreOptions: option words after KEY are options, and KEYS takes any name.
func TestPastRestoreOptions(t *testing.T) {
	c := start(t, testOptions{databases: 3}).client()
	c.all("MSET k old MISSING old", "SELECT 2", "SET k old2", "SELECT 0")
	restore := "PAST.RESTORE " + moment()
	c.all("MSET k new MISSING new", "SELECT 2", "DEL k", "SELECT 0")
	c.want(restore+" KEY k MISSING", ":0")
	c.want(restore+" KEY k DRY-RUN", "*[*[key k change changed *")
	c.want(restore+" KEY k ALLDBS MISSING DRYRUN", `*[*[key k change added old nil new string "old2" db :2]]`)
	c.want("MGET k MISSING", "*[new new]")
	c.want(restore+" KEYS 2 k MISSING ALLDBS", ":3")
	c.want("MGET k MISSING", "*[old old]")
	c.want("COMMAND GETKEYS PAST.RESTORE x KEYS 2 k MISSING DRYRUN", "*[k MISSING]")

	c.all("ACL SETUSER app on nopass ~k +@all", "AUTH app x")
	c.want(restore+" KEYS 1 k", ":0")
	c.want(restore+" KEYS 2 k MISSING", "-NOPERM *")
	c.want(restore+" PREFIX k", "-NOPERM *")
}

// TestPastRestoreInParts: INPARTS restores all databases in many groups. A restore that does not
// fit maxmemory evicts nothing.
func TestPastRestoreInParts(t *testing.T) {
	s := start(t, testOptions{databases: 3})
	c := s.client()
	for db := range 3 {
		c.all("SELECT "+strconv.Itoa(db), "RPUSH list a b")
		c.fill("key", 1000, 100)
	}
	digest := c.do("DEBUG DIGEST")
	c.all("FLUSHALL", "SET new 1")

	used, _ := strconv.Atoi(c.field("memory", "used_memory"))
	c.all("CONFIG SET maxmemory-policy allkeys-lru maxmemory " + strconv.Itoa(used+200_000))
	c.want("PAST.RESTORE before:FLUSHALL PREFIX key ALLDBS INPARTS", "-OOM the keys need *")
	c.want("DBSIZE", ":1")
	c.all("CONFIG SET maxmemory 0")

	if got := c.words("PAST.RESTORE", "before:FLUSHALL", "PREFIX", "", "ALLDBS", "INPARTS"); got != ":3004" {
		t.Fatal(got)
	}
	c.want("DEBUG DIGEST", digest)
}

// TestPastBeforeHidesValues: a user who may use a key but not read it can't guess its value.
func TestPastBeforeHidesValues(t *testing.T) {
	s := start(t, testOptions{})
	admin, app := s.client(), s.client()
	admin.all("SET app:1 one", "SET sec:pin 4711", "HSET sec:card pin 4711")
	admin.words("ACL", "SETUSER", "app", "on", "nopass", "~app:*", "+@all", "(~sec:* +exists +set)")
	app.all("AUTH app x")
	for _, point := range []string{"before:SET sec:pin 47*", "before:HSET sec:card pin 47*"} {
		if got := app.words("PAST.AT", point, "EXISTS", "app:1"); !fits(got, "-ERR no change in the log matches*") {
			t.Errorf("%s: %s", point, got)
		}
	}
	if got := app.words("PAST.POINT", "before:SET sec:pin"); !strings.Contains(got, "before SET cursors") {
		t.Errorf("PAST.POINT: %s", got)
	}
}

// TestPastFlushOfOneDatabase: a routine FLUSHDB after an accidental FLUSHALL is not taken for one.
func TestPastFlushOfOneDatabase(t *testing.T) {
	c := start(t, testOptions{databases: 2}).client()
	c.all("SET k v", "FLUSHALL", "SELECT 1", "SET cache 1", "FLUSHDB", "SELECT 0")
	c.want("PAST.AT before:FLUSHALL GET k", "v")
	c.has("PAST.UNDO COMMAND FLUSHALL", "keys :1 ", "key k ")
}

// TestPastLogBeforeSwap: the changes of a key do not end at a SWAPDB.
func TestPastLogBeforeSwap(t *testing.T) {
	c := start(t, testOptions{databases: 2}).client()
	c.all("SET k old", "SWAPDB 0 1", "SET k new")
	c.effects("k", "client SET k new", "client SWAPDB 0 1", "client SET k old")
}
