package clusters

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// peerPassword is the password of the clusters of Redis and Valkey.
const peerPassword = "secret"

// peerNode is a node of a cluster of Redis or Valkey.
type peerNode struct {
	*proc.Server
	t       *testing.T
	id, bus string
}

// ask runs a command on a connection of its own, and returns the reply's text.
func (n *peerNode) ask(args ...string) string {
	n.t.Helper()
	c, err := wire.Dial(n.Addr)
	if err != nil {
		n.t.Fatal(err)
	}
	defer c.Close()
	c.Timeout = time.Minute
	c.Do("AUTH", peerPassword)
	r, err := c.Must(args...)
	if err != nil {
		n.t.Fatalf("%s: %q: %v", n.Addr, args, err)
	}
	if r.IsAggregate() {
		return r.String()
	}
	return r.Text()
}

// await waits until the reply to a command contains a text.
func (n *peerNode) await(text string, args ...string) {
	n.t.Helper()
	wait.For(n.t, fmt.Sprintf("%q in %q of %s", text, args, n.Addr), func() bool {
		return strings.Contains(n.ask(args...), text)
	})
}

// owns waits until the node knows that it has exactly these slots.
func (n *peerNode) owns(slots string) {
	n.t.Helper()
	wait.For(n.t, n.Addr+" owns "+slots, func() bool {
		for line := range strings.Lines(n.ask("CLUSTER", "NODES")) {
			if strings.Contains(line, "myself,master") {
				return strings.HasSuffix(line, "connected "+slots+"\n")
			}
		}
		return false
	})
}

// startPeerCluster starts a cluster of Redis or Valkey. The primary a has the slots 0 to 8191, and
// b has the others. spare is a replica of b.
func startPeerCluster(t *testing.T, peer string, flags ...string) (a, b, spare *peerNode) {
	var nodes [3]*peerNode
	for i := range nodes {
		bus, err := proc.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		n := &peerNode{t: t, bus: strconv.Itoa(bus)}
		n.Server = proc.PeerForTest(t, peer, append([]string{
			"--cluster-enabled", "yes", "--cluster-port", n.bus, "--hz", "10", "--repl-diskless-sync-delay", "0",
			"--masterauth", peerPassword, "--cluster-node-timeout", "120000",
			"--cluster-allow-replica-migration", "no",
		}, flags...)...)
		n.ask("CONFIG", "SET", "requirepass", peerPassword) // as a flag it would hide that the server is up
		n.id = n.ask("CLUSTER", "MYID")
		n.ask("CLUSTER", "SET-CONFIG-EPOCH", strconv.Itoa(i+1))
		nodes[i] = n
	}
	a, b, spare = nodes[0], nodes[1], nodes[2]
	a.ask("CLUSTER", "ADDSLOTSRANGE", "0", "8191")
	b.ask("CLUSTER", "ADDSLOTSRANGE", "8192", "16383")
	for i, n := range nodes {
		next := nodes[(i+1)%len(nodes)]
		n.ask("CLUSTER", "MEET", "127.0.0.1", strconv.Itoa(next.Port), next.bus)
	}
	for _, n := range nodes {
		n.await("cluster_state:ok", "CLUSTER", "INFO")
		for _, other := range nodes {
			n.await(other.id, "CLUSTER", "NODES")
		}
	}
	spare.ask("CLUSTER", "REPLICATE", b.id)
	spare.await("master_link_status:up", "INFO", "replication")
	return a, b, spare
}
