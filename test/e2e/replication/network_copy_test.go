package replication

import (
	"errors"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/netns"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// network makes hosts, or skips the test where that is not possible.
func network(t *testing.T, seed uint64, names ...string) (*netns.Network, []*netns.Host) {
	t.Helper()
	net, hosts, err := netns.New(seed, names...)
	if errors.Is(err, netns.ErrUnavailable) {
		t.Skipf("no hosts of its own: %v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(net.Close)
	return net, hosts
}

// TestCopyOverCuts: a full copy over a link that is cut again and again goes on where it was, while
// the source is written to.
func TestCopyOverCuts(t *testing.T) {
	tier.Long(t)
	net, hosts := network(t, flags.Seed(t), "a", "b")
	onHost := func(h *netns.Host) *node {
		return newNodeOn(t, h, nodePort, h.Name, "--protected-mode=no", "--repl-timeout", "1",
			"--auto-aof-rewrite-percentage", "0")
	}
	a, b := onHost(hosts[0]), onHost(hosts[1])
	value := make([]byte, 1<<20)
	for i := range 8 {
		for j := range value {
			value[j] = byte(rand.Uint32()) // not to be compressed
		}
		a.Do("SET", "big"+strconv.Itoa(i), string(value))
	}

	// The link never carries more than 3 of the 8 MiB at a time. So only a copy that continues can
	// end. The test waits only for states that last until it repairs the link.
	cutSoon := func() { net.Set(hosts[0], hosts[1], netns.Fault{CutAfter: 3 << 20}) }
	copied := func() bool { return b.Info("repl_full_copies") == "1" }
	await := func(what string, holds func() bool) {
		wait.NoComplaint(t, what, func() string {
			if holds() || copied() {
				return ""
			}
			return "not yet: " + b.Info("repl_error")
		})
	}
	cutSoon()
	b.follow(a)

	cuts, had := 0, 0
	for ; ; cuts++ {
		await("the link is cut", func() bool { return net.Down(hosts[0], hosts[1]) })
		if have, err := strconv.Atoi(b.Info("master_sync_read_bytes")); err == nil {
			if have < had {
				t.Fatalf("the copy had %d bytes and has %d", had, have)
			}
			had = have
		}
		await("the replica notices the cut", func() bool { return b.Info("master_sync_in_progress") == "0" })
		if copied() {
			break
		}
		if cuts == 10 {
			t.Fatalf("the copy is not complete after %d cuts", cuts)
		}
		a.Do("MSET", "x"+strconv.Itoa(cuts), "1", "y"+strconv.Itoa(cuts), "2")
		cutSoon()
	}

	net.Heal()
	same(t, a, b)
	b.want(t, "repl_full_copies", "1")
	if cuts < 2 || !strings.Contains(b.Log(), "continuing the full resync") {
		t.Errorf("the copy was not continued, after %d cuts", cuts)
	}
}
