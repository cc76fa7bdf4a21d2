package failover

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/testkit/faults"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// marker is a text that the network can find in a frame.
const marker = "this-frame-stalls"

// replies sends each command on a connection of its own, all at once, and returns the replies that
// come within a time. Errors that invite a retry are left out.
func (w *world) replies(n *group.Node, within time.Duration, commands [][]string) map[string]*wire.Reply {
	w.t.Helper()
	var mu sync.Mutex
	var pending sync.WaitGroup
	got := make(map[string]*wire.Reply)
	for _, args := range commands {
		c := w.dial(n.Addr())
		c.Timeout = within
		pending.Go(func() {
			defer c.Close()
			if r, err := c.Do(args...); err == nil && !refused(&r) {
				mu.Lock()
				defer mu.Unlock()
				got[strings.Join(args, " ")] = &r
			}
		})
	}
	pending.Wait()
	return got
}

// A deposed primary must serve no stale read. The requests wait in the kernel while the primary is
// paused, so they are the first thing that it sees afterwards.
func TestResumedPrimaryShowsNoOldValue(t *testing.T) {
	t.Parallel()
	w, _, _, _ := startWorld(t, setup{})
	for round, isolated := range []bool{false, true} {
		primary, first, second := w.roles()
		key := "key" + strconv.Itoa(round)
		w.ask("SET", key, "old")
		var conns []*wire.Conn
		for _, addr := range slices.Repeat([]string{primary.Addr(), primary.PrimaryAddr()}, 4) {
			if c := w.dial(addr); checkPrimary(c) == nil {
				conns = append(conns, c)
			}
		}

		primary.Pause()
		if isolated {
			w.isolate(primary)
		}
		w.WaitPrimary(first, second)
		w.ask("SET", key, "new")
		reads := [][]string{{"GET", key}, {"MGET", key}, {"EVAL_RO", "return redis.call('GET', KEYS[1])", "1", key}}
		for i, c := range conns {
			c.Queue(wire.Bytes(reads[i%len(reads)]...))
			_ = c.Flush() // a failover before the pause may have ended the connection
		}
		primary.Resume()

		for _, c := range conns {
			if r, err := c.Read(); err == nil && !refused(&r) && flatten(&r) != "new" {
				t.Errorf("isolated %t: the old primary answers %s", isolated, &r)
			}
		}
		w.converge()
	}
}

// probes returns reads of all kinds that would show a change of the key "k" or a flush.
func probes(position string) [][]string {
	commands := [][]string{
		{"GET", "k"},
		{"MGET", "k", marker},
		{"STRLEN", "k"},
		{"EXISTS", "k", marker},
		{"LLEN", marker}, // WRONGTYPE
		{"EVAL_RO", "return redis.call('GET', KEYS[1])", "1", "k"},
		{"DBSIZE"},
		{"RANDOMKEY"},
		{"KEYS", "*"},
		{"SCAN", "0", "COUNT", "1000"},
		{"DUMP", "k"},
		{"DEBUG", "DIGEST"},
		{"PREFIX.DIGEST", ""},
		{"PAST.LOG", "k"},
		{"FEED.FOLLOW", position},
		{"FEED.FOLLOW", "$"},
	}
	for shard := range shards {
		commands = append(commands, []string{"FEED.TAIL", strconv.Itoa(shard)},
			[]string{"FEED.SCAN", strconv.Itoa(shard), ""})
	}
	return commands
}

// listeners returns connections to a node that wait for any change or message.
func (w *world) listeners(n *group.Node, position string) map[string]*wire.Conn {
	w.t.Helper()
	subscriber, follower, tracker := w.dial(n.Addr()), w.dial(n.Addr()), w.dial(n.Addr())
	_, err := subscriber.Must("PSUBSCRIBE", "*")
	must(w.t, err)
	w.send(follower, []string{"FEED.FOLLOW", position, "BLOCK", "0"})
	for _, args := range [][]string{{"HELLO", "3"}, {"CLIENT", "TRACKING", "ON", "BCAST"}} {
		_, err = tracker.Must(args...)
		must(w.t, err)
	}
	return map[string]*wire.Conn{
		"a subscriber of " + n.Name: subscriber, "a consumer of " + n.Name: follower, "a cache of " + n.Name: tracker,
	}
}

// Nobody must see a write that a failover takes back. The write reaches one replica, and never the
// other one, which then takes over.
func TestUncommittedWriteIsNeverShown(t *testing.T) {
	t.Parallel()
	for _, write := range [][]string{{"SET", "k", "a new value"}, {"FLUSHALL"}} {
		t.Run(write[0], func(t *testing.T) {
			t.Parallel()
			testUncommittedWrite(t, write)
		})
	}
}

func testUncommittedWrite(t *testing.T, write []string) {
	archive := "file://" + t.TempDir()
	w, primary, ahead, behind := startWorld(t, setup{
		failoverTime: steadyTime(), externalEtcd: true,
		flags: []string{"--notify-keyspace-events", "KEA", "--archive-url", archive, "--archive-interval", "1s"},
	})
	w.reachEtcd(false, w.Nodes...)
	primary.Must("SET", "k", "old")
	primary.Must("SAVE")
	w.waitValue("k", "old", ahead, behind)
	w.Wait("the archive", func() error { return w.checkBackup(archive) })
	position := primary.Must("FEED.FOLLOW", "$").Elems[0].Text()
	listeners := make(map[string]*wire.Conn)
	before := make(map[*group.Node]map[string]*wire.Reply)
	for _, n := range []*group.Node{primary, ahead} {
		before[n] = w.replies(n, group.Patience, probes(position))
		if len(before[n]) != len(probes(position)) {
			t.Fatalf("node %s answers only %v", n.Name, before[n])
		}
		maps.Copy(listeners, w.listeners(n, position))
	}
	outsider, outsiderConn := w.startOutsider(primary)
	snapshots := w.tool("snapshot", "list", primary.Dir)

	// Nobody may notice the write while one member lacks it.
	w.stall(behind, marker)
	had, writer := frames(w.status(ahead)), w.dial(primary.Addr())
	writer.Queue(wire.Bytes("MULTI"))
	w.send(writer, []string{"SET", marker, "1"}, write, []string{"SET", marker, "2"},
		[]string{"PUBLISH", "channel", "written"}, []string{"EXEC"})
	w.waitStatus(ahead, "the write", func(s replgroup.Status) bool { return frames(s) > had })
	w.send(w.dial(primary.Addr()), []string{"BGSAVE"})
	for n, old := range before {
		for command, r := range w.replies(n, 1500*time.Millisecond, probes(position)) {
			if r.String() != old[command].String() {
				t.Errorf("node %s answers %s with\n%s\nbefore the write:\n%s", n.Name, command, r, old[command])
			}
		}
	}
	for name, c := range listeners {
		if data, _, _ := c.ReadAll(10 * time.Millisecond); len(data) > 0 {
			t.Errorf("%s has got %q", name, data)
		}
	}
	if r, err := outsiderConn.Must("MGET", "k", marker); err != nil || flatten(&r) != "old," {
		t.Errorf("a replica outside the group has %s, %v", &r, err)
	}

	primary.Kill()
	outsider.KillAndCheck(t)
	if data, _, _ := writer.ReadAll(10 * time.Millisecond); strings.ContainsAny(string(data), "*-") {
		t.Errorf("the writer has got %q", data)
	}
	if now := w.tool("snapshot", "list", primary.Dir); strings.Count(now, "\n") != strings.Count(snapshots, "\n") {
		t.Errorf("the snapshots were\n%s\nand are\n%s", snapshots, now)
	}
	must(t, w.checkBackup(archive))

	// The write is lost, which shows that it was right to hide it.
	w.reachEtcd(true, behind)
	w.waitStatus(behind, "its claim", isPrimary)
	w.converge()
	if got := flatten(w.ask("MGET", "k", marker)); got != "old," {
		t.Errorf("the successor has %q", got)
	}
}

// startOutsider starts a replica that is no node of the group, and waits until it has the key "k".
func (w *world) startOutsider(primary *group.Node) (*proc.Server, *wire.Conn) {
	w.t.Helper()
	s, err := proc.StartKevyOn(w.clients, 6379, filepath.Join(w.t.TempDir(), "data"),
		"--protected-mode", "no", "--replicaof", primary.Host.IP()+" "+strconv.Itoa(primary.Port))
	must(w.t, err)
	w.t.Cleanup(func() { s.KillAndCheck(w.t) })
	c := w.dial(s.Addr)
	w.Wait("a replica outside the group", func() error {
		if r, err := c.Do("GET", "k"); err != nil || r.Text() != "old" {
			return fmt.Errorf("it has %s, %v", &r, err)
		}
		return nil
	})
	return s, c
}

// checkBackup restores the newest state of an archive. It must have the old value, and no marker.
func (w *world) checkBackup(archive string) error {
	dir := filepath.Join(w.t.TempDir(), "restored")
	if _, err := w.tryTool("restore", "--from", archive, "--to", dir); err != nil {
		return err
	}
	s, err := proc.StartKevyOn(w.clients, 6380, dir, "--protected-mode", "no")
	if err != nil {
		return err
	}
	defer s.KillAndCheck(w.t)
	r, err := w.dial(s.Addr).Must("MGET", "k", marker)
	if err == nil && flatten(&r) != "old," {
		err = fmt.Errorf("the archive has %s", &r)
	}
	return err
}

// A second failover must lose nothing that the first successor has shown. The successor has a write
// that the other member lacks, and dies before it can commit it.
func TestSuccessorShowsNothingBeforeItsFirstCommit(t *testing.T) {
	t.Parallel()
	w, primary, successor, last := startWorld(t, setup{failoverTime: steadyTime(), externalEtcd: true})
	w.reachEtcd(false, w.Nodes...)
	primary.Must("SET", "k", "old")
	w.waitValue("k", "old", successor, last)
	position := primary.Must("FEED.FOLLOW", "$").Elems[0].Text()

	w.stall(last, marker)
	had := frames(w.status(successor))
	w.send(w.dial(primary.Addr()), []string{"SET", "k", marker})
	w.waitStatus(successor, "the write", func(s replgroup.Status) bool { return frames(s) > had })
	primary.Kill()
	w.reachEtcd(true, successor)
	w.waitStatus(successor, "its term", func(s replgroup.Status) bool { return s.Leading })

	for command, r := range w.replies(successor, 1500*time.Millisecond, probes(position)) {
		if strings.Contains(r.String(), marker) {
			t.Errorf("the successor answers %s with\n%s", command, r)
		}
	}
	successor.Kill()

	// The first primary returns, so that there are two copies again.
	w.reachEtcd(true, primary, last)
	primary.Start()
	w.waitStatus(last, "its claim", isPrimary)
	w.converge()
	if got := w.ask("GET", "k").Text(); got != "old" {
		t.Errorf("the write was never committed, but the last member has %q", got)
	}
}

// A failover must not keep a later write of a pipeline and lose an earlier one. Each connection
// writes n to all of its keys in turn. They are on several shards.
func TestPipelineKeepsItsOrderOverShards(t *testing.T) {
	t.Parallel()
	const keys, depth = 8, 20
	w, _, _, _ := startWorld(t, setup{})
	for round := range pick(4, 50) {
		primary, first, second := w.roles()
		read := []string{"MGET"}
		for i := range keys {
			read = append(read, fmt.Sprint("round", round, ":", i))
		}
		var writing sync.WaitGroup
		writer := w.dial(primary.Addr())
		writing.Go(func() { writeInTurn(writer, read[1:], depth) })

		for range 50 {
			for _, n := range []*group.Node{first, second} {
				if r, err := n.Do(read...); err == nil && !r.IsError() {
					checkDescending(t, "replica "+n.Name, &r)
				}
			}
		}
		primary.Kill()
		writing.Wait()
		checkDescending(t, "the successor", w.ask(read...))
		primary.Start()
	}
	w.converge()
}

// writeInTurn sets each key to 1, then each to 2, and so on, until a write fails.
func writeInTurn(c *wire.Conn, keys []string, depth int) {
	for n := 1; ; {
		var commands [][][]byte
		for end := n + depth; n < end; n++ {
			for _, key := range keys {
				commands = append(commands, wire.Bytes("SET", key, strconv.Itoa(n)))
			}
		}
		replies, err := c.Pipeline(commands)
		if err != nil || slices.ContainsFunc(replies, func(r wire.Reply) bool { return r.IsError() }) {
			return
		}
	}
}

func checkDescending(t *testing.T, who string, r *wire.Reply) {
	t.Helper()
	var values []int64
	for _, e := range r.Elems {
		n, _ := e.Int() // a missing key is 0
		values = append(values, -n)
	}
	if !slices.IsSorted(values) || values[len(values)-1]-values[0] > 1 {
		t.Errorf("%s has a write without an earlier one: %s", who, flatten(r))
	}
}

// An expired key must not return after a failover. By the successor's clock the keys have not
// expired yet.
func TestExpiredKeyStaysGone(t *testing.T) {
	t.Parallel()
	for name, stalled := range map[string]bool{"the deletion is committed": false, "the deletion stalls": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testExpiredKey(t, stalled)
		})
	}
}

func testExpiredKey(t *testing.T, stalled bool) {
	w, primary, first, second := startWorld(t, setup{patched: true})
	for _, n := range []*group.Node{first, second} {
		w.setFaults(n, faults.Set{ClockShift: -5 * time.Second})
	}

	// Each read has a key of its own, so it can't profit from the deletion by another read. The TTL
	// is long, and the clocks jump, so that the time of a failover does not matter.
	key := func(i int) string { return marker + strconv.Itoa(i) }
	reads := [][]string{
		{"GET", key(0)},
		{"EXISTS", key(1)},
		{"TYPE", key(2)},
		{"MGET", key(3)},
		{"EVAL_RO", "return redis.call('GET', KEYS[1])", "1", key(4)},
		{"KEYS", key(5)},
		{"SCAN", "0", "MATCH", key(6), "COUNT", "1000"},
		{"HGET", key(7), "field"},
	}
	for i := range len(reads) - 1 {
		w.ask("SET", key(i), "value", "EX", "3600")
	}
	w.ask("HSETEX", key(7), "EX", "3600", "FIELDS", "1", "field", "value")
	w.ask("SET", "clock", "value", "EX", "7200")
	live := w.replies(primary, group.Patience, reads)
	primary.Must("DEBUG", "SET-ACTIVE-EXPIRE", "0")
	if stalled {
		w.stall(first, marker)
		w.stall(second, marker)
	}
	w.setFaults(primary, faults.Set{ClockShift: time.Hour + time.Second})
	w.Wait("the clock to jump", func() error {
		r, err := primary.Do("TTL", "clock")
		if ttl, ok := r.Int(); err == nil && (!ok || ttl > 3600) {
			err = fmt.Errorf("the TTL is %s", &r)
		}
		return err
	})

	within := group.Patience
	if stalled {
		within = 1500 * time.Millisecond
	}
	shown := w.replies(primary, within, reads)
	w.step("the primary has answered %d of %d reads", len(shown), len(reads))
	w.lose(primary)
	for command, r := range shown {
		i := slices.IndexFunc(reads, func(args []string) bool { return strings.Join(args, " ") == command })
		expired := live[command] != nil && r.String() != live[command].String()
		if now := w.ask(reads[i]...); expired && now.String() != r.String() {
			t.Errorf("%s: the primary has answered %s, and its successor answers %s", command, r, now)
		}
	}
}

// A replica with a fast clock must hide no key: only the primary's clock makes a key expire.
func TestReplicaHidesNothingByItsOwnClock(t *testing.T) {
	t.Parallel()
	w := newWorld(t, setup{patched: true})
	early := w.Nodes[2]
	early.Flags = []string{"--replica-priority", "0"}
	w.setFaults(early, faults.Set{ClockShift: 2 * time.Hour})
	w.StartAll()
	w.ask("SET", "k", "value", "EX", "3600")
	w.waitValue("k", "value", early)
}
