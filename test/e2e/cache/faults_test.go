package cache

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/far"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/netns"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// linger lets a fault last until entries that ignore it are too old.
func linger() { time.Sleep(3 * limit) }

func TestServer(t *testing.T) {
	install(t)
	t.Parallel()
	s := proc.ForTest(t)
	link, db := far.New(t, s.Addr, far.Link{}), wire.Redial(t, s.Dial)
	j := newJudge(t, proc.Loopback, app, link.Addr, s.Dial)

	flush := func() {
		began := time.Now()
		db.Do("FLUSHALL")
		for i := range busyKeys {
			j.wrote(busyKey(i), "", began)
		}
	}
	restore := func() {
		moment := time.Now().Format(time.RFC3339Nano)
		linger()
		must(t, s.Stop())
		old := filepath.Join(t.TempDir(), "old")
		must(t, os.Rename(s.Dir, old))
		if code, _, stderr := proc.Run(t, "restore", "--from", old, "--to", s.Dir, "--time", moment); code != 0 {
			t.Fatal(stderr)
		}
		s = s.Again(t)
	}
	j.try(56,
		fault{name: "a closed connection", run: link.Cut},
		fault{name: "a silent link", run: func() { link.Freeze(); linger(); link.Thaw() }},
		fault{name: "a lost connection", run: func() { link.Lose(); linger() }},
		fault{name: "a slow link", run: func() { link.Set(far.Link{RTT: 2 * limit}); linger(); link.Set(far.Link{}) }},
		fault{name: "a restart", run: func() { must(t, s.Stop()); s = s.Again(t) }},
		fault{name: "a crash", run: func() { must(t, s.Kill()); s = s.Again(t) }},
		fault{name: "a flush", run: flush, cold: true},
		fault{name: "a restore", run: restore, cold: true},
	)
}

// TestReplicaWithoutItsPrimary checks that a link which is down counts as silence.
func TestReplicaWithoutItsPrimary(t *testing.T) {
	install(t)
	primary, replica := proc.ForTest(t), proc.ForTest(t)
	wire.Redial(t, replica.Dial).Linef("REPLICAOF 127.0.0.1 %d", primary.Port)
	await := startDrivers(t, replica.Addr)
	await("first", "hit first")
	must(t, primary.Stop())
	await("second", "load second")
	primary.Again(t)
	await("third", "hit first")
}

// TestLongBacklog checks that a cache gives up its one entry, and does not read all events for it.
func TestLongBacklog(t *testing.T) {
	install(t)
	s := proc.ForTest(t)
	link, db := far.New(t, s.Addr, far.Link{}), wire.Redial(t, s.Dial)
	await := startDrivers(t, link.Addr)
	await("first", "hit first")
	link.Freeze()
	await("second", "load second")

	write := []string{"MSET"}
	for i := range 1000 {
		write = append(write, fmt.Sprint("user:other:", i), "")
	}
	for range 100 {
		db.Do(write...)
	}
	link.Thaw()
	await("third", "hit third")
}

// network returns hosts. The last one is for the drivers.
func network(t *testing.T, names ...string) (*netns.Network, []*netns.Host) {
	install(t)
	net, hosts, err := netns.New(random.Seed(t), append(names, "clients")...)
	if errors.Is(err, netns.ErrUnavailable) && os.Getenv("CI") == "" {
		t.Skip(err)
	}
	must(t, err)
	t.Cleanup(net.Close)
	for _, h := range hosts {
		must(t, h.SetMTU(32<<10))
	}
	return net, hosts
}

func dialers(nodes []*group.Node) (all []dialer) {
	for _, n := range nodes {
		all = append(all, n.Dial)
	}
	return all
}

// administer repeats a verb of kevy cluster until it succeeds.
func administer(t *testing.T, n *group.Node, args ...string) {
	kevy, err := proc.Kevy()
	must(t, err)
	wait.NoError(t, args[0], func() error {
		return n.Host.Do(func() error {
			script := `"$KEVY" cluster ` + strings.Join(args, " ") + " --yes --addr " + n.Addr()
			if out, err := shell(t.Context(), app, script, "KEVY="+kevy).CombinedOutput(); err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		})
	})
}

func failovers(t *testing.T, net *netns.Network, g *group.Group) []fault {
	replace := func(begin, end func(old *group.Node)) func() {
		return func() {
			old := g.WaitInSync()
			begin(old)
			g.WaitPrimary(g.Others(old)...)
			linger()
			end(old)
			g.WaitInSync()
		}
	}
	// The caches still reach the old primary.
	cutOff := func(old *group.Node) {
		for _, other := range g.Others(old) {
			net.Both(old.Host.(*netns.Host), other.Host.(*netns.Host), netns.Fault{Down: true})
		}
	}
	return []fault{
		{name: "a cut-off primary", run: replace(cutOff, func(*group.Node) { net.Heal() })},
		{name: "a killed primary", run: replace((*group.Node).Kill, (*group.Node).Start)},
		{name: "a paused primary", run: replace((*group.Node).Pause, (*group.Node).Resume)},
		{name: "a switchover", run: func() { administer(t, g.WaitInSync(), "failover") }},
	}
}

func TestGroup(t *testing.T) {
	net, hosts := network(t, "a", "b", "c")
	t.Parallel()
	g := group.Start(t, group.Options{Hosts: []proc.Host{hosts[0], hosts[1], hosts[2]}})
	newJudge(t, hosts[3], app, g.WaitInSync().PrimaryAddr(), dialers(g.Nodes)...).try(24, failovers(t, net, g)...)
}

func TestCluster(t *testing.T) {
	net, hosts := network(t, "a", "b", "c", "d")
	t.Parallel()
	c := group.StartCluster(t, group.Options{Hosts: []proc.Host{hosts[0], hosts[1], hosts[2]}})
	first := c.Groups[0]
	c.AddGroupOn("g2", hosts[3])
	j := newJudge(t, hosts[4], app, first.WaitInSync().Addr(), dialers(c.Nodes())...)
	for i := range quietKeys {
		j.write("1", "SET", quietKey(i), "1")
	}

	moves := func(args ...string) func() {
		return func() { administer(t, first.WaitInSync(), args...) }
	}
	j.try(24, append(append(
		[]fault{{name: "a rebalance", run: moves("rebalance", "--include", "g2"), cold: true}},
		failovers(t, net, first)...),
		fault{name: "a drain", run: moves("drain", "g2"), cold: true},
	)...)
}

// TestJudgeConvicts takes a guard out of each library.
func TestJudgeConvicts(t *testing.T) {
	install(t)
	type guard struct{ file, text, without string }
	const node, python = "node_modules/kevy/dist/table.js", "kevycache/_table.py"
	for name, guards := range map[string][3]guard{
		"change during a load": {
			{"read.go", "slices.Contains(flights, f)", "true"},
			{node, "flights.includes(flight)", "true"},
			{python, "unchanged and entry", "entry"},
		},
		"time limit": {
			{"cache.go", "now.Before(c.liveUntil)", "true"},
			{node, "now < this.#liveUntil", "true"},
			{python, "now < self._live_until", "True"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir, goFile := t.TempDir(), "FILE="+guards[0].file
			run(t, dir, `cp -r "$APP"/{driver.*,node_modules,venv/lib/*/site-packages/kevycache} "$ROOT/kevycache/$FILE" .`,
				goFile)
			for _, g := range guards {
				path := filepath.Join(dir, g.file)
				text, err := os.ReadFile(path)
				if err != nil || strings.Count(string(text), g.text) != 1 {
					t.Fatalf("%s must have %q once: %v", path, g.text, err)
				}
				must(t, os.WriteFile(path, []byte(strings.Replace(string(text), g.text, g.without, 1)), 0o600))
			}
			run(t, dir, `printf '{"Replace": {"%s": "%s"}}' "$ROOT/kevycache/$FILE" "$PWD/$FILE" >overlay
				go -C "$ROOT" build -overlay "$PWD/overlay" -o "$PWD/driver" ./test/e2e/cache/testdata/driver`, goFile)

			s := proc.ForTest(t)
			link := far.New(t, s.Addr, far.Link{})
			j := newJudge(t, proc.Loopback, dir, link.Addr, s.Dial)
			if name == "time limit" {
				link.Freeze()
			}
			for _, d := range j.drivers {
				wait.For(t, "a stale read of "+d.name, func() bool {
					v := d.violation.Swap(nil)
					return v != nil && strings.Contains(*v, "is stale")
				})
			}
		})
	}
}
