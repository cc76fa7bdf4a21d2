package server

import (
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

// all runs commands that must not fail.
func (c *client) all(lines ...string) {
	c.t.Helper()
	for _, line := range lines {
		if got := c.do(line); strings.HasPrefix(got, "-") {
			c.t.Fatalf("%s: %s", line, got)
		}
	}
}

// pages returns the verbs and cursors of a key's changes. It asks for count changes at a time.
func (c *client) pages(key string, count int) (verbs, cursors []string) {
	c.t.Helper()
	args := []string{"PAST.LOG", key, "COUNT", strconv.Itoa(count)}
	for {
		r, err := c.Do(args...)
		if err != nil || r.IsError() {
			c.t.Fatal(r.String(), err)
		}
		if len(r.Elems) == 0 {
			return verbs, cursors
		}
		for i := range r.Elems {
			v := fieldsOf(&r.Elems[i])
			verbs, cursors = append(verbs, string(v["effect"].Elems[0].Str)), append(cursors, string(v["cursor"].Str))
		}
		args = append(args[:4], "BEFORE", cursors[len(cursors)-1])
	}
}

// TestPastLogPages: pages of any size have all changes of a key.
func TestPastLogPages(t *testing.T) {
	c := start(t, testOptions{databases: 3}).client()
	c.all("SELECT 2", "SET stays 1", "SELECT 0", "SET k 1", "FLUSHALL", "SELECT 2", "SET stays 1", "SELECT 0")
	c.all("SET k 2", "DEL k", "SET other 1", "FLUSHDB", "SET other 1", "FLUSHDB")
	for count := 1; count <= 5; count++ {
		if got, _ := c.pages("k", count); strings.Join(got, " ") != "DEL SET FLUSHALL SET" {
			t.Errorf("COUNT %d: %q", count, got)
		}
	}

	// The key has come from another database.
	c.all("SELECT 1", "SET moved 1", "SWAPDB 0 1", "SELECT 0", "FLUSHDB")
	c.effects("moved", "client FLUSHDB", "client SWAPDB 0 1")
}

// TestPastRestoresStreams: a stream comes back with what it knew of entries that were deleted.
func TestPastRestoresStreams(t *testing.T) {
	c := start(t, testOptions{}).client()
	c.all("XADD x 1-1 a 1", "XADD x 2-1 a 1", "XADD x 3-1 a 1", "XGROUP CREATE x g 0",
		"XREADGROUP GROUP g c STREAMS x >", "XDEL x 3-1", "XTRIM x MAXLEN 1")
	c.all("XADD y IDMP producer id * a 1", "XTRIM y MAXLEN 0")
	then := moment()
	c.want("DEL x y", ":2")
	c.want("PAST.RESTORE "+then+" KEY x", ":1")
	c.want("XPENDING x g", "*[:3 1-1 3-1 *")
	c.want("PAST.RESTORE "+then+" KEY y", ":1")
	c.want("PAST.DIFF "+then+" latest", "*[]")
}

// TestPastDeadlines: a key is there at a point before its deadline. A restore does not promise keys
// and fields whose deadline has passed since.
func TestPastDeadlines(t *testing.T) {
	c := start(t, testOptions{}).client()
	c.all("MULTI", "SET k v PX 20", "APPEND k w", "HSET h a 1 b 2", "HPEXPIRE h 20 FIELDS 1 a", "EXEC")
	wait.For(t, "the expiry is in the log", func() bool {
		c.all("EXISTS k", "HGET h a")
		k, _ := c.pages("k", 10)
		h, _ := c.pages("h", 10)
		return k[0] == "DEL" && h[0] == "HDEL"
	})
	moment()
	c.all("MSET a 1 b 2 c 3 d 4 e 5 f 6 g 7 i 8 j 9 l 10 m 11 n 12 o 13 p 14 q 15 r 16")

	_, cursors := c.pages("k", 10)
	c.want("PAST.AT "+cursors[1]+" GET k", "v")
	c.want("PAST.RESTORE "+cursors[0]+" KEY k DRYRUN", "*[]")
	c.want("PAST.RESTORE "+cursors[0]+" KEY k", ":0")
	_, cursors = c.pages("h", 10)
	c.want("PAST.RESTORE "+cursors[0]+" KEY h", ":0")

	c.want("SET long v PX 100000", "+OK")
	moment()
	if got := c.do("PAST.AT latest PTTL long"); got == ":100000" {
		t.Errorf("the time stands still in the latest state: PTTL is %s", got)
	}
}

// TestPastWithEqualCursors: two shards can have the same generation by chance. The time of a cursor
// is still that of the key's shard.
func TestPastWithEqualCursors(t *testing.T) {
	c := start(t, testOptions{random: func() uint64 { return 7 }}).client()
	c.want("SET k v PX 5", "+OK")
	wait.For(t, "the key is gone", func() bool { return c.do("GET k") == "nil" })
	moment()

	// The other shard gets one frame, so its tail is the cursor of the key's DEL.
	c.all("MSET a 1 b 2 c 3 d 4 e 5 f 6 g 7 i 8 j 9 l 10 m 11 n 12 o 13 p 14 q 15 r 16")
	_, cursors := c.pages("k", 10)
	c.want("PAST.AT "+cursors[0]+" GET k", "v")
}

// TestPastSort: SORT_RO runs in the past, unless a pattern names other keys.
func TestPastSort(t *testing.T) {
	c := start(t, testOptions{}).client()
	c.all("RPUSH l 2 1")
	then := moment()
	c.all("DEL l")
	c.want("PAST.AT "+then+" SORT_RO l", "*[1 2]")
	c.want("PAST.AT "+then+" SORT_RO l BY nosort GET #", "*[2 1]")
	c.want("PAST.AT "+then+" SORT_RO l GET w*", "-ERR PAST.AT runs only commands that read*")
	c.want("PAST.AT "+then+" SORT_RO l BY w*", "-ERR PAST.AT runs only commands that read*")
}

// TestPastBeforeInDatabase: before: finds a command that has changed the selected database.
func TestPastBeforeInDatabase(t *testing.T) {
	c := start(t, testOptions{databases: 3}).client()
	c.all("SELECT 2", "SET stays 1")
	for db := range 2 {
		c.all("SELECT "+strconv.Itoa(db), "SET k v"+strconv.Itoa(db), "RENAME k j", "FLUSHDB")
		moment()
	}
	c.all("SELECT 0")
	c.want("PAST.AT before:RENAME GET k", "v0")
	c.want("PAST.RESTORE before:FLUSHDB KEY j", ":1")
	c.want("MOVE j 1", ":1")
	c.want("PAST.AT before:MOVE GET j", "v0")
}

// TestPastBeforeHidesKeys: before: tells nothing about keys that the user may not read.
func TestPastBeforeHidesKeys(t *testing.T) {
	s := start(t, testOptions{})
	admin, app := s.client(), s.client()
	admin.all("SET app:1 one", "SET app:1 two", "SET secret abc", "ACL SETUSER app on nopass ~app:* %W~secret +@all")
	app.all("AUTH app x")
	for point, want := range map[string]string{
		"before:SET app:1 t*":  "one",
		"before:SET secret a*": "-ERR no change in the log matches*",
		"before:SET * abc":     "-ERR no change in the log matches*",
	} {
		r, err := app.Do("PAST.AT", point, "GET", "app:1")
		if err != nil || !fits(show(&r), want) {
			t.Errorf("%s: got %s, %v, want %s", point, show(&r), err, want)
		}
	}
}

// TestPastRestoreAboveMaxMemory: above maxmemory a restore may only remove keys.
func TestPastRestoreAboveMaxMemory(t *testing.T) {
	c := start(t, testOptions{}).client()
	c.all("SET old 1")
	then := moment()
	c.all("DEL old", "SET new 1", "CONFIG SET maxmemory 1")
	c.want("PAST.RESTORE "+then+" KEY old new", "-OOM *")
	c.want("MGET old new", "*[nil 1]")
	c.want("PAST.RESTORE "+then+" KEY old DRYRUN", "*[*[key old *")
	c.want("PAST.RESTORE "+then+" KEY new", ":1")
}
