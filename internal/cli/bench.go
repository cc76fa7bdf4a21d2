package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/bench/bill"
	"github.com/kevydb/kevy/internal/bench/compare"
	"github.com/kevydb/kevy/internal/bench/crowd"
	"github.com/kevydb/kevy/internal/bench/sweep"
	"github.com/kevydb/kevy/internal/client"
)

const benchHelp = `Usage: kevy bench COMMAND [flags]

Measures the server at --addr. Without --addr it starts a kevy on a free port with a temporary
directory, and stops that kevy afterwards. The benchmarks write keys: do not use a production server.

BENCH_SHORT=1 in the environment lowers the defaults of the flags, so that each benchmark ends within
seconds. That shows whether it works; its results mean nothing.
`

// benchOptions are the flags of all benchmarks. Each benchmark has some of them.
type benchOptions struct {
	server   client.Endpoint // has no address if the benchmark starts its server
	op       string
	dist     string
	load     bench.LoadOptions
	feed     bench.FeedOptions
	group    bench.GroupOptions
	accident bench.AccidentOptions
	move     bench.MoveOptions
	bill     bill.Options
	compare  compare.Options
	crowd    crowd.Options
	machines compare.Machines
	sweep    sweep.Options
	undo     undoBench
}

// benchmark is a command of kevy bench.
type benchmark struct {
	name, summary string
	flags         func(fs *pflag.FlagSet, o *benchOptions)
	run           func(ctx context.Context, o *benchOptions, args []string) (any, error)
	measures      benchSubject
}

// benchSubject says which servers a benchmark measures.
type benchSubject int

const (
	ownServers   benchSubject = iota // those that it starts
	serverAtAddr                     // the one at --addr, or one that it starts
	namedServers                     // those that it starts, and further ones that arguments name
)

var benchmarks = []benchmark{
	{
		"load", "GET, SET, INCR, MSET of 10 or a mix; uniform, by Zipf's law or each key in turn",
		loadFlags, runLoad, serverAtAddr,
	},
	{
		"replica", "SET with 0 and 1 replica, catching up, lag, full resyncs, a far link; also on redis-server",
		writersFlags, runStarted(measureReplica), ownServers,
	},
	{
		"group", "SET and GET on a replica group, against asynchronous replicas and WAIT",
		groupBenchFlags, runGroupBench, ownServers,
	},
	{
		"move", "a move of slots between two primaries, also on Valkey, while clients write",
		moveBenchFlags, runMoveBench, ownServers,
	},
	{
		"flush", "the time to the reply of FLUSHDB, and the files that many flushes leave",
		flushFlags, runStarted(bench.Flush), ownServers,
	},
	{
		"view", "SET while a snapshot is being written (BGSAVE), and while none is",
		viewFlags, onTarget(bench.View), serverAtAddr,
	},
	{
		"past", "queries on a long log: one key beside writers, or an accident",
		pastFlags, runPast, serverAtAddr,
	},
	{
		"undo", "PAST.UNDO of a FLUSHALL, and a merge, with writers, a replica, Sentinel and a consumer",
		undoFlags, runUndoBench, ownServers,
	},
	{
		"bill", "steady loads with all background work: CPU, memory, disk and latency, beside Redis and Valkey",
		billFlags, runBill, namedServers,
	},
	{"compare", "kevy, Redis and Valkey in turn", compareFlags, runCompare, namedServers},
	{
		"sweep", "every command at three sizes, and whole loads, on the servers of compare; worst ratios first",
		sweepFlags, runSweep, namedServers,
	},
}

var feedBenchmarks = []benchmark{
	{
		"crowd", "up to 10,000 consumers that wait, poll or catch up, beside notifications and streams of Redis",
		crowdFlags, runCrowd, namedServers,
	},
	{
		"return", "up to 10,000 consumers with prefixes that are behind, beside the watches of etcd",
		returnFlags, runReturn, namedServers,
	},
	{
		"drain", "FEED.READ and FEED.FOLLOW of a backlog, compared with the same bytes from a plain sender",
		drainFlags, onTarget(bench.Drain, "--feed-buffer-size", "1gb"), serverAtAddr,
	},
	{
		"filter", "FEED.READ PREFIX with 1 frame in 1,000 that matches",
		drainFlags, onTarget(bench.Filter, "--feed-buffer-size", "1gb"), serverAtAddr,
	},
	{
		"latency", "the time from a write's reply to its frame, delivered by FEED.READ BLOCK",
		latencyFlags, onTarget(bench.Latency), serverAtAddr,
	},
	{
		"writers", "SET with 0, 1 and 16 consumers following, and without the feed",
		writersFlags, runStarted(bench.Writers), ownServers,
	},
}

func benchCommand() *command {
	feed := &command{
		name: "feed", summary: "measure the change feed",
		help:  "Usage: kevy bench feed COMMAND [flags]\n\nMeasures the change feed.\n",
		verbs: benchVerbs("kevy bench feed", feedBenchmarks),
	}
	return &command{
		name: "bench", summary: "measure a server, or compare servers", help: benchHelp, helpWithoutVerb: true,
		verbs: slices.Insert(benchVerbs("kevy bench", benchmarks), 1, feed),
	}
}

// benchVerbs returns the commands of a group of benchmarks.
func benchVerbs(group string, list []benchmark) (verbs []*command) {
	for _, b := range list {
		operands, note := "", "It starts its servers itself.\n"
		switch b.measures {
		case serverAtAddr:
			note = "It writes keys: do not use a production server.\n"
		case namedServers:
			operands, note = " [NAME=PATH]...", "Each argument is a further server to start, with the path of its binary.\n"
		case ownServers: // the note above
		}
		verbs = append(verbs, &command{
			name: b.name, summary: b.summary, define: b.define,
			help: fmt.Sprintf("Usage: %s %s%s [flags]\n\nMeasures %s.\n%s", group, b.name, operands, b.summary, note),
		})
	}
	return verbs
}

// define is command.define for a benchmark.
func (b benchmark) define(t *tool) (check func() error, run func() int) {
	o := new(benchOptions)
	t.jsonFlag()
	if b.measures == serverAtAddr {
		t.serverFlag("addr", "", "`server` to measure; default: a kevy started for it")
	}
	b.flags(t.flags, o)
	shorten(t.flags)
	t.emptyIsDefault = true
	t.flags.VisitAll(func(f *pflag.Flag) { t.lastWins(f.Name) }) // no flag chooses data of the user

	check = func() (err error) {
		if b.measures == serverAtAddr && t.value("addr") != "" {
			o.server, err = t.endpoint("addr")
		}
		if b.measures != namedServers {
			err = cmp.Or(t.noArguments(), err)
		}
		return err
	}
	return check, func() int { return t.runBench(b, o) }
}

// shorten lowers the defaults of the flags that say how long a benchmark takes, if BENCH_SHORT is
// set.
func shorten(fs *pflag.FlagSet) {
	short := map[string]string{"rounds": "1", "time": "50ms", "keys": "1000", "frames": "1000", "limit": "1"}
	for name, value := range short {
		if f := fs.Lookup(name); f != nil {
			setShort(f, value)
		}
	}
}

// setShort replaces the default of a flag for BENCH_SHORT.
func setShort(f *pflag.Flag, value string) {
	if os.Getenv("BENCH_SHORT") != "" {
		_ = f.Value.Set(value) // each value suits its flag
		f.DefValue = value
	}
}

// runBench runs a benchmark and prints the result. A result with a method Err can fail the
// command after it is printed.
func (t *tool) runBench(b benchmark, o *benchOptions) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if f, ok := t.stderr.(*os.File); ok {
		p := bench.NewProgress(f)
		o.load.Progress, o.feed.Progress, o.compare.Progress, o.sweep.Progress = p, p, p, p
		o.bill.Progress, o.crowd.Progress = p, p
	}
	if o.server.Addr != "" {
		o.server = o.server.Settled(ctx)
		t.noteOneGroup(ctx, o.server, "Other keys get MOVED. redis-benchmark --cluster measures all.")
	}

	result, err := b.run(ctx, o, t.flags.Args())
	if err == nil && result != nil {
		if t.json {
			err = json.NewEncoder(t.stdout).Encode(result)
		} else {
			err = bench.Print(t.stdout, result)
		}
	}
	if judged, ok := result.(interface{ Err() error }); ok && err == nil {
		err = judged.Err()
	}
	if err != nil {
		return t.fail(err)
	}
	return exitOK
}
