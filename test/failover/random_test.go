package failover

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var countFlag = flag.Int("failover.count", 10, "how many failovers TestRandomFailovers and BenchmarkResume cause")

// wholeFeed makes every node serve all changes of a run.
var wholeFeed = []string{"--feed-retention", "log", "--log-keep-time", "24h"}

// An accident takes the primary away. planned says that the primary hands over.
type accident struct {
	name       string
	planned    bool
	begin, end func(w *world, primary *group.Node)
}

var (
	kill = accident{
		"kill", false,
		func(_ *world, n *group.Node) { n.Kill() }, func(_ *world, n *group.Node) { n.Start() },
	}
	accidents = []accident{
		kill, kill, kill, kill,
		{"pause", false, func(_ *world, n *group.Node) { n.Pause() }, func(_ *world, n *group.Node) { n.Resume() }},
		{"partition", false, (*world).isolate, func(w *world, _ *group.Node) { w.net.Heal() }},
		{"SIGTERM", true, func(_ *world, n *group.Node) { n.Stop() }, func(_ *world, n *group.Node) { n.Start() }},
		{"FAILOVER", true, func(w *world, n *group.Node) { w.handOver(w.Others(n)[0]) }, func(*world, *group.Node) {}},
	}
)

// tally is what a series of failovers has cost.
type tally struct {
	pauses  map[bool][]time.Duration // without an acknowledged write, by accident.planned
	rewinds int                      // of the replica that did not take over
}

// failOver causes one failover, and waits until all nodes are in sync again.
func (c *tally) failOver(l *load, a accident) {
	w := l.w
	w.t.Helper()
	primary, first, second := w.roles()
	l.waitWrites()
	rewinds := map[*group.Node]int{first: w.number(first, "repl_rewinds"), second: w.number(second, "repl_rewinds")}

	l.takePause()
	w.step("%s of node %s", a.name, primary.Name)
	a.begin(w, primary)
	successor := w.WaitPrimary(first, second)
	l.waitWrites()
	pause, other := l.takePause(), w.Others(primary, successor)[0]
	rewound := max(0, w.number(other, "repl_rewinds")-rewinds[other])
	w.step("node %s has taken over; writes paused for %s; %d rewinds", successor.Name, pause, rewound)
	a.end(w, primary)

	if c.pauses == nil {
		c.pauses = make(map[bool][]time.Duration)
	}
	c.pauses[a.planned] = append(c.pauses[a.planned], pause)
	c.rewinds += rewound
}

// pause returns the median and the longest pause of writes.
func (c *tally) pause(planned bool) (median, worst time.Duration) {
	sorted := slices.Sorted(slices.Values(c.pauses[planned]))
	if len(sorted) == 0 {
		return 0, 0
	}
	return sorted[len(sorted)/2], sorted[len(sorted)-1]
}

// A failover must leave no gap in the feed. The test makes random failovers under load, with a
// consumer that changes nodes and a relay. At the end the primary's log must explain everything
// that a client, the consumer or the sink has.
func TestRandomFailovers(t *testing.T) {
	t.Parallel()
	t.Logf("seed %d", *seedFlag)
	w, _, _, _ := startWorld(t, setup{flags: wholeFeed})
	sink := startRelay(w)
	l := startLoad(w, *longFlag)
	consumer := startConsumer(w, l.start)

	var cost tally
	rng := newRand(0)
	for range *countFlag {
		w.roles()
		w.endure(pick(0.2, 1.2) * rng.Float64()) // of load
		cost.failOver(l, oneOf(rng, accidents))
		if t.Failed() {
			return
		}
	}

	l.stop()
	w.converge()
	logged := l.check()
	consumer.check(logged)
	sink.check(logged)
	for planned, name := range map[bool]string{false: "failovers", true: "handovers"} {
		median, worst := cost.pause(planned)
		t.Logf("%d %s: writes resume after %s in the median, %s at worst", len(cost.pauses[planned]), name, median, worst)
	}
	t.Logf("%d rewinds of the other replica", cost.rewinds)
}

// consumer follows the feed, and moves to a random node after a few replies or a failure.
type consumer struct {
	w        *world
	position string

	mu   sync.Mutex
	seen changes
}

func startConsumer(w *world, position string) *consumer {
	c := &consumer{w: w, position: position, seen: make(changes)}
	var running sync.WaitGroup
	running.Go(func() { c.run(w.t.Context(), newRand(400)) })
	w.t.Cleanup(running.Wait)
	return c
}

func (c *consumer) run(ctx context.Context, rng *rand.Rand) {
	for ; ctx.Err() == nil; time.Sleep(c.w.pause) {
		n := oneOf(rng, c.w.Nodes)
		conn, err := proc.DialFrom(c.w.clients, n.Addr())
		if err != nil {
			continue
		}
		conn.Timeout = time.Second
		err = c.follow(conn, 1+rng.IntN(10))
		conn.Close()
		if err != nil {
			c.w.step("the consumer fails")
			c.w.t.Errorf("the consumer at node %s, position %s: %v", n.Name, c.position, err)
			return
		}
	}
}

// follow takes some replies. It returns an error only if the feed has broken its promises.
func (c *consumer) follow(conn *wire.Conn, replies int) error {
	for range replies {
		r, err := conn.Do("FEED.FOLLOW", c.position, "COUNT", "4096", "BLOCK", "200", "PREFIX", loadPrefix)
		if err != nil || c.w.refused(&r) {
			return nil
		}
		if err := r.Err(); err != nil {
			return err
		}
		c.mu.Lock()
		err = c.seen.addEvents(&r)
		c.mu.Unlock()
		if err != nil {
			return err
		}
		c.position = r.Elems[0].Text()
		time.Sleep(c.w.pause - clientPause)
	}
	return nil
}

// check waits until the consumer has exactly the changes of the log.
func (c *consumer) check(logged changes) {
	c.w.t.Helper()
	c.w.Wait("the consumer to have the changes of the log", func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.seen.differences(logged)
	})
}

// sink is the file of a relay that follows the group.
type sink struct {
	w     *world
	path  string
	relay *process
}

// startRelay starts kevy feed relay, and waits until it has stored its first position.
func startRelay(w *world) *sink {
	w.t.Helper()
	s := &sink{w: w, path: filepath.Join(w.t.TempDir(), "changes.jsonl")}
	args := []string{"feed", "relay", "--to", "file://" + s.path, "--emit", "changes", "--prefix", loadPrefix}
	for _, n := range w.Nodes {
		args = append(args, "--from", n.Addr())
	}
	s.relay = startProcess(w.t, w.clients, w.Nodes[0].Binary, args...)
	w.waitFor("the relay to run", func() bool { return s.relay.hasPrinted("the relay is running") })
	return s
}

// check waits until the file has exactly the changes of the log.
func (s *sink) check(logged changes) {
	s.w.t.Helper()
	s.w.Wait("the sink to have the changes of the log", func() error { return s.compare(logged) })
}

func (s *sink) compare(logged changes) error {
	if s.relay.exited() {
		s.w.t.Fatal("the relay has ended")
	}
	f, err := os.Open(s.path)
	if err != nil {
		return err
	}
	defer f.Close()
	got := make(changes)
	for lines := bufio.NewScanner(f); lines.Scan(); {
		var event struct {
			Op  string
			Cmd []string
		}
		if err = json.Unmarshal(lines.Bytes(), &event); err == nil && event.Op != "position" {
			err = got.add(event.Cmd)
		}
		if err != nil {
			return fmt.Errorf("line %s: %w", lines.Text(), err)
		}
	}
	return got.differences(logged)
}

// A failover must not force a consumer to start again. The position is in a generation whose frames
// were all uncommitted, so a rewind has left it empty.
func TestPositionInARewoundGenerationStaysValid(t *testing.T) {
	t.Parallel()
	w, primary, first, second := startWorld(t, setup{flags: wholeFeed})
	position := w.ask("FEED.FOLLOW", "$").Elems[0].Text()
	w.isolate(primary)
	lost := []string{"MSET"}
	for i := range 10 * shards {
		lost = append(lost, fmt.Sprint("lost", i), "0")
	}
	w.send(w.dial(primary.Addr()), lost)
	w.WaitPrimary(first, second)
	w.ask("SET", "k", "1")
	w.converge()

	for _, step := range []string{"a rewind", "a snapshot", "another snapshot", "a restart"} {
		for _, n := range w.Nodes {
			w.Wait("the feed of node "+n.Name, func() error {
				r, err := n.Do("FEED.FOLLOW", position, "PREFIX", "k")
				if err == nil && !r.IsError() && flatten(&r.Elems[1]) != "op,change,key,k,cmd,SET,k,1" {
					t.Fatalf("after %s node %s answers %s\n%s", step, n.Name, flatten(&r), flatten(n.Must("FEED.INFO", "0")))
				}
				return errors.Join(err, r.Err())
			})
			n.Must("SAVE")
		}
		w.ask(lost...)
		if step == "another snapshot" {
			primary.Start()
			w.converge()
		}
	}
}
