package slow

import (
	"encoding/hex"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/slowdisk"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var maxmemoryMB = flag.Int("slow.maxmemory", 220, "maxmemory in TestPeaksAtTheSizingRule, in MB")

// TestPeaksAtTheSizingRule replaces all keys of a cache twice, while it takes snapshots. Then a
// second full cache becomes its replica, and at last it is killed and started again. Both have the
// memory that the manual asks for.
func TestPeaksAtTheSizingRule(t *testing.T) {
	tier.Full(t)
	tier.NoRace(t, "the race detector takes memory")
	for _, c := range []struct {
		name           string
		shards         int
		sizes          [3]int // of the values, in each generation of keys
		slowDisk, busy bool
	}{
		{name: "usual", shards: 2, sizes: [3]int{1000, 1000, 1000}},
		{name: "16 shards", shards: 16, sizes: [3]int{1000, 1000, 1000}},
		{name: "sizes change", shards: 2, sizes: [3]int{300, 5000, 1000}},
		{name: "slow disk", shards: 2, sizes: [3]int{1000, 1000, 1000}, slowDisk: true},
		{name: "busy CPUs", shards: 2, sizes: [3]int{1000, 1000, 1000}, busy: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.busy {
				occupyCPUs(t)
			}
			primary, replica := startCache(t, c.shards, c.slowDisk), startCache(t, c.shards, c.slowDisk)
			for generation, size := range c.sizes {
				primary.replaceKeys(strconv.Itoa(generation), size, generation > 0)
			}
			primary.checkPeak("the cache")

			replica.replaceKeys("own", c.sizes[0], false)
			replica.follow(primary)
			replica.checkPeak("the replica")
			primary.checkPeak("its primary")

			primary.replaceKeys("last", 2*c.sizes[2], false)
			primary.crashAndStart()
			primary.checkPeak("its next start")
		})
	}
}

// TestPeaksWhenANodeReturns has a full cache in a replica group. A node misses so many writes that
// they would not fit its spare memory as one round, nor the primary's as one message.
func TestPeaksWhenANodeReturns(t *testing.T) {
	tier.Full(t)
	tier.NoRace(t, "the race detector takes memory")
	g := group.Start(t, group.Options{Flags: cacheFlags(16)})
	primary := g.WaitInSync()
	node, c := g.Others(primary)[0], cacheOn(t, primary.Process())
	c.replaceKeys("first", 1000, false)

	node.Stop()
	c.writeKeys("missed", 5000, 110<<20, false)
	node.Start()
	g.WaitInSync()
	for _, n := range g.Nodes {
		peak := anonymousPeakMB(t, n.Process())
		if t.Logf("node %s: %d of %d MB", n.Name, peak, cacheLimitMB()); peak > cacheLimitMB() {
			t.Errorf("that is above the limit; %s is the primary, and %s has returned", primary.Name, node.Name)
		}
	}
}

// occupyCPUs keeps a thread busy for each CPU until the test ends.
func occupyCPUs(t *testing.T) {
	ctx := t.Context()
	for range runtime.GOMAXPROCS(0) {
		go func() {
			for ctx.Err() == nil {
				runtime.Gosched()
			}
		}()
	}
}

// cache is a server that evicts. The kernel does not enforce its limit.
type cache struct {
	wire.Client

	t      *testing.T
	server *proc.Server
}

func startCache(t *testing.T, shards int, slowDisk bool) *cache {
	dir := t.TempDir()
	if slowDisk {
		disk := slowdisk.New(t, "ext4")
		disk.Limit(slowdisk.Small)
		dir = filepath.Join(disk.Path, "data")
	}

	server, err := proc.StartKevy(dir, cacheFlags(shards)...)
	must(t, err)
	t.Cleanup(func() { must(t, server.Kill()) })
	return cacheOn(t, server)
}

func cacheLimitMB() int { return int(config.MemoryFor(int64(*maxmemoryMB)<<20) >> 20) }

func cacheFlags(shards int) []string {
	return []string{
		"--shards", strconv.Itoa(shards), "--maxmemory-policy", "allkeys-lru",
		"--maxmemory", fmt.Sprint(*maxmemoryMB, "mb"), "--memory-limit", fmt.Sprint(cacheLimitMB(), "mb"),
	}
}

func cacheOn(t *testing.T, server *proc.Server) *cache {
	conn := wire.DialT(t, server.Addr)
	conn.Timeout = wait.Limit
	return &cache{Client: conn.For(t), t: t, server: server}
}

// crashAndStart makes the server replay the log since its last snapshot.
func (c *cache) crashAndStart() {
	must(c.t, c.server.Kill())
	*c = *cacheOn(c.t, c.server.Again(c.t))
}

// replaceKeys writes new keys whose values add up to maxmemory.
func (c *cache) replaceKeys(prefix string, size int, duringSnapshots bool) {
	c.writeKeys(prefix, size, *maxmemoryMB<<20, duringSnapshots)
}

// writeKeys writes new keys whose values add up to total bytes. No write may be refused.
func (c *cache) writeKeys(prefix string, size, total int, duringSnapshots bool) {
	const batch = 500
	noise := make([]byte, 2<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	text := hex.AppendEncode(nil, noise)

	for first := 0; first*size < total; first += batch {
		var commands [][][]byte
		for i := first; i < first+batch; i++ {
			key := fmt.Appendf(nil, "%08x:%s", uint32(i)*2654435761, prefix)
			commands = append(commands, [][]byte{[]byte("SET"), key, text[rand.IntN(len(text)-size):][:size]})
		}
		replies, err := c.Conn.Pipeline(commands)
		must(c.t, err)
		for _, r := range replies {
			must(c.t, r.Err())
		}
		if duringSnapshots {
			c.Try("BGSAVE") // one that is running already will do
		}
	}
}

// follow returns when a full resync has given c the keys of primary.
func (c *cache) follow(primary *cache) {
	host, port, err := net.SplitHostPort(primary.server.Addr)
	must(c.t, err)
	c.Do("REPLICAOF", host, port)
	primary.replaceKeys("meanwhile", 1000, false)

	// The usual limit is too short for gigabytes.
	patience := wait.Limit * time.Duration(1+*maxmemoryMB/200)
	if !wait.Within(patience, func() bool { return c.Info("master_repl_offset") == primary.Info("master_repl_offset") }) {
		c.t.Fatal("the replica has not caught up:\n", c.server.Log())
	}
	digest := func(of *cache) []string {
		r := of.Do("PREFIX.DIGEST", "")
		return []string{r.Elems[0].Text(), r.Elems[1].Text()}
	}
	if got, want := digest(c), digest(primary); !slices.Equal(got, want) || c.InfoInt("repl_full_copies") == 0 {
		c.t.Fatalf("after %d full resyncs the replica has %v, want %v", c.InfoInt("repl_full_copies"), got, want)
	}
}

// checkPeak counts the program's own pages too, although the kernel can take them back.
func (c *cache) checkPeak(who string) {
	peak := megabytes(c.t, c.server, "VmHWM")
	c.t.Logf("%s: %d of %d MB, and writes waited for %d ms", who, peak, cacheLimitMB(), c.InfoInt("memory_wait_ms"))
	if peak > cacheLimitMB() {
		c.t.Errorf("%s is above the limit. Its log:\n%s", who, c.server.Log())
	}
}
