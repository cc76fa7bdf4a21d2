package clusters

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// mapped is the ports of proxies that lead to a node.
type mapped struct{ port, bus, etcd, sentinel int }

func mapPorts(t *testing.T, n *group.Node) mapped {
	t.Helper()
	to := func(offset int) int { return proc.NewProxy(t, n.Port+offset).Port }
	m := mapped{to(0), to(config.ClusterPortOffset), to(config.EtcdPortOffset), to(config.SentinelPortOffset)}
	n.Flags = strings.Fields(fmt.Sprintf("--cluster-announce-port %d --cluster-announce-bus-port %d", m.port, m.bus))
	return m
}

// wantIn waits until the reply of a command at an address has all these texts.
func wantIn(n *group.Node, addr, command string, texts ...string) {
	n.Group().Wait(command, func() error {
		c, err := wire.Dial(addr)
		if err != nil {
			return err
		}
		defer c.Close()
		r, err := c.Do(strings.Fields(command)...)
		for _, text := range texts {
			if err == nil && !strings.Contains(r.String(), text) {
				err = fmt.Errorf("%q is not in %s", text, r.String())
			}
		}
		return err
	})
}

func TestNodeBehindMappedPorts(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	c := group.NewCluster(t, group.Options{Flags: []string{"--shards", "1"}})
	g := c.NewGroup("g1", proc.Loopback).Found()
	first := g.Nodes[0]
	m := mapPorts(t, first)
	g.Join()
	second := c.AddGroup("g2", 1).Nodes[0]

	port := strconv.Itoa(m.port)
	wantIn(second, second.Addr(), "GET a", "MOVED 15495 127.0.0.1:"+port)
	wantIn(second, second.Addr(), "CLUSTER SLOTS", port)
	wantIn(second, second.Addr(), "CLUSTER SHARDS", port)
	wantIn(second, second.Addr(), "CLUSTER NODES", fmt.Sprintf("127.0.0.1:%d@%d", m.port, m.bus))
	wantIn(first, first.SentinelAddr(), "SENTINEL GET-MASTER-ADDR-BY-NAME g1", port)

	// Only clients get the second address. A move needs the first.
	first.Flags = append(first.Flags, "--cluster-announce-client-ipv4", "127.0.0.9", "--cluster-announce-client-port", "9")
	first.Start()
	wantIn(second, second.Addr(), "GET a", "MOVED 15495 127.0.0.9:9")
	wantIn(second, second.Addr(), "CLUSTER NODES", "127.0.0.9:9@")
	wantIn(first, first.SentinelAddr(), "SENTINEL GET-MASTER-ADDR-BY-NAME g1", "127.0.0.9")
	if code, out, errs := proc.Run(t, "cluster", "rebalance", "--addr", second.Addr(), "--yes"); code != 0 {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
}

func TestFoundersBehindMappedPorts(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	g := group.New(t, group.Options{Flags: []string{"--shards", "1"}})
	var founders, sentinels []string
	for _, n := range g.Nodes {
		m := mapPorts(t, n)
		founders = append(founders, fmt.Sprintf("127.0.0.1:%d@%d", m.port, m.bus))
		sentinels = append(sentinels, strconv.Itoa(m.sentinel))
		n.Flags = append(n.Flags, "--cluster-announce-etcd-port", strconv.Itoa(m.etcd),
			"--cluster-announce-sentinel-port", strconv.Itoa(m.sentinel))
	}
	for _, n := range g.Nodes {
		n.Flags = append(n.Flags, "--cluster-nodes", strings.Join(founders, ","))
	}
	g.StartAll()
	old := g.WaitInSync()
	wantIn(old, g.Nodes[0].SentinelAddr(), "SENTINEL SENTINELS kevy", sentinels[1:]...)
	wantIn(old, old.PrimaryAddr(), "SET k v", "OK")
	old.Kill()
	successor := g.WaitPrimary()
	wantIn(successor, successor.PrimaryAddr(), "GET k", "$v")
}
