package crowd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/bench/compare"
)

// ReturnRow has the figures of a cell of kevy bench feed return. Those that do not apply are 0.
type ReturnRow struct {
	What   string `json:"what"`
	Server string `json:"server"`

	Current float64 `json:"all_current_after_s,omitempty"`
	Writes  float64 `json:"writes_per_second,omitempty"` // meanwhile
	CPU     float64 `json:"cpu_s,omitempty"`

	// Cost is the CPU time of an event or a poll. Base is that without PREFIX, or of a GET.
	Cost float64 `json:"cpu_us,omitempty"`
	Base float64 `json:"base_cpu_us,omitempty"`
	// Indexing is what a write costs more while consumers poll.
	Indexing float64 `json:"indexing_cpu_us,omitempty"`
}

func (r *ReturnRow) measured() []*float64 {
	return []*float64{&r.Current, &r.Writes, &r.CPU, &r.Cost, &r.Base, &r.Indexing}
}

// ReturnResult has a row of medians for each cell.
type ReturnResult []ReturnRow

// Table lays the result out.
func (r ReturnResult) Table() *bench.Table {
	t := &bench.Table{Head: []string{
		"case", "server", "x base", "current after s", "writes/s", "CPU s", "us", "base us", "us more/write",
	}}
	for _, row := range r {
		t.AddFigures(row.What, row.Server, row.Cost/cmp.Or(row.Base, 1), row.measured())
	}
	return t
}

// comeback is a case in which consumers are behind.
type comeback struct {
	name  string
	run   func(t *trial) (ReturnRow, error)
	flags []string
}

const (
	quietCase      = "quiet-200"
	quietConsumers = 200
)

var sealSoon = []string{"--log-seal-after", "0", "--log-segment-size", "4mb"}

var comebacks = []comeback{
	{name: "restart-500", run: absence{consumers: 500, rate: 10_000, restart: true}.run},
	{name: "away-1000", run: absence{consumers: 1000, rate: 5000}.run},
	{name: "away-10000", run: absence{consumers: 10_000, rate: 5000}.run},
	{name: quietCase, run: absence{consumers: quietConsumers}.run},
	{name: "sealed-tenth", run: func(t *trial) (ReturnRow, error) { return t.sealedEvents(10) }, flags: sealSoon},
	{name: "sealed-half", run: func(t *trial) (ReturnRow, error) { return t.sealedEvents(2) }, flags: sealSoon},
	{name: "poll", run: (*trial).latePolls},
}

// Return measures how consumers catch up. etcd runs the case without a writer, if it is installed.
func Return(ctx context.Context, o Options, peers []compare.Peer) (result ReturnResult, err error) {
	match, err := o.Check("--frames", o.Backlog)
	if err != nil {
		return nil, err
	}
	defer o.Progress.Clear()

	var cells []func(dir string) (ReturnRow, error)
	add := func(what, server string, run func(dir string) (ReturnRow, error)) {
		if match.MatchString(what + "/" + server) {
			result, cells = append(result, ReturnRow{What: what, Server: server}), append(cells, run)
		}
	}
	for _, c := range comebacks {
		for _, p := range peers {
			if p.IsKevy() {
				add(c.name, p.Name(), func(dir string) (ReturnRow, error) { return c.once(ctx, &o, p, dir) })
			}
		}
		if path := findEtcd(); path != "" && c.name == quietCase {
			add(c.name, "etcd", func(dir string) (ReturnRow, error) { return quietEtcd(ctx, path, dir, int(o.Backlog)) })
		}
	}
	if len(cells) == 0 {
		return nil, fmt.Errorf("--cells %q matches no cell; a name is like poll/%s", o.Cells, peers[0].Name())
	}

	runs, err := bench.InTurns(o.Rounds, len(cells), func(round, i int) (row ReturnRow, err error) {
		o.Progress.Say("%s: %d/%d %s", result[i].What, round+1, o.Rounds, result[i].Server)
		dir, err := os.MkdirTemp("", "kevy-return-")
		if err != nil {
			return row, err
		}
		if row, err = cells[i](dir); err != nil {
			err = fmt.Errorf("%s/%s: %w", result[i].What, result[i].Server, err)
		}
		return row, errors.Join(err, os.RemoveAll(dir))
	})
	if err != nil {
		return nil, err
	}
	for i := range result {
		bench.SetMedians(&result[i], runs[i], (*ReturnRow).measured)
	}
	return result, nil
}

// once runs the case on a new server.
func (c *comeback) once(ctx context.Context, o *Options, p compare.Peer, dir string) (ReturnRow, error) {
	command := p.Command().With(bench.NoSnapshots...).With("--maxclients", "11000").With(c.flags...)
	server, err := bench.Start(p.Name(), p.Path(), dir, command)
	if err != nil {
		return ReturnRow{}, err
	}
	t := &trial{Options: new(*o), Target: &bench.Target{Addr: server.Addr, PID: server.PID()}, kevy: true, server: server}
	t.ctx, t.fail = context.WithCancelCause(ctx)
	row, err := c.run(t)
	t.close()
	return row, errors.Join(err, server.Stop())
}

// absence is a time in which consumers miss writes of other keys, and then one of their own.
type absence struct {
	consumers int
	rate      float64 // of the other writes; 0: Options.Backlog of them, and none after the return
	restart   bool    // the server restarts before the return, and all consumers have one prefix
}

// leavingTimes is how many different positions the consumers have.
const leavingTimes = 20

func (a absence) prefix(consumer int) string {
	if a.restart {
		return "config:"
	}
	return fmt.Sprintf("app%d:", consumer)
}

// pass makes the writes that are missed. Consumers that wait get their last positions at different
// times within their BLOCK, so they are up to twice Options.Time behind.
func (a absence) pass(t *trial) (positions []string, err error) {
	missed := uint64(a.rate * t.Time.Seconds())
	for range leavingTimes {
		position, err := t.now()
		if err = cmp.Or(err, t.fill(missed/leavingTimes+1)); err != nil {
			return nil, err
		}
		positions = append(positions, position)
	}
	if err = t.fill(cmp.Or(missed, t.Backlog)); err == nil && a.restart {
		_, err = t.server.Restart()
		t.PID = t.server.PID()
	}
	if err != nil {
		return nil, err
	}

	own, sent := a.consumers, 0
	if a.restart {
		own = 1
	}
	_, err = bench.Load(t.ctx, t.Target, bench.LoadOptions{
		Generate: func(out []byte, key uint64, _ *rand.Rand) []byte {
			sent++
			return appendSet(out, a.prefix(sent-1), key)
		},
		Clients: 1, Count: uint64(own),
	})
	return positions, err
}

// run measures from the first consumer's connecting until all have their event, and wait again.
func (a absence) run(t *trial) (row ReturnRow, err error) {
	positions, err := a.pass(t)
	if err != nil {
		return row, err
	}
	written := make(chan bench.LoadResult, 1)
	go func() {
		defer close(written)
		if t.Rate = a.rate; a.rate > 0 {
			r, err := t.write(setOther, t.Time)
			if err != nil {
				t.fail(err)
			}
			written <- r
		}
	}()

	began := time.Now()
	t.due.Add(int64(a.consumers))
	cpu, err := cpuOf(t.PID, func() error {
		a.connect(t, positions)
		return t.until("the consumers are not current", func() bool {
			return t.due.Load() == 0 && t.waiting() >= int64(a.consumers)
		})
	})
	row = ReturnRow{Current: time.Since(began).Seconds(), CPU: cpu.Seconds()}
	row.Writes = (<-written).Rate
	return row, cmp.Or(err, context.Cause(t.ctx))
}

// connect lets the consumers return side by side, as many as the server's backlog takes.
func (a absence) connect(t *trial, positions []string) {
	const atOnce = 200
	var all sync.WaitGroup
	for first := range atOnce {
		all.Go(func() {
			for i := first; i < a.consumers && t.ctx.Err() == nil; i += atOnce {
				if err := t.follow(positions[i%len(positions)], "PREFIX", a.prefix(i)); err != nil {
					t.fail(err)
				}
			}
		})
	}
	all.Wait()
}

// cpuOf returns the CPU time that a process takes while f runs.
func cpuOf(pid int, f func() error) (time.Duration, error) {
	before, _ := bench.CPU(pid) // the second reading reports the error
	err := f()
	after, cpuErr := bench.CPU(pid)
	return after - before, cmp.Or(err, cpuErr)
}
