package slow

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/netns"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// onNetwork starts a group whose nodes have their own hosts. The primary comes first.
func onNetwork(t *testing.T) (net *netns.Network, nodes []*group.Node, hosts []*netns.Host) {
	net, hosts, err := netns.New(*seed, "a", "b", "c")
	if errors.Is(err, netns.ErrUnavailable) && os.Getenv("CI") == "" {
		t.Skip(err)
	}
	must(t, err)
	t.Cleanup(net.Close)
	g := group.Start(t, group.Options{Hosts: []proc.Host{hosts[0], hosts[1], hosts[2]}})
	primary := g.WaitInSync()
	nodes = append([]*group.Node{primary}, g.Others(primary)...)
	for i, n := range nodes {
		hosts[i], _ = n.Host.(*netns.Host)
	}
	return net, nodes, hosts
}

func TestDistantMember(t *testing.T) {
	tier.Full(t)
	net, nodes, hosts := onNetwork(t)
	c, began := wire.Redial(t, nodes[0].Dial), time.Now()
	writeForASecond := func() {
		writes := 0
		for end := time.Now().Add(time.Second); time.Now().Before(end); writes++ {
			c.Do("INCR", "n")
		}
		t.Logf("after %v: %d writes a second", time.Since(began).Round(time.Second), writes)
	}
	writeForASecond()
	for _, near := range hosts[:2] {
		net.Both(near, hosts[2], netns.Fault{Delay: 150 * time.Millisecond})
	}
	wait.For(t, "the drop", func() bool {
		writeForASecond()
		s, err := nodes[0].Status()
		must(t, err)
		return s.Drops > 0 && strings.Contains(fmt.Sprint(s.Problems), nodes[2].Addr()+" acknowledges writes far more slowly")
	})
	writeForASecond()
	net.Heal()
	nodes[0].Group().WaitInSync()
}

// The members get no packet with the new name, so the round of the RENAME never ends.
func TestReadsPassALargeWrite(t *testing.T) {
	tier.Full(t)
	net, nodes, hosts := onNetwork(t)
	c := wire.Redial(t, nodes[0].Dial)
	c.Do("SET", "{a}quiet", "1")
	for i := range 300 {
		c.Do("HSET", "{a}hash", fmt.Sprint(i), strings.Repeat("x", 100<<10))
	}
	nodes[0].Group().WaitInSync()
	for _, member := range hosts[1:] {
		net.Set(hosts[0], member, netns.Fault{Stall: "{a}renamed"})
	}
	go nodes[0].Do("RENAME", "{a}hash", "{a}renamed")
	wait.For(t, "the late round", func() bool {
		s, err := nodes[0].Status()
		return err == nil && strings.Contains(fmt.Sprint(s.Problems), "has not acknowledged")
	})
	c.Do("GET", "{a}quiet")
	net.Heal()
}
