package compare

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kevydb/kevy/internal/bench"
)

// restingRSS lets a server rest, and returns its resident bytes.
func (r *runner) restingRSS(t *bench.Target) (int64, error) {
	time.Sleep(min(2*time.Second, 3*r.o.Time))
	return bench.RSS(t.PID)
}

// overwrites is how often each key is set again.
const overwrites = 2

// memory measures RSS per key after loading, and after overwriting each key twice.
func (r *runner) memory(ctx context.Context) (err error) {
	f, err := startFleet(r.peers, base.log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.stop()) }()
	keys := r.o.keys(base)
	loaded, overwritten := r.newRows("memory: loaded"), r.newRows("memory: overwritten twice")
	for i, t := range f.targets {
		r.o.Progress.Say("memory: %s", f.servers[i].Name)
		for pass := range 1 + overwrites {
			if err := bench.Fill(ctx, t, keys, base.size, nil); err != nil {
				return err
			}
			into := overwritten
			if pass == 0 {
				into = loaded
			}
			if pass == 0 || pass == overwrites {
				rss, err := r.restingRSS(t)
				if err != nil {
					return err
				}
				into[i].BytesPerKey = float64(rss) / float64(keys)
			}
		}
	}
	r.finish(loaded)
	r.finish(overwritten)
	return nil
}

// smallMemory measures RSS per key for each kind of small collection.
func (r *runner) smallMemory(ctx context.Context) error {
	for _, kind := range []bench.Small{bench.SmallHash, bench.SmallSet, bench.SmallList, bench.SmallZset} {
		f, err := startFleet(r.peers, base.log)
		if err != nil {
			return err
		}
		if err := errors.Join(r.memoryOf(ctx, f, kind), f.stop()); err != nil {
			return err
		}
	}
	return nil
}

// memoryOf fills empty servers with small collections and reports RSS per key.
func (r *runner) memoryOf(ctx context.Context, f *fleet, kind bench.Small) error {
	keys, rows := r.o.keys(base), r.newRows("memory: small "+string(kind))
	for i, t := range f.targets {
		r.o.Progress.Say("%s: %s", rows[i].What, rows[i].Server)
		if err := kind.Fill(ctx, t, keys); err != nil {
			return err
		}
		rss, err := r.restingRSS(t)
		if err != nil {
			return err
		}
		rows[i].BytesPerKey = float64(rss) / float64(keys)
	}
	r.finish(rows)
	return nil
}

// restart measures the time from the start of a process to its first PONG, with the keys in the
// log.
func (r *runner) restart(ctx context.Context) (err error) {
	f, err := startFleet(r.peers, base.log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.stop()) }()
	keys := r.o.keys(base)
	for _, t := range f.targets {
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
