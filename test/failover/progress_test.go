package failover

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/testkit/faults"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// A partial partition must cause neither an endless outage nor endless failovers. A node is named
// by its role when the cut begins: p is the primary, x and y are the replicas. "p>x" loses the
// packets from p to x, and "p=x" those in both directions. Cases that differ only in the names of
// the replicas are left out.
func TestWritesResumeAfterAnyCut(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	for _, c := range []struct {
		etcdLeader rune
		cuts       []string
	}{
		{'p', []string{"p>x", "x>p", "p=x", "x>y", "x=y"}},
		{'x', []string{"p>x", "x>p", "p=x", "x>y"}},
		{'x', []string{"p>y", "y>p", "p=y", "y>x", "x=y"}},
	} {
		t.Run(fmt.Sprintf("%c leads etcd, %s", c.etcdLeader, strings.Join(c.cuts, ",")), func(t *testing.T) {
			t.Parallel()
			w, _, _, _ := startWorld(t, setup{})
			l := startLoad(w, false)
			for _, cut := range c.cuts {
				nodes := w.arrange(c.etcdLeader)
				from, to := nodes[cut[0]], nodes[cut[2]]
				w.step("cut %s: nodes %s and %s; node %s is the primary", cut, from.Name, to.Name, nodes['p'].Name)
				w.cut(from, to)
				if cut[1] == '=' {
					w.cut(to, from)
				}
				w.waitSteady(l)
				w.net.Heal()
			}
			l.stop()
			w.converge()
			l.check()
		})
	}
}

// arrange moves the primary so that the node with the given role leads etcd. It returns the nodes
// by their roles.
func (w *world) arrange(etcdLeader rune) map[byte]*group.Node {
	w.t.Helper()
	primary, _, _ := w.roles()
	leader := w.etcdLeader()
	if etcdLeader == 'p' {
		w.handOver(leader)
		return map[byte]*group.Node{'p': leader, 'x': w.Others(leader)[0], 'y': w.Others(leader)[1]}
	}
	if primary == leader {
		primary = w.Others(leader)[0]
		w.handOver(primary)
	}
	return map[byte]*group.Node{'p': primary, 'x': leader, 'y': w.Others(primary, leader)[0]}
}

var newLeader = regexp.MustCompile(`etcd has a new leader.*leader=([\d.]+)`)

// etcdLeader waits until all nodes have logged the same leader of the built-in etcd.
func (w *world) etcdLeader() (leader *group.Node) {
	w.t.Helper()
	w.Wait("a leader of etcd", func() error {
		var hosts []string
		for _, n := range w.Nodes {
			lines := newLeader.FindAllStringSubmatch(n.Log(), -1)
			if len(lines) == 0 {
				return fmt.Errorf("node %s has logged none", n.Name)
			}
			hosts = append(hosts, lines[len(lines)-1][1])
		}
		if hosts = slices.Compact(hosts); len(hosts) > 1 {
			return fmt.Errorf("the nodes have logged %q", hosts)
		}
		leader = w.Nodes[slices.IndexFunc(w.Nodes, func(n *group.Node) bool { return n.Host.IP() == hosts[0] })]
		return nil
	})
	return leader
}

// waitSteady waits until writes are acknowledged, and the epoch stays for three failover times.
func (w *world) waitSteady(l *load) {
	w.t.Helper()
	newest := func() (epoch uint64) {
		for _, n := range w.Nodes {
			epoch = max(epoch, w.epoch(n))
		}
		return epoch
	}
	w.Wait("a steady epoch", func() error {
		before := newest()
		l.waitWrites()
		w.endure(3)
		l.waitWrites()
		if now := newest(); now != before {
			return fmt.Errorf("it has risen from %d to %d", before, now)
		}
		return nil
	})
	w.step("epoch %d; writes paused for %s", newest(), l.takePause())
}

// A rewind makes a failover slow; BenchmarkResume has the times. A replica that is ahead of the
// successor must load all its keys again, so the replica with the latest round should take over.
func TestReplicaThatIsAheadTakesOver(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	w, _, _, _ := startWorld(t, setup{failoverTime: 2 * time.Second, externalEtcd: true})
	w.fill(w.dial(w.WaitPrimary().Addr()), 20_000)

	// The order of the replicas depends on timing, so a slow machine gets further tries.
	for place := range 2 {
		w.Wait("a failover without a rewind", func() error {
			primary, _, _ := w.roles()
			ahead, behind := w.Others(primary)[place], w.Others(primary)[1-place]
			rewinds := w.number(behind, "repl_rewinds")
			w.reachEtcd(false, primary)
			w.stall(behind, marker)
			w.send(w.dial(primary.Addr()), []string{"INCR", marker})
			w.waitStatus(ahead, "the write", func(s replgroup.Status) bool { return frames(s) > frames(w.status(behind)) })
			w.lose(primary)

			successor := w.WaitPrimary()
			rewinds = w.number(behind, "repl_rewinds") - rewinds
			w.net.Heal()
			primary.Start()
			if successor != ahead || rewinds > 0 {
				w.step("node %s was ahead, node %s has taken over; %d rewinds", ahead.Name, successor.Name, rewinds)
				return fmt.Errorf("node %s has taken over", successor.Name)
			}
			return nil
		})
	}
	w.converge()
}

// fill writes keys of 64 bytes.
func (w *world) fill(c *wire.Conn, keys int) {
	w.t.Helper()
	const batch = 1000
	value := bytes.Repeat([]byte("v"), 64)
	for i := 0; i < keys; i += batch {
		args := wire.Bytes("MSET")
		for j := range batch {
			args = append(args, strconv.AppendInt([]byte("key:"), int64(i+j), 10), value)
		}
		r, err := c.DoBytes(args)
		must(w.t, err)
		must(w.t, r.Err())
	}
}

// busyScript computes for ARGV[1] seconds, between two writes.
const busyScript = `redis.call('SET', KEYS[1], 'begun')
local began = os.clock()
while os.clock() - began < tonumber(ARGV[1]) do end
return redis.call('SET', KEYS[1], 'done')`

// A primary that is busy is not dead, and must cause no failover.
func TestBusyPrimaryStays(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	w, primary, first, second := startWorld(t, setup{failoverTime: steadyTime()})
	epoch, c := w.epoch(primary), w.dial(primary.Addr())

	// os.clock counts CPU time, which other tests can make very slow. So the long script of the
	// short form only reads, and the test ends it.
	w.send(c, []string{"EVAL", "redis.call('GET', KEYS[1]) while true do end", "1", "script"})
	w.endure(1.5)
	w.Wait("SCRIPT KILL", func() error {
		r, err := primary.Do("SCRIPT", "KILL")
		return errors.Join(err, r.Err())
	})
	_, err := c.Read()
	must(t, err)

	w.step("EVAL")
	r, err := c.Do("EVAL", busyScript, "1", "script", pick("0.3", "10"))
	must(t, errors.Join(err, r.Err()))

	// The primary closes the connection if the members need more than 6 s to confirm the value. The
	// write must still take effect.
	w.step("SET")
	size := pick(32<<20, 512<<20)
	if r, err = c.Do("SET", "large", strings.Repeat("v", size)); !errors.Is(err, io.EOF) {
		must(t, errors.Join(err, r.Err()))
	}
	w.step("the reply is %q, %v", r.Text(), err)
	w.ask("SET", "k", "last")
	if got := w.ask("STRLEN", "large").Text(); got != strconv.Itoa(size) {
		t.Errorf("the large value has %s bytes", got)
	}
	w.waitValue("k", "last", first, second)
	w.converge()
	if s := w.status(primary); s.Record.Epoch != epoch || !s.Leading {
		t.Errorf("the epoch was %d:\n%s", epoch, w.Describe())
	}
}

// A disk that needs long for a large value is not stuck, and must cause no failover.
func TestSlowDiskWithALargeValue(t *testing.T) {
	if !*longFlag {
		t.Skip("only with -failover.long")
	}
	w, primary, first, second := startWorld(t, setup{patched: true, failoverTime: steadyTime()})
	epoch := w.epoch(primary)
	w.setFaults(primary, faults.Set{SlowDisk: 20 << 20})
	w.send(w.dial(primary.Addr()), []string{"SET", "large", strings.Repeat("v", 200<<20)})
	w.endure(15)
	w.setFaults(primary, faults.Set{})

	w.ask("SET", "k", "last")
	w.waitValue("k", "last", first, second)
	if s := w.status(primary); s.Record.Epoch != epoch || !s.Leading {
		t.Errorf("the epoch was %d:\n%s", epoch, w.Describe())
	}
}

// A stuck disk must cause a failover. Heartbeats need no disk, so the primary itself must notice
// that its log is stuck.
func TestPrimaryWithAStuckDiskIsReplaced(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"everysec", "always"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			w, primary, first, second := startWorld(t, setup{patched: true, flags: []string{"--appendfsync", policy}})
			l := startLoad(w, false)
			l.waitWrites()
			w.setFaults(primary, faults.Set{StuckDisk: true})
			w.WaitPrimary(first, second)
			l.waitWrites()
			w.step("writes paused for %s", l.takePause())

			w.setFaults(primary, faults.Set{})
			l.stop()
			w.converge()
			l.check()
		})
	}
}
