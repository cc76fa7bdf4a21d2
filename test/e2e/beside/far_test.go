package beside

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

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
