package upgrade

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// Sessions of the primary port move, and messages travel, from each version to each other one.
func TestSessionsInAMixedGroup(t *testing.T) {
	fromEachRelease(t, func(t *testing.T, old, now string) {
		g := group.New(t, group.Options{Binary: now, Flags: []string{"--cluster-failover-time", "20s"}})
		g.Nodes[0].Binary = old
		g.StartAll()
		primary := g.WaitInSync()

		open := func(n *group.Node, request ...string) *wire.Conn {
			c, err := proc.DialFrom(n.Host, n.PrimaryAddr())
			must(t, err)
			t.Cleanup(c.Close)
			c.Timeout = group.Patience
			_, err = c.Must(request...)
			must(t, err)
			return c
		}
		var subscribers, workers []*wire.Conn
		for _, n := range g.Nodes {
			subscribers, workers = append(subscribers, open(n, "SUBSCRIBE", "news")), append(workers, open(n, "PING"))
		}

		// A loaded script shows that a node's connection for messages is open.
		for _, from := range g.Nodes {
			sha := from.Must("SCRIPT", "LOAD", "return "+strconv.Itoa(from.Port)).Text()
			for _, to := range g.Others(from) {
				g.Wait("the script", func() error {
					r, err := to.Do("EVALSHA", sha, "0")
					must(t, err)
					return r.Err()
				})
			}
		}

		for _, i := range []int{1, 0, 2, 1, 0} {
			next := g.Nodes[i]
			if next == primary {
				continue
			}
			for _, c := range workers {
				c.Queue(wire.Bytes("BRPOP", "jobs", "1000"))
				must(t, c.Flush())
			}
			primary.Must("FAILOVER", "TO", next.Host.IP(), strconv.Itoa(next.Port))
			g.WaitPrimary(next)
			primary = g.WaitInSync()
			waitSubscribers(g, next, len(subscribers))

			next.Must("RPUSH", "jobs", "job", "job", "job")
			wantLast(t, workers, "job")
			for _, from := range g.Nodes {
				from.Must("PUBLISH", "news", from.Name)
				wantLast(t, subscribers, from.Name)
			}
		}
	})
}

func waitSubscribers(g *group.Group, n *group.Node, want int) {
	g.Wait("the subscribers on node "+n.Name, func() error {
		if got := n.Must("PUBSUB", "NUMSUB", "news").Elems[1].Text(); got != strconv.Itoa(want) {
			return fmt.Errorf("it has %s", got)
		}
		return nil
	})
}

// wantLast reads a reply from each connection, and checks its last element.
func wantLast(t *testing.T, conns []*wire.Conn, want string) {
	t.Helper()
	for _, c := range conns {
		r, err := c.Read()
		if err != nil || len(r.Elems) == 0 || r.Elems[len(r.Elems)-1].Text() != want {
			t.Fatalf("got %s, %v; want %q at its end", &r, err, want)
		}
	}
}
