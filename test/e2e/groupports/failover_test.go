package groupports

import (
	"fmt"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestFailover(t *testing.T) {
	tier.Long(t)
	g := group.Start(t, group.Options{Flags: []string{"--cluster-failover-time", "2s"}})
	old := g.WaitInSync()
	relay := g.Others(old)[0]
	events := dial(t, relay.SentinelAddr())
	events.ask("SUBSCRIBE +switch-master", "subscribe")
	before := dial(t, relay.PrimaryAddr())
	before.ask("SET k v", "OK")

	// A paused primary closes nothing by itself.
	old.Pause()
	before.send("GET k")
	during := dial(t, relay.PrimaryAddr())
	during.send("GET k")
	before.wantEnd()
	if got := during.read(); got != "v" { // a slow machine may need more than the port's patience
		contains(t, got, "CLUSTERDOWN")
	}
	events.want(fmt.Sprintf("+switch-master kevy 127.0.0.1 %d 127.0.0.1 ", old.Port))

	// The old primary's port serves nothing from the old primary's keys.
	g.WaitPrimary().Must("SET", "k", "new")
	late := dial(t, old.PrimaryAddr())
	late.send("GET k")
	old.Resume()
	if r, err := wire.ReadReply(late.in); err == nil && r.Text() != "new" {
		contains(t, r.Text(), "CLUSTERDOWN")
	}
}

// A node that can't join its group has no primary to offer.
func TestNoPrimary(t *testing.T) {
	tier.Long(t)
	n := group.New(t, group.Options{Flags: []string{"--cluster-failover-time", "100ms"}}).Nodes[0]
	n.Start()
	c := dial(t, n.PrimaryAddr())
	c.ask("GET k", "CLUSTERDOWN")
	c.wantEnd()
	dial(t, n.SentinelAddr()).wantEnd()
}
