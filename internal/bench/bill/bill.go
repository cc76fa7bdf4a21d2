package bill

import (
	"context"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/bench/compare"
)

// Options say what Run measures.
type Options struct {
	bench.CellOptions
	Keys uint64 // number of sessions; the other loads have data in proportion
}

// cell is one load on one kind of server.
type cell struct {
	load   load
	group  bool // a primary with two replicas
	server string
	peer   compare.Peer
	flags  []string
	// follows is the Redis that takes the load, if the cell measures only a replica of it.
	follows *compare.Peer
	// container, if not 0, limits a kevy to so many times maxmemory, plus 75 MB.
	container float64
}

// what names the layout and the load. The cells that are compared have the same name.
func (c *cell) what() string {
	if c.follows != nil {
		return "follower/" + c.load.name
	}
	if c.load.reads != nil {
		return "tight/" + c.load.name
	}
	if c.group {
		return "group/" + c.load.name
	}
	return "single/" + c.load.name
}

func (c *cell) String() string { return c.what() + "/" + c.server }

// cellsOf returns all cells. The first peer is the kevy that is measured.
func cellsOf(peers []compare.Peer) (cells []cell) {
	for _, group := range []bool{false, true} {
		for _, l := range loads {
			for i, p := range peers {
				c := cell{load: l, group: group, server: p.Name(), peer: p}
				if p.IsKevy() {
					c.flags = l.quickSealing(p.Shards())
				}
				cells = append(cells, c)
				if i == 0 && !group && l.steady != nil {
					c.server += "-no-history"
					c.flags = slices.Concat(c.flags, []string{"--history-keep-time", "0"})
					cells = append(cells, c)
				}
			}
		}
	}
	return slices.Concat(cells, followerCells(peers), tightCells(peers))
}

// followerCells returns the cells in which each kevy, and a Redis, is the replica of that Redis.
func followerCells(peers []compare.Peer) (cells []cell) {
	redis := slices.IndexFunc(peers, func(p compare.Peer) bool { return !p.IsKevy() })
	if redis < 0 {
		return nil
	}
	for _, l := range loads {
		for i, p := range peers {
			c := cell{load: l, server: p.Name(), peer: p, follows: &peers[redis]}
			if p.IsKevy() {
				c.flags = l.quickSealing(p.Shards())
			}
			if l.steady != nil && (p.IsKevy() || i == redis) {
				cells = append(cells, c)
			}
		}
	}
	return cells
}

// choose returns the cells that the options ask for.
func (o *Options) choose(peers []compare.Peer) ([]cell, error) {
	match, err := o.Check("--keys", o.Keys)
	if err != nil {
		return nil, err
	}
	all := cellsOf(peers)
	cells := slices.DeleteFunc(slices.Clone(all), func(c cell) bool { return !match.MatchString(c.String()) })
	if len(cells) == 0 {
		return nil, fmt.Errorf("--cells %q matches no cell; their names go from %s to %s",
			o.Cells, &all[0], &all[len(all)-1])
	}
	return cells, nil
}

// Run measures the cells in turns, one at a time.
func Run(ctx context.Context, o Options, peers []compare.Peer) (Result, error) {
	cells, err := o.choose(peers)
	if err != nil {
		return nil, err
	}
	defer o.Progress.Clear()

	begun := 0
	runs, err := bench.InTurns(o.Rounds, len(cells), func(_, i int) (Row, error) {
		begun++
		o.Progress.Say("run %d of %d: %s", begun, o.Rounds*len(cells), &cells[i])
		row, err := cells[i].run(ctx, &o)
		if err != nil {
			return row, fmt.Errorf("%s: %w", &cells[i], err)
		}
		return row, nil
	})
	if err != nil {
		return nil, err
	}
	return resultOf(cells, runs), nil
}
