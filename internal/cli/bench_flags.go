package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/bench/bill"
	"github.com/kevydb/kevy/internal/bench/compare"
	"github.com/kevydb/kevy/internal/bench/crowd"
	"github.com/kevydb/kevy/internal/bench/sweep"
)

// The flags and the function of each benchmark.

func loadFlags(fs *pflag.FlagSet, o *benchOptions) {
	l := &o.load
	fs.StringVar(&o.op, "op", "set", fmt.Sprint("one of ", bench.Ops()))
	fs.StringVar(&o.dist, "dist", "uniform", "uniform, zipf or seq")
	fs.Uint64Var(&l.Keys, "keys", 1_000_000, "number of keys")
	fs.IntVar(&l.Size, "size", 64, "bytes of a value")
	fs.IntVarP(&l.Clients, "clients", "c", 50, "connections")
	fs.IntVarP(&l.Pipeline, "pipeline", "P", 16, "commands sent at once")
	fs.Float64Var(&l.ReadPart, "reads", 0.9, "share of GET in a mix")
	fs.Uint64VarP(&l.Count, "count", "n", 0, "number of commands; 0: until --time is over")
	fs.DurationVar(&l.Time, "time", 0, "duration; default 5s if there is no --count")
	fs.Float64Var(&l.Rate, "rate", 0, "commands a second; 0: as fast as possible")
	fs.StringVar(&l.Name, "name", "", "client name of the connections; the log keeps it with each write")
	fs.Uint64Var(&l.Seed, "seed", 0, "seed of the random numbers")
}

func runLoad(ctx context.Context, o *benchOptions, _ []string) (r any, err error) {
	o.load.Op, o.load.Dist = bench.Op(o.op), bench.Distribution(o.dist)
	o.load.EnsureDefaults()
	if err := o.load.Validate(); err != nil {
		return nil, err
	}
	t, err := openTarget(o)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, t.Close()) }()
	if o.server.Addr == "" && (o.load.Op == bench.Get || o.load.Op == bench.Mix) {
		if err := bench.Fill(ctx, t, o.load.Keys, o.load.Size, o.load.Progress); err != nil {
			return nil, err
		}
	}
	if err := bench.Prepare(ctx, t, o.load.Op); err != nil {
		return nil, err
	}
	return bench.Load(ctx, t, o.load)
}

// openTarget returns the server to measure. If none is named, it starts a kevy server with the
// given flags.
func openTarget(o *benchOptions, flags ...string) (*bench.Target, error) {
	if o.server.Addr != "" {
		return bench.Reach(o.server), nil
	}
	path, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return bench.Open(path, flags...)
}

// onTarget makes a subcommand of a benchmark that needs a server.
func onTarget[R any](
	measure func(context.Context, *bench.Target, bench.FeedOptions) (R, error), flags ...string,
) func(context.Context, *benchOptions, []string) (any, error) {
	return func(ctx context.Context, o *benchOptions, _ []string) (r any, err error) {
		t, err := openTarget(o, flags...)
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, t.Close()) }()
		return measure(ctx, t, o.feed)
	}
}

func sizeFlags(fs *pflag.FlagSet, o *benchOptions, seconds int) {
	fs.IntVar(&o.feed.Size, "size", 64, "bytes of a value")
	fs.DurationVar(&o.feed.Time, "time", time.Duration(seconds)*time.Second, "duration of each measurement")
}

func writeFlags(fs *pflag.FlagSet, o *benchOptions, clients int) {
	fs.IntVarP(&o.feed.Clients, "clients", "c", clients, "writing connections")
	fs.IntVarP(&o.feed.Pipeline, "pipeline", "P", 16, "commands sent at once")
}

func drainFlags(fs *pflag.FlagSet, o *benchOptions) {
	fs.Uint64Var(&o.feed.Frames, "frames", 1_000_000, "frames to write first")
	sizeFlags(fs, o, 3)
}

func latencyFlags(fs *pflag.FlagSet, o *benchOptions) {
	fs.Float64Var(&o.feed.Rate, "rate", 0, "writes a second; 0: a fifth of the measured peak")
	sizeFlags(fs, o, 5)
	writeFlags(fs, o, 16)
}

func writersFlags(fs *pflag.FlagSet, o *benchOptions) {
	fs.Uint64Var(&o.feed.Frames, "keys", 1_000_000, "number of keys")
	fs.IntVar(&o.feed.Rounds, "rounds", 5, "rounds over all cases")
	sizeFlags(fs, o, 2)
	writeFlags(fs, o, 50)
}

func viewFlags(fs *pflag.FlagSet, o *benchOptions) {
	fs.Uint64Var(&o.feed.Frames, "keys", 1_000_000, "number of keys")
	fs.IntVar(&o.feed.Rounds, "rounds", 3, "rounds without and with a snapshot")
	fs.Float64Var(&o.feed.Rate, "rate", 0, "writes a second; 0: as fast as possible")
	sizeFlags(fs, o, 4)
	writeFlags(fs, o, 50)
}

func runPast(ctx context.Context, o *benchOptions, args []string) (any, error) {
	a := o.accident
	switch {
	case a.Scenario == "" && a.Against == "":
		return onTarget(bench.Past)(ctx, o, args)
	case a.Scenario == "":
		return nil, errors.New("--against goes with --accident")
	case o.server.Addr != "":
		return nil, errors.New("--accident restarts a server of its own: leave out --addr")
	}
	return runStarted(func(ctx context.Context, path string, feed bench.FeedOptions) (bench.AccidentResult, error) {
		a.Kevy, a.Writes = path, feed.Frames
		a.Progress = feed.Progress
		return bench.Accident(ctx, a)
	})(ctx, o, args)
}

func pastFlags(fs *pflag.FlagSet, o *benchOptions) {
	fs.StringVar(&o.accident.Scenario, "accident", "",
		"measure the queries after an accident: "+strings.Join(bench.AccidentScenarios, ", "))
	fs.StringVar(&o.accident.Against, "against", "", "with --accident: another kevy binary that gets the same queries")
	fs.Uint64Var(&o.feed.Frames, "frames", 10_000_000, "frames to write first; there are a tenth as many keys")
	fs.IntVar(&o.feed.Rounds, "rounds", 15, "rounds of writes without and with PAST commands")
	fs.Float64Var(&o.feed.Rate, "rate", 100_000, "writes a second; 0: as fast as possible")
	sizeFlags(fs, o, 1)
	writeFlags(fs, o, 50)
}

func flushFlags(fs *pflag.FlagSet, o *benchOptions) {
	fs.IntVar(&o.feed.Rounds, "rounds", 10_000, "number of flushes, each of one key")
	fs.Float64Var(&o.feed.Rate, "rate", 0, "flushes a second; 0: as fast as possible")
}

// runStarted returns the run function of a benchmark that starts its servers itself.
func runStarted[R any](
	measure func(ctx context.Context, path string, o bench.FeedOptions) (R, error),
) func(context.Context, *benchOptions, []string) (any, error) {
	return func(ctx context.Context, o *benchOptions, _ []string) (any, error) {
		path, err := os.Executable()
		if err != nil {
			return nil, err
		}
		return measure(ctx, path, o.feed)
	}
}

func groupBenchFlags(fs *pflag.FlagSet, o *benchOptions) {
	g := &o.group
	fs.StringSliceVar(&g.Cases, "cases", nil, "some of "+strings.Join(bench.GroupCases(), ", ")+"; default: all")
	fs.StringVar(&g.Kevy, "kevy", "", "kevy binary to measure; default: this one")
	fs.StringVar(&g.Redis, "redis", "", "redis-server to measure; default: the newest that is installed")
	fs.StringArrayVar(&g.Flags, "server-flag", nil, "flag for each kevy, such as --appendfsync=always; may be repeated")
	writersFlags(fs, o)
}

func runGroupBench(ctx context.Context, o *benchOptions, _ []string) (any, error) {
	path, err := os.Executable()
	if err != nil {
		return nil, err
	}
	g := o.group
	g.FeedOptions, g.Kevy, g.Redis = o.feed, cmp.Or(g.Kevy, path), cmp.Or(g.Redis, compare.NewestRedis())
	return bench.Group(ctx, g)
}

func moveBenchFlags(fs *pflag.FlagSet, o *benchOptions) {
	m := &o.move
	fs.Uint64Var(&o.feed.Frames, "keys", 1_000_000, "number of keys that move; as many stay")
	fs.Uint64Var(&m.Scale, "scale", 10, "also move so many times the keys on kevy; 1: do not")
	fs.IntVar(&m.Replicas, "replicas", 1, "replicas of each primary")
	fs.IntVar(&o.feed.Rounds, "rounds", 3, "rounds over all cases")
	fs.IntVar(&o.feed.Size, "size", 64, "bytes of a value")
	fs.Float64Var(&o.feed.Rate, "rate", 2000, "writes a second during the move; 0: as fast as possible")
	fs.IntVarP(&o.feed.Clients, "clients", "c", 4, "writing connections")
	fs.IntVarP(&o.feed.Pipeline, "pipeline", "P", 1, "commands sent at once")
	fs.StringVar(&m.Kevy, "kevy", "", "kevy binary to measure; default: this one")
	fs.StringVar(&m.Valkey, "valkey", "", "valkey-server to measure, or none; default: the newest that is installed")
	fs.StringArrayVar(&m.Flags, "server-flag", nil, "flag for each kevy, such as --appendfsync=always; may be repeated")
}

func runMoveBench(ctx context.Context, o *benchOptions, _ []string) (any, error) {
	path, err := os.Executable()
	if err != nil {
		return nil, err
	}
	m := o.move
	m.FeedOptions, m.Kevy, m.Valkey = o.feed, cmp.Or(m.Kevy, path), cmp.Or(m.Valkey, compare.NewestValkey())
	if m.Valkey == "none" {
		m.Valkey = ""
	}
	return bench.Move(ctx, m)
}

func billFlags(fs *pflag.FlagSet, o *benchOptions) {
	b := &o.bill
	fs.StringVar(&b.Cells, "cells", "", "only cells whose name matches this regular expression, such as single/cache")
	setShort(fs.Lookup("cells"), "/cache/")
	fs.IntVar(&b.Rounds, "rounds", 3, "runs of each cell")
	fs.DurationVar(&b.Time, "time", 30*time.Second, "duration of a run")
	fs.Uint64Var(&b.Keys, "keys", 150_000, "number of sessions; the other loads have data in proportion")
	fs.Float64Var(&b.Rate, "rate", 20_000, "commands a second")
	machineFlags(fs, o)
}

func runBill(ctx context.Context, o *benchOptions, args []string) (any, error) {
	peers, err := o.peers(args, nil)
	if err != nil {
		return nil, err
	}
	return bill.Run(ctx, o.bill, peers)
}

func machineFlags(fs *pflag.FlagSet, o *benchOptions) {
	m := &o.machines
	fs.IntSliceVar(&m.CPUs, "cpus", nil, "measure kevy with the defaults of so many CPUs, such as 2,4,16")
	fs.IntSliceVar(&m.Loops, "loops", nil, "measure kevy with so many event loops, such as 1,2,4,8")
	fs.IntSliceVar(&m.Shards, "shards", nil, "measure kevy with so many shards, such as 2,16")
}

// peers returns the servers to measure. usual are the machines if no flag names any; it may be nil.
func (o *benchOptions) peers(args []string, usual []compare.Machine) ([]compare.Peer, error) {
	path, err := os.Executable()
	if err != nil {
		return nil, err
	}
	machines, err := o.machines.All()
	if err != nil {
		return nil, err
	}
	if usual != nil && machines[0] == (compare.Machine{}) {
		machines = usual
	}
	peers, err := compare.FindPeers(path, args)
	return compare.On(machines, peers), err
}

func measureReplica(ctx context.Context, path string, o bench.FeedOptions) (bench.ReplicaResult, error) {
	r, err := bench.Replica(ctx, path, o)
	if err == nil {
		r.Far, err = bench.FarReplicas(ctx, bench.FarOptions{
			Kevy: path, Redis: compare.NewestRedis(), Session: bill.SetSession, Time: o.Time, Progress: o.Progress,
		})
	}
	return r, err
}

func crowdFlags(fs *pflag.FlagSet, o *benchOptions) {
	c := &o.crowd
	fs.StringVar(&c.Cells, "cells", "", "only cells whose name matches this regular expression, such as own-100/")
	setShort(fs.Lookup("cells"), "^(own-10|same-100|poll-.*|return-50)/(kevy-16cpus|redis)")
	fs.IntVar(&c.Rounds, "rounds", 3, "runs of each cell")
	fs.DurationVar(&c.Time, "time", 6*time.Second, "duration of a run; a consumer's BLOCK has 5s")
	fs.Float64Var(&c.Rate, "rate", 2000, "writes a second")
	fs.Uint64Var(&c.Backlog, "frames", 300_000, "writes that the returning consumers have missed")
	machineFlags(fs, o)
}

func runCrowd(ctx context.Context, o *benchOptions, args []string) (any, error) {
	peers, err := o.peers(args, crowd.Machines)
	if err != nil {
		return nil, err
	}
	return crowd.Run(ctx, o.crowd, peers)
}

func returnFlags(fs *pflag.FlagSet, o *benchOptions) {
	c := &o.crowd
	fs.StringVar(&c.Cells, "cells", "", "only cells whose name matches this regular expression, such as away-1000/")
	setShort(fs.Lookup("cells"), "^(restart-500|quiet-200|sealed-half|poll)/(kevy-2cpus$|etcd)")
	fs.IntVar(&c.Rounds, "rounds", 3, "runs of each cell")
	fs.DurationVar(&c.Time, "time", 5*time.Second, "how long the consumers are away, and the writer goes on afterwards")
	fs.Uint64Var(&c.Backlog, "frames", 200_000, "writes that the consumers have missed where nobody writes")
	c.Rate = 1 // each case has its own
	machineFlags(fs, o)
}

func runReturn(ctx context.Context, o *benchOptions, args []string) (any, error) {
	peers, err := o.peers(args, crowd.Machines[:2])
	if err != nil {
		return nil, err
	}
	return crowd.Return(ctx, o.crowd, peers)
}

func compareFlags(fs *pflag.FlagSet, o *benchOptions) {
	c := &o.compare
	fs.BoolVar(&c.Full, "full", false, "all cells instead of the quick selection")
	fs.StringVar(&c.Cells, "cells", "", "only cells whose name matches this regular expression; main: a short selection")
	fs.BoolVar(&c.List, "list", false, "only print the names of the cells")
	fs.IntVar(&c.Rounds, "rounds", 5, "runs of each cell on each server")
	fs.DurationVar(&c.Time, "time", 800*time.Millisecond, "approximate duration of a run on kevy")
	fs.Uint64Var(&c.Keys, "keys", 0, "limit on the keys of a cell; 0: as many as its name says")
	machineFlags(fs, o)
}

func runCompare(ctx context.Context, o *benchOptions, args []string) (any, error) {
	path, err := os.Executable()
	if err != nil {
		return nil, err
	}
	o.compare.Kevy, o.compare.Machines = path, o.machines
	return compare.Run(ctx, o.compare, args)
}

func sweepFlags(fs *pflag.FlagSet, o *benchOptions) {
	s := &o.sweep
	fs.StringVar(&s.Cells, "cells", "", "only cells whose name matches this regular expression")
	fs.IntVar(&s.Limit, "limit", 0, "only the first so many of these cells; 0: all")
	fs.BoolVar(&s.List, "list", false, "only print the names of the cells")
	fs.IntVar(&s.Rounds, "rounds", 3, "runs of each cell on each server")
	fs.DurationVar(&s.Time, "time", 15*time.Millisecond, "server CPU time of a run; a whole load takes 20 times as much")
	fs.IntVarP(&s.Pipeline, "pipeline", "P", 0, "commands sent at once; 0: up to 64, and 1 in a whole load")
}

func runSweep(ctx context.Context, o *benchOptions, args []string) (any, error) {
	path, err := os.Executable()
	if err != nil {
		return nil, err
	}
	o.sweep.Kevy = path
	return sweep.Run(ctx, o.sweep, args)
}
