package sweep

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/bench/compare"
)

// loadFactor says how much longer than Options.Time a run of a whole load takes. Connecting its
// many clients must not show in the result.
const loadFactor = 20

// Options say what Run measures.
type Options struct {
	Kevy     string        // path of kevy's binary
	Cells    string        // regular expression: only the cells whose name matches
	Limit    int           // only the first so many of them; 0: all
	List     bool          // only list the cells
	Rounds   int           // of each cell; the medians are reported
	Time     time.Duration // server CPU time of each run, about
	Pipeline int           // commands sent at once; 0: as the cell says
	Progress *bench.Progress
}

// runner is a running Run.
type runner struct {
	Options
	peers  []compare.Peer
	spare  string // see server.spare
	dir    string // for certificates
	cells  int
	result Result
}

// Run measures kevy, the newest Redis and Valkey that are installed, and the given servers. It
// returns a Result, or with Options.List a compare.List.
func Run(ctx context.Context, o Options, given []string) (any, error) {
	match, err := regexp.Compile(o.Cells)
	if err != nil {
		return nil, fmt.Errorf("--cells: %w", err)
	}
	cells := choose(match)
	switch {
	case len(cells) == 0:
		return nil, fmt.Errorf("--cells %q matches no cell; --list prints their names", o.Cells)
	case o.Rounds < 1 || o.Time <= 0:
		return nil, errors.New("--rounds and --time must be above 0")
	case o.Limit < 0 || o.Pipeline < 0:
		return nil, errors.New("--limit and --pipeline must not be negative")
	case o.Limit > 0:
		cells = cells[:min(o.Limit, len(cells))]
	}
	if o.List {
		var names compare.List
		for _, c := range cells {
			names = append(names, c.String())
		}
		return names, nil
	}

	r := &runner{Options: o, cells: len(cells)}
	if r.peers, err = compare.FindPeers(o.Kevy, given); err != nil {
		return nil, err
	}
	for _, p := range r.peers {
		r.result.Servers = append(r.result.Servers, p.Name())
	}
	if err := r.measureAll(ctx, cells); err != nil {
		return nil, err
	}
	r.result.finish()
	return r.result, nil
}

// measureAll measures the cells. Those with the same data share their servers.
func (r *runner) measureAll(ctx context.Context, cells []cell) (err error) {
	defer r.Progress.Clear()
	if r.dir, err = os.MkdirTemp("", "kevy-sweep-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(r.dir)) }()
	spare, err := bench.Open(r.Kevy, bench.NoSnapshots...)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, spare.Close()) }()
	_, r.spare, err = net.SplitHostPort(spare.Addr)

	for len(cells) > 0 && err == nil {
		n := slices.IndexFunc(cells, func(c cell) bool { return c.group != cells[0].group || c.size != cells[0].size })
		if n < 0 {
			n = len(cells)
		}
		err, cells = r.measureGroup(ctx, cells[:n]), cells[n:]
	}
	return err
}

// measureGroup starts new servers, and measures cells that have the same data.
func (r *runner) measureGroup(ctx context.Context, cells []cell) (err error) {
	fleet, err := compare.StartFleet(r.peers, compare.LogEverySec)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, fleet.Stop()) }()
	var servers []*server
	for i, t := range fleet.Targets {
		s := &server{name: r.peers[i].Name(), kevy: r.peers[i].IsKevy(), target: t, spare: r.spare}
		if _, err := bench.CPU(t.PID); err != nil {
			return fmt.Errorf("%s: CPU time: %w", s.name, err)
		}
		if s.client, err = bench.Connect(t.Addr); err != nil {
			return err
		}
		defer s.client.Close()

		// The sweep flushes its servers, so it must not mistake another one on the port for its own.
		if pid, err := s.info("process_id"); err != nil || pid != strconv.Itoa(t.PID) {
			return errors.Join(fmt.Errorf("%s: the server at %s is not process %d", s.name, t.Addr, t.PID), err)
		}
		if cells[0].tls {
			if s.target, err = bench.OpenTLS(t, r.dir); err != nil {
				return fmt.Errorf("%s: TLS: %w", s.name, err)
			}
		}
		servers = append(servers, s)
	}

	data := cells[0].fillScript()
	for _, c := range cells {
		r.Progress.Say("%d/%d %.60s", len(r.result.Rows)+1, r.cells, c)
		row, err := r.measure(ctx, c, servers, data)
		if err != nil {
			return fmt.Errorf("%s: %w", c, err)
		}
		r.result.Rows = append(r.result.Rows, row)
	}
	return nil
}

// measure runs a cell in turns on the servers that have its commands.
func (r *runner) measure(ctx context.Context, c cell, servers []*server, data *bench.Script) (Row, error) {
	var trials []*trial
	for _, s := range servers {
		t, err := r.prepare(ctx, c, s, data)
		if err != nil {
			return Row{}, fmt.Errorf("%s: %w", s.name, err)
		}
		if t != nil {
			trials = append(trials, t)
		}
	}

	want := r.Time
	if c.clients > 0 {
		want *= loadFactor
	}
	samples := make([][]float64, len(trials))
	for round := range r.Rounds {
		for turn := range trials {
			i := bench.TurnOf(round, turn, len(trials))
			cpu, err := trials[i].sample(ctx, 1+round, want)
			if err != nil {
				return Row{}, fmt.Errorf("%s: %w", trials[i].server.name, err)
			}
			samples[i] = append(samples[i], cpu)
		}
	}

	row := Row{Cell: c.String(), Load: c.clients > 0, Huge: c.huge, CPU: map[string]float64{}}
	for i, t := range trials {
		if err := errors.Join(t.checkSize(), t.checkCounter()); err != nil {
			return Row{}, fmt.Errorf("%s: %w", t.server.name, err)
		}
		cpu := bench.Median(samples[i])
		row.CPU[t.server.name] = cpu
		if !t.server.kevy {
			row.Ratio = max(row.Ratio, row.CPU[servers[0].name]/cpu)
			row.Allowance = t.allowed
		}
	}
	return row, nil
}

// prepare returns a trial that has run once, or nil if the server lacks a command of the cell.
func (r *runner) prepare(ctx context.Context, c cell, s *server, data *bench.Script) (*trial, error) {
	if known, err := s.knows(parseRow(c.row)); !known {
		return nil, err
	}
	if err := s.fill(ctx, c.group, data); err != nil {
		return nil, err
	}
	t, err := newTrial(c, s)
	if err != nil {
		return nil, err
	}
	return t, t.warmUp(ctx, r.Pipeline)
}
