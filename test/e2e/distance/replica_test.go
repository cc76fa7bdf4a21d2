package distance

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/bench/bill"
	"github.com/kevydb/kevy/internal/testkit/far"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/netns"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// longTrip is so long that the CPU's share of a round trip hardly counts.
const longTrip = 300 * time.Millisecond

func noise(size int) string {
	b := make([]byte, size)
	rand.Read(b)
	return string(b)
}

func atMost[N int | float64](t *testing.T, what string, got, most N) {
	t.Helper()
	if t.Logf("%s: %v", what, got); got > most {
		t.Errorf("%s: want at most %v", what, most)
	}
}

func load(t *testing.T, s *proc.Server, o bench.LoadOptions) {
	t.Helper()
	o.Clients = 1
	_, err := bench.Load(t.Context(), &bench.Target{Addr: s.Addr}, o)
	must(t, err)
}

// pair is a primary, and a server that can follow it through a proxy.
type pair struct {
	t                *testing.T
	server           *proc.Server
	primary, replica wire.Client
	link             *far.Proxy
}

func pairOf(t *testing.T, primary, replica *proc.Server) *pair {
	link := far.New(t, primary.Addr, far.Link{})
	return &pair{t, primary, wire.Redial(t, primary.Dial), wire.Redial(t, replica.Dial), link}
}

func newPair(t *testing.T, flags ...string) *pair {
	tier.Long(t)
	t.Parallel()
	flags = append(flags, "--shards", "16")
	return pairOf(t, proc.ForTest(t, flags...), proc.ForTest(t, flags...))
}

func (p *pair) follow() *pair {
	p.replica.Linef("REPLICAOF 127.0.0.1 %d", p.link.Port)
	p.during(func() {})
	return p
}

// during returns what the link carries for some writes.
func (p *pair) during(write func()) far.Counts {
	p.t.Helper()
	before := p.link.Counts()
	write()
	wait.For(p.t, "the replica", func() bool {
		return p.replica.Info("master_link_status") == "up" &&
			p.replica.Info("slave_repl_offset") == p.primary.Info("master_repl_offset")
	})
	return p.link.Since(before)
}

func TestValueThatOutlastsTheTimeout(t *testing.T) {
	p := newPair(t, "--repl-timeout", "2").follow()
	p.link.Set(far.Link{Mbit: 8})
	value := noise(6 << 20)
	p.primary.Do("SET", "k", value)
	wait.Match(t, "the value", "^1$", func() string { return p.replica.Lines("EXISTS k") })
	if p.replica.Do("GET", "k").Text() != value {
		t.Error("the replica has another value")
	}
}

func TestConnectionLostAtTheSnapshot(t *testing.T) {
	p := newPair(t, "--repl-timeout", "2")
	p.primary.Do("SET", "k", "v")
	p.link.LoseAt("REPL.SNAPSHOT")
	if p.follow(); p.link.Counts().Conns < 3 || p.replica.Lines("GET k") != "v" {
		t.Errorf("no copy over a new connection: %+v", p.link.Counts())
	}
}

func TestReplicasShareASnapshot(t *testing.T) {
	p := newPair(t)
	load(t, p.server, bench.LoadOptions{Count: 100_000, Pipeline: 1000})
	var links [10]wire.Client
	for i := range links {
		links[i] = wire.DialT(t, p.server.Addr).For(t)
		links[i].Conn.Timeout = wait.Limit
		links[i].Do("REPL.HELLO", "2+"+strings.Join(dataformat.All().Names(), "+"), "16", fmt.Sprintf("%040d", i), "0", "")
	}
	var asking sync.WaitGroup
	for _, link := range links {
		asking.Go(func() {
			if _, err := link.Conn.Must("REPL.SNAPSHOT"); err != nil {
				t.Error(err)
			}
		})
	}
	asking.Wait()
	if n := p.primary.InfoInt("rdb_saves"); n != 1 {
		t.Errorf("%d snapshots", n)
	}
}

// TestOneBusyShard has 20 MB for one shard of 16. A sixteenth of each reply would take 80 trips.
func TestOneBusyShard(t *testing.T) {
	p := newPair(t).follow()
	p.link.Set(far.Link{RTT: longTrip})
	p.link.Freeze()
	entry := wire.Bytes("XADD", "events", "*", "v", noise(10_000))
	_, err := wire.DialT(t, p.server.Addr).Pipeline(slices.Repeat([][][]byte{entry}, 2000))
	must(t, err)
	atMost(t, "round trips", p.during(p.link.Thaw).Trips, 25)
}

func TestBytesBesideRedis(t *testing.T) {
	kevy := newPair(t)
	redis := pairOf(t, proc.PeerForTest(t, "redis88", "--repl-diskless-sync-delay", "0"), proc.PeerForTest(t, "redis88"))
	var copies, sets, sessions [2]float64
	for i, p := range []*pair{kevy, redis} {
		write := func(o bench.LoadOptions) float64 { return float64(p.during(func() { load(t, p.server, o) }).Down) }
		p.primary.Save()
		load(t, p.server, bench.LoadOptions{Generate: bill.SetSession, Keys: 2000, Count: 32_000})
		copies[i] = float64(p.follow().link.Counts().Down)
		sets[i] = write(bench.LoadOptions{Size: 100, Keys: 2000, Count: 1000, Rate: 1000, Pipeline: 1})

		// Where the link is the limit, half the bytes are twice the rate.
		if p == kevy {
			p.link.Set(far.Link{RTT: 80 * time.Millisecond, Mbit: 20})
			write(bench.LoadOptions{Generate: bill.SetSession, Count: 8000, Pipeline: 1000})
		}
		sessions[i] = write(bench.LoadOptions{Generate: bill.SetSession, Count: 5000, Rate: 5000, Seed: 2})
	}
	atMost(t, "the first copy, times Redis", copies[0]/copies[1], 2)
	atMost(t, "a small SET, times Redis", sets[0]/sets[1], 2)
	atMost(t, "sessions on a full link, times Redis", sessions[0]/sessions[1], 0.5)
	if kevy.primary.Lines("PREFIX.DIGEST ''") != kevy.replica.Lines("PREFIX.DIGEST ''") {
		t.Error("the replica differs")
	}
}

// wantOneTrip spreads the writes of many clients over some round trips. A busy machine only adds
// time, so the best attempt counts.
func wantOneTrip(t *testing.T, dial func() (*wire.Conn, error), commands ...[][]byte) {
	wait.NoComplaint(t, "a write in one round trip", func() string {
		trips := make([]float64, 41)
		var writing sync.WaitGroup
		for i := range trips {
			c, err := dial()
			must(t, err)
			writing.Go(func() {
				defer c.Close()
				began := time.Now()
				if replies, err := c.Pipeline(commands); err != nil || replies[len(replies)-1].IsError() {
					t.Error(replies, err)
				}
				trips[i] = time.Since(began).Seconds() / longTrip.Seconds()
			})
			time.Sleep(longTrip / 12)
		}
		writing.Wait()
		slices.Sort(trips)
		text := fmt.Sprintf("round trips: least %.2f, median %.2f, 90%% %.2f", trips[0], trips[20], trips[36])
		if trips[0] < 1 || trips[36] > 1.2 {
			return text
		}
		t.Log(text)
		return ""
	})
}

func TestWaitTakesOneTrip(t *testing.T) {
	p := newPair(t).follow()
	p.link.Set(far.Link{RTT: longTrip})
	wantOneTrip(t, p.server.Dial, wire.Bytes("INCR", "n"), wire.Bytes("WAIT", "1", "0"))
}

func TestGroupTakesOneTrip(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	net, hosts, err := netns.New(1, "a", "b", "c")
	if errors.Is(err, netns.ErrUnavailable) && os.Getenv("CI") == "" {
		t.Skip(err)
	}
	must(t, err)
	t.Cleanup(net.Close)
	g := group.Start(t, group.Options{
		Hosts: []proc.Host{hosts[0], hosts[1], hosts[2]}, Flags: strings.Fields("--cluster-failover-time 5s"),
	})
	primary := g.WaitInSync()
	net.Distance(longTrip, hosts...)
	wantOneTrip(t, primary.Dial, wire.Bytes("INCR", "n"))
}
