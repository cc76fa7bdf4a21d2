package failover

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

// The passwords at the beginning of a drill. The guide calls the first one OLD too.
const (
	oldPassword = "OLD"
	appPassword = "secret"
)

// drill is a group on which an operator follows a page of the manual, while an application writes
// with go-redis. Its nodes stand for the page's ports 7001, 7002 and so on.
type drill struct {
	*group.Group
	t        *testing.T
	page     string // with single spaces between its words
	kevy     string
	password string // of the operator

	client  redis.UniversalClient
	pause   func()       // stops the application's writes
	written atomic.Int64 // the keys from 0 up to this one, exclusively, are acknowledged
}

// newDrill prepares three founders, and starts nothing.
func newDrill(t *testing.T, page string) *drill {
	kevy, err := proc.Kevy()
	must(t, err)
	d := &drill{t: t, kevy: kevy, password: oldPassword, pause: nothing}
	d.turnTo(page)
	d.Group = d.newGroup("--cluster-share-users", "yes")
	return d
}

// turnTo lets the operator follow another page.
func (d *drill) turnTo(page string) {
	text, err := os.ReadFile(filepath.Join(root, "docs", page))
	must(d.t, err)
	d.page = strings.Join(strings.Fields(string(text)), " ")
}

// drillFlags are those of each server in a drill. A busy machine should cause no failover.
var drillFlags = []string{
	"--shards", "1", "--cluster-failover-time", "3s", "--user", "app on >" + appPassword + " ~* &* +@all",
}

func (d *drill) newGroup(flags ...string) *group.Group {
	return group.New(d.t, group.Options{Password: d.password, Flags: slices.Concat(drillFlags, flags)})
}

// begin starts the nodes and the application.
func (d *drill) begin() (a, b, c *group.Node) {
	d.t.Helper()
	d.StartAll()
	d.healthy()
	d.connect()
	return d.Nodes[0], d.Nodes[1], d.Nodes[2]
}

// connect lets the application write through a load balancer in front of the primary ports.
func (d *drill) connect() {
	var addrs []string
	for _, n := range d.Nodes {
		addrs = append(addrs, n.PrimaryAddr())
	}
	d.connectTo(new(net.Dialer), addrs...)
}

// dialer connects with or without TLS.
type dialer interface {
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// connectTo lets the application write to any of the addresses.
func (d *drill) connectTo(via dialer, addrs ...string) {
	d.write(redis.NewClient(&redis.Options{
		Addr: addrs[0], Username: "app", Password: appPassword,
		Dialer: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return via.DialContext(ctx, network, addrs[rand.IntN(len(addrs))])
		},
	}))
}

// connectToCluster changes the application to a cluster client.
func (d *drill) connectToCluster() {
	o := &redis.ClusterOptions{Username: "app", Password: appPassword, ClusterStateReloadInterval: time.Second}
	for _, n := range d.Nodes {
		o.Addrs = append(o.Addrs, n.Addr())
	}
	d.write(redis.NewClusterClient(o))
}

// write lets the application go on with another client.
func (d *drill) write(client redis.UniversalClient) {
	d.pause()
	ctx, cancel := context.WithCancel(d.t.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		for ; ctx.Err() == nil; sleep(ctx, 50*time.Millisecond) {
			if client.Set(ctx, fmt.Sprint("key:", d.written.Load()), "v", 0).Err() == nil {
				d.written.Add(1)
			}
		}
	})
	d.client, d.pause = client, func() { cancel(); writing.Wait() }
	d.t.Cleanup(func() { _ = client.Close(); writing.Wait() })
	d.writesGoOn()
}

// writesGoOn waits until a write that begins now or later is acknowledged.
func (d *drill) writesGoOn() {
	d.t.Helper()
	goal := d.written.Load() + 2
	d.Wait("a write of the application", func() error {
		if d.written.Load() < goal {
			return errors.New("none is acknowledged")
		}
		return nil
	})
}

// survives kills the primary of the healthy group. Writes must resume, and none may be lost.
func (d *drill) survives() {
	d.t.Helper()
	d.healthy()
	d.writesGoOn()
	d.WaitPrimary().Kill()
	d.writesGoOn()
	d.hasAllKeys(d.client)
}

// hasAllKeys waits until a client finds each key whose write was acknowledged.
func (d *drill) hasAllKeys(client redis.UniversalClient) {
	d.t.Helper()
	d.Wait("all acknowledged keys", func() error {
		_, err := client.Pipelined(d.t.Context(), func(p redis.Pipeliner) error {
			for i := range d.written.Load() {
				p.Get(d.t.Context(), fmt.Sprint("key:", i))
			}
			return nil
		})
		return err
	})
}

// says checks that the page has a text, and returns its words. So a step fails when the page no
// longer describes it.
func (d *drill) says(text string) []string {
	d.t.Helper()
	if !strings.Contains(d.page, text) {
		d.t.Fatalf("the page does not say %q", text)
	}
	logStep(d.t, "%s", text)
	return strings.Fields(text)
}

// tool runs a tool of kevy until it ends with an exit code and prints a text.
func (d *drill) tool(code int, text string, args ...string) {
	d.t.Helper()
	d.Wait(fmt.Sprintf("kevy %s to exit with %d and print %q", args, code, text), func() error {
		cmd := exec.CommandContext(d.t.Context(), d.kevy, args...)
		cmd.Env = append(environment(), "KEVY_REQUIREPASS="+d.password)
		output, _ := cmd.CombinedOutput() // the exit code tells
		if got := cmd.ProcessState.ExitCode(); got != code || !strings.Contains(string(output), text) {
			time.Sleep(retryPause)
			return fmt.Errorf("exit code %d: %s", got, output)
		}
		return nil
	})
}

// run runs a line of the page that begins with ./kevy.
func (d *drill) run(line string) {
	d.t.Helper()
	args := d.says(line)[1:]
	for i, n := range d.Nodes {
		if at := slices.Index(args, fmt.Sprint("127.0.0.1:", 7001+i)); at >= 0 {
			args[at] = n.Addr()
		}
	}
	d.tool(0, "", args...)
}

// send sends a command to nodes, until each has answered without an error.
func (d *drill) send(command []string, nodes ...*group.Node) {
	d.t.Helper()
	for _, n := range nodes {
		d.Wait(fmt.Sprint(command), func() error {
			r, err := n.Do(command...)
			return errors.Join(err, r.Err())
		})
	}
}

// status waits until kevy cluster status has an exit code and a text on each node that runs.
func (d *drill) status(code int, text string, flags ...string) {
	d.t.Helper()
	for _, n := range d.Nodes {
		if n.Running() {
			d.tool(code, text, append([]string{"cluster", "status", "--addr", n.Addr()}, flags...)...)
		}
	}
}

func (d *drill) healthy() {
	d.t.Helper()
	d.WaitInSync()
	d.status(0, "healthy")
}

// restart stops a node if it runs, and starts it with more flags.
func (d *drill) restart(n *group.Node, flags ...string) {
	d.t.Helper()
	if n.Running() {
		n.Stop()
	}
	n.Flags = append(slices.Clone(n.Flags), flags...)
	n.Start()
}

// roll restarts nodes one at a time with more flags, and waits after each until all are in sync.
func (d *drill) roll(nodes []*group.Node, flags ...string) {
	d.t.Helper()
	for _, n := range nodes {
		d.restart(n, flags...)
		d.WaitInSync()
		d.writesGoOn()
	}
}

func (d *drill) replicasFirst() []*group.Node {
	primary := d.WaitPrimary()
	return append(d.Others(primary), primary)
}

// lose kills nodes, and empties their directories.
func (d *drill) lose(nodes ...*group.Node) {
	for _, n := range nodes {
		n.Kill()
		must(d.t, os.RemoveAll(n.Dir))
	}
}

func (d *drill) usePassword(password string) {
	d.password = password
	d.SetPassword(password)
}

// founders returns the flag cluster-nodes.
func founders(nodes ...*group.Node) []string {
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.Addr())
	}
	return []string{"--cluster-nodes", strings.Join(addrs, ",")}
}
