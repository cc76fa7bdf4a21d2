package clusters

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// The keys b and c are in the first half of the slots, which g1 keeps in a rebalance. The keys a
// and d are in the second half.

// operator administers a cluster of groups with one node each. The node of g1 runs etcd.
type operator struct {
	*group.Cluster
	t       *testing.T
	first   *group.Node
	archive string // its URL, or ""
}

func newOperator(t *testing.T, archived bool) *operator {
	tier.Long(t)
	t.Parallel()
	o := &operator{t: t}
	flags := []string{"--cluster-failover-time", "2s", "--shards", "2"}
	if archived {
		o.archive = "file://" + t.TempDir()
		flags = append(flags, "--archive-url", o.archive, "--archive-interval", "200ms")
	}
	o.Cluster = group.StartCluster(t, group.Options{Nodes: 1, Flags: flags})
	o.first = o.Groups[0].Nodes[0]
	return o
}

// cluster runs a verb of kevy cluster, which must succeed.
func (o *operator) cluster(args ...string) string {
	o.t.Helper()
	return mustPrint(o.t, "", append(append([]string{"cluster"}, args...), "--addr", o.first.Addr())...)
}

// grow adds the group g2, and gives it the second half of the slots.
func (o *operator) grow() *group.Node {
	o.t.Helper()
	n := o.AddGroup("g2", 1).Nodes[0]
	o.cluster("rebalance")
	return n
}

// move moves the slot of a key, and waits for the end of the move.
func (o *operator) move(key string, from, to *group.Node) {
	o.t.Helper()
	at := slot.Of([]byte(key))
	from.Must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", strconv.Itoa(at), strconv.Itoa(at), "NODE",
		to.Must("CLUSTER", "MYID").Text())
	o.WaitMap("the end of the move", func(m *topology.Map) error {
		if moves := m.Topology.Moves; m.Owner(at).Name != to.Group().Name || !moves[len(moves)-1].Ended() {
			return errors.New("it is under way")
		}
		return nil
	})
}

// age makes so many moves that the topology forgets the earlier ones.
func (o *operator) age(second *group.Node) {
	for range 9 {
		o.move("c", o.first, second)
		o.move("c", second, o.first)
	}
}

// backUp returns a directory with the present state of a node's group.
func (o *operator) backUp(n *group.Node) string {
	o.t.Helper()
	dir := filepath.Join(o.t.TempDir(), "backup")
	mustPrint(o.t, "", "restore", "--same-cluster", "--from", n.Dir, "--to", dir)
	return dir
}

// replace forgets the group of a node, and starts the node with another directory.
func (o *operator) replace(n *group.Node, dir string) {
	o.t.Helper()
	n.Stop()
	o.cluster("forget", n.Group().Name)
	n.Dir = dir
	n.Start()
	n.Group().WaitPrimary()
}

// await waits until a node's reply begins with want.
func (o *operator) await(n *group.Node, want string, args ...string) {
	o.t.Helper()
	o.Wait(fmt.Sprint(args, " to answer ", want), func() error {
		r, err := n.Do(args...)
		if err == nil && !strings.HasPrefix(r.Text(), want) {
			err = fmt.Errorf("it answers %q", r.Text())
		}
		return err
	})
}

// awaitCluster repeats a verb of kevy cluster until it succeeds.
func (o *operator) awaitCluster(args ...string) {
	o.t.Helper()
	o.Wait(fmt.Sprint("kevy cluster ", args), func() error {
		if out, err := pastTool(o.t, append(append([]string{"cluster"}, args...), "--addr", o.first.Addr())...); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// awaitRestored waits until the newest state in the archive has so many keys.
func (o *operator) awaitRestored(want int) {
	o.t.Helper()
	o.Wait("a restore of the cluster", func() error {
		if keys, out, err := o.restoreAll(); err != nil || keys != want {
			return errors.New(out)
		}
		return nil
	})
}

// wantRefused starts a node, which must end with a message.
func (o *operator) wantRefused(n *group.Node, want string) {
	o.t.Helper()
	n.Launch()
	err := wait.Poll(group.Patience, func() error {
		if s, _ := n.Status(); n.Running() {
			return fmt.Errorf("the node runs, with the problems %q", s.Problems)
		}
		return nil
	})
	if log := n.Process().Log(); err != nil || !strings.Contains(log, want) {
		o.t.Fatalf("%v; want %q in\n%s", err, want, log)
	}
	n.Kill()
}

func TestDirectoryOfAnotherGroup(t *testing.T) {
	tier.Full(t)
	o := newOperator(t, false)
	o.first.Must("SET", "a", "1")

	// The node joins g1, because its name is missing.
	n := o.Groups[0].Add(proc.Loopback)
	n.Start()
	o.Groups[0].WaitInSync()
	n.Stop()
	n.Flags = []string{"--cluster-group", "g2"}
	o.wantRefused(n, "To stay in g1, start this node with --cluster-group g1")

	// The way out that the message names.
	o.awaitCluster("forget", n.Addr())
	n.Dir = t.TempDir()
	n.Start()
	o.await(n, "MOVED", "GET", "a")

	// The directory of a forgotten group can't replace the group that has its name now.
	old, backup := n.Dir, o.backUp(n)
	n.Stop()
	o.cluster("forget", "g2")
	second := o.grow()
	n.Dir = old
	o.wantRefused(n, "that was forgotten, and another one")

	// Nor can its backup stand in for that group.
	second.Stop()
	o.cluster("forget", "g2")
	n.Dir = backup
	o.wantRefused(n, "an earlier one with the name")
}

func TestBackupFromBeforeSlotsLeft(t *testing.T) {
	for _, old := range []bool{false, true} {
		t.Run(fmt.Sprint("old=", old), func(t *testing.T) {
			o := newOperator(t, false)
			second := o.grow()
			second.Must("SET", "a", "old")
			second.Must("SET", "d", "stays")
			backup := o.backUp(second)
			second.Must("DEL", "a")
			o.move("a", second, o.first)
			if old {
				o.age(second)
			}

			o.replace(second, backup)
			expectReply(t, o.first, "OK", "SET", "a", "g1", "NX")
			if r, err := second.Do("SET", "a", "g2"); err == nil && r.Err() == nil {
				t.Fatal("two groups have acknowledged a write to one key")
			}
			o.await(second, "MOVED", "GET", "a")
			o.await(second, "stays", "GET", "d")
			o.awaitCluster("status")

			// The old copy is gone, and the slot can come back.
			o.move("a", o.first, second)
			expectReply(t, second, "g1", "GET", "a")
		})
	}
}

// advice returns the command with which the status would mend the problem with a code.
func (o *operator) advice(code string) (args []string) {
	o.t.Helper()
	o.Wait("the problem "+code, func() error {
		out, failed := pastTool(o.t, "cluster", "status", "--json", "--addr", o.first.Addr())
		var status struct {
			Cluster struct {
				Details []struct {
					Code     string
					Commands []string
				} `json:"problem_details"`
			}
		}
		_ = json.Unmarshal([]byte(out), &status)
		for _, p := range status.Cluster.Details {
			if p.Code == code && len(p.Commands) == 1 && failed != nil {
				args = strings.Fields(p.Commands[0])[1:]
				return nil
			}
		}
		return errors.New(out)
	})
	return args
}

func TestBackupFromBeforeSlotsCame(t *testing.T) {
	tier.Full(t)
	for _, c := range []struct {
		old, archived bool
		from, value   string
	}{
		{false, false, "the log of g1", "before"},
		{true, true, "the archive of g2", "after"},
	} {
		t.Run(c.from, func(t *testing.T) {
			o := newOperator(t, c.archived)
			second := o.grow()
			backup := o.backUp(second)
			o.first.Must("SET", "b", "before")
			o.first.Must("HSET", "{b}h", "f", "v")
			before := endOfMillisecond()
			o.move("b", o.first, second)
			second.Must("SET", "b", "after")
			if c.old {
				o.age(second)
			}

			o.replace(second, backup)
			o.Wait("the slot to lose its owner", func() error {
				r, err := second.Do("EXISTS", "b")
				if err == nil && r.Err() == nil {
					t.Fatalf("the group serves the slot without its keys: EXISTS answers %s", r.Text())
				}
				if err == nil && r.Text() != "CLUSTERDOWN Hash slot not served" {
					err = r.Err()
				}
				return err
			})
			assign := o.advice("slots-unassigned")
			if c.archived {
				o.Wait("the restore to refuse", func() error {
					if _, out, err := o.restoreAll(); err == nil || !strings.Contains(out, "no archive has all slots") {
						return errors.New(out)
					}
					return nil
				})
			}
			mustPrint(t, "come from "+c.from, append(assign, "--dry-run")...)
			expectReply(t, second, "CLUSTERDOWN", "GET", "b")
			mustPrint(t, "are lost", assign...)

			owner := o.Owner(slot.Of([]byte("b"))).Nodes[0]
			expectReply(t, owner, c.value, "GET", "b")
			expectReply(t, owner, "v", "HGET", "{b}h", "f")
			expectReply(t, owner, "before", "PAST.AT", before, "GET", "b")
			o.awaitCluster("status")
			if c.archived {
				o.awaitRestored(2)
			}
			if out, err := pastTool(t, assign...); err == nil || !strings.Contains(out, "every slot has an owner") {
				t.Errorf("the second time: %v\n%s", err, out)
			}
		})
	}
}

// A group with a replica comes back from a backup that lacks a move in each direction. Neither node
// may serve the wrong slots, also after a handover.
func TestBackupInAGroupWithAReplica(t *testing.T) {
	tier.Full(t)
	o := newOperator(t, false)
	g := o.AddGroup("g2", 2)
	o.cluster("rebalance")
	primary := g.WaitInSync()
	primary.Must("SET", "a", "old")
	backup := o.backUp(primary)
	o.first.Must("SET", "b", "moved")
	o.move("a", primary, o.first)
	o.move("b", o.first, primary)

	for _, n := range g.Nodes {
		n.Kill()
	}
	o.cluster("forget", "g2")
	g.Nodes[0].Dir, g.Nodes[1].Dir = backup, t.TempDir()
	g.StartAll()
	primary = g.WaitInSync()
	o.advice("slots-unassigned")
	o.awaitCluster("assign", "g2")

	primary.Stop()
	primary.Start()
	primary = g.WaitInSync()
	o.await(primary, "moved", "GET", "b")
	o.await(primary, "MOVED "+strconv.Itoa(slot.Of([]byte("a")))+" "+o.first.Addr(), "GET", "a")
	o.await(primary, "1", "DBSIZE")
}
