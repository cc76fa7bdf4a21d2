package kevycache

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

const benchKeys = 1000

// BenchmarkCaches has 100 caches on one prefix, which gets a share of 2,000 writes a second. The
// time of an operation is that of a hit. Loads reach no server, so its CPU time is that of the
// writes and of invalidation.
func BenchmarkCaches(b *testing.B) {
	for _, oneIn := range []int{1000, 100, 10, 1} {
		for _, name := range []string{"redis", "redis-with-pings"} {
			b.Run(fmt.Sprintf("one-in-%d/%s", oneIn, name), func(b *testing.B) {
				s := proc.PeerForTest(b, "redis88", "--appendonly", "yes", "--hz", "10")
				measure(b, s, oneIn, func() *Cache[string] { return tracking(b, s, name != "redis") })
			})
		}
		for _, machine := range [][2]string{{"2", "1"}, {"16", "1"}, {"16", "8"}} {
			b.Run(fmt.Sprintf("one-in-%d/kevy-%sshards-%sloops", oneIn, machine[0], machine[1]), func(b *testing.B) {
				s := proc.ForTest(b, "--shards", machine[0], "--loops", machine[1])
				measure(b, s, oneIn, func() *Cache[string] { return open(b, "redis://"+s.Addr, Options{}) })
			})
		}
	}
}

// tracking returns a cache that CLIENT TRACKING invalidates. Only with pings could it notice a
// silent link as soon as kevy's caches do.
func tracking(b *testing.B, s *proc.Server, pings bool) *Cache[string] {
	c := &Cache[string]{options: Options{Prefixes: users, MaxStaleness: time.Hour}, flights: map[string]*flight[string]{}}
	c.entries, _ = simplelru.NewLRU[string, string](benchKeys, nil)
	listen := func(conn *wire.Conn) {
		defer conn.Close()
		defer c.reset()
		conn.Timeout = time.Hour
		_, _ = conn.Do("HELLO", "3")
		push, err := conn.Must("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", users[0])
		if pings {
			go ping(conn)
		}
		for ; err == nil; push, err = conn.Read() {
			c.confirm(time.Now())
			for _, key := range strings.Fields(push.Flat())[1:] {
				c.Invalidate(key)
			}
		}
	}
	ctx := b.Context()
	go func() {
		for retry.Sleep(ctx, 50*time.Millisecond) == nil {
			if conn, err := s.Dial(); err == nil {
				listen(conn)
			}
		}
	}()
	return c
}

// ping sends two pings a second until the connection is closed.
func ping(conn *wire.Conn) {
	for range time.Tick(time.Second / 2) {
		if conn.Queue(wire.Bytes("PING")); conn.Flush() != nil {
			return
		}
	}
}

func measure(b *testing.B, s *proc.Server, oneIn int, newCache func() *Cache[string]) {
	caches := make([]*Cache[string], tier.BenchmarkSize(100))
	for i := range caches {
		caches[i] = newCache()
	}
	readAll := func() (loads uint64) {
		time.Sleep(time.Second) // the limit: a cache that is live then has all earlier events
		for _, c := range caches {
			wait.For(b, "a live cache", func() bool { return c.Stats().Live })
			hits := c.Stats().Hits
			for i := range benchKeys {
				get(c, fmt.Sprint("user:", i), "value")
			}
			loads += benchKeys - (c.Stats().Hits - hits)
		}
		return loads
	}
	readAll()

	sent, value := 0, strings.Repeat("x", 200)
	r, err := bench.Load(b.Context(), &bench.Target{Addr: s.Addr, PID: s.Pid()}, bench.LoadOptions{
		Keys: benchKeys, Clients: 1, Pipeline: 10, Rate: 2000,
		Time: time.Duration(tier.BenchmarkSize(4000)) * time.Millisecond,
		Generate: func(out []byte, key uint64, _ *rand.Rand) []byte {
			prefix := "other:"
			if sent%oneIn == 0 {
				prefix = users[0]
			}
			sent++
			return wire.AppendCommand(out, wire.Bytes("SET", fmt.Sprint(prefix, key), value))
		},
	})
	if err != nil || readAll() == 0 {
		b.Fatal("no write has invalidated a key: ", err)
	}

	if err := s.Stop(); err != nil {
		b.Fatal(err)
	}
	s.Again(b)
	loads := readAll()
	for b.Loop() {
		get(caches[0], "user:1", "value")
	}
	b.ReportMetric(r.Server, "server-µs/write")
	b.ReportMetric(float64(loads), "loads/restart")
}
