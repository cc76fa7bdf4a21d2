package clusters

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// A cluster client keeps its connections through a handover, and follows one MOVED.
func TestClusterClientsFollowAHandover(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	flags := []string{"--cluster-failover-time", "10s"} // a busy machine must not cause a failover
	g := group.StartCluster(t, group.Options{Password: "secret", Flags: flags}).Groups[0]
	oldPrimary := g.WaitInSync()
	successor := g.Others(oldPrimary)[0]
	dial := func(n *group.Node) *wire.Conn {
		conn, err := n.Dial()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(conn.Close)
		return conn
	}
	want := func(text string) func(wire.Reply, error) {
		return func(r wire.Reply, err error) {
			t.Helper()
			if err != nil || !strings.Contains(string(r.Raw), text) {
				t.Fatalf("got %q, %v; want %q", r.Raw, err, text)
			}
		}
	}
	want("-MOVED 15495 " + oldPrimary.Addr())(successor.Do("GET", "a"))

	writer := dial(oldPrimary)
	blocked := dial(oldPrimary)
	subscriber := dial(oldPrimary)
	want("ssubscribe")(subscriber.Do("SSUBSCRIBE", "a"))
	blocked.Queue(wire.Bytes("BLPOP", "{a}list", "0"))
	if err := blocked.Flush(); err != nil {
		t.Fatal(err)
	}
	g.Wait("BLPOP to block", func() error {
		if n := oldPrimary.Info("blocked_clients"); n != "1" {
			return fmt.Errorf("%s clients are blocked", n)
		}
		return nil
	})

	// The writer counts until it is redirected. The successor continues at once, without a gap.
	asker := dial(successor)
	asker.Queue(wire.Bytes("CLUSTER", "FAILOVER"))
	if err := asker.Flush(); err != nil {
		t.Fatal(err)
	}
	moved, count := "-MOVED 15495 "+successor.Addr(), 0
	for ; ; count++ {
		if r, err := writer.Do("INCR", "a"); err != nil || r.IsError() {
			want(moved)(r, err)
			break
		}
		if count == 1_000_000 {
			t.Fatal("no handover")
		}
	}
	want(fmt.Sprintf(":%d\r", count+1))(successor.Do("INCR", "a"))
	want("+OK")(asker.Read())
	want(moved)(blocked.Read())
	want(successor.Must("CLUSTER", "MYID").Text() + " " + successor.Addr())(writer.Do("CLUSTER", "NODES"))
	want("myself,slave")(writer.Do("CLUSTER", "NODES"))

	// Replicas serve shard channels, so the subscription continues.
	successor.Must("SPUBLISH", "a", "still here")
	want("still here")(subscriber.Read())
}
