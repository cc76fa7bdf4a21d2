package failover

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/testkit/far"
	"github.com/kevydb/kevy/internal/testkit/faults"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/machine"
	"github.com/kevydb/kevy/internal/testkit/netns"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var shards = machine.ShardsOr(4)

// setup describes a world. The zero value is three founders with the default settings.
type setup struct {
	failoverTime time.Duration
	flags        []string
	patched      bool // the nodes obey setFaults
	// externalEtcd puts etcd on a host of its own. A test can then choose which node may decide.
	externalEtcd bool
	binary       string // in place of this tree's
}

// world is three nodes on hosts of their own, and a host for clients that no partition cuts off.
type world struct {
	*group.Group
	t            testing.TB
	net          *netns.Network
	clients      *netns.Host
	etcd         *etcd // nil if it is built in
	failoverTime time.Duration
	spare        group.Options // of spareNode

	// Clients read these when they start.
	pause   time.Duration          // see clientPause
	refused func(*wire.Reply) bool // which errors they expect; each means that nothing was written
}

// startWorld starts a group, and returns it with its primary and the two replicas.
func startWorld(t testing.TB, s setup) (w *world, primary, first, second *group.Node) {
	t.Helper()
	w = newWorld(t, s)
	w.StartAll()
	primary, first, second = w.roles()
	return w, primary, first, second
}

// newWorld prepares a group and starts no node.
func newWorld(t testing.TB, s setup) *world {
	t.Helper()
	net, hosts, err := netns.New(*seedFlag, "a", "b", "c", "clients", "etcd")
	if errors.Is(err, netns.ErrUnavailable) && os.Getenv("CI") == "" {
		t.Skip(err)
	}
	must(t, err)
	t.Cleanup(net.Close)
	net.Distance(far.SuiteRTT(t), hosts[:3]...)
	for _, h := range hosts {
		must(t, h.SetMTU(32<<10))
	}

	w := &world{t: t, net: net, clients: hosts[3], failoverTime: max(s.failoverTime, *leastFlag)}
	w.pause, w.refused = clientPause, refused
	o := group.Options{
		Binary: s.binary,
		Hosts:  []proc.Host{hosts[0], hosts[1], hosts[2]},
		Flags: append([]string{
			"--shards", strconv.Itoa(shards), "--cluster-failover-time", w.failoverTime.String(),
		}, s.flags...),
	}
	if s.patched {
		o.Binary = patchedKevy(t)
	}
	if s.externalEtcd {
		w.etcd = startEtcd(t, hosts[4], 2379)
		o.Etcd = w.etcd.url()
	}
	w.Group = group.New(t, o)
	w.spare = o
	w.spare.Hosts, w.spare.Flags = []proc.Host{hosts[4]}, slices.Concat(o.Flags, founders(w.Nodes...))
	return w
}

// spareNode prepares a node that is no founder, and is not in w.Nodes. REQUIRES: etcd is built in,
// because the node takes the host of an external one.
func (w *world) spareNode() *group.Node {
	n := group.New(w.t, w.spare).Nodes[0]
	n.Name = "spare"
	return n
}

// roles waits until all three nodes are in sync, and returns the primary and the replicas.
func (w *world) roles() (primary, first, second *group.Node) {
	w.t.Helper()
	primary = w.WaitInSync(w.Nodes...)
	others := w.Others(primary)
	return primary, others[0], others[1]
}

// step logs what the test does, with the time of day that the nodes' logs have too.
func (w *world) step(format string, args ...any) {
	w.t.Helper()
	logStep(w.t, format, args...)
}

func logStep(t testing.TB, format string, args ...any) {
	t.Helper()
	t.Logf("%s %s", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

// endure lets the present faults last for some multiple of the failover time.
func (w *world) endure(times float64) { time.Sleep(time.Duration(times * float64(w.failoverTime))) }

func hostOf(n *group.Node) *netns.Host { return n.Host.(*netns.Host) }

// cut loses all packets from one node to another.
func (w *world) cut(from, to *group.Node) {
	w.net.Set(hostOf(from), hostOf(to), netns.Fault{Down: true})
}

// isolate cuts a node off the other nodes, in both directions.
func (w *world) isolate(n *group.Node) {
	for _, other := range w.Others(n) {
		w.cut(n, other)
		w.cut(other, n)
	}
}

// stall stops the frames that other nodes send to a node, from the first one that contains text.
// Heartbeats still arrive.
func (w *world) stall(to *group.Node, text string) {
	for _, from := range w.Others(to) {
		w.net.Set(hostOf(from), hostOf(to), netns.Fault{Stall: text})
	}
}

// lose kills a node, and ends the faults between the other two. What the node has sent never
// arrives, although its kernel tries again.
func (w *world) lose(n *group.Node) {
	w.t.Helper()
	w.isolate(n)
	n.Kill()
	others := w.Others(n)
	w.net.Both(hostOf(others[0]), hostOf(others[1]), netns.Fault{})
}

// reachEtcd connects nodes to the external etcd, or cuts them off.
func (w *world) reachEtcd(reach bool, nodes ...*group.Node) {
	for _, n := range nodes {
		w.net.Both(hostOf(n), w.etcd.host.(*netns.Host), netns.Fault{Down: !reach})
	}
}

// setFaults changes the faults of a node. REQUIRES: setup.patched.
func (w *world) setFaults(n *group.Node, s faults.Set) {
	w.t.Helper()
	must(w.t, faults.Write(filepath.Dir(n.Dir), s))
}

func (w *world) status(n *group.Node) replgroup.Status {
	w.t.Helper()
	s, err := n.Status()
	must(w.t, err)
	return s
}

func (w *world) epoch(n *group.Node) uint64 {
	w.t.Helper()
	return w.status(n).Record.Epoch
}

func (w *world) waitFor(what string, condition func() bool) {
	w.t.Helper()
	w.Wait(what, func() error {
		if !condition() {
			return errors.New("not yet")
		}
		return nil
	})
}

// waitStatus waits until the status of a node meets a condition.
func (w *world) waitStatus(n *group.Node, what string, condition func(replgroup.Status) bool) {
	w.t.Helper()
	w.Wait(fmt.Sprintf("node %s: %s", n.Name, what), func() error {
		s, err := n.Status()
		if err == nil && (s.Record == nil || !condition(s)) {
			err = errors.New("not yet")
		}
		return err
	})
}

// frames returns how many frames a node has in its log, whether they are committed or not.
func frames(s replgroup.Status) uint64 {
	i := slices.IndexFunc(s.Nodes, func(n replgroup.NodeStatus) bool { return n.ID == s.Self.ID })
	if i < 0 {
		return 0
	}
	return s.Nodes[i].Frames
}

// isPrimary reports whether the record names the node as the primary.
func isPrimary(s replgroup.Status) bool { return s.Record.Primary == s.Self.ID }

// isMember reports whether the record has the node in the in-sync set.
func isMember(s replgroup.Status) bool { return slices.Contains(s.Record.InSync, s.Self) }

// dial connects from the host of the clients, until the test ends.
func (w *world) dial(addr string) *wire.Conn {
	w.t.Helper()
	c, err := proc.DialFrom(w.clients, addr)
	must(w.t, err)
	w.t.Cleanup(c.Close)
	c.Timeout = group.Patience
	return c
}

// send sends commands and does not wait for their replies.
func (w *world) send(c *wire.Conn, commands ...[]string) {
	w.t.Helper()
	for _, args := range commands {
		c.Queue(wire.Bytes(args...))
	}
	must(w.t, c.Flush())
}

// ask runs a command on the primary, whichever node that is, and repeats it until it succeeds.
func (w *world) ask(args ...string) *wire.Reply {
	w.t.Helper()
	var r wire.Reply
	w.Wait("a reply to "+args[0], func() error {
		c, err := w.WaitPrimary().Dial()
		if err != nil {
			return err
		}
		defer c.Close()
		if err := checkPrimary(c); err != nil {
			return err
		}
		r, err = c.Must(args...)
		return err
	})
	return &r
}

// checkPrimary returns nil if the server of a connection is the primary. Until the connection ends,
// its replies must then be those of the primary.
func checkPrimary(c *wire.Conn) error {
	r, err := c.Must("ROLE")
	if err == nil && r.Elems[0].Text() != "master" {
		err = errors.New("the node is not the primary")
	}
	return err
}

// waitValue waits until each node shows a value.
func (w *world) waitValue(key, value string, nodes ...*group.Node) {
	w.t.Helper()
	for _, n := range nodes {
		w.Wait(fmt.Sprintf("%s to be %q on node %s", key, value, n.Name), func() error {
			r, err := n.Do("GET", key)
			if err == nil && r.Text() != value {
				err = fmt.Errorf("it is %q", r.Text())
			}
			return err
		})
	}
}

// handOver makes a node the primary.
func (w *world) handOver(to *group.Node) {
	w.t.Helper()
	w.Wait("a handover to node "+to.Name, func() error {
		primary := w.WaitInSync(w.Nodes...)
		if primary == to {
			return nil
		}
		r, err := primary.Do("FAILOVER", "TO", to.Host.IP(), strconv.Itoa(to.Port))
		return fmt.Errorf("node %s is the primary, and FAILOVER returns %q, %v", primary.Name, r.Str, err)
	})
}

// converge heals the network, starts all nodes, and waits until they have the same keys.
func (w *world) converge() {
	w.t.Helper()
	w.net.Heal()
	w.StartAll()
	w.roles()
	w.Wait("equal digests", func() error { return compareDigests(w.Nodes) })
}

// compareDigests returns nil if the nodes have the same keys.
func compareDigests(nodes []*group.Node) error { return sameReply(nodes, "DEBUG", "DIGEST") }

// sameReply returns nil if the nodes give the same reply to a command.
func sameReply(nodes []*group.Node, args ...string) error {
	var replies []string
	for _, n := range nodes {
		r, err := n.Do(args...)
		if err = errors.Join(err, r.Err()); err != nil {
			return err
		}
		replies = append(replies, flatten(&r))
	}
	if len(slices.Compact(slices.Clone(replies))) > 1 {
		return fmt.Errorf("they are %q", replies)
	}
	return nil
}

// number returns a counter of INFO.
func (w *world) number(n *group.Node, field string) int {
	w.t.Helper()
	text := n.Info(field)
	if text == "" {
		return 0 // a primary lacks the fields of a replica
	}
	value, err := strconv.Atoi(text)
	must(w.t, err)
	return value
}

// tool runs a tool of kevy, and returns its output.
func (w *world) tool(args ...string) string {
	w.t.Helper()
	out, err := w.tryTool(args...)
	must(w.t, err)
	return out
}

func (w *world) tryTool(args ...string) (string, error) {
	out, err := exec.Command(w.Nodes[0].Binary, args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("kevy %q: %w\n%s", args, err, out)
	}
	return string(out), nil
}

// refused reports whether a reply is an error that invites a retry. Nothing was written then.
func refused(r *wire.Reply) bool {
	code, _, _ := strings.Cut(r.Text(), " ")
	codes := []string{"CLUSTERDOWN", "READONLY", "TRYAGAIN", "LOADING", "MASTERDOWN", "EXECABORT"}
	return r.IsError() && (slices.Contains(codes, code) || r.Text() == "ERR the store is closing")
}
