package bill

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/bench/compare"
	"github.com/kevydb/kevy/internal/client"
)

// tightCache is a cache whose writes replace much of it during a snapshot. At the default of
// 150,000 keys it has 200mb, the least for which the sizing rule is 1.5. Its readers have
// connections of their own, so that no read stands behind a write.
var tightCache = load{
	name: "cache", keys: 2.5, memory: 200 << 20 / 150_000.0, segmentsMB: 32, fill: SetSession, steady: SetSession,
	reads: orGet(0, SetSession),
}

// tightWrites is how many times Options.Rate that cache gets in writes. It gets the rate itself in
// reads.
const tightWrites = 2

// tightCells returns the cells of the measured kevy in three containers. The other servers can't
// adapt to a limit, so each has one cell, whose peak shows the container that it needs.
func tightCells(peers []compare.Peer) (cells []cell) {
	for i, p := range peers {
		c := cell{load: tightCache, server: p.Name(), peer: p}
		if p.IsKevy() {
			c.flags = tightCache.quickSealing(p.Shards())
		}
		if i > 0 {
			cells = append(cells, c)
			continue
		}
		for _, c.container = range []float64{1.25, 1.5, 2.25} {
			c.server = fmt.Sprintf("%s-%gx", p.Name(), c.container)
			cells = append(cells, c)
		}
	}
	return cells
}

// memorySettings returns the command that makes the cell's server a cache.
func (c *cell) memorySettings(o *Options) []string {
	const program = 75 << 20
	most := max(leastMemory, int(c.load.memory*float64(o.Keys)))
	args := []string{"CONFIG", "SET", "maxmemory", strconv.Itoa(most), "maxmemory-policy", "allkeys-lru"}
	if c.container > 0 {
		args = append(args, "memory-limit", strconv.Itoa(int(c.container*float64(most))+program))
	}
	return args
}

// sendApart sends the writes and the reads of a load on separate connections. It returns a row with
// the latencies of both, and the time in which writes have waited for memory.
func (c *cell) sendApart(ctx context.Context, server *bench.Target, o *Options) (row Row, err error) {
	before, err := memoryWaitMS(server)
	if err != nil {
		return row, err
	}
	var reads bench.LoadResult
	readErr := make(chan error)
	go func() {
		var err error
		reads, err = bench.Load(ctx, server, c.loadOptions(c.load.reads, o.Rate, o))
		readErr <- err
	}()
	writes, err := bench.Load(ctx, server, c.loadOptions(c.load.steady, tightWrites*o.Rate, o))
	if err = errors.Join(err, <-readErr); err != nil {
		return row, err
	}

	after, err := memoryWaitMS(server)
	return Row{
		P99: writes.Latency.P99 / 1e3, P999: writes.Latency.P999 / 1e3, ReadP999: reads.Latency.P999 / 1e3,
		Waited: float64(after - before),
	}, err
}

// memoryWaitMS returns 0 for a server whose writes never wait for memory.
func memoryWaitMS(server *bench.Target) (int64, error) {
	reply, err := bench.Ask(server.Addr, "INFO", "memory")
	return number(client.ParseInfo(reply), "memory_wait_ms"), err
}
