package groupports

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/netns"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// startOnHosts starts three nodes on machines of their own.
func startOnHosts(t *testing.T, flags ...string) (*group.Group, *netns.Network) {
	t.Helper()
	tier.Long(t)
	t.Parallel()
	network, hosts, err := netns.New(1, "a", "b", "c")
	if errors.Is(err, netns.ErrUnavailable) {
		t.Skipf("no hosts of its own: %v", err)
	}
	must(t, err)
	t.Cleanup(network.Close)
	return group.Start(t, group.Options{Hosts: []proc.Host{hosts[0], hosts[1], hosts[2]}, Flags: flags}), network
}

func hostOf(n *group.Node) *netns.Host { return n.Host.(*netns.Host) }

// set writes k on the primary among the nodes, and returns a time at which k has that value.
func set(g *group.Group, value string, among ...*group.Node) string {
	g.Wait("SET k "+value, func() error {
		r, err := g.WaitPrimary(among...).Do("SET", "k", value)
		return errors.Join(err, r.Err())
	})
	at := time.Now()
	time.Sleep(5 * time.Millisecond)
	return at.Format("2006-01-02T15:04:05.000Z07:00")
}

// waitPast waits until a node says that k had a value at a time.
func waitPast(g *group.Group, n *group.Node, at, want string) {
	g.Wait("the value "+want+" in the past of node "+n.Name, func() error {
		if r, err := n.Do("PAST.AT", at, "GET", "k"); err != nil || r.Text() != want {
			return errors.Join(err, errors.New(r.Text()))
		}
		return nil
	})
}

// TestUnconfirmedForgetDoesNotReturn sends PAST.FORGET to a primary that is then replaced. When
// that node leads again, nobody forgets what was written meanwhile.
func TestUnconfirmedForgetDoesNotReturn(t *testing.T) {
	for name, recorded := range map[string]bool{"cut off before": false, "cut off before the members hear": true} {
		t.Run(name, func(t *testing.T) {
			g, network := startOnHosts(t)
			set(g, "1")
			old := g.WaitInSync()
			others := g.Others(old)
			for _, n := range others {
				network.Set(hostOf(old), hostOf(n), netns.Fault{Stall: "+FORGET "})
			}
			if !recorded {
				network.Part(hostOf(old))
			}
			dialFrom(t, old.Host, old.Addr()).send("PAST.FORGET BEFORE latest")
			if recorded {
				g.Wait("the request to be recorded", func() error {
					if old.Info("forget_before") == "" && old.Info("role") == "master" {
						return errors.New("not yet")
					}
					return nil
				})
				network.Part(hostOf(old))
			}

			at := set(g, "2", others...)
			set(g, "3", others...)
			network.Heal()
			g.WaitInSync()
			waitInfo(g, old, "forget_before", "")
			g.Wait("the former primary to lead", func() error {
				if primary := g.WaitInSync(); primary != old {
					_, err := primary.Do("FAILOVER", "TO", old.Host.IP(), strconv.Itoa(old.Port))
					return errors.Join(err, errors.New("not yet"))
				}
				return nil
			})
			set(g, "4")
			for _, n := range g.Nodes {
				waitPast(g, n, at, "2")
			}
		})
	}
}

// TestCutOffReplicaRefusesLaterTimes asks a replica about a time whose writes it lacks.
func TestCutOffReplicaRefusesLaterTimes(t *testing.T) {
	g, network := startOnHosts(t)
	primary := g.WaitInSync()
	replica := g.Others(primary)[0]
	before := set(g, "1")
	waitPast(g, replica, before, "1") // no later frame shows that this time has passed
	network.Part(hostOf(replica))
	after := set(g, "2", g.Others(replica)...)

	var asked sync.WaitGroup
	for _, request := range [][]string{
		{"PAST.AT", after, "GET", "k"},
		{"PAST.POINT", after},
		{"PAST.DIFF", before, after},
		{"PAST.INFO", before, after},
		{"PAST.UNDO", "SINCE", before, "UNTIL", after, "DRYRUN"},
	} {
		asked.Go(func() {
			// A replica that was cut off amid a round holds all reads.
			r, err := replica.Do(request...)
			if err == nil && !strings.HasPrefix(r.Text(), "TRYAGAIN this replica has not reached") &&
				!strings.HasPrefix(r.Text(), "CLUSTERDOWN") {
				t.Errorf("%v: %s", request, words(&r))
			}
		})
	}
	asked.Wait()
	if r, err := replica.Do("PAST.AT", before, "GET", "k"); err == nil && strings.HasPrefix(r.Text(), "TRYAGAIN") {
		t.Errorf("a time that the replica has reached: %s", r.Text())
	}
	network.Heal()
	waitPast(g, replica, after, "2")
}

// TestReplicaStopsWithHeldReads sends SIGTERM to a replica whose clients read a key that is being
// written. Their replies wait for commits that no longer come.
func TestReplicaStopsWithHeldReads(t *testing.T) {
	tier.Long(t)
	g := group.Start(t, group.Options{Flags: steady})
	primary := g.WaitInSync()
	replica := g.Others(primary)[0]

	// A paused member keeps the write from being committed.
	g.Others(primary, replica)[0].Pause()
	frames := replica.Info("master_repl_offset")
	dial(t, primary.Addr()).send("SET k v")
	g.Wait("the write to reach the replica", func() error {
		if now := replica.Info("master_repl_offset"); now == frames {
			return fmt.Errorf("the offset is %s", now)
		}
		return nil
	})
	dial(t, replica.Addr()).send("GET k")
	g.Wait("the read to run", func() error {
		if replica.Info("cmdstat_get") == "" && replica.Info("keyspace_hits") == "0" {
			return errors.New("not yet")
		}
		return nil
	})
	replica.Stop()
}
