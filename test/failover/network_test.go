package failover

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/testkit/netns"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// hostsCacheTime is how long a Go program may go by an old /etc/hosts.
const hostsCacheTime = 5 * time.Second

// namedFounders is the flag with which the nodes find each other through a nameService.
var namedFounders = []string{"--cluster-nodes", "a.test,b.test,c.test"}

// nameService stands for DNS. Each node gets a mount namespace with the test's files in /etc. Their
// name server is the loopback address of the node's own host, where nothing listens. So an empty
// file hosts is an outage of DNS.
type nameService struct {
	w   *world
	dir string
}

// useNames gives each node a nameService from its next start on.
func (w *world) useNames() nameService {
	s := nameService{w, w.t.TempDir()}
	s.write("resolv.conf", "nameserver 127.0.0.1\n")
	s.write("kevy", fmt.Sprintf(`#!/bin/sh
exec unshare --mount sh -ec 'for f in hosts resolv.conf; do mount --bind %s/$f /etc/$f; done; exec "$@"' sh %s "$@"
`, s.dir, w.Nodes[0].Binary))
	for _, n := range w.Nodes {
		n.Binary = filepath.Join(s.dir, "kevy")
	}
	s.serve()
	return s
}

func (s nameService) write(name, text string) {
	must(s.w.t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o700))
}

func (s nameService) serve() {
	var hosts []byte
	for _, n := range s.w.Nodes {
		hosts = fmt.Appendf(hosts, "%s %s.test\n", n.Host.IP(), n.Name)
	}
	s.write("hosts", string(hosts))
}

// fail returns when no node can resolve a name.
func (s nameService) fail() {
	s.write("hosts", "")
	time.Sleep(hostsCacheTime)
}

func TestFailoverWhileDNSIsDown(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	w := newWorld(t, setup{flags: namedFounders})
	names := w.useNames()
	w.StartAll()
	w.roles()
	for _, n := range w.Nodes {
		hasProblem(n, "etcd", false)
	}

	names.fail()
	primary, first, second := w.roles()
	primary.Kill()
	takesValue(w.Group, first, second)
	w.session(first)
	w.session(second)
}

// A node without etcd gets each new record in a heartbeat, which is then larger than 1,400 bytes.
func TestHeartbeatsPassNarrowLinks(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	w, primary, first, second := startWorld(t, setup{externalEtcd: true})
	w.reachEtcd(false, second)
	for i, n := range w.Nodes {
		w.net.Both(hostOf(n), hostOf(w.Nodes[(i+1)%3]), netns.Fault{Above: 1400})
	}
	before := w.epoch(primary)
	w.waitFor("a new epoch", func() bool {
		_, _ = primary.Do("FAILOVER", "TO", first.Host.IP(), "6379") // the epoch tells
		return w.epoch(first) > before
	})

	go func() { _, _ = first.Do("SET", "large", strings.Repeat("v", 8000)) }() // it gets no reply
	for _, n := range w.Nodes {
		w.waitStatus(n, "the new record, and all nodes answer", func(s replgroup.Status) bool {
			return s.Record.Epoch > before &&
				!slices.ContainsFunc(s.Nodes, func(n replgroup.NodeStatus) bool { return !n.Reachable })
		})
	}
	w.converge()
}
