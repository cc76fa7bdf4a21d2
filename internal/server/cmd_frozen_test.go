package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

// longest runs a command while another client writes, and returns the share of its time that the
// longest write took.
func longest(reader, writer *client, line string) float64 {
	began := time.Now()
	reader.send(line)
	done := make(chan string)
	go func() { done <- reader.read() }()
	var most time.Duration
	for {
		at := time.Now()
		writer.want("SET other x", "+OK")
		most = max(most, time.Since(at))
		select {
		case <-done:
			return float64(most) / float64(time.Since(began))
		default:
		}
	}
}

// TestWritersGoOn checks that commands which look at all keys do not lock out writers, and reply
// the same as inside a transaction.
func TestWritersGoOn(t *testing.T) {
	s := start(t, testOptions{set: map[string]string{"loops": "2"}})
	reader, writer := s.client(), s.client()
	const keys = 300_000
	for i := 0; i < keys; i += 1000 {
		var line strings.Builder
		line.WriteString("MSET")
		for j := range 1000 {
			fmt.Fprintf(&line, " k%d v", i+j)
		}
		writer.want(line.String(), "+OK")
	}
	writer.want("SET k0 v PX 1", "+OK")
	writer.want("SET k1 v EX 1000", "+OK")
	wait.For(t, "the key is gone", func() bool { return writer.do("GET k0") == "nil" })
	for _, line := range []string{"PREFIX.DIGEST k", "PREFIX.STATS k", "DEBUG DIGEST", "KEYS *9999*"} {
		// Three times in a row can't be luck. More tries are for a busy machine.
		free := 0
		for try := 0; try < 40 && free < 3; try++ {
			if free++; longest(reader, writer, line) >= 0.5 {
				free = 0
			}
		}
		if free < 3 {
			t.Errorf("%s: a write waits for most of the time that it takes", line)
		}
		if strings.HasPrefix(line, "DEBUG") {
			continue
		}
		got := reader.do(line)
		reader.want("MULTI", "+OK")
		reader.want(line, "+QUEUED")
		reader.want("EXEC", "*["+got+"]")
	}
}

// TestLongReplies checks a deferred reply among other requests: its place in a pipeline, the
// database, CLIENT REPLY, the order of invalidations and the counters.
func TestLongReplies(t *testing.T) {
	s := start(t, testOptions{databases: 4})
	c, other := s.client(), s.client()
	const n = 20_000
	c.want("SELECT 3", "+OK")
	other.want("SELECT 3", "+OK")
	for range n / 100 {
		c.do("RPUSH l" + strings.Repeat(" x", 100))
	}
	c.want("MULTI", "+OK")
	c.want("LRANGE l 0 -1", "+QUEUED")
	whole := strings.TrimSuffix(strings.TrimPrefix(c.do("EXEC"), "*["), "]")
	c.want("CONFIG RESETSTAT", "+OK")

	for _, line := range []string{"LLEN l", "LRANGE l 0 -1", "CLIENT REPLY SKIP", "LRANGE l 0 -1", "SORT l", "RPOP l"} {
		c.send(line)
	}
	const noNumbers = "-ERR One or more scores can't be converted into double"
	for _, want := range []string{fmt.Sprint(":", n), whole, noNumbers, "x"} {
		if got := c.read(); got != want {
			t.Fatalf("got %.60q, want %.60q", got, want)
		}
	}
	if got := c.field("commandstats", "cmdstat_lrange"); !strings.HasPrefix(got, "calls=2,") {
		t.Errorf("cmdstat_lrange: %s", got)
	}
	if got := c.field("commandstats", "cmdstat_sort"); !strings.HasSuffix(got, "failed_calls=1") {
		t.Errorf("cmdstat_sort: %s", got)
	}

	// A client that caches the reply must hear of a change after the reply, not before.
	c.do("HELLO 3")
	c.want("CLIENT TRACKING ON", "+OK")
	c.send("LRANGE l 0 -1")
	wait.For(t, "the command has begun", func() bool {
		return strings.HasPrefix(other.field("commandstats", "cmdstat_lrange"), "calls=3,")
	})
	other.want("DEL l", ":1")
	if first, second := c.read(), c.read(); len(first) < n || !strings.Contains(second, "invalidate") {
		t.Errorf("got %.40q, then %.40q", first, second)
	}
}
