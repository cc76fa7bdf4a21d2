package oldvalues

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

// node is a server with a connection.
type node struct {
	*proc.Server
	wire.Client

	t *testing.T
}

func start(t *testing.T, dir string, flags ...string) *node {
	t.Helper()
	s := proc.StartIn(t, dir, flags...)
	c := wire.DialT(t, s.Addr)
	c.Timeout = wait.Limit
	return &node{s, c.For(t), t}
}

func (n *node) now() string { return n.Do("FEED.FOLLOW", "$").Elems[0].Text() }

// awaitExpired waits until so many keys were deleted for their TTL, and are not only hidden.
func (n *node) awaitExpired(keys int) {
	n.t.Helper()
	wait.For(n.t, "the keys expire", func() bool { return n.Info("expired_keys") == strconv.Itoa(keys) })
}

// awaitCopy waits until the node has all that its primary has.
func (n *node) awaitCopy(of *node) {
	n.t.Helper()
	wait.For(n.t, "the replica has caught up", func() bool {
		r, err := n.Conn.Do("PREFIX.DIGEST", "", "CURSORS")
		return err == nil && r.String() == of.Do("PREFIX.DIGEST", "", "CURSORS").String()
	})
}

// events returns all events after a position, as the relay and feed tail read them.
func (n *node) events(position string, options ...string) []feedclient.Event {
	n.t.Helper()
	events, err := readEvents(n.t, n.Addr, position, options...)
	if err != nil {
		n.t.Fatal(err)
	}
	return events
}

func readEvents(t *testing.T, addr, position string, options ...string) (events []feedclient.Event, err error) {
	c, err := client.Endpoint{Addr: addr}.Connect(t.Context())
	if err != nil {
		return nil, err
	}
	defer c.Close()
	for {
		var r feedclient.Reply
		err := c.Send(wait.Limit, wire.Bytes(append([]string{"FEED.FOLLOW", position, "WITHOLD"}, options...)...)...)
		if err == nil {
			err = r.Read(c)
		}
		if err != nil || len(r.Events) == 0 {
			return events, err
		}
		events, position = append(events, r.Events...), r.Position
	}
}

// TestMassExpiry: 100,000 keys of 1 KB expire at once, while their consumer is stopped.
func TestMassExpiry(t *testing.T) {
	tier.Full(t)
	const keys = 100_000
	n := start(t, t.TempDir(), "--feed-old-values", "session:")
	position := n.now()
	n.Do("EVAL", `for i = 1, ARGV[1] do
		redis.call('SET', 'session:' .. i, string.rep(string.format('%08d', i), 128), 'PX', 1)
	end`, "0", strconv.Itoa(keys))
	n.awaitExpired(keys)

	seen := map[string]bool{}
	for _, e := range n.events(position, "KEYSONLY", "SHORTMETA", "COUNT", "4096") {
		if e.Cause != "expired" {
			continue
		}
		i, _ := strconv.Atoi(strings.TrimPrefix(string(e.Key), "session:"))
		if want := strings.Repeat(fmt.Sprintf("%08d", i), 128); e.Old == nil || string(e.Old.Elements[0]) != want {
			t.Fatalf("%s has the old value %.100v", e.Key, e.Old)
		}
		seen[string(e.Key)] = true
	}
	if len(seen) != keys {
		t.Errorf("the consumer got %d keys", len(seen))
	}
}

// TestPastAtAnExpiry: at the cursor of its expiry a key, or a field, is still there.
func TestPastAtAnExpiry(t *testing.T) {
	tier.Long(t)
	const keys = 20
	n := start(t, t.TempDir(), "--shards", "2")
	n.Do("EVAL", `redis.call('HSET', 'hash', 'field', 'hash', 'stays', 1)
		redis.call('HPEXPIRE', 'hash', 1, 'FIELDS', 1, 'field')
		for i = 1, ARGV[1] do redis.call('SET', i, i, 'PX', 2) end`, "0", strconv.Itoa(keys))
	n.awaitExpired(keys)
	wait.For(t, "the field expires", func() bool { return len(n.Do("PAST.LOG", "hash").Elems) == 3 })

	reads := [][]string{{"HGET", "hash", "field"}}
	for i := range keys {
		reads = append(reads, []string{"GET", strconv.Itoa(i + 1)})
	}
	found := 0
	for _, read := range reads {
		cursor, _ := n.Do("PAST.LOG", read[1], "COUNT", "1").Elems[0].Field("cursor")
		if n.Do(append([]string{"PAST.AT", cursor.Text()}, read...)...).Text() == read[1] {
			found++
		}
	}
	if found != len(reads) {
		t.Errorf("PAST.AT finds %d of %d values", found, len(reads))
	}
	if got := n.Do("PAST.AT", "before:DEL 7", "GET", "7").Text(); got != "7" {
		t.Errorf("before its DEL the key has the value %q", got)
	}
}

// TestForget: no file has a value that was replaced before the point. Later old values stay.
func TestForget(t *testing.T) {
	tier.Long(t)
	flags := []string{"--shards", "2", "--feed-old-values", ""}
	a := start(t, t.TempDir(), flags...)
	b := start(t, t.TempDir(), append(flags, "--replicaof", strings.Replace(a.Addr, ":", " ", 1))...)
	b.awaitCopy(a)
	a.Lines("MSET replaced secret1 deleted secret2", "HSET hash field secret3", "SET expired secret4 PX 1", "SAVE",
		"SET replaced public", "DEL deleted", "HSET hash field public")
	a.awaitExpired(1)
	b.awaitCopy(a)
	for _, n := range []*node{a, b} {
		if count := n.count("secret"); count < 8 {
			t.Fatalf("the files have %d secrets, want each as a new and as an old value", count)
		}
	}

	a.Lines("PAST.FORGET BEFORE latest")
	position := a.now()
	a.Lines("DEL replaced")
	b.awaitCopy(a)
	for _, n := range []*node{a, b} {
		wait.For(t, "the secrets are gone", func() bool { return n.count("secret") == 0 })
		if events := n.events("@0"); len(events) != 1 || !feedclient.IsGap(events) {
			t.Errorf("the feed begins with %+v", events)
		}
	}
	if events := a.events(position); len(events) != 1 || string(events[0].Old.Elements[0]) != "public" {
		t.Errorf("after the point: %+v", events)
	}
}

// count returns how often the files of the node have a text.
func (n *node) count(text string) (count int) {
	_ = filepath.WalkDir(n.Dir, func(path string, _ fs.DirEntry, _ error) error {
		content, _ := os.ReadFile(path) // folders and removed files have no text
		count += bytes.Count(content, []byte(text))
		return nil
	})
	return count
}

// TestRestrictedUser: the old values of an MSET or DEL come only with their own keys. FEED.READ has
// none.
func TestRestrictedUser(t *testing.T) {
	tier.Long(t)
	n := start(t, t.TempDir(), "--shards", "1")
	n.Lines("ACL SETUSER app on nopass ~app:* +feed.follow +feed.read", "MSET root secret1 app:a mine1")
	n.Do("CONFIG", "SET", "feed-old-values", "")
	position, generation := n.now(), n.Do("FEED.TAIL", "0").Elems[0].Text()
	n.Lines("MSET root secret2 app:a mine2", "DEL root app:a", "AUTH app any")

	reply := string(n.Do("FEED.FOLLOW", position, "PREFIX", "app:", "KEYSONLY", "WITHOLD").Raw)
	if strings.Contains(reply, "secret") || !strings.Contains(reply, "mine1") || !strings.Contains(reply, "mine2") {
		t.Errorf("FEED.FOLLOW: %q", reply)
	}
	reply = string(n.Do("FEED.READ", "0", generation, "1", "PREFIX", "app:", "WITHMETA").Raw)
	if strings.Contains(reply, "secret") || strings.Contains(reply, "mine1") {
		t.Errorf("FEED.READ: %q", reply)
	}
}

// TestOldFormat: while the log has format 4, the server says that it records nothing, and no event
// claims that its key was new.
func TestOldFormat(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	n := start(t, dir, "--data-format", "4")
	n.Lines("SET k 1")
	if reply := wire.Text(t, n.Conn, "CONFIG", "SET", "feed-old-values", "k"); !strings.Contains(reply, "no room") {
		t.Errorf("CONFIG SET with data-format 4: %s", reply)
	}
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}

	// After a start the format stays for repl-timeout, because an older replica may come.
	n = start(t, dir, "--feed-old-values", "k", "--repl-timeout", "3600")
	position := n.now()
	n.Lines("SET k 2")
	if state := wire.InfoField(t, n.Conn, "feed_old_values"); state != "waiting" {
		t.Errorf("INFO says %q", state)
	}
	wait.For(t, "the warning", func() bool { return strings.Contains(n.Log(), "feed-old-values has no effect yet") })

	n.Lines("CONFIG SET data-format 5", "SET k 3")
	events := n.events(position)
	if len(events) != 2 || events[0].Old != nil || events[1].Old == nil || string(events[1].Old.Elements[0]) != "2" {
		t.Errorf("%+v", events)
	}
	if state := wire.InfoField(t, n.Conn, "feed_old_values"); state != "on" {
		t.Errorf("INFO says %q", state)
	}
}
