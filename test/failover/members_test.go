package failover

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/testkit/faults"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/netns"
)

// A late change of the members must lose no write. The request that adds a node arrives after the
// primary has given up on it. Meanwhile the node is cut off, so it lacks whatever the primary
// commits without it.
func TestLateAddLosesNothing(t *testing.T) {
	t.Parallel()
	for name, reachesEtcd := range map[string]bool{"the primary reaches etcd": true, "etcd is cut off": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, primary, member, added := startWorld(t, setup{externalEtcd: true})
			w.reachEtcd(false, member)
			l := startLoad(w, false)
			added.Kill()
			w.waitStatus(primary, "a drop", func(s replgroup.Status) bool { return len(s.Record.InSync) == 2 })

			late := &trap{
				matches: func(request []byte) bool { return bytes.Count(request, []byte(`"incarnation"`)) == 3 },
				sprung: func() {
					w.cut(primary, added)
					w.reachEtcd(reachesEtcd, primary)
				},
				release: make(chan struct{}),
			}
			deliver := sync.OnceFunc(func() { close(late.release) })
			defer deliver()
			w.etcd.trap.Store(late)
			added.Start()
			w.waitFor("the request that adds the node", late.caught.Load)
			w.endure(4)
			deliver()
			w.waitFor("etcd to answer the late request", late.replied.Load)
			primary.Kill()

			// The added node gets the first chance.
			w.endure(3)
			s := w.status(added)
			w.step("the added node is in sync: %t, is the primary: %t", isMember(s), isPrimary(s))
			w.reachEtcd(true, member)
			w.WaitPrimary()
			l.waitWrites()
			l.stop()
			w.converge()
			l.check()
		})
	}
}

// A member without all committed frames must not become the primary. Both replicas return without
// writes that they have acknowledged, while the primary is down. The record still lists them.
func TestMemberThatLostFramesCannotClaim(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(w *world, n *group.Node, older string){
		"after a power failure": func(w *world, n *group.Node, older string) {
			// The file with the node's identity stays the same file, so only the boot id tells.
			must(w.t, os.Rename(filepath.Join(n.Dir, "NODE"), filepath.Join(older, "NODE")))
			must(w.t, os.RemoveAll(n.Dir))
			must(w.t, os.Rename(older, n.Dir))
			w.setFaults(n, faults.Set{BootID: "after the power failure"})
		},
		"with an empty disk": func(w *world, n *group.Node, _ string) { must(w.t, os.RemoveAll(n.Dir)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, primary, first, second := startWorld(t, setup{externalEtcd: true, patched: true})
			w.reachEtcd(false, w.Nodes...)
			older := make(map[*group.Node]string)
			for _, n := range []*group.Node{first, second} {
				older[n] = filepath.Join(t.TempDir(), "older")
				w.Wait("a copy of the directory", func() error {
					_ = os.RemoveAll(older[n]) // a file may have gone during an earlier try
					return os.CopyFS(older[n], os.DirFS(n.Dir))
				})
			}
			w.ask("SET", "k", "acknowledged")

			primary.Kill()
			for n, dir := range older {
				n.Kill()
				lose(w, n, dir)
			}
			w.net.Heal()
			first.Start()
			second.Start()
			w.expectNoClaim(first, second)
			w.converge()
			w.waitValue("k", "acknowledged", w.Nodes...)
		})
	}
}

// expectNoClaim checks that running nodes are no members, and that they leave the epoch alone.
func (w *world) expectNoClaim(nodes ...*group.Node) {
	w.t.Helper()
	for _, n := range nodes {
		w.waitStatus(n, "the record", func(replgroup.Status) bool { return true })
	}
	w.endure(4)
	for _, n := range nodes {
		if s := w.status(n); s.Claims > 0 || s.Leading || isMember(s) {
			w.t.Fatalf("node %s has lost frames, but counts as in sync:\n%s", n.Name, w.Describe())
		}
	}
}

// A member with half a copy must not become the primary. A replica has been away for so long that
// it needs a full copy, and dies during the copy.
func TestHalfDoneFullCopyCannotClaim(t *testing.T) {
	t.Parallel()
	w, primary, member, copier := startWorld(t, setup{externalEtcd: true, flags: []string{
		"--history-keep-time", "0", "--snapshot-keep", "1", "--feed-buffer-size", "64kb", "--log-segment-size", "64kb",
		"--feed-retention", "log",
	}})
	w.reachEtcd(false, member)
	before := w.status(copier).Self
	copier.Kill()

	// Random values do not compress, so the copy is several times larger than what passes.
	const keys = 64
	random, fill := rand.NewChaCha8([32]byte{}), []string{"MSET"}
	for i := range keys {
		value := make([]byte, 32<<10)
		_, _ = random.Read(value) // it never fails
		fill = append(fill, "key"+strconv.Itoa(i), string(value))
	}
	w.Wait("the logs to be pruned", func() (err error) {
		w.ask(fill...)
		for _, n := range []*group.Node{primary, member} {
			_, _ = n.Do("SAVE") // the base shows whether it has worked
			r, _ := n.Do("FEED.INFO", "0")
			if base, ok := r.Field("base"); !ok || base.Text() == "0" {
				err = fmt.Errorf("node %s has %s", n.Name, flatten(&r))
			}
		}
		return err
	})
	copies := w.number(primary, "sync_full")
	w.net.Set(hostOf(primary), hostOf(copier), netns.Fault{CutAfter: 512 << 10})
	copier.Start()
	w.waitFor("a part of the copy", func() bool { return w.net.Down(hostOf(primary), hostOf(copier)) })
	if w.number(primary, "sync_full") == copies {
		t.Fatal("the replica has caught up without a full copy")
	}

	primary.Kill()
	copier.Start()
	w.expectNoClaim(copier)
	w.converge()
	if w.status(copier).Self == before {
		t.Errorf("the node is still %v after a full copy", before)
	}
	if n, _ := w.ask("DBSIZE").Int(); n != keys {
		t.Errorf("%d keys are left", n)
	}
}

// An empty member must not become the primary, also with the built-in etcd. Each founder in turn is
// replaced by an empty one.
func TestEmptyFoundersReturn(t *testing.T) {
	t.Parallel()
	w, _, _, _ := startWorld(t, setup{})
	l := startLoad(w, false)
	for _, n := range w.Nodes {
		l.waitWrites()
		w.waitVoters()
		w.step("node %s loses its disk", n.Name)
		n.Kill()
		must(t, os.RemoveAll(n.Dir))
		n.Start()
		w.roles()
	}
	l.stop()
	w.converge()
	l.check()
}

// waitVoters waits until no node has a problem with etcd. A founder can be in sync before it votes
// in etcd, which would then not survive the loss of another founder.
func (w *world) waitVoters() {
	w.t.Helper()
	for _, n := range w.Nodes {
		w.Wait("a complete etcd on node "+n.Name, func() error {
			s, err := n.Status()
			if err == nil && strings.Contains(strings.Join(s.Problems, " "), "etcd") {
				err = fmt.Errorf("%q", s.Problems)
			}
			return err
		})
	}
}

// An outage of an external etcd must give clients no error.
func TestServiceContinuesWithoutEtcd(t *testing.T) {
	t.Parallel()
	w, primary, _, _ := startWorld(t, setup{failoverTime: steadyTime(), externalEtcd: true})
	epoch, c := w.epoch(primary), w.dial(primary.PrimaryAddr())
	w.etcd.stop()
	for end := time.Now().Add(pick(10*time.Second, time.Minute)); time.Now().Before(end); time.Sleep(clientPause) {
		_, err := c.Must("INCR", "n")
		must(t, err)
	}
	w.waitStatus(primary, "a report of the failure", func(s replgroup.Status) bool { return s.StoreError != "" })

	// With etcd back, the group can fail over again.
	w.etcd.start()
	w.waitStatus(primary, "etcd", func(s replgroup.Status) bool { return s.StoreError == "" })
	if now := w.epoch(primary); now != epoch {
		t.Errorf("the epoch was %d and is %d", epoch, now)
	}
	last := primary.Must("INCR", "n").Text()
	primary.Kill()
	if got := w.ask("GET", "n").Text(); got != last {
		t.Errorf("the counter was %s and is %s", last, got)
	}
}

// A wiped etcd must not make a node replace its data. The worst case is an empty node that finds
// the empty etcd first.
func TestWipedEtcdReplacesNoData(t *testing.T) {
	t.Parallel()
	w, primary, replica, empty := startWorld(t, setup{externalEtcd: true})
	w.ask("SET", "k", "acknowledged")
	w.waitValue("k", "acknowledged", w.Nodes...)
	w.etcd.stop()
	must(t, os.RemoveAll(w.etcd.dir))
	empty.Kill()
	must(t, os.RemoveAll(empty.Dir))
	w.reachEtcd(false, primary, replica)
	w.etcd.start()
	empty.Start()
	w.endure(2)
	w.net.Heal()
	w.endure(2)

	// Nobody claims, also not after a restart.
	primary.Start()
	replica.Start()
	w.endure(3)
	for _, n := range []*group.Node{primary, replica} {
		if s := w.status(n); s.Leading || len(s.Problems) == 0 {
			t.Fatalf("node %s has a log of the lost record:\n%s", n.Name, w.Describe())
		}
	}

	var plan replgroup.Plan
	must(t, json.Unmarshal(primary.Must("CLUSTER.RECOVER").Str, &plan))
	w.step("recover: %+v", plan)
	primary.Must("CLUSTER.RECOVER", fmt.Sprint(plan.Revision))
	w.WaitInSync(primary, replica)
	w.waitValue("k", "acknowledged", primary, replica)
}
