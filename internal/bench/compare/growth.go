package compare

import (
	"context"
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/bench"
)

// growthCell compares kevy with a second kevy that has a tenth of the keys or elements.
type growthCell struct {
	op, fill bench.Op
	count    uint64
}

var growthCells = []growthCell{
	{bench.Get, bench.Set, 10 * million},
	{bench.Set, bench.Set, 10 * million},
	{bench.HSet, bench.HSet, 5 * million},
	{bench.SAdd, bench.SAdd, 5 * million},
	{bench.ZAdd, bench.ZAdd, 5 * million},
}

func (g growthCell) String() string { return fmt.Sprintf("growth: %s at %dM", g.op, g.count/million) }

// growth fills both servers and measures them in turns.
func (r *runner) growth(ctx context.Context, g growthCell) (err error) {
	tenth := r.peers[0]
	tenth.name = "kevy-tenth"
	pair := runner{o: r.o, peers: []Peer{r.peers[0], tenth}, driver: r.driver}
	f, err := StartFleet(pair.peers, base.log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Stop()) }()

	// Every key or element that the load draws exists, so the data keeps its size. The counts are
	// odd, so that a request that draws two numbers reaches every element too.
	var cells []cell
	count := r.o.keys(setting{keys: g.count})
	for i, n := range []uint64{count | 1, count/10 | 1} {
		cells = append(cells, cell{setting{base.log, base.size, n}, g.op, bench.Uniform, 16, 50})
		_, err := bench.Load(ctx, f.Targets[i], bench.LoadOptions{
			Op: g.fill, Keys: n, Count: n, Dist: bench.Sequential, Clients: 1, Pipeline: 1000, Progress: r.o.Progress,
		})
		if err != nil {
			return err
		}
	}
	n, err := r.driver.calibrate(ctx, f, cells[1], r.o.Time)
	if err != nil {
		return err
	}

	samples, err := pair.inTurns(g.String(), func(i, round int) (sample, error) {
		r.driver.seed = uint64(1 + round)
		return r.driver.run(ctx, f.Targets[i], cells[i], n)
	})
	if err != nil {
		return err
	}
	pair.report(g.String(), samples)
	r.result.Rows = append(r.result.Rows, pair.result.Rows...)
	return nil
}
