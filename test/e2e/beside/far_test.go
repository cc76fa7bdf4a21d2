package beside

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/testkit/far"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func startFarPair(t *testing.T, peer string) (*pair, *far.Proxy) {
	p := startRedis(t, peer)
	link := far.New(t, p.redis.Addr, far.Link{RTT: 40 * time.Millisecond})
	p.follow("redis://" + link.Addr)
	return p, link
}

func TestFarUndoInFewTrips(t *testing.T) {
	tier.Full(t)
	const keys = 190_000
	p, link := startFarPair(t, "redis88")
	p.repeat(keys, "SET key:# #")
	digest := p.Lines("DEBUG DIGEST")
	flags := p.accident(func() { p.Lines("FLUSHALL") })

	link.Set(far.Link{RTT: 100 * time.Millisecond})
	before := link.Counts()
	p.undo(flags...)
	trips := link.Since(before).Trips
	if t.Logf("%d round trips", trips); trips > keys/2000 {
		t.Errorf("want at most %d", keys/2000)
	}
	p.want("DEBUG DIGEST", digest)
}

// TestFarUndoUnderWrites makes groups of a wave fail, among deleted keys and among changed ones.
func TestFarUndoUnderWrites(t *testing.T) {
	tier.Long(t)
	const keys = 4000
	for _, maxClients := range []string{"1000", "7"} {
		t.Run("maxclients="+maxClients, func(t *testing.T) {
			t.Parallel()
			p, link := startFarPair(t, "redis88")
			link.Set(far.Link{RTT: 10 * time.Millisecond})
			p.repeat(keys, "SET n:# 100")
			p.Lines("XADD n:2s 1-1 a b", "SETRANGE n:3large 2000000 x", "CONFIG SET maxclients "+maxClients)
			flags := p.accident(func() { p.Lines("FLUSHALL"); p.repeat(keys/2, "INCRBY n:# 7") })

			var added [keys]int
			stop := p.keepWriting(3*time.Millisecond, func(c *wire.Conn, n int) error {
				added[n*997%keys]++
				_, err := c.Must("INCR", fmt.Sprint("n:", n*997%keys))
				return err
			})
			r := p.undo(flags...)
			stop()
			if again := p.undo(flags...); r.Keys != keys+2 || r.Conflicts != 0 || again.Keys != 0 {
				t.Errorf("%+v, and then %+v", r, again)
			}
			for i, n := range p.numbers("n:", keys) {
				if n != 100+added[i] {
					t.Fatalf("n:%d is %d, want %d", i, n, 100+added[i])
				}
			}
		})
	}
}

func TestFarCounters(t *testing.T) {
	onEachPeer(t, func(t *testing.T, peer string) {
		p, _ := startFarPair(t, peer)
		p.Lines("SET hits 1000000 EX 9999", "SET stock 500", "HSET user name Ada price 1.50 n 1000", "ZADD board 50 a 7 b")
		flags := p.accident(func() { p.Lines("FLUSHALL") })
		stop := p.keepWriting(time.Second/300, func(c *wire.Conn, _ int) error {
			_, err := c.Pipeline([][][]byte{
				wire.Bytes("INCR", "hits"), wire.Bytes("DECR", "stock"), wire.Bytes("ZINCRBY", "board", "1", "a"),
				wire.Bytes("HINCRBY", "user", "n", "1"), wire.Bytes("HSET", "user", "seen", time.Now().String()),
			})
			return err
		})
		r, again := p.undo(flags...), p.undo(flags...)
		n := stop()
		if r.Conflicts != 0 || again.Keys != 0 || p.Lines("TTL hits") == "-1" {
			t.Errorf("%+v, and then %+v; TTL %s", r, again, p.Lines("TTL hits"))
		}
		p.want("MGET hits stock", fmt.Sprint(1_000_000+n, 500-n))
		p.want("HMGET user name price n", fmt.Sprint("Ada 1.50 ", 1000+n))
		p.want("ZMSCORE board a b", fmt.Sprint(50+n, 7))

		// The log has the sums as it has any undo.
		p.undo("--id", r.ID, "--on-conflict", "merge")
		p.want("GET hits", fmt.Sprint(n))
	})
}

// TestCounterReplacedAtTheLastMoment sets a counter just before the script adds to it.
func TestCounterReplacedAtTheLastMoment(t *testing.T) {
	tier.Long(t)
	for value, want := range map[string]string{"0": "0", "text": "text", "5000": "6000"} {
		t.Run(value, func(t *testing.T) {
			var replaced atomic.Bool
			p := startRedis(t, "redis88")
			p.follow(p.interfere(func() {
				// The rehearsal comes right before the script.
				if !strings.Contains(ask(t, p.redis.Addr, "INFO", "commandstats"), "discard") {
					ask(t, p.redis.Addr, "INCR", "n")
				} else if !replaced.Swap(true) {
					ask(t, p.redis.Addr, "SET", "n", value)
				}
			}))
			p.Lines("SET n 1000")
			_, stdout, stderr := proc.Run(t, p.undoArgs(p.accident(func() { p.Lines("DEL n") })...)...)
			p.want("GET n", want)
			if warned := strings.Contains(stdout, "check its value"); warned != (want != value) {
				t.Error(stdout, stderr)
			}
		})
	}
}

func TestFarUndoEvictsNothing(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const keys = 12_000
	p, _ := startFarPair(t, "redis88")
	value := strings.Repeat("x", 500)
	p.repeat(5000, "SET session:# "+value+" EX 9999")
	p.repeat(keys, "SET key:# good"+value)
	flags := p.accident(func() { p.repeat(keys, "SET key:# evil"+value) })
	used, _ := client.ParseInfo(p.Lines("INFO memory")).Int("used_memory")
	p.Lines("CONFIG SET maxmemory-policy volatile-lru", fmt.Sprint("CONFIG SET maxmemory ", used+3<<20))
	r := p.undo(flags...)
	if evicted := client.ParseInfo(p.Lines("INFO stats"))["evicted_keys"]; r.Keys != keys || evicted != "0" {
		t.Errorf("%d keys are back, and Redis has evicted %s", r.Keys, evicted)
	}
}

func TestUndoReportsEvictions(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := startRedis(t, "redis88", "--maxmemory-policy", "volatile-lru")
	p.follow(p.interfere(func() {
		ask(t, p.redis.Addr, "CONFIG", "SET", "maxmemory", "1")
		ask(t, p.redis.Addr, "CONFIG", "SET", "maxmemory", "0")
	}))
	p.Lines("SET session v EX 999", "SET k good")
	if r := p.undo(p.accident(func() { p.Lines("SET k bad") })...); r.Evicted != 1 {
		t.Errorf("%+v", r)
	}
}

// fullProxy serves so many connections at a time. Others wait in its queue, as with HAProxy.
func fullProxy(t *testing.T, server string, places int) (addr string, waiting *atomic.Int64) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { l.Close() })
	taken, waiting := make(chan struct{}, places), new(atomic.Int64)
	go func() {
		for from, err := l.Accept(); err == nil; from, err = l.Accept() {
			go func() {
				defer from.Close()
				waiting.Add(1)
				taken <- struct{}{}
				waiting.Add(-1)
				defer func() { <-taken }()
				if to, err := net.Dial("tcp", server); err == nil {
					defer to.Close()
					go io.Copy(from, to)
					io.Copy(to, from)
				}
			}()
		}
	}()
	return l.Addr().String(), waiting
}

// The application asks 50 times a second, so its requests count how long the proxy is full.
func TestFarUndoLeavesAFullProxy(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := startRedis(t, "redis88")
	proxy, waiting := fullProxy(t, p.redis.Addr, 10)
	p.follow("redis://" + far.New(t, proxy, far.Link{RTT: 20 * time.Millisecond}).Addr)
	p.repeat(12_000, "SET key:# #")
	flags := p.accident(func() { p.Lines("FLUSHALL") })

	queued := 0
	stop := p.keepWriting(0, func(*wire.Conn, int) error {
		if time.Sleep(20 * time.Millisecond); waiting.Load() > 0 {
			queued++
		}
		return nil
	})
	r := p.undo(flags...)
	if stop(); r.Keys != 12_000 || queued > 250 {
		t.Errorf("%d keys are back, and %d requests would have queued", r.Keys, queued)
	}
}
