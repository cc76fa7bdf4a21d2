package groupports

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/netns"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestTLS(t *testing.T) {
	tier.Long(t)
	cert, key := proc.Certificate(t)
	g := group.New(t, group.Options{Flags: append([]string{
		"--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", cert, "--tls-replication", "yes",
	}, steady...)})
	at := func(n *group.Node, offset int) string { return "127.0.0.1:" + strconv.Itoa(n.Port+1+offset) }
	founders := strings.Join([]string{at(g.Nodes[0], 0), at(g.Nodes[1], 0), at(g.Nodes[2], 0)}, ",")
	for _, n := range g.Nodes {
		n.Flags = []string{"--tls-port", strconv.Itoa(n.Port + 1), "--cluster-nodes", founders}
	}
	g.StartAll()
	old := g.WaitInSync()

	pem, err := os.ReadFile(cert)
	must(t, err)
	pair, err := tls.LoadX509KeyPair(cert, key)
	must(t, err)
	anonymous := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1", MinVersion: tls.VersionTLS12}
	anonymous.RootCAs.AppendCertsFromPEM(pem)
	certified := anonymous.Clone()
	certified.Certificates = []tls.Certificate{pair}
	secure := func(addr string, cfg *tls.Config) *client { return newClient(t, tls.Client(dial(t, addr).Conn, cfg)) }

	var clients []*client
	for _, n := range g.Nodes {
		for _, addr := range []string{at(n, config.PrimaryPortOffset), at(n, config.SentinelPortOffset)} {
			for _, refused := range []*client{dial(t, addr), secure(addr, anonymous)} {
				_, _ = refused.Write([]byte("PING\r\n")) // the handshake may fail here or in the read
				if r, err := wire.ReadReply(refused.in); err == nil {
					t.Errorf("%s answers %s to a client without a certificate", addr, &r)
				}
			}
		}
		c := secure(at(n, config.PrimaryPortOffset), certified)
		c.ask("CLIENT SETNAME kept", "OK")
		clients = append(clients, c)
	}

	sentinel := secure(at(g.Others(old)[0], config.SentinelPortOffset), certified)
	sentinel.ask("SENTINEL FAILOVER kevy", "OK")
	next := g.WaitPrimary(g.Others(old)...)
	for _, c := range clients {
		c.ask("INCR n", "")
		c.ask("CLIENT GETNAME", "kept")
		c.ask("ROLE", "master")
	}
	if n, _ := next.Must("INCR", "n").Int(); n != 4 {
		t.Errorf("n is %d", n)
	}
}

// The nodes are on machines of their own, so a client of one node is remote for the others.
func TestClientsOfOtherMachines(t *testing.T) {
	tier.Long(t)
	network, hosts, err := netns.New(1, "a", "b", "c")
	if errors.Is(err, netns.ErrUnavailable) {
		t.Skipf("no hosts of its own: %v", err)
	}
	must(t, err)
	t.Cleanup(network.Close)
	g := group.New(t, group.Options{
		Hosts: []proc.Host{hosts[0], hosts[1], hosts[2]},
		Flags: append([]string{"--enable-debug-command", "local", "--slowlog-log-slower-than", "0"}, steady...),
	})
	for _, n := range g.Nodes {
		n.Flags = []string{"--bind", n.Host.IP() + " 127.0.0.1"}
	}
	g.StartAll()
	primary := g.WaitInSync()
	relay, far := g.Others(primary)[0], g.Others(primary)[1].Host
	loopback := func(n *group.Node) *client {
		_, port, _ := net.SplitHostPort(n.PrimaryAddr())
		return dialFrom(t, n.Host, "127.0.0.1:"+port)
	}

	// The primary shows the client's own address.
	monitor := loopback(primary)
	monitor.ask("MONITOR", "OK")
	c := dialFrom(t, far, relay.PrimaryAddr())
	addr := c.LocalAddr().String()
	c.ask("AUTH nobody pw", "WRONGPASS")
	c.ask("SET k v", "OK")
	c.ask("SLOWLOG GET 128", "SET k v "+addr)
	c.ask("ACL LOG", " addr="+addr+" ")
	c.ask("CLIENT LIST", " addr="+addr+" laddr="+relay.PrimaryAddr()+" ")
	for !strings.Contains(monitor.read(), addr+`] "SET"`) {
		continue
	}
	monitor.Close()

	// Only the primary's own machine is local.
	const debug = "DEBUG SLEEP 0"
	loopback(primary).ask(debug, "OK")
	for _, c := range []*client{c, loopback(relay), dialFrom(t, far, primary.PrimaryAddr())} {
		c.ask(debug, "DEBUG command not allowed")
	}

	// Protected mode of the node that the client connects to is enough to refuse the client.
	for _, n := range []*group.Node{relay, primary} {
		local := dialFrom(t, n.Host, "127.0.0.1:"+strconv.Itoa(n.Port))
		local.ask("CONFIG SET protected-mode yes", "OK")
		for _, addr := range []string{n.PrimaryAddr(), n.SentinelAddr()} {
			dialFrom(t, far, addr).ask("PING", "DENIED")
		}
	}
}
