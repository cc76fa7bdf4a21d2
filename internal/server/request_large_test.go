package server

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

// pushMany makes a list whose RENAME is a large command.
func (c *client) pushMany(key string) {
	c.t.Helper()
	c.want("RPUSH "+key+strings.Repeat(" some-element-of-a-long-list", 10_000), ":10000")
}

// TestLargeCommandAndOtherClients stops a RENAME before its commit. Reads and writes of other keys
// are answered. Writes of its keys wait, whatever their form, and run after it.
func TestLargeCommandAndOtherClients(t *testing.T) {
	staged, proceed := make(chan struct{}), make(chan struct{})
	s := start(t, testOptions{admit: func(*Server) error {
		close(staged) // panics if the command has to begin again
		<-proceed
		return nil
	}})
	c, mover := s.client(), s.client()
	c.pushMany("src")

	mover.send("RENAME src dst")
	<-staged
	plain, multi, script := s.client(), s.client(), s.client()
	plain.send("RPUSH src a")
	multi.want("MULTI", "+OK")
	multi.want("RPUSH dst b", "+QUEUED")
	multi.send("EXEC")
	script.send("EVAL return(redis.call('RPUSHX',KEYS[1],'c')>10000) 1 dst")
	for _, waiting := range []*client{plain, multi, script} {
		waiting.silent()
	}
	c.want("SET other 1", "+OK")
	c.want("LLEN src", ":10000")
	c.want("EXISTS dst", ":0")

	close(proceed)
	if got := fmt.Sprint(mover.read(), plain.read(), script.read()); got != "+OK:1:1" {
		t.Errorf("replies %s", got)
	}
	multi.read()
	c.want("LLEN dst", ":10002")
}

// TestPingDuringLargeCommit: while a large group holds the locks, PING is answered on a loop whose
// other clients wait.
func TestPingDuringLargeCommit(t *testing.T) {
	s := start(t, testOptions{})
	var writers, pingers []*client
	for range 4 {
		writers, pingers = append(writers, s.client()), append(pingers, s.client())
	}
	release := s.holdLoops()
	for _, c := range writers {
		c.send("SET k v")
	}
	for _, c := range pingers {
		c.want("PING", "+PONG")
	}
	writers[0].silent()
	release()
	for _, c := range writers {
		if got := c.read(); got != "+OK" {
			t.Errorf("SET: %s", got)
		}
	}
}

// TestLargeCommandWaitsForPause: a pause that begins while a large command is prepared holds back
// its commit.
func TestLargeCommandWaitsForPause(t *testing.T) {
	staged, paused := make(chan struct{}), make(chan struct{})
	s := start(t, testOptions{admit: func(srv *Server) error {
		close(staged)
		<-paused
		return srv.admitLate()
	}})
	c, mover := s.client(), s.client()
	c.pushMany("src")

	mover.send("RENAME src dst")
	<-staged
	c.want("CLIENT PAUSE 100000 WRITE", "+OK")
	close(paused)
	wait.For(t, "the command waits", func() bool { return s.blocked.Load() == 1 })
	c.want("EXISTS dst", ":0")
	c.want("CLIENT UNPAUSE", "+OK")
	if got := mover.read(); got != "+OK" {
		t.Errorf("RENAME: %s", got)
	}
}

// TestLargeCommandAndMaxmemory: a large COPY that does not fit is refused and evicts nothing.
func TestLargeCommandAndMaxmemory(t *testing.T) {
	s := start(t, testOptions{set: map[string]string{"maxmemory-policy": "allkeys-lru"}})
	c := s.client()
	const size = 8 << 20 // more than a cache evicts for
	c.want(fmt.Sprintf("SETRANGE src %d x", size), ":*")
	c.want("MSET a 1 b 2", "+OK")
	used, _ := strconv.ParseInt(c.field("memory", "used_memory"), 10, 64)
	c.want(fmt.Sprintf("CONFIG SET maxmemory %d", used+size/2), "+OK")

	c.want("COPY src dst", "-OOM command not allowed when used memory > 'maxmemory'. The write adds*")
	c.want("RENAME src dst", "+OK")
	c.want("EXISTS a b dst", ":3")
	if got := c.field("stats", "evicted_keys"); got != "0" {
		t.Errorf("%s keys evicted", got)
	}
}
