package server

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/testkit/writes"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/resp"
)

var (
	crowdSeed  = flag.Uint64("crowd.seed", 1, "first seed of TestCrowd")
	crowdSeeds = flag.Uint64("crowd.seeds", 1, "number of seeds of TestCrowd")
)

// TestCrowd has 200 consumers with random options, users, pauses and timeouts on a primary and its
// replica. After each burst of writes, each must come to the events that a late reader gets from
// the log's files. No further write helps it, so one that sleeps through an event fails the test.
func TestCrowd(t *testing.T) {
	tier.Long(t)
	for seed := *crowdSeed; seed < *crowdSeed+*crowdSeeds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			c := newCrowd(t, seed)
			ctx, stop := context.WithCancel(t.Context())
			var running sync.WaitGroup
			defer func() { stop(); running.Wait() }()
			for range 200 {
				m := c.newMember()
				c.members = append(c.members, m)
				running.Go(func() { c.consume(ctx, m) })
			}

			upsets := []func(){func() { c.restart(0) }, func() { c.restart(1) }, c.failOver, c.outage}
			for _, i := range c.rng.Perm(len(upsets)) {
				c.burst()
				c.compare()
				c.burst()
				upsets[i]()
			}
			c.nodes[c.primary].Load().client().want("SET rare "+strings.Repeat("x", 2<<20), "+OK")
			c.burst()
			c.compare()
		})
	}
}

type crowd struct {
	t       *testing.T
	rng     *rand.Rand
	set     map[string]string
	nodes   [2]atomic.Pointer[testServer] // nil during a restart
	primary int
	members []*crowdMember
	away    atomic.Bool // no consumer connects
}

var crowdPrefixes = []string{"a", "ab", "abc", "b", "b1", "b2", "c", "rare"}

const crowdUser = "ACL SETUSER limited on nopass +@all resetkeys ~a* ~b* ~c* ~r*"

func oneOf[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

func newCrowd(t *testing.T, seed uint64) *crowd {
	c := &crowd{t: t, rng: rand.New(rand.NewPCG(seed, 0))}
	c.set = map[string]string{
		"feed-enabled": "yes", "feed-old-values": "a", "loops": oneOf(c.rng, "2", "4", "8"),
		"shards": oneOf(c.rng, "2", "3", "16"), "appendfsync": oneOf(c.rng, "everysec", "always"),
	}
	t.Log(c.set)
	c.start(0, vfs.NewMem())
	c.start(1, vfs.NewMem())
	return c
}

// start starts a node, and lets the replica follow the primary.
func (c *crowd) start(node int, fs vfs.FS) {
	s := start(c.t, testOptions{fs: fs, set: c.set, databases: 4, history: true})
	s.client().want(crowdUser, "+OK")
	s.client().want("CONFIG SET replica-announce-port "+strings.Split(s.addr, ":")[1], "+OK")
	nodes := [2]*testServer{c.nodes[0].Load(), c.nodes[1].Load()}
	nodes[node] = s
	if replica := nodes[1-c.primary]; replica != nil {
		r := replica.client()
		r.want("REPLICAOF "+strings.Replace(nodes[c.primary].addr, ":", " ", 1), "+OK*")
		wait.For(c.t, "the link", func() bool { return r.field("replication", "master_link_status") == "up" })
	}
	c.nodes[node].Store(s)
}

func (c *crowd) restart(node int) {
	s := c.nodes[node].Swap(nil)
	s.shutdown()
	c.start(node, s.eng.FS())
}

func (c *crowd) failOver() {
	old := c.nodes[c.primary].Load().client()
	wait.For(c.t, "a replica to take over", func() bool { return old.do("FAILOVER") == "+OK" })
	wait.For(c.t, "the new link", func() bool { return old.field("replication", "master_link_status") == "up" })
	c.primary = 1 - c.primary
}

// outage keeps all consumers away while many writes come, of which few concern them.
func (c *crowd) outage() {
	c.away.Store(true)
	defer c.away.Store(false)
	for i := range c.nodes {
		c.nodes[i].Load().client().do("CLIENT KILL TYPE normal")
	}
	w := c.nodes[c.primary].Load().client()
	w.want("SELECT 3", "+OK")
	if _, err := w.Pipeline(slices.Repeat([][][]byte{wire.Bytes("SET", crowdFiller, "v")}, 1500)); err != nil {
		c.t.Fatal(err)
	}

	// The feed keeps no such value in memory, so the consumers have to search the log.
	w.want("SET "+crowdFiller+" "+strings.Repeat("x", 1<<20), "+OK")
	c.burst()
}

// crowdFiller is the key of the writes that make a consumer fall behind. Its events are counted.
const crowdFiller = "filler"

// burst runs three writers during a snapshot, while a user loses and regains its permissions.
func (c *crowd) burst() {
	var writers sync.WaitGroup
	for range 3 {
		w, rng := c.nodes[c.primary].Load().client(), rand.New(rand.NewPCG(c.rng.Uint64(), 0))
		writers.Go(func() {
			for range 40 {
				for line := range strings.SplitSeq(crowdWrite(rng), "; ") {
					if _, err := w.Must(strings.Fields(line)...); err != nil {
						c.t.Errorf("%.50s: %v", line, err)
					}
				}
				time.Sleep(time.Duration(rng.IntN(3)) * time.Millisecond)
			}
		})
	}
	admin := c.nodes[c.rng.IntN(2)].Load().client()
	admin.want("ACL SETUSER limited resetkeys ~b*", "+OK")
	admin.do("BGSAVE") // refused while the last one runs
	time.Sleep(time.Duration(c.rng.IntN(30)) * time.Millisecond)
	admin.want(crowdUser, "+OK")
	writers.Wait()
}

func crowdKey(rng *rand.Rand, _ string) string {
	return fmt.Sprint(oneOf(rng, "a", "ab", "abc", "b", "c", "other", "x"), rng.IntN(4))
}

var crowdWrites = writes.New(writes.Options{Key: crowdKey, Without: []string{"payload"}}) // only text

// crowdWrite returns commands that can't fail.
func crowdWrite(rng *rand.Rand) string {
	if rng.IntN(4) == 0 {
		return "EVAL redis.pcall(unpack(ARGV)) 0 " + crowdWrites.Line(rng)
	}
	key := func() string { return crowdKey(rng, "") }
	set := func() string { return fmt.Sprint("SET ", key(), " ", rng.Uint32()) }
	if rng.IntN(15) == 0 {
		return oneOf(rng, "FLUSHALL", "FLUSHDB", "SWAPDB 0 1", "SET rare 1", "SET other "+strings.Repeat("x", 130<<10),
			"MULTI; "+set()+"; FLUSHALL; "+set()+"; EXEC")
	}
	return oneOf(rng, set(), set(), set()+" PX 5", fmt.Sprint("SELECT ", rng.IntN(3)), "DEL "+key()+" "+key(),
		"MSET "+key()+" 1 "+key()+" 2 "+key()+" 3", "MULTI; "+set()+"; "+set()+"; "+set()+"; EXEC")
}

// crowdMember is a consumer, and the late reader that it is compared with.
type crowdMember struct {
	rng     *rand.Rand
	by      feed.Caller
	options string // that choose what it gets
	pace    string // COUNT and BLOCK
	timeout time.Duration
	backoff int // doubles the timeout: a slow machine needs longer for a reply of megabytes

	mu        sync.Mutex
	got, late crowdView
}

// crowdView is what a reader has got.
type crowdView struct {
	command, position string
	resets, fillers   int
	events            map[string]string // by number of earlier resets and key; all frames count as of one key
}

func (c *crowd) newMember() *crowdMember {
	rng, primary := rand.New(rand.NewPCG(c.rng.Uint64(), 0)), c.nodes[c.primary].Load()
	m := &crowdMember{rng: rng, by: feed.Caller{DB: rng.IntN(3), Only: rng.IntN(3) == 0}}
	m.pace = oneOf(rng, "", "COUNT 1", "COUNT 7") + oneOf(rng, " BLOCK 0", " BLOCK 0", " BLOCK 0", " BLOCK 40", "")
	for range max(oneOf(rng, 0, 1, 1, 1, 1, 2, 3), bit(m.by.Only)) {
		m.options += " PREFIX " + oneOf(rng, crowdPrefixes...)
	}
	m.options += oneOf(rng, "", " WITHMETA")

	_, tails := primary.eng.Tails()
	if shard := rng.IntN(4 * len(tails)); shard < len(tails) {
		m.got.command = fmt.Sprint("FEED.READ ", shard)
		m.got.position = fmt.Sprint(tails[shard].Generation, tails[shard].Offset)
		m.options += " LINEAGE" + oneOf(rng, "", " ALLDBS")
		m.by.DB = 2 // a swap of its database would end it
	} else {
		m.got.command, m.got.position = "FEED.FOLLOW", feed.PositionAt(tails)
		m.options += oneOf(rng, "", " ALLDBS") + oneOf(rng, "", " KEYSONLY", " WITHOLD")
	}
	if !strings.Contains(m.options, "PREFIX") && strings.Contains(m.options, "ALLDBS") {
		m.pace += " COUNT 1000" // it gets all fillers
	}

	// Most never time out, because a new request would hide a lost wake-up.
	m.timeout = oneOf(rng, time.Hour, time.Hour, 500*time.Millisecond)
	m.late = m.got
	m.got.events, m.late.events = map[string]string{}, map[string]string{}
	return m
}

func (v *crowdView) request(options string) []string {
	return strings.Fields(v.command + " " + v.position + " " + options)
}

// add takes a reply, and returns the number of its events.
func (v *crowdView) add(r *wire.Reply) int {
	events := r.Elems[len(r.Elems)-1].Elems
	v.position = r.Elems[0].Text() + " " + r.Elems[1].Text()
	for i := range events {
		e := &events[i]
		if bytes.Contains(e.Raw, []byte(crowdFiller)) {
			v.fillers++
			continue
		}
		if _, reset := e.Field("reason"); reset {
			v.resets++
		}
		name := fmt.Sprint(v.resets, " ")
		if key, ok := e.Field("key"); ok {
			name += key.Text()
		}
		v.events[name] += fmt.Sprintf("%.400q\n", e.Raw)
	}
	return len(events)
}

// consume reads from random nodes until ctx ends.
func (c *crowd) consume(ctx context.Context, m *crowdMember) {
	for ; ctx.Err() == nil; time.Sleep(30 * time.Millisecond) {
		node := c.nodes[m.rng.IntN(2)].Load()
		if node == nil || c.away.Load() {
			continue
		}
		if conn, err := wire.Dial(node.addr); err == nil {
			stop := context.AfterFunc(ctx, conn.Close)
			m.read(conn)
			stop()
			conn.Close()
		}
	}
}

// read reads until the first error. Such an error is NOPERM, or that of a replica which is behind.
func (m *crowdMember) read(conn *wire.Conn) {
	conn.Timeout = m.timeout << m.backoff
	m.backoff = (m.backoff + 1) % 6
	_, err := conn.Must("SELECT", fmt.Sprint(m.by.DB))
	if err == nil && m.by.Only {
		_, err = conn.Must("AUTH", "limited", "any")
	}
	for err == nil {
		var r wire.Reply
		if r, err = conn.Must(m.got.request(m.options + " " + m.pace)...); err != nil {
			return
		}
		m.mu.Lock()
		n := m.got.add(&r)
		m.mu.Unlock()
		if n == 0 || m.rng.IntN(20) == 0 {
			time.Sleep(time.Duration(m.rng.IntN(40)) * time.Millisecond)
		}
	}
}

func (c *crowd) compare() {
	events := 0
	for _, m := range c.members {
		// A new feed has no frames in memory, and no index that others have filled.
		files := c.nodes[c.primary].Load().newFeed(true)
		read := files.Read
		if m.late.command == "FEED.FOLLOW" {
			read = files.Follow
		}
		wait.NoComplaint(c.t, m.late.command+m.options+" "+m.pace, func() string {
			for n := 1; n > 0; events += n {
				var w resp.Writer
				read(c.t.Context(), wire.Bytes(m.late.request(m.options)...), &w, m.by)
				replies, _ := wire.Parse(w.Buf)
				if replies[0].IsError() || strings.Contains(string(w.Buf), "\ngap\r") {
					c.t.Fatalf("the late reader gets %q", w.Buf)
				}
				n = m.late.add(&replies[0])
			}
			return m.difference()
		})
	}
	if events == 0 {
		c.t.Error("nobody has got an event")
	}
}

func (m *crowdMember) difference() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.got.fillers != m.late.fillers {
		return fmt.Sprintf("%d fillers of %d", m.got.fillers, m.late.fillers)
	}
	names := maps.Clone(m.got.events)
	maps.Copy(names, m.late.events)
	for name := range names {
		if got, want := m.got.events[name], m.late.events[name]; got != want {
			return fmt.Sprintf("timeout %v, at %s, the late reader at %s; resets and key %s: got\n%swant\n%s",
				m.timeout, m.got.position, m.late.position, name, got, want)
		}
	}
	return ""
}
