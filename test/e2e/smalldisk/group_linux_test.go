package smalldisk

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// smallGroup is a replica group whose nodes have disks of their own. The first node is the primary.
type smallGroup struct {
	*group.Group
	t     *testing.T
	disks []string
}

// startGroup starts a node on a disk of each size, in MB.
func startGroup(t *testing.T, sizes ...int) *smallGroup {
	t.Helper()
	return startMixedGroup(t, nil, sizes...)
}

// startMixedGroup is startGroup, but the nodes with the given numbers run the last release.
func startMixedGroup(t *testing.T, released []int, sizes ...int) *smallGroup {
	t.Helper()
	tier.Long(t)
	t.Parallel()
	g := &smallGroup{t: t}
	for _, size := range sizes {
		g.disks = append(g.disks, mount(t, size*mb))
	}
	g.Group = group.New(t, group.Options{
		Nodes: len(sizes), Flags: []string{"--shards", "2", "--cluster-failover-time", "3s"},
	})
	for i, n := range g.Nodes {
		n.Dir = filepath.Join(g.disks[i], "data")
	}
	for _, i := range released {
		g.Nodes[i].Binary = proc.Releases[len(proc.Releases)-1].Build(t)
	}
	g.StartAll()
	if g.WaitInSync() != g.Nodes[0] {
		g.failOver(g.Nodes[0])
	}
	return g
}

// failOver makes a node the primary.
func (g *smallGroup) failOver(to *group.Node) {
	g.t.Helper()
	g.Wait("a FAILOVER to node "+to.Name, func() error {
		if primary := g.WaitPrimary(); primary != to {
			r, err := primary.Do("FAILOVER", "TO", "127.0.0.1", fmt.Sprint(to.Port))
			return fmt.Errorf("node %s leads: %v, %v", primary.Name, r.Text(), err) //nolint:errorlint // may be nil
		}
		return nil
	})
}

// grow writes up to so many MB of new keys, and returns the first refusal.
func (g *smallGroup) grow(size int) error {
	g.t.Helper()
	c, err := g.WaitPrimary().Dial()
	if err != nil {
		g.t.Fatal(err)
	}
	defer c.Close()
	w := newWriter(c, 0, 64<<10)
	for ; err == nil && w.bytes < size*mb; w.keys += 4 {
		err = w.write(4, w.keys)
	}
	return err
}

// waitRefused waits until even a small write gets MISCONF.
func (g *smallGroup) waitRefused() {
	g.t.Helper()
	g.Wait("MISCONF", func() error {
		r, err := g.WaitPrimary().Do("APPEND", "padding", strings.Repeat("x", 32<<10))
		if err != nil || !strings.HasPrefix(r.Text(), "MISCONF The log's disk is full") {
			return errors.Join(err, errors.New(r.Text()))
		}
		return nil
	})
}

// delete runs a deletion until it succeeds. It may be refused for a moment, while a snapshot or a
// new generation takes the reserve. A primary whose disk has filled first may also give way.
func (g *smallGroup) delete(args ...string) {
	g.t.Helper()
	g.Wait(args[0], func() error {
		r, err := g.WaitPrimary().Do(args...)
		return errors.Join(err, r.Err())
	})
}

// waitWritable waits until writes succeed and all nodes are in sync with equal keys.
func (g *smallGroup) waitWritable() {
	g.t.Helper()
	g.Wait("a write", func() error {
		r, err := g.WaitPrimary().Do("SET", "again", "1")
		return errors.Join(err, r.Err())
	})
	want := g.WaitInSync().Must("DEBUG", "DIGEST").Text()
	for _, n := range g.Nodes {
		if got := n.Must("DEBUG", "DIGEST").Text(); got != want {
			g.t.Errorf("node %s has the digest %s, the primary %s", n.Name, got, want)
		}
	}
}

// TestFullReplicas fills the disks of both replicas with data, while the primary has room.
func TestFullReplicas(t *testing.T) {
	g := startGroup(t, 256, 64, 64)
	primary := g.Nodes[0]
	if err := g.grow(64); err == nil || !strings.Contains(err.Error(), "MISCONF") {
		t.Fatalf("more data than the replicas take: %v", err)
	}
	g.waitRefused()
	if got := primary.Must("STRLEN", "key:000001").Text(); got != "65536" {
		t.Errorf("STRLEN: %s", got)
	}
	g.delete("DEL", "key:000001")
	g.delete("FLUSHDB")
	g.delete("FLUSHALL")
	g.waitWritable()
}

// TestFullReplicaLeaves fills the disk of one replica. The group grows without it, and it returns
// when the data has shrunk, although the deletions lie behind more frames than it can take.
func TestFullReplicaLeaves(t *testing.T) {
	g := startGroup(t, 256, 256, 64)
	g.Wait("more data than node c takes", func() error { return g.grow(44) }) // a slow etcd delays the drop
	g.Wait("node c to leave", func() error {
		if s, err := g.Nodes[0].Status(); err != nil || s.NodesInSync() != 2 {
			return errors.Join(err, errors.New("it is in sync"))
		}
		return nil
	})
	g.Nodes[0].Must("FLUSHALL")
	g.waitWritable()
}

// TestFullReplicaInMixedGroup has a released node with room, as a replica and then as the primary.
func TestFullReplicaInMixedGroup(t *testing.T) {
	g := startMixedGroup(t, []int{1}, 256, 256, 96)
	for _, primary := range g.Nodes[:2] {
		g.failOver(primary)
		free := fill(t, g.disks[2])
		g.Wait("writes without node c", func() error { return g.grow(1) })
		free()
		g.waitWritable()
	}
}

// TestAllDisksFull lets other files take all space of all nodes.
func TestAllDisksFull(t *testing.T) {
	g := startGroup(t, 96, 96, 96)
	if err := g.grow(2); err != nil {
		t.Fatal(err)
	}
	var free []func()
	for _, disk := range g.disks {
		free = append(free, fill(t, disk))
	}
	g.waitRefused()

	g.delete("DEL", "key:000001")
	g.failOver(g.Others(g.WaitInSync())[0])
	primary := g.WaitPrimary()
	if got := primary.Must("EXISTS", "key:000001", "key:000002").Text(); got != "1" {
		t.Errorf("EXISTS after the FAILOVER: %s", got)
	}
	g.delete("DEL", "key:000002")
	g.delete("FLUSHALL")

	for _, f := range free {
		f()
	}
	g.waitWritable()
}
