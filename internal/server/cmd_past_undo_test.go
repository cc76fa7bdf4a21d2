package server

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

// undo runs PAST.UNDO, compares the numbers of changed keys and conflicts, and returns the ID.
func (c *client) undo(keys, conflicts int, args ...string) (id string) {
	c.t.Helper()
	r, err := c.Do(append([]string{"PAST.UNDO"}, args...)...)
	if err != nil || !r.IsAggregate() {
		c.t.Fatalf("PAST.UNDO %q: %s, %v", args, show(&r), err)
	}
	f := fieldsOf(&r)
	if show(f["keys"]) != ":"+strconv.Itoa(keys) || show(f["conflicts"]) != ":"+strconv.Itoa(conflicts) {
		c.t.Errorf("PAST.UNDO %q: want %d keys and %d conflicts, got %s", args, keys, conflicts, show(&r))
	}
	return string(f["id"].Str)
}

// TestUndoFlushAll: all databases come back, and what was written since stays.
func TestUndoFlushAll(t *testing.T) {
	c := start(t, testOptions{databases: 3}).client()
	for db := range 3 {
		c.all("SELECT "+strconv.Itoa(db), "RPUSH list a b", "HSET h f v", "EXPIRE h 1000", "XADD s 1-1 f v")
		c.fill("key", 700, 10)
	}
	c.all("SAVE", "SET late 1")
	before := c.do("DEBUG DIGEST")
	c.all("FLUSHALL", "FLUSHALL", "SET key1 mine", "SET key2 vvvvvvvvvv", "SET key3 gone", "DEL key3", "SET new 1")
	flushed := c.do("DEBUG DIGEST")

	c.has("PAST.UNDO COMMAND FLUSHALL DRYRUN", "id nil", " before FLUSHALL until ", "keys :2107 conflicts :2",
		"first-keys *[*[db :0 key h part key name  found nil former hash of length 1]",
		"first-conflicts *[*[db :2 key key1 part key name  found mine former vvvvvvvvvv mergeable :1 merged mine")
	c.want("DEBUG DIGEST", flushed)

	id := c.undo(2107, 2, "COMMAND", "FLUSHALL")
	c.undo(0, 2, "COMMAND", "FLUSHALL")
	c.has("PAST.LOG late TEXT", "cause=restore user=default client=undo:"+id+" command=PAST.UNDO SET late 1")
	again := c.undo(2107, 0, "ID", id)
	c.want("DEBUG DIGEST", flushed)
	c.undo(2107, 0, "ID", again)
	c.all("MSET key1 vvvvvvvvvv key3 vvvvvvvvvv", "DEL new")
	c.want("DEBUG DIGEST", before)
}

// TestUndoDeploy: the fields of one client go back, and those of others stay.
func TestUndoDeploy(t *testing.T) {
	s := start(t, testOptions{})
	good, bad := s.client(), s.client()
	good.all("HSET u plan free name Ada city Rome", "SET n 1", "SET session x")
	bad.all("CLIENT SETNAME v42", "HSET u plan pro city Oslo extra 1", "SET n 2", "PEXPIRE session 1", "SET made 1")
	good.all("HSET u name Grace city Bern")
	wait.For(t, "the session has expired", func() bool { return good.do("EXISTS session") == ":0" })

	good.has("PAST.UNDO SINCE -1h CLIENT v42", "keys :4 conflicts :1",
		"*[db :0 key u part field name plan found pro former free]",
		"first-conflicts *[*[db :0 key u part field name city found Bern former Rome mergeable :1")
	good.want("HMGET u plan name city extra", "*[free Grace Bern nil]")
	good.want("MGET n session made", "*[1 x nil]")
	good.want("TTL session", ":-1")
}

// TestUndoCommands: COMMAND takes back all frames of a command, and no others.
func TestUndoCommands(t *testing.T) {
	c := start(t, testOptions{databases: 3}).client()
	c.fill("k", 20, 1)
	c.all("RPUSH from a b", "EXPIRE from 1000", "HSET to f v", "SADD set a b", "SELECT 1", "SET k1 one", "SET only 1",
		"SELECT 0")
	want := c.do("DEBUG DIGEST")
	for _, step := range []struct {
		line string
		keys int
	}{
		{"RENAME from to", 2},
		{"MOVE set 2", 2},
		{"DEL k1 k2 k3 k4 k5 k6", 6},
		{"FLUSHDB", 23},
		{"SWAPDB 0 1", 48},
		{"EVAL redis.call('DEL','k1');redis.call('SADD','set','c') 0", 2},
		{"PAST.RESTORE empty PREFIX k1", 11},
		{"EXPIRE from 5", 1},
	} {
		c.all(step.line)
		c.undo(step.keys, 0, "COMMAND", strings.Fields(step.line)[0])
		c.undo(0, 0, "COMMAND", strings.Fields(step.line)[0])
		if got := c.do("DEBUG DIGEST"); got != want {
			t.Fatalf("after the undo of %s the keys differ", step.line)
		}
	}

	since := moment()
	c.all("MULTI", "DEL k1", "SET k2 stays", "EXEC", "DEL k3 set", "DEL k10", "SELECT 1", "DEL k1")
	until := moment()
	c.all("SELECT 0", "DEL k4")
	c.undo(3, 0, "SINCE", since, "UNTIL", until, "COMMAND", "DEL", "PREFIX", "k", "DB", "0")
	c.want("MGET k1 k2 k3 k10 k4", "*[v stays v v nil]")
	c.want("EXISTS set", ":0")
}

// TestUndoFlushingScript: a script is undone with its FLUSHALL and with what it wrote afterwards,
// in whichever shards that is.
func TestUndoFlushingScript(t *testing.T) {
	c := start(t, testOptions{}).client()
	c.fill("k", 12, 1)
	want := c.do("DEBUG DIGEST")
	for i := range 12 {
		c.all("EVAL redis.call('FLUSHALL');redis.call('SET','k" + strconv.Itoa(i) + "','x');redis.call('SET','new','x') 0")
		c.undo(13, 0, "COMMAND", "EVAL")
		c.want("DEBUG DIGEST", want)
	}
}

// TestUndoFollowsSwap: keys that another client's SWAPDB has moved are undone where they are now.
func TestUndoFollowsSwap(t *testing.T) {
	s := start(t, testOptions{databases: 3})
	c, bad := s.client(), s.client()
	c.all("SELECT 2", "MSET k old gone old", "SWAPDB 0 2")
	bad.all("CLIENT SETNAME bad", "SET k bad", "DEL gone")
	c.all("SWAPDB 0 1", "SELECT 0", "SET k other")
	c.undo(2, 0, "SINCE", "-1h", "CLIENT", "bad")
	c.want("MGET k gone", "*[other nil]")
	c.all("SELECT 1")
	c.want("MGET k gone", "*[old old]")
}

// TestUndoKeepsExpiry: a key whose own TTL has passed does not come back.
func TestUndoKeepsExpiry(t *testing.T) {
	c := start(t, testOptions{}).client()
	at := strconv.FormatInt(time.Now().Add(time.Second).UnixMilli(), 10)
	c.all("MULTI", "SET a 1 PXAT "+at, "SET b 1 PXAT "+at, "SET c 1 PXAT "+at, "HSET h f 1 g 1",
		"HPEXPIREAT h "+at+" FIELDS 1 f", "EXEC")
	c.all("CLIENT SETNAME bad", "DEL a h", "SET b 2 KEEPTTL", "PERSIST c")
	wait.For(t, "b has expired", func() bool { return c.do("EXISTS b") == ":0" })
	c.has("PAST.UNDO SINCE -1h CLIENT bad", "conflicts :0")
	c.want("EXISTS a b c", ":0")
	c.want("HGETALL h", "*[g 1]")
}

// TestUndoRefuses: wrong requests change nothing, and the error names the mistake.
func TestUndoRefuses(t *testing.T) {
	c := start(t, testOptions{}).client()
	first := moment()
	c.all("SET user:1 a", "DEL user:1")
	for line, want := range map[string]string{
		"":                                      "-ERR say which changes to undo*",
		"CLIENT app":                            "-ERR say which changes to undo*",
		"SINCE":                                 `-ERR syntax error at "SINCE"*`,
		"SINCE -1h SINCE -2h":                   `-ERR syntax error at "SINCE"*`,
		"SINCE yesterday 10:42":                 `-ERR syntax error at "10:42": put a point with spaces in quotes*`,
		"COMMAND DEL user:1":                    `-ERR syntax error at "user:1": want an option. Put a command*`,
		"COMMAND GET":                           `-ERR command "GET": GET changes no keys*`,
		"COMMAND FLUSHALL":                      "-ERR no change in the log matches FLUSHALL*",
		"COMMAND DEL PREFIX user:*":             `-ERR no key has the prefix "user:*"*`,
		"COMMAND DEL DB 1":                      "-ERR DB index is out of range",
		"SINCE latest UNTIL " + first:           "-ERR the point of UNTIL is before that of SINCE",
		"ID x":                                  `-ERR "x" is not the ID of an undo`,
		"ID 1700000000000-abcd":                 "-ERR the log has no change of an undo*",
		"ID 1700000000000-abcd COMMAND FLUSHDB": "-ERR an ID goes only with*",
	} {
		c.want("PAST.UNDO "+line, want)
	}
	if got := c.words("PAST.UNDO", "SINCE", "-1h", "CLIENT", ""); got != "-ERR the value of CLIENT is empty" {
		t.Error(got)
	}
	c.want("DBSIZE", ":0")
	c.want("PAST.PROGRESS", "nil")
}

// TestUndoAccess: a user undoes only keys and databases that the user may read and write.
func TestUndoAccess(t *testing.T) {
	s := start(t, testOptions{databases: 3})
	admin, app := s.client(), s.client()
	admin.all("MSET app:1 a secret b", "SELECT 2", "SET app:2 c", "FLUSHALL",
		"ACL SETUSER app on nopass ~app:* %R~secret +@all -select +select|1")
	app.all("AUTH app x")
	for _, line := range []string{
		"UNDO COMMAND FLUSHALL DB 0", "UNDO COMMAND FLUSHALL PREFIX secret DB 0", "UNDO COMMAND FLUSHALL PREFIX app:",
		"UNDO COMMAND FLUSHALL PREFIX app: DB 2", "UNDO DB 0 CLIENT PREFIX SINCE -1h",
		"RESTORE before:FLUSHALL PREFIX app: ALLDBS",
	} {
		app.want("PAST."+line, "-NOPERM *")
	}
	id := app.undo(1, 0, "COMMAND", "FLUSHALL", "PREFIX", "app:", "DB", "0")
	admin.want("DBSIZE", ":0")
	admin.all("SELECT 0")
	admin.want("MGET app:1 secret", "*[a nil]")
	admin.has("PAST.LOG app:1 TEXT", "user=app client=undo:"+id)

	admin.all("SWAPDB 0 2")
	app.want("PAST.UNDO ID "+id+" PREFIX app: DB 0", "-NOPERM a SWAPDB has moved the keys to database 2*")
}

// TestUndoDoesNotEvict: an undo that does not fit maxmemory is refused.
func TestUndoDoesNotEvict(t *testing.T) {
	c := start(t, testOptions{}).client()
	for i := range 30 { // the buffer of one long request would count in used_memory for a while
		c.fill("old"+strconv.Itoa(i)+":", 100, 100)
	}
	c.all("FLUSHALL")
	c.fill("new", 100, 100)
	used, _ := strconv.Atoi(c.field("memory", "used_memory"))
	c.all("CONFIG SET maxmemory-policy allkeys-lru maxmemory " + strconv.Itoa(used+200_000))
	c.want("PAST.UNDO COMMAND FLUSHALL", "-OOM the keys need *")
	c.want("DBSIZE", ":100")
	c.undo(100, 0, "COMMAND", "FLUSHALL", "PREFIX", "old9")
	c.want("DBSIZE", ":200")
}

// TestUndoRenameOverShards: both keys of a RENAME come back, whichever shards they are in.
func TestUndoRenameOverShards(t *testing.T) {
	c := start(t, testOptions{}).client()
	for i := range 24 {
		from, to := "from"+strconv.Itoa(i), "to"+strconv.Itoa(i)
		time.Sleep(2 * time.Millisecond) // shards have no order within a millisecond
		c.all("SET "+to+" b", "RPUSH "+from+" a", "RENAME "+from+" "+to)
		c.undo(2, 0, "COMMAND", "RENAME")
		c.want("LLEN "+from, ":1")
		c.want("GET "+to, "b")
	}
}

func TestPastLimitsAndProgress(t *testing.T) {
	c, long := start(t, testOptions{}).client(), strings.Repeat("x", 64<<10+1)
	c.want("PAST.UNDO SINCE empty CLIENT "+long, "-ERR the word*")
	c.want("PAST.ACTIVITY PREFIX "+long, "-ERR the word*")
	c.want("PAST.PROGRESS ACTIVITY", "nil")
	c.want("PAST.PROGRESS ACTIVTY", "-ERR syntax error*")
}
