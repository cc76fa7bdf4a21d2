package server

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// Under always, messages wait for their writes. A transaction with a script runs off the loop.
func TestHeldMessagesKeepTheOrderOfWrites(t *testing.T) {
	const writers, rounds = 8, 50
	s := start(t, testOptions{set: map[string]string{"appendfsync": "always"}})
	listener := s.client()
	listener.do("SUBSCRIBE c")

	var running sync.WaitGroup
	for i := range writers {
		c := s.client()
		running.Go(func() {
			for round := range rounds {
				id := fmt.Sprint(i, ".", round)
				push := wire.Bytes("RPUSH", "l", id)
				if i%3 == 0 {
					push = wire.Bytes("EVAL", "redis.call('RPUSH', 'l', ARGV[1])", "0", id)
				}
				requests := [][][]byte{wire.Bytes("MULTI"), push, wire.Bytes("PUBLISH", "c", id), wire.Bytes("EXEC")}
				if _, err := c.Pipeline(requests); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	running.Wait()

	for id := range strings.FieldsSeq(strings.Trim(s.client().do("LRANGE l 0 -1"), "*[]")) {
		if got := listener.read(); got != "*[message c "+id+"]" {
			t.Fatalf("got %s, want the message %s", got, id)
		}
	}
}

// The messages of a script whose connection breaks while it runs arrive, and hold up no others.
func TestHeldMessagesOfAClientThatIsGone(t *testing.T) {
	tier.Long(t)
	s := startStalling(t, "appendfsync", "always", "busy-reply-threshold", "1")
	listener := s.client()
	listener.do("SUBSCRIBE c")

	gone, err := net.Dial("tcp", s.addr)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(gone, "EVAL \"redis.call('SET', 'k', 1) redis.call('PUBLISH', 'c', 'first') %s\" 0\r\n", forSeconds(1))
	wait.For(t, "the script", func() bool { return strings.HasPrefix(s.reader.do("PING"), "-BUSY") })
	gone.(*net.TCPConn).SetLinger(0)
	gone.Close()
	s.wantReply(listener, "*[message c first]")

	s.sendEach("SET k 2;PUBLISH c second")
	s.wantReply(listener, "*[message c second]")
}

// forSeconds is Lua code that runs for so long.
func forSeconds(n int) string {
	return fmt.Sprintf("local began = os.clock() while os.clock() < began + %d do end", n)
}

func TestHeldMessageBeforeUnsubscribe(t *testing.T) {
	c := start(t, testOptions{set: map[string]string{"appendfsync": "always"}}).client()
	c.do("HELLO 3")
	c.do("SUBSCRIBE c")
	for _, line := range []string{"SET k 1", "PUBLISH c own", "UNSUBSCRIBE c", "PING"} {
		c.Queue(wire.Bytes(strings.Fields(line)...))
	}
	c.Flush()
	var got string
	for !strings.Contains(got, "PONG") {
		got += c.read()
	}
	if !strings.Contains(got, "message c own") {
		t.Errorf("the client got %s", got)
	}
}
