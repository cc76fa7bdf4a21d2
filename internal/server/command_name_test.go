package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

// commands compares which commands have changed a key, the oldest first. Repeats count once.
func (c *client) commands(key, want string) {
	c.t.Helper()
	r, err := c.Must("PAST.LOG", key, "COUNT", "10000")
	got, last := "", "?"
	for _, v := range r.Elems {
		if name, _ := v.Field("command"); name.Text() != last {
			got, last = "["+name.Text()+"]"+got, name.Text()
		}
	}
	if err != nil || got != want {
		c.t.Errorf("%s was changed by %s, want %s (%v)", key, got, want, err)
	}
}

// TestCommandNames: each way to write names its command, on a primary and on its replica.
func TestCommandNames(t *testing.T) {
	a, b := start(t, testOptions{}), start(t, testOptions{})
	c, worker := a.client(), a.client()
	b.client().want("REPLICAOF 127.0.0.1 "+a.port(), "+OK")
	b.linked()

	c.want("SET n 1", "+OK")
	c.want("incrby n 1", ":2")
	c.want("EVAL redis.call('decr','n') 0", "nil")
	c.want("PAST.RESTORE empty KEY n", ":1")

	worker.send("BLPOP jobs 0")
	wait.For(t, "BLPOP to wait", func() bool { return c.field("clients", "total_blocking_keys") == "1" })
	c.want("RPUSH jobs 1", ":1")
	worker.read()

	c.want("PSETEX brief 1 1", "+OK")
	wait.For(t, "expiry", func() bool { return c.do("GET brief") == "nil" })

	// A set of this size is renamed as a large group.
	members := []string{"SADD", "large"}
	for i := range 30_000 {
		members = append(members, fmt.Sprint("m", i))
	}
	c.want(strings.Join(members, " "), ":30000")
	c.want("RENAME large renamed", "+OK")
	c.want("FLUSHDB", "+OK")

	b.follows(a)
	for _, s := range []*testServer{a, b} {
		c := s.client()
		c.commands("n", "[SET][INCRBY][DECR][PAST.RESTORE]")
		c.commands("jobs", "[RPUSH][BLPOP]")
		c.commands("brief", "[PSETEX][]")
		c.commands("renamed", "[RENAME][FLUSHDB]")
	}
	if got := c.do("PAST.LOG n TEXT"); !strings.Contains(got, " command=INCRBY SET n 2") ||
		strings.Contains(got, "command=SET") {
		t.Errorf("as text: %s", got)
	}
}

// TestFeedNamesCommands: WITHMETA has the command of a change and of a flush.
func TestFeedNamesCommands(t *testing.T) {
	c := start(t, testOptions{}).client()
	from, err := c.Must("FEED.FOLLOW", "$")
	if err != nil {
		t.Fatal(err)
	}
	c.want("DECR k", ":-1")
	c.want("FLUSHDB", "+OK")
	r, err := c.Must("FEED.FOLLOW", from.Elems[0].Text(), "WITHMETA")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range r.Elems[1].Elems {
		if name, ok := e.Field("command"); ok {
			got = append(got, name.Text())
		}
	}
	if fmt.Sprint(got) != "[DECR FLUSHDB]" {
		t.Errorf("the commands are %q in %s", got, r.String())
	}
}

// TestPointsByFamily: before: finds the commands of a family, and no others with the same effect.
func TestPointsByFamily(t *testing.T) {
	c := start(t, testOptions{}).client()
	for _, line := range []string{
		"SET k 1", "INCRBY k 10", "SETEX k 100 20", "UNLINK k", "ZADD k 1 a", "ZUNIONSTORE k 1 none", "SET k 30",
		"MULTI", "FLUSHDB", "APPEND k 40", "EXEC",
	} {
		c.do(line)
	}
	for point, want := range map[string]string{
		"DECR": "1", "INCR k": "1", "DEL": "20", "GETDEL k": "20", "SET k 20": "11", "FLUSHDB": "30", "FLUSHALL": "30",
		"APPEND": "30", // the flush belongs to its transaction
	} {
		if r, err := c.Must("PAST.AT", "before:"+point, "GET", "k"); err != nil || r.Text() != want {
			t.Errorf("before %s: %s, want %s (%v)", point, r.String(), want, err)
		}
	}
	c.want("PAST.POINT before:MSET", "-ERR no change in the log matches*")
	if got := c.do("PAST.POINT before:FLUSHALL"); !strings.Contains(got, "FLUSHDB") {
		t.Errorf("the flush is shown as %s", got)
	}
}

// TestEventsOfDatabases: PAST.INFO lists each FLUSHDB and SWAPDB, with its author and its
// databases.
func TestEventsOfDatabases(t *testing.T) {
	c := start(t, testOptions{databases: 16}).client()
	for _, line := range []string{
		"CLIENT SETNAME web", "SET k 1", "FLUSHDB", "SET k 1", "SWAPDB 0 3", "SELECT 3", "FLUSHDB", "SET k 1", "FLUSHALL",
	} {
		c.do(line)
	}
	r, err := c.Must("PAST.INFO", "-1h", "now", "WRITERS")
	if err != nil {
		t.Fatal(err)
	}
	events, _ := r.Field("events")
	databases, _ := r.Field("event-databases")
	got := map[string]int{} // events of one millisecond have no order
	for i, e := range events.Elems {
		line := e.Elems[1].Text() + " " + e.Elems[3].Text()
		for _, db := range databases.Elems[i].Elems {
			line += " " + db.Text()
		}
		got[line]++
	}
	if want := "map[create :1 flushall web:1 flushdb web 0:1 flushdb web 3:1 swapdb web 0 3:1]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
