package continuity

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/mirror"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

// until waits for a condition.
func until(g *group.Group, what string, holds func() bool) {
	g.Wait(what, func() error {
		if !holds() {
			return errors.New("not yet")
		}
		return nil
	})
}

// onPrimary runs a command on the primary, again and again until it succeeds. A busy machine can
// cause a failover at any time.
func onPrimary(g *group.Group, args ...string) (reply wire.Reply) {
	g.Wait(fmt.Sprintf("%.60q succeeds", args), func() (err error) {
		if reply, err = g.WaitPrimary().Do(args...); err == nil && reply.IsError() {
			err = fmt.Errorf("%s", reply.Str)
		}
		return err
	})
	return reply
}

// subscriber is a subscriber of the channel ch.
type subscriber struct {
	t    *testing.T
	conn *wire.Conn
}

func subscribe(t *testing.T, n *group.Node, command string) subscriber {
	t.Helper()
	c, err := n.Dial()
	if err == nil {
		t.Cleanup(c.Close)
		_, err = c.Must(command, "ch")
	}
	if err != nil {
		t.Fatal(err)
	}
	return subscriber{t, c}
}

// want checks the next messages.
func (s subscriber) want(messages ...string) {
	s.t.Helper()
	for _, want := range messages {
		if got, err := s.conn.Read(); err != nil || string(got.Elems[2].Str) != want {
			s.t.Fatalf("got %v, %v; want the message %s", &got, err, want)
		}
	}
}

// loadScript loads a script on one node, and waits until the others have it. They then have a
// connection for that node's messages.
func loadScript(g *group.Group, on *group.Node, script string) (sha string) {
	sha = string(on.Must("SCRIPT", "LOAD", script).Str)
	for _, n := range g.Others(on) {
		until(g, n.Name+" has the script", func() bool { return n.Must("SCRIPT", "EXISTS", sha).Elems[0].Text() == "1" })
	}
	return sha
}

// warnsOfUser reports whether a node's status names the user "former".
func warnsOfUser(n *group.Node) bool {
	status, _ := n.Status()
	return slices.ContainsFunc(status.Problems, func(p string) bool { return strings.Contains(p, `"former"`) })
}

func TestMessagesScriptsAndUsers(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	flags := []string{"--cluster-failover-time", "30s", "--notify-keyspace-events", "KA"}
	g := group.Start(t, group.Options{Flags: flags})
	primary := g.WaitInSync()
	a, b := g.Others(primary)[0], g.Others(primary)[1]
	sha := loadScript(g, primary, "redis.call('SET', 'k', 'v') return redis.call('PUBLISH', 'ch', ARGV[1])")
	loadScript(g, a, "return 1")

	// Each node's subscribers get each message once, and the notifications of their own node only.
	onA, onB, sharded := subscribe(t, a, "SUBSCRIBE"), subscribe(t, b, "SUBSCRIBE"), subscribe(t, b, "SSUBSCRIBE")
	if _, err := onB.conn.Must("SUBSCRIBE", "__keyspace@0__:n"); err != nil {
		t.Fatal(err)
	}
	primary.Must("EVALSHA", sha, "0", "1")
	primary.Must("SPUBLISH", "ch", "sharded")
	primary.Must("PUBLISH", "ch", "2")
	onA.want("1", "2")
	onB.want("1", "2")
	sharded.want("sharded")
	primary.Must("SET", "n", "1")
	onB.want("set")
	a.Must("PUBLISH", "ch", "3")
	onA.want("3")
	onB.want("3")

	// A user that only the primary has lost is reported, also after the primary has gone.
	for _, n := range g.Others() {
		n.Must("ACL", "SETUSER", "former", "on", ">secret")
	}
	until(g, "the users are alike", func() bool { return !warnsOfUser(primary) && !warnsOfUser(a) && !warnsOfUser(b) })
	primary.Must("ACL", "DELUSER", "former")
	until(g, "all nodes warn", func() bool { return warnsOfUser(primary) && warnsOfUser(a) && warnsOfUser(b) })
	primary.Stop()
	successor := g.WaitPrimary()
	if !warnsOfUser(successor) {
		t.Error("the successor does not warn")
	}
	successor.Must("EVALSHA", sha, "0", "4")

	// A node that returns gets the scripts again, and SCRIPT FLUSH reaches all nodes.
	primary.Start()
	exists := func() bool { return primary.Must("SCRIPT", "EXISTS", sha).Elems[0].Text() == "1" }
	until(g, "the old primary has the script", exists)
	loadScript(g, a, "return 2")
	loadScript(g, b, "return 3")
	successor.Must("SCRIPT", "FLUSH")
	until(g, "the script is gone", func() bool { return !exists() })
}

// follower is a mirror of all nodes, which must never need a second copy.
type follower struct {
	mirror.Mirror

	mu   sync.Mutex
	keys map[string]string
}

func follow(t *testing.T, g *group.Group) *follower {
	f := &follower{keys: map[string]string{}}
	var addrs []string
	for _, n := range g.Others() {
		addrs = append(addrs, n.Addr())
	}
	f.Addr = strings.Join(addrs, ",")
	f.Apply = func(_ context.Context, b *mirror.Batch) error {
		f.mu.Lock()
		defer f.mu.Unlock()
		for _, c := range b.Changes {
			f.keys[string(c.Argv[1])] = string(c.Argv[len(c.Argv)-1])
		}
		return nil
	}
	ended := make(chan error)
	go func() { ended <- f.Run(t.Context()) }()
	t.Cleanup(func() { <-ended })
	return f
}

func (f *follower) has(key, value string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.keys[key] == value
}

// moment is a state of the group.
type moment struct{ time, digest string }

// TestFeedArchiveAndPast lets a node that has just joined become the primary, after a kill and a
// handover. Its own log does not go back to the first writes.
func TestFeedArchiveAndPast(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	url := "file://" + filepath.ToSlash(t.TempDir())
	g := group.New(t, group.Options{Flags: []string{
		"--shards", "2", "--archive-url", url, "--archive-interval", "200ms", "--history-keep-time", "0",
		"--snapshot-keep", "1", "--feed-buffer-size", "256kb", "--log-segment-size", "1mb",
	}})
	late := g.Add(proc.Loopback)
	founders := g.Others(late)
	for _, n := range founders {
		n.Launch()
	}
	g.WaitInSync(founders...)
	f := follow(t, g)

	var moments []moment
	step := func() {
		n := strconv.Itoa(len(moments))
		onPrimary(g, "MSET", "step", n, "a"+n, n, "b"+n, n, "c"+n, n)
		digest := string(onPrimary(g, "PREFIX.DIGEST", "").Elems[1].Str)
		at := time.Now().UTC().Truncate(time.Millisecond)
		moments = append(moments, moment{at.Format("2006-01-02T15:04:05.000Z"), digest})
		until(g, "the mirror has step "+n, func() bool { return f.has("step", n) && time.Since(at) > 2*time.Millisecond })
	}

	onPrimary(g, "SET", "lost", "value")
	step()
	onPrimary(g, "DEL", "lost")
	killed := g.WaitPrimary()
	killed.Kill()
	step()
	killed.Start()

	outgrow(g, f, founders)
	late.Start()
	g.Wait("the new node is the primary", func() error {
		primary := g.WaitInSync()
		if primary == late {
			return nil
		}
		reply, err := primary.Do("FAILOVER", "TO", "127.0.0.1", strconv.Itoa(late.Port))
		return fmt.Errorf("FAILOVER: %s, %w", reply.Str, err)
	})
	step()
	awaitArchive(g)

	for _, s := range f.Status() {
		if s.Copies != 1 {
			t.Errorf("the mirror has made %d copies", s.Copies)
		}
	}
	for _, n := range g.Others() {
		if history := n.Info("archive_history"); history != "1" {
			t.Errorf("node %s has history %s of the archive", n.Name, history)
		}
	}
	checkRestores(t, url, moments)
	checkPast(t, g, late, moments[0])
}

func awaitArchive(g *group.Group) {
	until(g, "the archive has everything", func() bool { return g.WaitPrimary().Info("archive_lag_sec") == "0" })
}

// outgrow writes until no node needs its first segments any more. Only one shard is busy, so a copy
// of the other one begins exactly where the archive ends.
func outgrow(g *group.Group, f *follower, nodes []*group.Node) {
	for i := range 4 {
		for j := range 6 {
			value := fmt.Sprintf("%0200000d", 6*i+j)
			onPrimary(g, "SET", "filler", value)
			until(g, "the mirror has the filler", func() bool { return f.has("filler", value) })
		}
		awaitArchive(g)
		g.WaitInSync(nodes...)
		for _, n := range nodes {
			_, _ = n.Do("SAVE") // a later one will do
		}
	}
}

// checkRestores restores each moment from the archive.
func checkRestores(t *testing.T, url string, moments []moment) {
	t.Helper()
	kevy, err := proc.Kevy()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range moments {
		restore := exec.Command(kevy, "restore", "--verbose", "--from", url, "--time", m.time, "--to", t.TempDir())
		out, err := restore.CombinedOutput()
		if err != nil || !strings.Contains(string(out), m.digest) {
			t.Errorf("restore to %s: %v, want the digest %s:\n%s", m.time, err, m.digest, out)
		}
	}
}

// checkPast asks a node about the key "lost", which was deleted after a moment before its log
// begins.
func checkPast(t *testing.T, g *group.Group, n *group.Node, before moment) {
	t.Helper()
	if changes := n.Must("PAST.LOG", "lost").Elems; len(changes) > 0 {
		t.Fatalf("the node's own log has %v", changes)
	}
	if got := n.Must("PAST.AT", before.time, "GET", "lost"); string(got.Str) != "value" {
		t.Errorf("PAST.AT: %v", got)
	}
	for _, selection := range [][]string{{"COMMAND", "DEL"}, {"SINCE", before.time, "KEY", "lost"}} {
		reply := onPrimary(g, slices.Concat([]string{"PAST.UNDO"}, selection, []string{"DRYRUN"})...)
		if !strings.Contains(reply.String(), "lost") {
			t.Errorf("PAST.UNDO %s DRYRUN: %v", selection, &reply)
		}
	}
	onPrimary(g, "PAST.UNDO", "COMMAND", "DEL")
	if got := onPrimary(g, "GET", "lost"); string(got.Str) != "value" {
		t.Errorf("after the undo: %v", &got)
	}

	until(g, "the node has the undo", func() bool { return len(n.Must("PAST.LOG", "lost").Elems) == 1 })
	cursor := string(n.Must("PAST.LOG", "lost").Elems[0].Elems[1].Str)
	if older := n.Must("PAST.LOG", "lost", "BEFORE", cursor); len(older.Elems) != 2 {
		t.Errorf("PAST.LOG BEFORE: %v", older)
	}
}
