package groupports

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

// steady keeps a busy machine from causing a failover.
var steady = []string{"--cluster-failover-time", "20s"}

// client is a connection that fails the test after any error of the network.
type client struct {
	net.Conn
	t  *testing.T
	in *bufio.Reader
}

func dial(t *testing.T, addr string) *client { return dialFrom(t, proc.Loopback, addr) }

func dialFrom(t *testing.T, host proc.Host, addr string) *client {
	t.Helper()
	var nc net.Conn
	if err := host.Do(func() (err error) { nc, err = net.Dial("tcp", addr); return err }); err != nil {
		t.Fatal(err)
	}
	return newClient(t, nc)
}

func newClient(t *testing.T, nc net.Conn) *client {
	t.Cleanup(func() { nc.Close() })
	nc.SetDeadline(time.Now().Add(group.Patience))
	return &client{nc, t, bufio.NewReader(nc)}
}

// send sends inline requests in one write.
func (c *client) send(requests ...string) {
	c.t.Helper()
	if _, err := io.WriteString(c, strings.Join(requests, "\r\n")+"\r\n"); err != nil {
		c.t.Fatal(err)
	}
}

// read returns the next reply, as the words of its elements.
func (c *client) read() string {
	c.t.Helper()
	r, err := wire.ReadReply(c.in)
	if err != nil {
		c.t.Fatal(err)
	}
	return words(&r)
}

func words(r *wire.Reply) string {
	if !r.IsAggregate() {
		return r.Text()
	}
	var all []string
	for i := range r.Elems {
		all = append(all, words(&r.Elems[i]))
	}
	return strings.Join(all, " ")
}

// want reads a reply, which must contain each of the parts.
func (c *client) want(parts ...string) {
	c.t.Helper()
	contains(c.t, c.read(), parts...)
}

func contains(t *testing.T, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Fatalf("got %q, want %q in it", got, part)
		}
	}
}

func (c *client) ask(request string, parts ...string) {
	c.t.Helper()
	c.send(request)
	c.want(parts...)
}

// wantBytes reads exactly these bytes.
func (c *client) wantBytes(want string) {
	c.t.Helper()
	got := make([]byte, len(want))
	if n, err := io.ReadFull(c.in, got); err != nil || string(got) != want {
		c.t.Fatalf("got %q, %v; want %q", got[:n], err, want)
	}
}

func (c *client) wantEnd() {
	c.t.Helper()
	if rest, err := io.ReadAll(c.in); len(rest) > 0 || err != nil {
		c.t.Fatalf("got %q, %v; want the end of the connection", rest, err)
	}
}

// servedBy checks which node runs the client's commands.
func (c *client) servedBy(n *group.Node) {
	c.t.Helper()
	c.ask("INFO server", "tcp_port:"+strconv.Itoa(n.Port)+"\r\n")
}

// handOver makes another node the primary.
func handOver(g *group.Group, from, to *group.Node) {
	from.Must("FAILOVER", "TO", to.Host.IP(), strconv.Itoa(to.Port))
	g.WaitPrimary(to)
}

// waitInfo waits until a field of a node's INFO has a value.
func waitInfo(g *group.Group, n *group.Node, field, want string) {
	g.Wait(field+" of node "+n.Name, func() error {
		if got := n.Info(field); got != want {
			return fmt.Errorf("it is %s, want %s", got, want)
		}
		return nil
	})
}
