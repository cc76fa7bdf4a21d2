package groupports

import (
	"fmt"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
)

// The group hands over again and again. A timeout that began anew each time would never end.
func timeoutsContinue(t *testing.T, g *group.Group, old, _, _ *group.Node) {
	var waiting []*client
	began := time.Now()
	for _, n := range g.Nodes {
		for _, request := range []string{"BRPOP app:none 2", "XREAD BLOCK 2000 STREAMS app:none $"} {
			c := login(t, n.PrimaryAddr())
			c.send(request)
			waiting = append(waiting, c)
		}
	}
	ended := make(chan time.Duration, len(waiting))
	for _, c := range waiting {
		go func() {
			_, _ = c.in.Peek(1) // wantBytes reports an error
			ended <- time.Since(began)
		}()
	}
	g.Wait("the timeouts", func() error {
		next := g.Others(old)[0]
		handOver(g, old, next)
		old = g.WaitInSync()
		time.Sleep(200 * time.Millisecond) // the sessions arrive, and use up some of their time
		if len(ended) < len(waiting) {
			return fmt.Errorf("%d of %d waits have ended", len(ended), len(waiting))
		}
		return nil
	})

	// The goroutines end in any order. A client's reader is free once all results are received.
	for range waiting {
		if took := <-ended; took < 1900*time.Millisecond {
			t.Errorf("a wait has ended after %s", took)
		}
	}
	for _, c := range waiting {
		c.wantBytes("*-1\r\n")
	}
}

// Timeouts end at every moment of a handover, also after the old primary has given up its lease.
func timeoutsDuringHandover(t *testing.T, g *group.Group, old, next, third *group.Node) {
	for range 3 {
		var waiting []*client
		for i := range 100 {
			c := login(t, third.PrimaryAddr())
			c.send(fmt.Sprintf("BRPOP app:none 0.%03d", 1+i))
			waiting = append(waiting, c)
		}
		handOver(g, old, next)
		for _, c := range waiting {
			c.wantBytes("*-1\r\n")
			c.ask("PING", "PONG")
			c.Close()
		}
		old, next = g.WaitInSync(), old
	}
}

// The successor's SLOWLOG shows the timeout with which the command has begun there.
func restOfTheTimeout(t *testing.T, g *group.Group, old, next, third *group.Node) {
	next.Must("CONFIG", "SET", "slowlog-log-slower-than", "0")
	defer next.Must("CONFIG", "SET", "slowlog-log-slower-than", "10000")
	c := login(t, third.PrimaryAddr())
	c.send("BRPOP app:rest 1000")
	waitInfo(g, old, "blocked_clients", "1")
	time.Sleep(2 * time.Millisecond) // timeouts count whole milliseconds
	handOver(g, old, next)
	next.Must("RPUSH", "app:rest", "x")
	c.want("app:rest x")
	contains(t, words(next.Must("SLOWLOG", "GET", "-1")), "BRPOP app:rest 9")
}

// A blocked command whose reply the client has turned off gets none from the successor either.
func skippedReply(t *testing.T, g *group.Group, old, next, third *group.Node) {
	c := login(t, third.PrimaryAddr())
	c.send("CLIENT REPLY SKIP", "BLPOP app:skipped 0", "PING")
	waitInfo(g, old, "blocked_clients", "1")
	handOver(g, old, next)
	next.Must("RPUSH", "app:skipped", "x")
	c.wantBytes("+PONG\r\n")
}
