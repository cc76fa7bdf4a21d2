package replication

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// followConsumer reads FEED.FOLLOW, each reply from one of the servers at random. It keeps nothing
// but the position between two requests.
type followConsumer struct {
	view

	rng      *rand.Rand
	servers  *atomic.Pointer[[]string]
	conns    map[string]*wire.Conn
	position string
	replies  []followReply
	events   atomic.Int64 // how many it has got
}

func (c *followConsumer) run(ctx context.Context, t *testing.T) {
	for ctx.Err() == nil {
		servers := *c.servers.Load()
		addr := servers[c.rng.IntN(len(servers))]
		err := c.read(addr)
		if err == nil {
			continue
		}
		if strings.Contains(err.Error(), "NOPERM") || strings.Contains(err.Error(), "invalid") {
			t.Error(err)
			return
		}
		if conn := c.conns[addr]; conn != nil {
			conn.Close()
			delete(c.conns, addr)
		}
		time.Sleep(5 * time.Millisecond) // the server is down
	}
}

func (c *followConsumer) read(addr string) (err error) {
	conn := c.conns[addr]
	if conn == nil {
		if conn, err = wire.Dial(addr); err != nil {
			return err
		}
		c.conns[addr], conn.Timeout = conn, patience
		if _, err := conn.Must("HELLO", "3", "AUTH", cmp.Or(c.user, "default"), "x"); err != nil {
			return err
		}
		if _, err := conn.Must("SELECT", strconv.Itoa(c.dbs[0])); err != nil {
			return err
		}
	}

	reply := followReply{count: 1 + c.rng.IntN(c.count)}
	args := []string{"FEED.FOLLOW", c.position, "COUNT", strconv.Itoa(reply.count), "PREFIX", c.prefix}
	for option, on := range map[string]bool{"ALLDBS": c.allDBs, "KEYSONLY": c.keysOnly, "WITHMETA": c.withMeta} {
		if on {
			args = append(args, option)
		}
	}
	if c.position != "$" && c.rng.IntN(4) > 0 {
		args = append(args, "BLOCK", "20")
	}
	r, err := conn.Must(args...)
	if err != nil {
		return err
	}

	for i := range r.Elems[1].Elems {
		reply.events = append(reply.events, parseEvent(&r.Elems[1].Elems[i]))
	}
	if c.position = r.Elems[0].Text(); len(reply.events) > 0 {
		c.replies = append(c.replies, reply)
		c.events.Add(int64(len(reply.events)))
	}
	return nil
}

func parseEvent(r *wire.Reply) event {
	e := event{db: -1}
	for i := 0; i < len(r.Elems); i += 2 {
		switch value := &r.Elems[i+1]; r.Elems[i].Text() {
		case "key":
			e.key = value.Text()
		case "reason":
			e.reason = value.Text()
		case "more":
			e.more = true
		case "db":
			db, _ := value.Int()
			e.db = int(db)
		case "cmd":
			for _, word := range value.Elems {
				e.cmd = strings.TrimSpace(e.cmd + " " + word.Text())
			}
		}
	}
	return e
}

// followRun is a model, the servers that run its commands, and the consumers.
type followRun struct {
	t         *testing.T
	model     *followModel
	servers   atomic.Pointer[[]string]
	consumers []*followConsumer
}

// readFrom sends the consumers to these servers.
func (r *followRun) readFrom(nodes ...*node) {
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.addr())
	}
	r.servers.Store(&addrs)
}

// connect makes the consumers, with the position of now on a server.
func (r *followRun) connect(n *node, seed uint64) {
	for i, v := range []view{
		{dbs: []int{0, 1, 2, 3}, allDBs: true, withMeta: true, count: 3},
		{dbs: []int{0, 1, 2, 3}, allDBs: true, count: 5000},
		{dbs: []int{1}, prefix: "other:", keysOnly: true, count: 8},
		{dbs: []int{2, 0}, allDBs: true, user: "app", prefix: "app:", count: 20},
	} {
		c := &followConsumer{
			view: v, rng: rand.New(rand.NewPCG(seed, uint64(i))), servers: &r.servers,
			conns: make(map[string]*wire.Conn), position: "$",
		}
		if err := c.read(n.addr()); err != nil {
			r.t.Fatal(err)
		}
		r.consumers = append(r.consumers, c)
	}
}

// write runs so many transactions on a server, a few at a time. With large, one of them is large.
func (r *followRun) write(n *node, transactions int, large bool) {
	c, err := n.Dial()
	if err != nil {
		r.t.Fatal(err)
	}
	defer c.Close()
	c.Timeout = patience
	m := r.model
	m.send("SELECT", strconv.Itoa(m.db))
	for i := range transactions {
		if m.transaction(large && i == transactions/2); m.rng.IntN(4) > 0 && i < transactions-1 {
			continue
		}
		replies, err := c.Pipeline(m.sends)
		for i := range replies {
			err = cmp.Or(err, replies[i].Err())
		}
		if m.sends = nil; err != nil {
			r.t.Fatal(err)
		}
	}
}

// caughtUp waits until each consumer has as many events as it should have, or more.
func (r *followRun) caughtUp() bool {
	end := time.Now().Add(2 * patience)
	for _, c := range r.consumers {
		for want := int64(len(c.expected(r.model.events))); c.events.Load() < want; time.Sleep(5 * time.Millisecond) {
			if time.Now().After(end) {
				return false // the check of the replies says what is wrong
			}
		}
	}
	return true
}

// TestFollowExact compares the events of FEED.FOLLOW with a model, while the history goes through a
// crash, a failover and a restore.
func TestFollowExact(t *testing.T) {
	tier.Long(t)
	followExact(t, 1, "everysec", 150)
}

func TestFollowExactSeeds(t *testing.T) {
	tier.Full(t)
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { followExact(t, 2+seed, []string{"always", "no"}[seed%2], 400) })
	}
}

func followExact(t *testing.T, seed uint64, fsync string, transactions int) {
	flags := []string{"--shards", strconv.Itoa(int(4 - seed%4)), "--appendfsync", fsync}
	a, b := newNode(t, "a", flags...), newNode(t, "b", flags...)
	addUser := func(n *node) {
		n.Do("ACL", "SETUSER", "app", "on", "nopass", "~app:*", "+feed.follow", "+select|0", "+select|2")
	}
	addUser(a)
	addUser(b)
	b.follow(a)
	inSync := func() {
		wait.NoComplaint(t, "the replica is behind", func() string {
			x, y := a.Do("PREFIX.DIGEST", "", "CURSORS").String(), b.Try("PREFIX.DIGEST", "", "CURSORS").String()
			return map[bool]string{false: x + " " + y}[x == y]
		})
	}
	inSync()

	r := &followRun{t: t, model: newFollowModel(seed)}
	r.readFrom(a, b)
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	r.connect(a, seed)
	for _, c := range r.consumers {
		wg.Go(func() { c.run(ctx, t) })
	}

	// Neither a crash nor a failover is a gap. The consumers may be anywhere at these moments.
	r.write(a, transactions, true)
	r.readFrom(b)
	a.KillAndCheck(t)
	a.restart()
	addUser(a)
	r.readFrom(a, b)
	r.write(a, transactions, true)
	inSync()
	a.KillAndCheck(t)
	b.promote()
	r.write(b, transactions, false)

	// A restored directory has another history.
	if r.caughtUp() {
		restored := restoredNode(t, b)
		addUser(restored)
		r.readFrom(restored)
		r.model.txn++
		r.model.reset("gap", -1)
		r.caughtUp()
		r.write(restored, transactions, false)
		r.caughtUp()
	}

	cancel()
	wg.Wait()
	for _, c := range r.consumers {
		if err := newChecker(c.expected(r.model.events)).check(c.replies); err != nil {
			t.Errorf("consumer %+v: %v", c.view, err)
		}
	}
}

// restoredNode stops a server, and starts one with its newest state restored.
func restoredNode(t *testing.T, n *node) *node {
	t.Helper()
	binary, err := proc.Kevy()
	if err = cmp.Or(err, n.Stop()); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "restored")
	if out, err := exec.Command(binary, "restore", "--from", n.Dir, "--to", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if n.port, err = proc.FreePort(); err != nil {
		t.Fatal(err)
	}
	n.start(dir)
	return n
}

// TestFollowAfterLostChanges promotes a replica that lacks a change which a consumer has seen. The
// old primary has crashed meanwhile, so the consumer's position is in a generation that is newer
// than the replica's. It must get a gap on the new primary, and on the old one as its replica.
func TestFollowAfterLostChanges(t *testing.T) {
	tier.Long(t)
	a, b := newNode(t, "a"), newNode(t, "b")
	b.follow(a)
	a.Do("SET", "kept", "1")
	same(t, a, b)
	kept := a.Do("FEED.FOLLOW", "$").Elems[0].Text()
	b.promote()
	a.Do("SET", "lost", "1")
	lost := a.Do("FEED.FOLLOW", "$").Elems[0].Text()
	a.KillAndCheck(t)
	a.restart()
	newer := a.Do("FEED.FOLLOW", "$").Elems[0].Text()
	b.Do("SET", "new", "1")
	a.follow(b)
	same(t, b, a)

	for _, n := range []*node{a, b} {
		for position, want := range map[string]event{
			kept: {db: -1, key: "new"}, lost: {db: -1, reason: "gap"}, newer: {db: -1, reason: "gap"},
		} {
			events := n.Do("FEED.FOLLOW", position, "KEYSONLY", "BLOCK", "0").Elems[1].Elems
			if len(events) != 1 || parseEvent(&events[0]) != want {
				t.Errorf("%s: want only %+v, got %v", n.name, want, events)
			}
		}
	}
}

// TestFollowKeepsAFlushWithItsWrites: a consumer with a prefix skips most shards' parts of what a
// transaction writes after its FLUSHALL. Later changes of those shards must not take their place.
func TestFollowKeepsAFlushWithItsWrites(t *testing.T) {
	n := newNode(t, "a", "--shards", "4")
	position := n.Do("FEED.FOLLOW", "$").Elems[0].Text()
	n.Do("EVAL", `redis.call('FLUSHALL') redis.call('SET', 'app:first', 1)
		for i = 1, 40 do redis.call('SET', 'other:' .. i, 1) end`, "0")
	for i := range 40 {
		n.Do("SET", fmt.Sprint("app:", i), "later")
	}
	events := n.Do("FEED.FOLLOW", position, "PREFIX", "app:", "COUNT", "1").Elems[1].Elems
	if len(events) != 2 || parseEvent(&events[0]).reason != "flush" || parseEvent(&events[1]).key != "app:first" {
		t.Errorf("want only the flush and app:first, got %d events: %.200s", len(events), fmt.Sprint(events))
	}
}
