package compare

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kevydb/kevy/internal/bench"
)

// memoryKeys is how many keys or elements the cells of memory store.
const memoryKeys = 1_500_000

// stage is a load, after which the memory is measured.
type stage struct {
	what string
	load func(ctx context.Context, t *bench.Target, n uint64) error
}

// memory measures strings after loading, and after overwriting each key twice.
func (r *runner) memory(ctx context.Context) error {
	fill := func(ctx context.Context, t *bench.Target, n uint64) error {
		return bench.Fill(ctx, t, n, base.size, nil)
	}
	twice := func(ctx context.Context, t *bench.Target, n uint64) error {
		return errors.Join(fill(ctx, t, n), fill(ctx, t, n))
	}
	return r.memoryOf(ctx, stage{"memory: loaded", fill}, stage{"memory: overwritten twice", twice})
}

// smallMemory measures each kind of small collection, and the elements of one large sorted set.
func (r *runner) smallMemory(ctx context.Context) error {
	for _, kind := range []bench.Small{bench.SmallHash, bench.SmallSet, bench.SmallList, bench.SmallZset} {
		if err := r.memoryOf(ctx, stage{"memory: small " + string(kind), kind.Fill}); err != nil {
			return err
		}
	}
	return r.memoryOf(ctx, stage{"memory: element of a zset", func(ctx context.Context, t *bench.Target, n uint64) error {
		return bench.Repeat(ctx, t, n, "ZADD", "large", bench.KeyNumber, "member:"+bench.KeyNumber)
	}})
}

// memoryOf starts empty servers. After each stage it reports by how much their resident memory has
// grown since the start, for each key.
func (r *runner) memoryOf(ctx context.Context, stages ...stage) (err error) {
	f, err := StartFleet(r.peers, base.log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Stop()) }()
	empty, err := r.restingRSS(f)
	if err != nil {
		return err
	}

	keys := r.o.keys(setting{keys: memoryKeys})
	for _, s := range stages {
		rows := r.newRows(s.what)
		for i, t := range f.Targets {
			r.o.Progress.Say("%s: %s", s.what, rows[i].Server)
			if err := s.load(ctx, t, keys); err != nil {
				return err
			}
		}
		rss, err := r.restingRSS(f)
		if err != nil {
			return err
		}
		for i := range rows {
			// A short run may end with less memory than it began with. A row needs a positive figure.
			rows[i].BytesPerKey = float64(max(rss[i]-empty[i], 1)) / float64(keys)
		}
		r.finish(rows)
	}
	return nil
}

// restingRSS lets the servers rest, and returns their resident bytes.
func (r *runner) restingRSS(f *Fleet) (rss []int64, err error) {
	time.Sleep(min(2*time.Second, 5*r.o.Time))
	for _, t := range f.Targets {
		n, err := bench.RSS(t.PID)
		if err != nil {
			return nil, err
		}
		rss = append(rss, n)
	}
	return rss, nil
}

// restart measures the time from the start of a process to its first PONG, with the keys in the
// log.
func (r *runner) restart(ctx context.Context) (err error) {
	f, err := StartFleet(r.peers, base.log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Stop()) }()
	keys := r.o.keys(base)
	for _, t := range f.Targets {
		if err := bench.Fill(ctx, t, keys, base.size, r.o.Progress); err != nil {
			return err
		}
	}
	times := make([][]float64, len(r.peers))
	for round := range r.o.Rounds {
		for turn := range f.servers {
			i := bench.TurnOf(round, turn, len(f.servers))
			s := f.servers[i]
			r.o.Progress.Say("restart %d: %s", round+1, s.Name)
			took, err := s.Restart()
			if err != nil {
				return err
			}
			times[i] = append(times[i], took.Seconds())
			if n, err := bench.Ask(s.Addr, "DBSIZE"); err != nil || n != int64(keys) {
				return fmt.Errorf("%s has %v keys after its restart, want %d (%w)", s.Name, n, keys, err)
			}
		}
	}
	rows := r.newRows("restart")
	for i := range rows {
		rows[i].Restart = bench.Median(times[i])
	}
	r.finish(rows)
	return nil
}
