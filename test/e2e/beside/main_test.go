package beside

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

// onEachPeer runs a test against each version that an undo can be written into. The gate has
// only the newest Redis.
func onEachPeer(t *testing.T, test func(t *testing.T, peer string)) {
	tier.Long(t)
	for _, peer := range []string{"redis62", "redis72", "redis88", "valkey91"} {
		t.Run(peer, func(t *testing.T) {
			if peer != "redis88" {
				tier.Full(t)
			}
			t.Parallel()
			test(t, peer)
		})
	}
}

// pair is a Redis, and a kevy that follows it.
type pair struct {
	t           testing.TB
	redis, kevy *proc.Server
	wire.Client               // of Redis
	ahead       time.Duration // of Redis's clock
}

// startRedis returns a pair that lacks its kevy.
func startRedis(t testing.TB, peer string, flags ...string) *pair {
	usual := []string{"--repl-diskless-sync-delay", "0", "--databases", "16", "--hz", "10"}
	p := &pair{t: t, redis: proc.PeerForTest(t, peer, append(usual, flags...)...)}
	p.Client = wire.DialT(t, p.redis.Addr).For(t)
	p.Conn.Timeout = wait.Limit
	return p
}

func startPair(t testing.TB, peer string, redisFlags ...string) *pair {
	p := startRedis(t, peer, redisFlags...)
	p.follow(p.url())
	return p
}

func (p *pair) url() string { return "redis://" + p.redis.Addr }

// follow starts the kevy, and waits for its copy.
func (p *pair) follow(url string, flags ...string) {
	p.t.Helper()
	var err error
	if p.kevy, err = proc.Follow(p.t, url, p.t.TempDir(), append(flags, "--shards", "3")...); err != nil {
		p.t.Fatal(err)
	}
	p.synced()
}

// repeat runs commands in Redis for each number below n. # stands for the number.
func (p *pair) repeat(n int, lines ...string) {
	p.t.Helper()
	var commands [][][]byte
	for i := range n {
		for _, line := range lines {
			commands = append(commands, wire.Bytes(strings.Fields(strings.ReplaceAll(line, "#", strconv.Itoa(i)))...))
		}
		if len(commands) >= 1000 || i == n-1 {
			_, err := p.Conn.Pipeline(commands)
			check(p.t, err)
			commands = nil
		}
	}
}

func (p *pair) want(line, text string) {
	p.t.Helper()
	if got := p.Lines(line); got != text {
		p.t.Fatalf("%s gives %.300q, want %.300q", line, got, text)
	}
}

// ask runs a command on any server.
func ask(t testing.TB, addr string, args ...string) string {
	t.Helper()
	c, err := wire.Dial(addr)
	check(t, err)
	defer c.Close()
	reply, err := c.Do(args...)
	check(t, err)
	return reply.Flat()
}

// synced waits until kevy has all that Redis has acknowledged so far.
func (p *pair) synced() {
	p.t.Helper()
	offset, _ := client.ParseInfo(p.Lines("INFO replication")).Int("master_repl_offset")
	wait.NoComplaint(p.t, "kevy to reach Redis", func() string {
		info := client.ParseInfo(ask(p.t, p.kevy.Addr, "INFO", "replication"))
		reached, _ := info.Int("master_repl_offset")
		id := client.ParseInfo(p.Lines("INFO replication"))["master_replid"]
		if info["master_link_status"] == "up" && info["master_replid"] == id && reached >= offset {
			return ""
		}
		return fmt.Sprint(info)
	})
}

// Point implements undomodel.Follower.
func (p *pair) Point() string {
	p.synced()
	if p.ahead != 0 { // the tool refuses a time that lies in its own future
		shard := client.ParseInfo(ask(p.t, p.kevy.Addr, "INFO", "replication")).Parts("repl_shard0")
		return shard["generation"] + ":" + shard["tail"]
	}
	defer time.Sleep(2 * time.Millisecond) // the point has all of its millisecond
	return strconv.FormatInt(time.Now().UnixMilli(), 10)
}

// accident calls f, and returns the flags of a merge that selects its writes.
func (p *pair) accident(f func()) []string {
	since := p.Point()
	f()
	return []string{"--since", since, "--until", p.Point(), "--on-conflict", "merge"}
}

// result is what kevy undo --json prints.
type result struct {
	ID             string
	Keys, Evicted  int64
	Conflicts      int
	FirstConflicts []struct{ Key, Cause string } `json:"first_conflicts"`
}

func (p *pair) undoArgs(flags ...string) []string {
	if !slices.Contains(flags, "--write-to") {
		flags = append(flags, "--write-to", p.url())
	}
	return append([]string{"undo", "--addr", p.kevy.Addr, "--yes", "--json"}, flags...)
}

func (p *pair) tryUndo(flags ...string) (r result, err error) {
	code, stdout, stderr := proc.Run(p.t, p.undoArgs(flags...)...)
	if code != 0 {
		return r, fmt.Errorf("exit code %d: %s", code, stderr)
	}
	err = json.Unmarshal([]byte(stdout), &r)
	return r, err
}

func (p *pair) undo(flags ...string) result {
	p.t.Helper()
	r, err := p.tryUndo(flags...)
	check(p.t, err)
	return r
}

// refused checks that an undo fails with a text, and changes nothing.
func (p *pair) refused(text string, flags ...string) {
	p.t.Helper()
	digest := p.Lines("DEBUG DIGEST")
	_, err := p.tryUndo(flags...)
	contains(p.t, fmt.Sprint(err), text)
	p.want("DEBUG DIGEST", digest)
}

// runPrinted runs the last kevy undo in a text, with --yes.
func (p *pair) runPrinted(text string) {
	p.t.Helper()
	contains(p.t, text, "kevy undo ")
	line, _, _ := strings.Cut(text[strings.LastIndex(text, "kevy undo "):], "\n")
	args, _ := words.Split(line)
	if code, stdout, stderr := proc.Run(p.t, append(args[1:], "--yes")...); code != 0 {
		p.t.Fatalf("%s: exit code %d\n%s%s", line, code, stdout, stderr)
	}
}

// keepWriting calls write with a connection to Redis and a rising number, until stop is called.
// stop returns the number of calls.
func (p *pair) keepWriting(pause time.Duration, write func(c *wire.Conn, n int) error) (stop func() int) {
	c := wire.DialT(p.t, p.redis.Addr)
	var stopped atomic.Bool
	var wg sync.WaitGroup
	n := 0
	wg.Go(func() {
		for began := time.Now(); !stopped.Load(); n++ {
			if err := write(c, n); err != nil {
				p.t.Error(err)
				return
			}
			time.Sleep(time.Until(began.Add(time.Duration(n) * pause)))
		}
	})
	stop = func() int { stopped.Store(true); wg.Wait(); return n }
	p.t.Cleanup(func() { stop() })
	return stop
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func contains(t testing.TB, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Fatalf("%q is missing in:\n%s", part, text)
	}
}
