package server

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/resp"
)

// patientGroup has settings under which no time limit ends during a test.
var patientGroup = testOptions{set: map[string]string{"cluster-failover-time": "1m"}}

// sendEach sends each line on a connection of its own.
func (s *testServer) sendEach(lines ...string) (clients []*client) {
	for _, line := range lines {
		c := s.client()
		for command := range strings.SplitSeq(line, ";") {
			c.Queue(wire.Bytes(strings.Fields(command)...))
		}
		if err := c.Flush(); err != nil {
			s.t.Fatal(err)
		}
		clients = append(clients, c)
	}
	return clients
}

// allSilent checks that none of the connections gets a reply for a while.
func allSilent(t *testing.T, lines []string, clients []*client) {
	t.Helper()
	quiet := 50 * time.Millisecond
	for i, c := range clients {
		if data, closed, _ := c.ReadAll(quiet); len(data) > 0 || closed {
			t.Errorf("%s: got %q, closed: %v", lines[i], data, closed)
		}
		quiet = time.Millisecond
	}
}

// readsOfK are requests whose replies can show a write to the key k.
var readsOfK = []string{
	"GET k", "MGET a k", "EXISTS k", "LLEN k", "DBSIZE", "KEYS *", "SCAN 0", "RANDOMKEY", "MULTI;GET k;EXEC",
	keysOffTheLoop,
	"EVAL_RO return(redis.call('GET','k')) 0", "FEED.TAIL 0", "FEED.FOLLOW $", "FEED.SCAN 0 0", "PAST.LOG k",
	"PREFIX.DIGEST k", "MULTI;FEED.TAIL 1;EXEC",
}

func TestRepliesWaitForMembers(t *testing.T) {
	for _, c := range []struct{ write, policy string }{
		{"SET k new", "everysec"}, {"SET k new", "always"}, {"FLUSHALL", "everysec"}, {"MSET a 1 b 2 c 3 k new", "no"},
	} {
		t.Run(c.write+" "+c.policy, func(t *testing.T) {
			t.Parallel()
			g := startGroup(t, 3, testOptions{set: map[string]string{
				"cluster-failover-time": "1m", "appendfsync": c.policy, "notify-keyspace-events": "KA",
			}})
			primary, replica, slow := g.nodes[0], g.nodes[1], g.nodes[2]
			primary.client().want("SET k old", "+OK")
			listener := primary.client()
			listener.do("SUBSCRIBE __keyspace@0__:k")

			// Nothing shows the write, neither on the primary nor on a replica that has it.
			slow.holdAcks()
			writer := primary.uncommitted(c.write)
			wait.For(t, "the replica has the write", func() bool { return replica.role.Frames() == primary.role.Frames() })
			onPrimary, onReplica := primary.sendEach(readsOfK...), replica.sendEach(readsOfK...)
			saver := primary.sendEach("SAVE")[0]
			allSilent(t, readsOfK, onPrimary)
			allSilent(t, readsOfK, onReplica)
			allSilent(t, []string{c.write, "SUBSCRIBE", "SAVE"}, []*client{writer, listener, saver})
			primary.client().want("PING", "+PONG")

			slow.unmute()
			want := "new"
			if c.write == "FLUSHALL" {
				want = "nil"
			} else if got := listener.read(); !strings.HasSuffix(got, " set]") {
				t.Errorf("notification: %s", got)
			}
			got := []string{writer.read(), saver.read(), onPrimary[0].read(), onReplica[0].read()}
			if fmt.Sprint(got) != fmt.Sprint([]string{"+OK", "+OK", want, want}) {
				t.Errorf("write, SAVE, and GET on both nodes: %v", got)
			}
			for i := 1; i < len(readsOfK); i++ {
				onPrimary[i].read()
				onReplica[i].read()
			}
		})
	}
}

func TestUnchangedKeysWaitForNothing(t *testing.T) {
	g := startGroup(t, 2, patientGroup)
	c := g.nodes[0].client()
	c.want("MSET a 1 b 2 c 3 d 4", "+OK")
	g.nodes[1].holdAcks()
	g.nodes[0].uncommitted("MSET k 1 l 1 m 1 n 1")
	c.want("GET a", "1")
	c.want("MGET b c d", "*[2 3 4]")
	c.want("SETNX a 2", ":0")

	lines := []string{"SETNX k 2"}
	allSilent(t, lines, g.nodes[0].sendEach(lines...))
}

func TestUnknownOutcomeClosesTheConnection(t *testing.T) {
	t.Run("too late", func(t *testing.T) {
		g := startGroup(t, 2, patientGroup)
		primary := g.nodes[0]
		g.nodes[1].holdAcks()
		primary.eng.SetCommitPatience(20 * time.Millisecond)
		primary.uncommitted("INCR n").closedSilently()

		// The write takes effect after all, so an error would have been wrong.
		primary.eng.SetCommitPatience(time.Minute)
		g.nodes[1].unmute()
		primary.client().want("GET n", "1")
	})

	t.Run("deposed", func(t *testing.T) {
		g := startGroup(t, 3, patientGroup)
		old, successor, third := g.nodes[0], g.nodes[1], g.nodes[2]
		old.client().want("SET k committed", "+OK")
		successor.host.Halt()
		writer, reader := old.uncommitted("SET k lost"), old.client()
		reader.send("GET k")
		wait.For(t, "the third node has the write", func() bool { return third.role.Frames() == old.role.Frames() })
		other := third.sendEach("GET k")[0]
		wait.For(t, "both reads have run", func() bool {
			return strings.Contains(third.client().do("INFO commandstats"), "cmdstat_get:") &&
				strings.Contains(old.client().do("INFO commandstats"), "cmdstat_get:")
		})

		old.host.Halt()
		g.failOver(successor, third, old)
		for _, c := range []*client{writer, reader, other} {
			c.closedSilently()
		}
		for _, n := range g.nodes {
			n.client().want("GET k", "committed")
		}
	})
}

func TestCommandsWaitForTheGroup(t *testing.T) {
	g := startGroup(t, 2, patientGroup)
	old, successor := g.nodes[0], g.nodes[1]
	old.client().want("SET k 1", "+OK")

	// A replica that has lost its primary still reads. Its writes run if it becomes the primary.
	successor.host.Hold(replgroup.HoldWrites)
	successor.client().want("GET k", "1")
	lines := []string{"INCR k", "EVAL return(redis.call('INCR','k')) 0"}
	writers := successor.sendEach(lines...)
	allSilent(t, lines, writers)
	old.host.Halt()
	g.failOver(successor, old)
	if got := writers[0].read() + writers[1].read(); got != ":2:3" && got != ":3:2" {
		t.Errorf("the writes that waited: %s", got)
	}
}

func TestOutageEndsInAnError(t *testing.T) {
	s := start(t, testOptions{node: true, set: map[string]string{"cluster-failover-time": "100ms"}})
	c := s.sendEach("SET k v;GET k;FEED.TAIL 0;PING")[0]
	for _, want := range []string{"-CLUSTERDOWN *", "-CLUSTERDOWN *", "-CLUSTERDOWN *", "+PONG"} {
		if got := c.read(); !fits(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	c.want("ROLE", "*[slave *")
	if n := s.role.Frames(); n != 0 {
		t.Errorf("%d frames were logged", n)
	}
}

// A successor with a slower clock would show a key again that was only hidden.
func TestOnlyADeletionHidesAKey(t *testing.T) {
	g := startGroup(t, 2, patientGroup)
	primary, replica := g.nodes[0].client(), g.nodes[1].client()
	primary.want("DEBUG SET-ACTIVE-EXPIRE 0", "+OK")
	primary.want("SET k v PX 1", "+OK")
	logged := g.nodes[0].eng.Now()
	wait.For(t, "the TTL passes", func() bool { return g.nodes[0].eng.Now() > logged+1 })
	for _, c := range []*client{primary, replica} {
		c.want("KEYS *", "*[k]")
		c.want("SCAN 0 COUNT 1000", "*[0 *[k]]")
	}
	replica.want("GET k", "v")
	replica.want("EVAL_RO return(redis.call('GET','k')) 0", "v")

	g.nodes[1].holdAcks()
	reader := g.nodes[0].uncommitted("GET k")
	reader.silent()
	g.nodes[1].unmute()
	if got := reader.read(); got != "nil" {
		t.Errorf("GET k: %s", got)
	}
	replica.want("GET k", "nil")
}

// A node that stops in the middle of a pipeline has a prefix of it, over all shards.
func TestNodesApplyWholeRounds(t *testing.T) {
	g := startGroup(t, 2, patientGroup)
	primary, node := g.nodes[0], g.nodes[1]
	g.await()
	defer countInTurn(t, primary.client())()

	for range 10 {
		before := node.role.Frames()
		wait.For(t, "the node applies writes", func() bool { return node.role.Frames() > before })
		node.host.Halt()
		if !node.host.Progress().Whole {
			g.follow(primary, node) // it was catching up
			continue
		}
		views, err := node.eng.FreezeAll()
		if err != nil {
			t.Fatal(err)
		}
		counts := make([]int, 8)
		for _, v := range views.Database(0) {
			v.AscendPrefix(nil, func(key, value []byte, _ int64) bool {
				counts[key[1]-'0'], _ = strconv.Atoi(string(value))
				return true
			})
		}
		views.Release(new(engine.Ticket))
		checkInTurn(t, counts)
		g.follow(primary, node)
	}
}

func TestReadersSeeWholeRounds(t *testing.T) {
	g := startGroup(t, 2, patientGroup)
	defer countInTurn(t, g.nodes[0].client())()
	reader, last := g.nodes[1].client(), ""
	for changes := 0; changes < 200; {
		got := reader.do("MGET k0 k1 k2 k3 k4 k5 k6 k7")
		var counts []int
		for word := range strings.FieldsSeq(strings.Trim(got, "*[]")) {
			n, _ := strconv.Atoi(word) // 0 for a missing key
			counts = append(counts, n)
		}
		checkInTurn(t, counts)
		changes, last = changes+bit(got != last), got
	}
}

// A large round is applied in steps only if no read is under way, which could see half of it.
func TestLargeRoundWaitsForRunningReads(t *testing.T) {
	g := startGroup(t, 2, patientGroup)
	node := g.nodes[1]
	node.client().want("GET k", "nil")

	release := make(chan struct{})
	node.rs.DoAsync(func([]*resp.Conn) { <-release }, nil)
	if node.runningEnded() {
		t.Error("a loop is in the middle of a turn, and all reads count as ended")
	}
	close(release)
	wait.For(t, "the reads have ended", node.runningEnded)
}

func TestClientThatConnectsDuringADeposalIsDisconnected(t *testing.T) {
	g := startGroup(t, 2, patientGroup)
	old := g.nodes[0]
	old.host.Disconnect(false)
	late := old.client()
	if role := late.do("ROLE"); !strings.Contains(role, "master") {
		t.Fatalf("ROLE: %s", role)
	}
	old.host.Halt()
	late.closedSilently()
}

// countInTurn increments the keys k0 to k7 in turn, in pipelines, until stop is called.
func countInTurn(t *testing.T, c *client) (stop func()) {
	var stopping atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		for n := 0; !stopping.Load(); {
			var batch [][][]byte
			for range 201 {
				batch = append(batch, wire.Bytes("INCR", fmt.Sprint("k", n%8)))
				n++
			}
			if _, err := c.Pipeline(batch); err != nil {
				t.Error(err)
				return
			}
		}
	})
	return func() { stopping.Store(true); writer.Wait() }
}

// checkInTurn checks that the counters of countInTurn had these values at one time.
func checkInTurn(t *testing.T, counts []int) {
	t.Helper()
	for i := 1; i < len(counts); i++ {
		if counts[i] > counts[i-1] || counts[i] < counts[0]-1 {
			t.Fatalf("the counters are %v", counts)
		}
	}
}

// Large values take several messages, and a node that is far behind catches up first.
func TestLargeRoundsAndLateNodes(t *testing.T) {
	tier.Long(t)
	g := startGroup(t, 3, patientGroup)
	primary, late := g.nodes[0].client(), g.nodes[2]
	late.host.Halt()
	g.await(g.nodes[1])
	primary.want("SETRANGE big 9000000 x", ":9000001")
	primary.want("COPY big big2", ":1")
	const many = "redis.call('FLUSHALL') for i=1,210000 do redis.call('SET',i%50,i) end"
	if _, err := primary.Must("EVAL", many, "0"); err != nil {
		t.Fatal(err)
	}

	g.follow(g.nodes[0], late)
	g.await(g.nodes[1:]...)
	want := primary.do("DEBUG DIGEST")
	for _, n := range g.nodes[1:] {
		n.client().want("DEBUG DIGEST", want)
	}
	if n := late.role.Link().Status().Connects; n < 2 {
		t.Errorf("the late node has used %d connections: it has not caught up first", n)
	}
}

func TestNodeWaitsForASlowRound(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	o, fs := patientGroup, faultfs.New(vfs.NewMem())
	o.fs = fs
	g := startGroup(t, 2, o)
	link := g.nodes[1].role.Link()
	connects := link.Status().Connects

	// The primary takes long to read the round from its log.
	reading, proceed := make(chan struct{}), make(chan struct{})
	begin, end := sync.OnceFunc(func() { close(reading) }), sync.OnceFunc(func() { close(proceed) })
	defer end()
	fs.Inject(faultfs.OnPath(".seg", func(op faultfs.Op) error {
		if op.Kind == faultfs.OpReadAt {
			begin()
			<-proceed
		}
		return nil
	}))
	writer := g.nodes[0].uncommitted("SET k v")
	<-reading
	for range 2 {
		last := link.Status().LastIO
		wait.For(t, "the node hears its primary", func() bool { return link.Status().LastIO != last })
	}
	end()
	if got := writer.read(); got != "+OK" {
		t.Errorf("SET: %s", got)
	}
	if st := link.Status(); !st.Up || st.Connects != connects {
		t.Errorf("the node has lost its connection: %+v", st)
	}
}

func TestNodeStopsWithoutItsGroup(t *testing.T) {
	s := start(t, testOptions{node: true, set: map[string]string{"save": "3600 1"}})
	s.eng.SetCommitPatience(time.Millisecond)
	if err := s.SaveAtSignal(syscall.SIGTERM); err != nil {
		t.Errorf("the server continues: %v", err)
	}
	if s.checkSnapshots(); s.gate.Load()&gateSnapshot != 0 {
		t.Error("writes are refused because of the snapshot")
	}
}

func TestBusyScriptKeepsTheMembers(t *testing.T) {
	g := startGroup(t, 2, testOptions{set: map[string]string{"cluster-failover-time": "1m", "busy-reply-threshold": "1"}})
	primary, link := g.nodes[0], g.nodes[1].role.Link()
	connects := link.Status().Connects
	script := primary.client()
	script.Queue(wire.Bytes("EVAL", "while true do end", "0"))
	if err := script.Flush(); err != nil {
		t.Fatal(err)
	}
	other := primary.client()
	wait.For(t, "the script is busy", func() bool { return fits(other.do("GET k"), "-BUSY *") })

	for range 3 {
		last := link.Status().LastIO
		wait.For(t, "the node hears its primary", func() bool { return link.Status().LastIO != last })
	}
	other.want("SCRIPT KILL", "+OK")
	script.read()
	other.want("SET k v", "+OK")
	if now := link.Status().Connects; now != connects {
		t.Errorf("the node has connected %d times more", now-connects)
	}
}
