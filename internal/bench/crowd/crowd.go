// Package crowd is kevy bench feed crowd: what many consumers of the feed cost a server and its
// writer. Redis does the same job with keyspace notifications, or with a stream.
//
// A run ends only when every consumer has all of its events, so work that a server puts off counts.
//
// kevy bench feed return is here too: how soon consumers that are behind catch up.
package crowd

import (
	"context"
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/bench/compare"
)

// Options say what Run measures.
type Options struct {
	bench.CellOptions
	Backlog uint64 // writes that returning consumers have missed
}

// Machines are the setups of kevy that are measured by default.
var Machines = []compare.Machine{{CPUs: 2}, {CPUs: 2, Shards: 16}, {CPUs: 16}}

// Row has the figures of a cell. Those that do not apply are 0.
type Row struct {
	What   string `json:"what"`
	Server string `json:"server"`

	// Ratio is a kevy's CPU or Poll, divided by that of the first other server.
	Ratio   float64 `json:"cpu_ratio,omitempty"`
	CPU     float64 `json:"cpu_percent,omitempty"` // of one core
	Poll    float64 `json:"poll_cpu_us,omitempty"`
	Memory  float64 `json:"kb_per_consumer,omitempty"` // growth of the resident memory
	Writes  float64 `json:"writes_per_second,omitempty"`
	Slowest float64 `json:"slowest_write_ms,omitempty"`
	CatchUp float64 `json:"catch_up_s,omitempty"`
}

func (r *Row) measured() []*float64 {
	return []*float64{&r.CPU, &r.Poll, &r.Memory, &r.Writes, &r.Slowest, &r.CatchUp}
}

// Result has a row of medians for each cell.
type Result []Row

// Table lays the result out.
func (r Result) Table() *bench.Table {
	t := &bench.Table{Head: []string{
		"consumers", "server", "CPU x", "CPU %", "us/poll", "KB/consumer", "writes/s", "slowest ms", "catch-up s",
	}}
	for _, row := range r {
		t.AddFigures(row.What, row.Server, row.Ratio, row.measured())
	}
	return t
}

// Run measures each load on the peers in turns.
func Run(ctx context.Context, o Options, peers []compare.Peer) (result Result, err error) {
	match, err := o.Check("--frames", o.Backlog)
	if err != nil {
		return nil, err
	}
	defer o.Progress.Clear()

	for _, l := range loads {
		var chosen []compare.Peer
		for _, p := range peers {
			if match.MatchString(l.name+"/"+p.Name()) && (p.IsKevy() || !l.onlyKevy) {
				chosen = append(chosen, p)
			}
		}
		rows, err := l.inTurns(ctx, &o, chosen)
		if err != nil {
			return nil, err
		}
		result = append(result, rows...)
	}
	if len(result) == 0 {
		return nil, fmt.Errorf("--cells %q matches no cell; a name is like own-100/%s", o.Cells, peers[0].Name())
	}
	return result, nil
}

// inTurns returns a row for each peer.
func (l *load) inTurns(ctx context.Context, o *Options, peers []compare.Peer) ([]Row, error) {
	runs, err := bench.InTurns(o.Rounds, len(peers), func(round, i int) (Row, error) {
		o.Progress.Say("%s: %d/%d %s", l.name, round+1, o.Rounds, peers[i].Name())
		row, err := l.once(ctx, o, peers[i])
		if err != nil {
			return row, fmt.Errorf("%s/%s: %w", l.name, peers[i].Name(), err)
		}
		return row, nil
	})
	if err != nil {
		return nil, err
	}

	rows, other := make([]Row, len(peers)), 0.0
	for i, p := range peers {
		rows[i] = Row{What: l.name, Server: p.Name()}
		bench.SetMedians(&rows[i], runs[i], (*Row).measured)
		if other == 0 && !p.IsKevy() {
			other = rows[i].CPU + rows[i].Poll
		}
	}
	for i, p := range peers {
		if p.IsKevy() && other > 0 {
			rows[i].Ratio = (rows[i].CPU + rows[i].Poll) / other
		}
	}
	return rows, nil
}

// once runs the load on a new server.
func (l *load) once(ctx context.Context, o *Options, p compare.Peer) (row Row, err error) {
	fleet, err := compare.StartFleet([]compare.Peer{p}, compare.LogEverySec)
	if err != nil {
		return row, err
	}
	t := &trial{Options: o, Target: fleet.Targets[0], kevy: p.IsKevy()}
	t.ctx, t.fail = context.WithCancelCause(ctx)
	defer func() {
		t.close()
		err = errors.Join(err, fleet.Stop())
	}()
	return l.run(t, l.consumers)
}
