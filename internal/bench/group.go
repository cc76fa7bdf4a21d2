package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// GroupOptions say what Group measures. Frames is the number of keys.
type GroupOptions struct {
	FeedOptions
	Kevy  string   // path of the binary
	Redis string   // path of redis-server; empty: the case redis is left out, unless Cases names it
	Cases []string // of GroupCases; empty: all
	Flags []string // further flags of each kevy
}

// groupCase is one load on one arrangement of servers.
type groupCase struct {
	name, title string
	layout      layout
	op          Op
	wait        int // replicas to WAIT for after each pipeline
}

var groupCases = []groupCase{
	{"group", "SET, group of three", layoutGroup, Set, 0},
	{"async", "SET, two asynchronous replicas", layoutKevy, Set, 0},
	{"wait", "SET, WAIT 2", layoutKevy, Set, 2},
	{"redis", "SET, WAIT 2, Redis", layoutRedis, Set, 2},
	{"get-group", "GET, group of three", layoutGroup, Get, 0},
	{"get-single", "GET, single server", layoutSingle, Get, 0},
	{"cluster", "SET, group of three in a cluster", layoutCluster, Set, 0},
	{"get-cluster", "GET, group of three in a cluster", layoutCluster, Get, 0},
}

// groupRatios names the pairs of cases that are compared.
var groupRatios = []struct {
	of, to string
	cpu    bool // compares the primary's CPU time instead of the rate
}{
	{"group", "async", false},
	{"group", "redis", false},
	{"wait", "redis", false},
	{"get-group", "get-single", true},
	{"cluster", "group", true},
	{"get-cluster", "get-group", true},
}

// GroupCases returns the names of the cases.
func GroupCases() (names []string) {
	for _, c := range groupCases {
		names = append(names, c.name)
	}
	return names
}

// GroupResult is what Group measured: medians over the rounds.
type GroupResult struct {
	Cases  []GroupRow   `json:"cases"`
	Ratios []GroupRatio `json:"ratios"`
}

// GroupRow is the result of one case.
type GroupRow struct {
	Name     string  `json:"name"`
	Title    string  `json:"title"`
	Rate     float64 `json:"per_second"`
	Primary  float64 `json:"primary_cpu_us"`  // for each command, as the next one
	Replicas float64 `json:"replicas_cpu_us"` // of both together
	P50      float64 `json:"p50_us"`          // of a pipeline, as the next one
	P99      float64 `json:"p99_us"`
}

// GroupRatio compares two cases. It is the median of the rounds' ratios, because a shared machine
// changes its speed more between rounds than within one.
type GroupRatio struct {
	Of      string  `json:"of"`
	To      string  `json:"to"`
	Measure string  `json:"measure"` // rate or CPU
	Ratio   float64 `json:"ratio"`
}

// Table lays the result out.
func (r GroupResult) Table() *Table {
	t := &Table{Head: []string{"case", "per second", "primary us", "replicas us", "p50 ms", "p99 ms", "ratio"}}
	for _, c := range r.Cases {
		t.Add(c.Name+": "+c.Title, Count(c.Rate), Number(c.Primary), Number(c.Replicas), Number(c.P50/1e3),
			Number(c.P99/1e3), "")
	}
	for _, x := range r.Ratios {
		t.Add(fmt.Sprintf("%s / %s, %s", x.Of, x.To, x.Measure), "", "", "", "", "", Number(x.Ratio))
	}
	return t
}

// chosen returns the cases to measure.
func (o *GroupOptions) chosen() ([]groupCase, error) {
	for _, name := range o.Cases {
		switch {
		case !slices.Contains(GroupCases(), name):
			return nil, fmt.Errorf("case %q: want some of %s", name, strings.Join(GroupCases(), ", "))
		case name == "redis" && o.Redis == "":
			return nil, errors.New("the case redis needs a redis-server: install one, or name it with --redis")
		}
	}
	return slices.DeleteFunc(slices.Clone(groupCases), func(c groupCase) bool {
		if len(o.Cases) > 0 {
			return !slices.Contains(o.Cases, c.name)
		}
		return c.layout == layoutRedis && o.Redis == ""
	}), nil
}

// Group measures what a replica group costs, against asynchronous replicas, WAIT and a single
// server, and what cluster mode adds. It starts all servers first, and then runs the cases in
// turns.
func Group(ctx context.Context, o GroupOptions) (r GroupResult, err error) {
	o.EnsureDefaults()
	cases, err := o.chosen()
	if err != nil {
		return r, err
	}
	dir, err := os.MkdirTemp("", "kevy-bench-")
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	// Cases with the same layout share their servers.
	teams := make(map[layout]*Team)
	for _, c := range cases {
		if teams[c.layout] != nil {
			continue
		}
		t := new(Team)
		teams[c.layout] = t
		defer func() { err = errors.Join(err, t.Stop()) }()
		if err := t.start(ctx, c.layout, filepath.Join(dir, c.name), &o); err != nil {
			return r, fmt.Errorf("%s: %w", c.name, err)
		}
	}

	rows := make(map[string][]GroupRow)
	for round := range o.Rounds {
		for turn := range cases {
			c := cases[TurnOf(round, turn, len(cases))]
			row, err := c.measure(ctx, teams[c.layout], &o.FeedOptions)
			if err != nil {
				return r, fmt.Errorf("%s: %w", c.name, err)
			}
			rows[c.name] = append(rows[c.name], row)
		}
	}
	return groupResult(cases, rows), nil
}

// measure runs the case once.
func (c groupCase) measure(ctx context.Context, t *Team, o *FeedOptions) (GroupRow, error) {
	var clocks []cpuClock
	for _, r := range t.replicas {
		clocks = append(clocks, startCPU(r.PID))
	}
	res, err := Load(ctx, t.primary, LoadOptions{
		Op: c.op, Wait: c.wait, Keys: o.Frames, Size: o.Size, Clients: o.Clients, Pipeline: o.Pipeline, Time: o.Time,
		Progress: o.Progress, Moved: c.layout == layoutCluster,
	})
	if err != nil {
		return GroupRow{}, err
	}

	// Replicas that are behind would take CPU from the next case.
	err = t.CatchUp(ctx)
	row := GroupRow{Rate: res.Rate, Primary: res.Server, P50: res.Latency.P50, P99: res.Latency.P99}
	for _, clock := range clocks {
		row.Replicas += clock.per(res.Ops).Server
	}
	return row, err
}

// groupResult takes the medians. rows has the rounds of each case, by the case's name.
func groupResult(cases []groupCase, rows map[string][]GroupRow) (r GroupResult) {
	for _, c := range cases {
		rounds := rows[c.name]
		r.Cases = append(r.Cases, GroupRow{
			Name: c.name, Title: c.title,
			Rate:     MedianOf(rounds, func(r GroupRow) float64 { return r.Rate }),
			Primary:  MedianOf(rounds, func(r GroupRow) float64 { return r.Primary }),
			Replicas: MedianOf(rounds, func(r GroupRow) float64 { return r.Replicas }),
			P50:      MedianOf(rounds, func(r GroupRow) float64 { return r.P50 }),
			P99:      MedianOf(rounds, func(r GroupRow) float64 { return r.P99 }),
		})
	}

	for _, pair := range groupRatios {
		of, to := rows[pair.of], rows[pair.to]
		if of == nil || to == nil {
			continue
		}
		measure, value := "rate", func(r GroupRow) float64 { return r.Rate }
		if pair.cpu {
			measure, value = "CPU", func(r GroupRow) float64 { return r.Primary }
		}
		var ratios []float64
		for i := range of {
			ratios = append(ratios, ratio(value(of[i]), value(to[i])))
		}
		r.Ratios = append(r.Ratios, GroupRatio{Of: pair.of, To: pair.to, Measure: measure, Ratio: Median(ratios)})
	}
	return r
}
