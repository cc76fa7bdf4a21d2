package kevycache

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/testkit/far"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

const benchKeys = 1000

// setup is a server with its caches.
type setup struct {
	server *proc.Server
	caches []*Cache[string]
}

// onEachServer runs a benchmark with 100 warm caches, on Redis and on kevy.
func onEachServer(b *testing.B, name string, run func(b *testing.B, s setup)) {
	fill := func(b *testing.B, server *proc.Server, newCache func() *Cache[string]) setup {
		s := setup{server, make([]*Cache[string], tier.BenchmarkSize(100))}
		for i := range s.caches {
			s.caches[i] = newCache()
		}
		s.readAll(b)
		return s
	}
	for _, redis := range []string{"redis", "redis-with-pings"} {
		b.Run(name+"/"+redis, func(b *testing.B) {
			s := proc.PeerForTest(b, "redis88", "--appendonly", "yes", "--hz", "10")
			run(b, fill(b, s, func() *Cache[string] { return tracking(b, s, redis != "redis") }))
		})
	}
	for _, machine := range [][2]string{{"2", "1"}, {"16", "1"}, {"16", "8"}} {
		b.Run(fmt.Sprintf("%s/kevy-%sshards-%sloops", name, machine[0], machine[1]), func(b *testing.B) {
			s := proc.ForTest(b, "--shards", machine[0], "--loops", machine[1])
			run(b, fill(b, s, func() *Cache[string] { return open(b, "redis://"+s.Addr, Options{}) }))
		})
	}
}

// readAll reads all keys through all caches once they are live, and returns the number of loads.
func (s setup) readAll(b *testing.B) (loads uint64) {
	time.Sleep(time.Second) // the limit: a cache that is live then has all earlier events
	for _, c := range s.caches {
		wait.For(b, "a live cache", func() bool { return c.Stats().Live })
		hits := c.Stats().Hits
		for i := range benchKeys {
			get(c, fmt.Sprint("user:", i), "value")
		}
		loads += benchKeys - (c.Stats().Hits - hits)
	}
	return loads
}

// BenchmarkCaches has caches on one prefix, which gets a share of the writes. The time of an
// operation is that of a hit. Loads reach no server, so its CPU time is that of the writes and of
// invalidation.
func BenchmarkCaches(b *testing.B) {
	for _, w := range []writes{
		{200, 2000, 1},
		{200, 2000, 10},
		{200, 2000, 100},
		{200, 2000, 1000},
		{2000, 2000, 1},
		{2000, 2000, 10},
		{200_000, 200, 1},
		{200_000, 200, 10},
	} {
		onEachServer(b, fmt.Sprintf("%dB-one-in-%d", w.size, w.oneIn), w.measure)
	}
}

// BenchmarkCachesAtRestart stops the server for two seconds, while each cache is read 100 times a
// second. It counts the loads from when the server answers again, until all keys have been read.
func BenchmarkCachesAtRestart(b *testing.B) {
	onEachServer(b, "2s", func(b *testing.B, s setup) {
		var loads atomic.Uint64
		load := func(context.Context, string) (string, error) { loads.Add(1); return "value", nil }
		ctx, stop := context.WithCancel(b.Context())
		var readers sync.WaitGroup
		for _, c := range s.caches {
			readers.Go(func() {
				for retry.Sleep(ctx, 10*time.Millisecond) == nil {
					_, _ = c.Get(ctx, fmt.Sprint("user:", rand.IntN(benchKeys)), load)
				}
			})
		}

		if err := s.server.Stop(); err != nil {
			b.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		s.server.Again(b)
		loads.Store(0)
		rest := s.readAll(b)
		stop()
		readers.Wait()
		s.hit(b)
		b.ReportMetric(float64(loads.Load()+rest), "loads/restart")
	})
}

// BenchmarkCachesAfterBurst pauses 200 caches while a job writes 2,000 values of 100 KB. The time
// of an operation is that until all have caught up.
func BenchmarkCachesAfterBurst(b *testing.B) {
	s := proc.ForTest(b)
	link, db := far.New(b, s.Addr, far.Link{}), wire.Redial(b, s.Dial)
	caches := make([]*Cache[string], tier.BenchmarkSize(200))
	for i := range caches {
		caches[i] = open(b, "redis://"+link.Addr, Options{})
	}
	await := func(live bool) {
		for _, c := range caches {
			wait.For(b, fmt.Sprint("a cache with Live ", live), func() bool { return c.Stats().Live == live })
		}
	}

	value := strings.Repeat("x", 100_000)
	for b.Loop() {
		b.StopTimer()
		link.Freeze()
		for i := range tier.BenchmarkSize(2000) {
			db.Do("SET", fmt.Sprint("user:", i), value)
		}
		await(false)
		b.StartTimer()
		link.Thaw()
		await(true)
	}
}

func (s setup) hit(b *testing.B) {
	for b.Loop() {
		get(s.caches[0], "user:1", "value")
	}
}

// tracking returns a cache that CLIENT TRACKING invalidates. Only with pings could it notice a
// silent link as soon as kevy's caches do.
func tracking(b *testing.B, s *proc.Server, pings bool) *Cache[string] {
	c := unconnected(b, Options{})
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

// writes are so many SET a second with values of a size. One in so many is for the caches.
type writes struct{ size, rate, oneIn int }

func (w writes) measure(b *testing.B, s setup) {
	sent, value := 0, strings.Repeat("x", w.size)
	r, err := bench.Load(b.Context(), &bench.Target{Addr: s.server.Addr, PID: s.server.Pid()}, bench.LoadOptions{
		Keys: benchKeys, Clients: 1, Pipeline: w.rate / 200, Rate: float64(w.rate),
		Time: time.Duration(tier.BenchmarkSize(4000)) * time.Millisecond,
		Generate: func(out []byte, key uint64, _ *rand.Rand) []byte {
			prefix := "other:"
			if sent%w.oneIn == 0 {
				prefix = users[0]
			}
			sent++
			return wire.AppendCommand(out, wire.Bytes("SET", fmt.Sprint(prefix, key), value))
		},
	})
	if err != nil || s.readAll(b) == 0 {
		b.Fatal("no write has invalidated a key: ", err)
	}
	s.hit(b)
	b.ReportMetric(r.Server, "server-µs/write")
}
