package beside

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestUndoOfEveryType(t *testing.T) {
	onEachPeer(t, func(t *testing.T, peer string) {
		p := startPair(t, peer)
		for _, db := range []string{"3", "0"} {
			p.Lines("SELECT "+db, "SET s v EX 1000", "SET '' empty", "HSET h a 1 b 2", "RPUSH l a b", "SADD set a b",
				"ZADD z 1.5 a inf b", "PFADD hll a", "XADD x 1-1 a 1", "XADD x 2-1 a 2", "XGROUP CREATE x g 0",
				"XREADGROUP GROUP g c COUNT 1 STREAMS x >", "XGROUP CREATE nothing g $ MKSTREAM")
		}
		if peer == "redis88" || peer == "valkey91" {
			p.Lines("HPEXPIREAT h 9999999999000 FIELDS 1 a")
		}

		// These are built under temporary names.
		p.repeat(9000, "HSET big:h f# #", "RPUSH big:l #", "ZADD big:z # m#", "XADD big:x * f #")
		p.Lines("SETRANGE big:s 2000000 x", "EXPIRE big:s 1000", "EXPIRE big:l 1000", "HINCRBY big:h f7 1")
		digest, pending := p.Lines("DEBUG DIGEST"), p.Lines("XPENDING x g")
		p.Lines("HINCRBY big:h f7 -1", "FLUSHALL", "HINCRBY big:h f7 1")
		flushed := p.Lines("DEBUG DIGEST")

		flags := []string{"--command", "FLUSHALL", "--on-conflict", "merge"}
		done := p.undo(flags...)
		p.want("DEBUG DIGEST", digest)
		p.want("XPENDING x g", pending)
		if again := p.undo(flags...); done.Keys != 23 || again.Keys != 0 || again.Conflicts != 0 {
			t.Errorf("the undo gives %+v, and then %+v", done, again)
		}
		p.undo("--id", done.ID)
		p.want("DEBUG DIGEST", flushed)
	})
}

func TestPlanEndsWithTheCommand(t *testing.T) {
	p := startRedis(t, "redis88")
	p.replicate()
	p.Lines("SET k good", "DEL k")
	p.synced()
	code, stdout, stderr := proc.Run(t, "undo", "--addr", p.kevy.Addr, "--command", "DEL", "--yes")
	if code != 1 || strings.Contains(stderr, "READONLY") {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	p.runPrinted(stdout + stderr)
	p.want("GET k", "good")
}

// Redis sends an expiry as DEL. It belongs to the bad EXPIRE, and is not another client's deletion.
func TestUndoOfShortTTL(t *testing.T) {
	onEachPeer(t, func(t *testing.T, peer string) {
		p := startPair(t, peer)
		p.Lines("SET k good", "EXPIRE k 1")
		wait.For(t, "the expiry", func() bool { return p.Lines("DBSIZE") == "0" })
		p.undo("--command", "EXPIRE")
		p.want("GET k", "good")
		p.want("TTL k", "-1")
	})
}

func TestTransactionOverDatabases(t *testing.T) {
	p := startPair(t, "redis88")
	other := &pair{t: t, redis: p.redis, Client: p.Conn.For(t)}
	other.follow(p.url())
	replica := proc.ForTest(t, "--replicaof", "127.0.0.1", strconv.Itoa(p.kevy.Port))

	p.Lines("MSET a 10 c 10 d 10", "SELECT 1", "SET b 10")
	flags := p.accident(func() { p.Lines("MULTI", "INCR b", "SELECT 0", "DECR a", "EXEC", "MSET c 0 d 0") })
	p.Lines("INCRBY a 100", "SET c 5")
	p.undo(flags...)
	p.want("MGET a c d", "110 5 0")
	p.Lines("SELECT 1")
	p.want("KEYS *", "b")
	p.want("GET b", "10")
	for _, s := range []*proc.Server{other.kevy, replica} {
		wait.For(t, "the other servers to have the undo", func() bool { return ask(t, s.Addr, "GET", "a") == "110" })
	}
}

// Transactions that share a key need several groups, and some of these fail at first.
func TestTransactionsThatShareACounter(t *testing.T) {
	p := startPair(t, "redis88")
	flags := p.accident(func() {
		p.repeat(4200, "MULTI", "INCR orders", "SET order:# x", "EXEC")
		p.repeat(10, "MSET a:# 1 b:# 1")
	})
	stop := p.keepWriting(100*time.Millisecond, func(c *wire.Conn, _ int) error {
		_, err := c.Must("INCR", "orders")
		return err
	})
	r := p.undo(flags...)
	good := stop()
	if r.Conflicts > 0 {
		p.undo(flags...)
	}
	p.want("KEYS *", "orders")
	p.want("GET orders", strconv.Itoa(good))
}

func TestRefusals(t *testing.T) {
	p := startPair(t, "redis88")
	p.repeat(9000, "SET k# "+strings.Repeat("x", 500))
	flags := p.accident(func() { p.Lines("SWAPDB 0 1") })
	p.refused("--partial", flags...)
	p.undo(append(flags, "--partial")...)
	p.want("DBSIZE", "9000")

	flags = p.accident(func() { p.Lines("FLUSHALL SYNC") })
	to := func(url string) []string { return append([]string{"--write-to", url}, flags...) }
	p.refused("does not follow that server", to(startRedis(t, "redis88").url())...)
	p.Lines("ACL SETUSER single on >secret ~* +@all -multi", "ACL SETUSER narrow on >secret ~k* +@all")
	p.refused("NOPERM", to("redis://single:secret@"+p.redis.Addr)...)
	ask(t, p.kevy.Addr, "CONFIG", "SET", "slowlog-log-slower-than", "0")
	p.refused("NOPERM", to("redis://narrow:secret@"+p.redis.Addr)...)
	if text := ask(t, p.kevy.Addr, "SLOWLOG", "GET") + p.kevy.Log(); strings.Contains(text, "secret") {
		t.Errorf("kevy shows the password of Redis: %s", text)
	}

	// Whoever may not write a key in kevy may not do so through kevy.
	ask(t, p.kevy.Addr, "ACL", "SETUSER", "reader", "on", ">r", "%R~*", "+@all")
	p.refused("NOPERM", append(flags, "--login-user", "reader", "--password", "r")...)

	p.Lines("CONFIG SET maxmemory 5mb maxmemory-policy allkeys-lru")
	p.refused("Raise maxmemory", flags...)
	p.Lines("CONFIG SET maxmemory 50mb")
	p.undo(flags...)
	p.want("DBSIZE", "9000")

	replica := startPair(t, "redis88", "--replicaof", "127.0.0.1", strconv.Itoa(p.redis.Port))
	replica.refused("is a replica", "--since", "-1m")
	bus, err := proc.FreePort()
	check(t, err)
	cluster := startPair(t, "redis88", "--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(bus))
	cluster.refused("node of a cluster", "--since", "-1m")
}

func TestBusyCounter(t *testing.T) {
	p := startPair(t, "redis88")
	flags := p.accident(func() { p.Lines("INCRBY hits 1000000") })
	stop := p.keepWriting(time.Millisecond, func(c *wire.Conn, _ int) error {
		_, err := c.Must("INCR", "hits")
		return err
	})
	time.Sleep(200 * time.Millisecond)
	p.undo(flags...)
	p.want("GET hits", strconv.Itoa(stop()))
}

// interfere returns the URL of a proxy of Redis that calls write between a WATCH and its MULTI.
func (p *pair) interfere(write func()) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(p.t, err)
	p.t.Cleanup(func() { l.Close() })
	relay := func(from net.Conn) {
		defer from.Close()
		to, err := net.Dial("tcp", p.redis.Addr)
		if err != nil {
			return
		}
		defer to.Close()
		go io.Copy(from, to)
		watching := false
		for buf := make([]byte, 1<<20); ; {
			n, err := from.Read(buf)
			if err != nil {
				return
			}
			watching = watching || bytes.Contains(buf[:n], []byte("\nWATCH"))
			if watching && bytes.Contains(buf[:n], []byte("MULTI")) {
				write()
			}
			to.Write(buf[:n])
		}
	}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go relay(c)
		}
	}()
	return "redis://" + l.Addr().String()
}

func TestKeyThatStaysBusy(t *testing.T) {
	tier.Long(t)
	for conflicts, bad := range map[int][]string{1: {"INCRBY n:5 7"}, 2: {"MULTI", "INCRBY n:5 7", "SET tied 1", "EXEC"}} {
		t.Run(bad[0], func(t *testing.T) {
			t.Parallel()
			var on atomic.Bool
			var count atomic.Int64
			p := startRedis(t, "redis88")
			p.follow(p.interfere(func() {
				if on.Load() {
					count.Add(1)
					ask(t, p.redis.Addr, "INCR", "n:5")
				}
			}))
			flags := p.accident(func() {
				p.repeat(100, "INCR n:#", "MSET a:# 1 b:# 1")
				p.Lines(bad...)
			})

			on.Store(true)
			p.Lines("ACL SETUSER default -eval")
			r := p.undo(flags...)
			if r.Conflicts != conflicts || len(r.FirstConflicts) != conflicts || r.FirstConflicts[0].Cause != "busy" {
				t.Fatalf("%+v, want %d busy keys", r, conflicts)
			}
			p.want("DBSIZE", strconv.Itoa(conflicts))

			_, report, _ := proc.Run(t, p.undoArgs(flags...)...)
			contains(t, report, "+eval")
			p.Lines("ACL SETUSER default +eval")
			p.undo(flags...)
			p.want("KEYS *", "n:5")
			p.want("GET n:5", fmt.Sprint(count.Load()))
		})
	}
}

// BenchmarkWriteTo undoes a flush, and reports the longest wait of another client of Redis.
func BenchmarkWriteTo(b *testing.B) {
	value := strings.Repeat("x", 100)
	for name, fill := range map[string]string{"keys": "SET key:# " + value, "fields": "HSET hash f:# " + value} {
		b.Run(name, func(b *testing.B) {
			p := startPair(b, "redis88")
			p.repeat(1_000_000, fill)
			digest, longest := p.Lines("DEBUG DIGEST"), time.Duration(0)
			for b.Loop() {
				b.StopTimer()
				flags := p.accident(func() { p.Lines("FLUSHALL SYNC") })
				stop := p.keepWriting(time.Millisecond, func(c *wire.Conn, _ int) error {
					began := time.Now()
					_, err := c.Must("INCR", "probe")
					longest = max(longest, time.Since(began))
					return err
				})
				b.StartTimer()
				p.undo(flags...)
				stop()
			}
			p.Lines("DEL probe")
			p.want("DEBUG DIGEST", digest)
			b.ReportMetric(longest.Seconds()*1000, "ms-longest-wait")
		})
	}
}

// TestUndoInPasses leaves the follower only the few megabytes that a job always gets.
func TestUndoInPasses(t *testing.T) {
	const keys = 800
	onEachPeer(t, func(t *testing.T, peer string) {
		p, text := startRedis(t, peer), strings.Repeat("x", 2000)
		p.follow(p.url(), "--memory-limit", "1mb")
		p.repeat(keys, "SET job:# "+text, "RPUSH queue:# #", "SET a:# 0", "SET b:# 0")
		digest := p.Lines("DEBUG DIGEST")
		flags := p.accident(func() {
			p.repeat(keys, "SET job:# bad"+text, "LPOP queue:#", "MULTI", "INCRBY a:# 5", "DECRBY b:# 5", "EXEC")
		})
		spoiled := p.Lines("DEBUG DIGEST")

		done := p.undo(flags...)
		if p.want("DEBUG DIGEST", digest); done.Keys != 4*keys || done.Conflicts != 0 {
			t.Errorf("the undo gives %+v", done)
		}
		p.undo("--id", done.ID)
		p.want("DEBUG DIGEST", spoiled)
	})
}
