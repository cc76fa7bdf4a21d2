package bill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/client"
)

// How the clients send a load.
const (
	clients  = 8
	pipeline = 32
)

// leastMemory keeps the maxmemory of a small run above what an empty server uses.
const leastMemory = 16 << 20

// run measures the cell once, on new servers.
func (c *cell) run(ctx context.Context, o *Options) (row Row, err error) {
	dir, err := os.MkdirTemp("", "kevy-bill-")
	if err != nil {
		return row, err
	}
	t := new(bench.Team)
	defer func() { err = errors.Join(err, t.Stop(), os.RemoveAll(dir)) }()
	if err := c.start(ctx, t, dir); err != nil {
		return row, err
	}
	if err := c.fill(ctx, t, o); err != nil {
		return row, err
	}

	// All servers of a team have the same log.
	first := c.measured(t)[0]
	before, err := logSizeOf(first)
	if err != nil {
		return row, err
	}
	if row, err = c.measure(ctx, t, o); err != nil {
		return row, err
	}
	after, err := logSizeOf(first)
	row.HistoryHours = hoursInGigabyte(before, after, o.Time)
	if err == nil && c.follows != nil {
		err = checkOneCopy(t.Primary())
	} else if err == nil && !c.group {
		row.Restart, err = restart(first)
	}
	return row, err
}

// measured returns the servers whose use is counted.
func (c *cell) measured(t *bench.Team) []*bench.Server {
	if c.follows != nil {
		return t.Servers()[1:]
	}
	return t.Servers()
}

// checkOneCopy returns an error if a replica has fallen so far behind that it was copied again.
func checkOneCopy(primary *bench.Target) error {
	reply, err := bench.Ask(primary.Addr, "INFO", "stats")
	if copies := number(client.ParseInfo(reply), "sync_full"); err == nil && copies != 1 {
		err = fmt.Errorf("the replica has not kept up: it needed %d full copies", copies)
	}
	return err
}

// start starts the cell's servers with their data in dir.
func (c *cell) start(ctx context.Context, t *bench.Team, dir string) error {
	command := c.peer.Command().With(c.flags...)
	switch {
	case c.follows != nil:
		// The load fills the primary faster than the rate that is measured.
		primary := c.follows.Command().With("--repl-diskless-sync-delay", "0",
			"--client-output-buffer-limit", "replica 0 0 0")
		if err := t.StartReplicas(c.follows.Name(), c.follows.Path(), dir, primary, 1); err != nil {
			return err
		}
		return t.AddReplica(c.server, c.peer.Path(), dir, command)
	case !c.group:
		return t.StartReplicas(c.server, c.peer.Path(), dir, command, 1)
	case c.peer.IsKevy():
		return t.StartGroup(ctx, c.peer.Path(), dir, command)
	}
	command = command.With("--repl-diskless-sync-delay", "0") // it would wait for more replicas
	return t.StartReplicas(c.server, c.peer.Path(), dir, command, bench.TeamSize)
}

func (c *cell) keys(o *Options) uint64 { return max(1, uint64(c.load.keys*float64(o.Keys))) }

// fill writes the load's data, and waits until the servers rest.
func (c *cell) fill(ctx context.Context, t *bench.Team, o *Options) error {
	if err := t.CatchUp(ctx); err != nil || c.load.fill == nil {
		return err
	}
	if c.load.memory > 0 {
		if _, err := bench.Ask(t.Primary().Addr, c.memorySettings(o)...); err != nil {
			return err
		}
	}
	_, err := bench.Load(ctx, t.Primary(), bench.LoadOptions{
		Generate: c.load.fill, Dist: bench.Sequential, Keys: c.keys(o), Count: c.keys(o),
		Clients: clients, Pipeline: pipeline, Seed: 1,
	})
	if err != nil {
		return err
	}
	return settle(ctx, t)
}

// measure sends the load, and counts what the servers use until they rest again.
func (c *cell) measure(ctx context.Context, t *bench.Team, o *Options) (row Row, err error) {
	var meters []*meter
	for _, s := range c.measured(t) {
		m, startErr := startMeter(s.PID())
		meters, err = append(meters, m), errors.Join(err, startErr)
	}
	if err == nil {
		row, err = c.send(ctx, t, o)
	}

	for _, m := range meters {
		u, stopErr := m.stop()
		err = errors.Join(err, stopErr)
		cpu := 100 * u.cpu.Seconds() / o.Time.Seconds()
		row.CPU, row.BusiestCPU = row.CPU+cpu, max(row.BusiestCPU, cpu)
		row.Written += float64(u.written) / megabyte / o.Time.Seconds()
		row.Peak = max(row.Peak, float64(u.peak)/megabyte)
	}
	return row, err
}

// send sends the load, and waits until the servers rest. It returns a row with the latencies.
func (c *cell) send(ctx context.Context, t *bench.Team, o *Options) (row Row, err error) {
	if c.load.steady == nil {
		return row, retry.Sleep(ctx, o.Time)
	}
	for _, s := range t.Servers() {
		// The fill may have made a snapshot due that has begun just now. That one will do.
		if _, err := bench.Ask(s.Addr, "BGREWRITEAOF"); err != nil && !strings.Contains(err.Error(), "already in progress") {
			return row, err
		}
	}

	if c.load.reads != nil {
		if row, err = c.sendApart(ctx, t.Primary(), o); err != nil {
			return row, err
		}
		return row, settle(ctx, t)
	}
	r, err := bench.Load(ctx, t.Primary(), c.loadOptions(c.load.steady, o.Rate, o))
	if err != nil {
		return row, err
	}
	row.P99, row.P999 = r.Latency.P99/1e3, r.Latency.P999/1e3
	if c.follows != nil {
		ended := time.Now()
		err = t.CatchUp(ctx)
		row.Behind = time.Since(ended).Seconds() * 1e3
	}
	return row, errors.Join(err, settle(ctx, t))
}

// loadOptions returns the options that send commands at a rate. A count, unlike a time, makes a
// server that falls behind do all the work too.
func (c *cell) loadOptions(commands bench.Generator, rate float64, o *Options) bench.LoadOptions {
	return bench.LoadOptions{
		Generate: commands, Keys: c.keys(o), Count: max(1, uint64(rate*o.Time.Seconds())), Rate: rate,
		Clients: clients, Pipeline: pipeline, Seed: 2,
	}
}

// restart kills a server, and returns the seconds until it answers again with all of its keys.
func restart(s *bench.Server) (seconds float64, err error) {
	want, err := bench.Ask(s.Addr, "DBSIZE")
	if err != nil {
		return 0, err
	}
	var took time.Duration
	if took, err = s.RestartAfterKill(); err != nil {
		return 0, err
	}
	got, err := bench.Ask(s.Addr, "DBSIZE")
	if err == nil && got != want {
		err = fmt.Errorf("%v keys after a kill, want %v", got, want)
	}
	return took.Seconds(), err
}
