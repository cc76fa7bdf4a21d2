package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/bench/compare"
	"github.com/kevydb/kevy/internal/bench/sweep"
)

const benchUsage = `Usage: kevy bench <what> [flags]

Measures the server at --addr. Without --addr it starts a kevy on a free port with a temporary
directory, and stops that kevy afterwards. The benchmarks write keys: do not use a production server.

  load          GET, SET, INCR, MSET of 10 or a mix; uniform, by Zipf's law or each key in turn
  feed drain    FEED.READ and FEED.FOLLOW of a backlog, compared with the same bytes from a plain sender
  feed filter   FEED.READ PREFIX with 1 frame in 1,000 that matches
  feed latency  from a write's reply to its frame, delivered by FEED.READ BLOCK
  feed writers  SET with 0, 1 and 16 consumers following, and without the feed (starts its servers)
  replica       SET with 0 and 1 replica, catching up, lag, full copies; also on redis-server (starts its servers)
  group         SET and GET on a replica group, against asynchronous replicas and WAIT (starts its servers)
  move          a move of slots between two primaries, also on Valkey, while clients write (starts its servers)
  flush         the time to the reply of FLUSHDB, and the files that many flushes leave (starts its server)
  view          SET while a snapshot is being written (BGSAVE), and while none is
  past          PAST.AT and PAST.LOG of one key in a long log, and SET at the same time
  undo          PAST.UNDO of a FLUSHALL with writers, a replica, Sentinel and a consumer (starts its servers)
  compare       kevy, Redis and Valkey in turn; arguments are further servers, name=path
  sweep         every command at three sizes, and whole loads, on the servers of compare; worst ratios first

kevy bench <what> --help lists the flags. BENCH_SHORT=1 in the environment lowers their defaults, so that
each benchmark ends within seconds. That shows whether it works; its results mean nothing.
`

// benchOptions are the flags of all benchmarks. Each benchmark has some of them.
type benchOptions struct {
	addr    string
	json    bool
	op      string
	dist    string
	load    bench.LoadOptions
	feed    bench.FeedOptions
	group   bench.GroupOptions
	move    bench.MoveOptions
	compare compare.Options
	sweep   sweep.Options
}

// benchTool is one benchmark.
type benchTool struct {
	flags func(fs *pflag.FlagSet, o *benchOptions)
	run   func(ctx context.Context, o *benchOptions, args []string) (any, error)
	args  bool // takes arguments
}

var benchTools = map[string]benchTool{
	"load":         {loadFlags, runLoad, false},
	"feed drain":   {drainFlags, onTarget(bench.Drain, "--feed-buffer-size", "1gb"), false},
	"feed filter":  {drainFlags, onTarget(bench.Filter, "--feed-buffer-size", "1gb"), false},
	"feed latency": {latencyFlags, onTarget(bench.Latency), false},
	"feed writers": {writersFlags, runStarted(bench.Writers), false},
	"replica":      {writersFlags, runStarted(bench.Replica), false},
	"group":        {groupBenchFlags, runGroupBench, false},
	"move":         {moveBenchFlags, runMoveBench, false},
	"flush":        {flushFlags, runStarted(bench.Flush), false},
	"view":         {viewFlags, onTarget(bench.View), false},
	"past":         {pastFlags, onTarget(bench.Past), false},
	"undo":         {undoFlags, runStarted(bench.Undo), false},
	"compare":      {compareFlags, runCompare, true},
	"sweep":        {sweepFlags, runSweep, true},
}

// benchCommand runs kevy bench.
func benchCommand(args []string, stdout, stderr io.Writer) int {
	words := min(len(args), 1)
	if words == 1 && args[0] == "feed" {
		words = min(len(args), 2)
	}

	name := strings.Join(args[:words], " ")
	tool, ok := benchTools[name]
	if !ok {
		if slices.Contains([]string{"", "help", "-h", "--help", "feed -h", "feed --help"}, name) {
			fmt.Fprint(stdout, benchUsage)
			return exitOK
		}
		fmt.Fprintf(stderr, "kevy bench: unknown benchmark %q\n\n%s", name, benchUsage)
		return exitUsage
	}

	o := new(benchOptions)
	fs := newFlags(name)
	fs.BoolVar(&o.json, "json", false, "print JSON")
	tool.flags(fs, o)
	if os.Getenv("BENCH_SHORT") != "" {
		shorten(fs)
	}

	err := parseFlags(fs, args[words:])
	if err == nil && fs.NArg() > 0 && !tool.args {
		err = fmt.Errorf("unexpected argument %q", fs.Arg(0))
	}
	switch {
	case errors.Is(err, pflag.ErrHelp):
		fmt.Fprintf(stdout, "Usage: kevy bench %s [flags]\n\nFlags:\n%s", name, flagHelp(fs))
		return exitOK
	case err != nil:
		fmt.Fprintf(stderr, "kevy bench %s: %v\n", name, err)
		return exitUsage
	}
	return runBench(name, tool, o, fs.Args(), stdout, stderr)
}

// shorten lowers the defaults of the flags that say how long a benchmark takes.
func shorten(fs *pflag.FlagSet) {
	short := map[string]string{"rounds": "1", "time": "50ms", "keys": "1000", "frames": "1000", "limit": "1"}
	for name, value := range short {
		if f := fs.Lookup(name); f != nil {
			_ = f.Value.Set(value) // each value suits its flag
			f.DefValue = value
		}
	}
}

// runBench runs a benchmark and prints the result.
func runBench(name string, tool benchTool, o *benchOptions, args []string, stdout, stderr io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if f, ok := stderr.(*os.File); ok {
		p := bench.NewProgress(f)
		o.load.Progress, o.feed.Progress, o.compare.Progress, o.sweep.Progress = p, p, p, p
	}

	if server, err := parseHostPort(o.addr); err == nil {
		noteOneGroup(ctx, stderr, "kevy bench", server, "Other keys get MOVED. redis-benchmark --cluster measures all.")
	}

	result, err := tool.run(ctx, o, args)
	if err == nil && result != nil {
		if o.json {
			err = json.NewEncoder(stdout).Encode(result)
		} else {
			err = bench.Print(stdout, result)
		}
	}

	if err != nil {
		fmt.Fprintf(stderr, "kevy bench %s: %v\n", name, err)
		return exitFailed
	}
	return exitOK
}

func addrFlag(fs *pflag.FlagSet, o *benchOptions) {
	fs.StringVar(&o.addr, "addr", "", "server to measure, host:port; default: a kevy started for it")
}

func loadFlags(fs *pflag.FlagSet, o *benchOptions) {
	l := &o.load
	addrFlag(fs, o)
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
	if o.addr == "" && (o.load.Op == bench.Get || o.load.Op == bench.Mix) {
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
	path, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return bench.Open(o.addr, path, flags...)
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
	addrFlag(fs, o)
	fs.Uint64Var(&o.feed.Frames, "frames", 1_000_000, "frames to write first")
	sizeFlags(fs, o, 3)
}

func latencyFlags(fs *pflag.FlagSet, o *benchOptions) {
	addrFlag(fs, o)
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
	addrFlag(fs, o)
	fs.Uint64Var(&o.feed.Frames, "keys", 1_000_000, "number of keys")
	fs.IntVar(&o.feed.Rounds, "rounds", 3, "rounds without and with a snapshot")
	fs.Float64Var(&o.feed.Rate, "rate", 0, "writes a second; 0: as fast as possible")
	sizeFlags(fs, o, 4)
	writeFlags(fs, o, 50)
}

func pastFlags(fs *pflag.FlagSet, o *benchOptions) {
	addrFlag(fs, o)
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

func undoFlags(fs *pflag.FlagSet, o *benchOptions) {
	fs.Uint64Var(&o.feed.Frames, "keys", 1_000_000, "number of keys, in three databases")
	fs.IntVar(&o.feed.Size, "size", 64, "bytes of a value")
	fs.Float64Var(&o.feed.Rate, "rate", 20_000, "writes a second of other clients")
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

func compareFlags(fs *pflag.FlagSet, o *benchOptions) {
	c := &o.compare
	fs.BoolVar(&c.Full, "full", false, "all cells instead of the quick selection")
	fs.StringVar(&c.Cells, "cells", "", "only cells whose name matches this regular expression; main: a short selection")
	fs.BoolVar(&c.List, "list", false, "only print the names of the cells")
	fs.IntVar(&c.Rounds, "rounds", 5, "runs of each cell on each server")
	fs.DurationVar(&c.Time, "time", 800*time.Millisecond, "approximate duration of a run on kevy")
	fs.Uint64Var(&c.Keys, "keys", 0, "limit on the keys of a cell; 0: as many as its name says")
}

func runCompare(ctx context.Context, o *benchOptions, args []string) (any, error) {
	path, err := os.Executable()
	if err != nil {
		return nil, err
	}
	o.compare.Kevy = path
	return compare.Run(ctx, o.compare, args)
}
