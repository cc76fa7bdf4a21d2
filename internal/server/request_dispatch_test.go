package server

import (
	"strings"
	"testing"
)

// tooLongForLoop returns a request that names one key so often that it runs on a goroutine.
func tooLongForLoop(key string) string { return "SUNION" + strings.Repeat(" "+key, 100) }

// keysOffTheLoop is KEYS * with a pattern so long that a single key makes it read frozen views.
var keysOffTheLoop = "KEYS " + strings.Repeat("*", 100_000)

// A Slow command gives the same replies and statistics on the loop and on a goroutine.
func TestSlowCommandOnAndOffTheLoop(t *testing.T) {
	s := start(t, testOptions{databases: 4})
	c := s.client()
	c.want("SELECT 3", "+OK")
	c.want("SADD s x", ":1")
	c.want("SET text x", "+OK")
	c.want(keysOffTheLoop, c.do("KEYS *"))
	c.want("CONFIG RESETSTAT", "+OK")

	short, long := "SUNION s none", tooLongForLoop("s")+" none"
	for _, line := range []string{short, long, "CLIENT REPLY SKIP", long, "CLIENT REPLY SKIP", short, "ECHO end"} {
		c.send(line)
	}
	for _, want := range []string{"*[x]", "*[x]", "end"} {
		if got := c.read(); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
	if hits, misses := c.field("stats", "keyspace_hits"), c.field("stats", "keyspace_misses"); hits != "202" ||
		misses != "4" {
		t.Errorf("%s hits and %s misses, want 202 and 4", hits, misses)
	}

	c.want("SUNION text", "-WRONGTYPE*")
	c.want(tooLongForLoop("text"), "-WRONGTYPE*")
	if got := c.field("commandstats", "cmdstat_sunion"); !strings.HasPrefix(got, "calls=6,") ||
		!strings.HasSuffix(got, "failed_calls=2") {
		t.Errorf("cmdstat_sunion:%s", got)
	}
}
