package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// MoveOptions say what Move measures. Frames is the number of keys that move. As many stay.
type MoveOptions struct {
	FeedOptions
	Kevy     string   // path of the binary
	Valkey   string   // path of valkey-server; empty: it is left out
	Replicas int      // of each primary
	Scale    uint64   // kevy is also measured with so many times the keys, if that is more than 1
	Flags    []string // further flags of each kevy
}

// MoveResult is what Move measured.
type MoveResult struct {
	Cases []MoveRow `json:"cases"`
}

// MoveRow is the result of one server and number of keys. Its times are medians over the rounds,
// except for LongestWait.
type MoveRow struct {
	Server      string  `json:"server"`
	Keys        uint64  `json:"keys"`
	Switched    float64 `json:"switched_s"`        // until the source redirects clients
	Done        float64 `json:"done_s"`            // until it has deleted the keys, and the replicas have everything
	LongestWait float64 `json:"longest_wait_ms"`   // of a client, with its redirection, in any round
	Writes      float64 `json:"writes_per_second"` // of the clients meanwhile
}

// Table lays the result out. The last column compares Done with that of the first case.
func (r MoveResult) Table() *Table {
	t := &Table{Head: []string{"server", "keys", "switched s", "done s", "longest wait ms", "writes/s", "ratio"}}
	for _, c := range r.Cases {
		t.Add(c.Server, Count(float64(c.Keys)), Number(c.Switched), Number(c.Done), Number(c.LongestWait),
			Count(c.Writes), Number(ratio(c.Done, r.Cases[0].Done)))
	}
	return t
}

// Move measures CLUSTER MIGRATESLOTS of half of the slots to an empty primary, while clients write.
// Each round starts new servers.
func Move(ctx context.Context, o MoveOptions) (r MoveResult, err error) {
	o.EnsureDefaults()
	if o.Replicas < 0 || o.Clients < 0 || o.Pipeline < 0 || o.Rounds < 0 || o.Size < 0 {
		return r, errors.New("replicas, clients, pipeline, rounds and size can't be negative")
	}
	r.Cases = []MoveRow{{Server: kevyName, Keys: o.Frames}}
	if o.Valkey != "" {
		r.Cases = append(r.Cases, MoveRow{Server: valkeyName, Keys: o.Frames})
	}
	if o.Scale > 1 {
		r.Cases = append(r.Cases, MoveRow{Server: kevyName, Keys: o.Scale * o.Frames})
	}

	rounds := make([][]MoveRow, len(r.Cases))
	for round := range o.Rounds {
		for turn := range r.Cases {
			i := TurnOf(round, turn, len(r.Cases))
			row := r.Cases[i]
			if err := row.measure(ctx, &o); err != nil {
				return r, fmt.Errorf("%s: %w", row.Server, err)
			}
			rounds[i] = append(rounds[i], row)
		}
	}
	for i, rows := range rounds {
		c := &r.Cases[i]
		c.Switched = MedianOf(rows, func(r MoveRow) float64 { return r.Switched })
		c.Done = MedianOf(rows, func(r MoveRow) float64 { return r.Done })
		c.Writes = MedianOf(rows, func(r MoveRow) float64 { return r.Writes })
		for _, row := range rows {
			c.LongestWait = max(c.LongestWait, row.LongestWait)
		}
	}
	return r, nil
}

// measure starts the servers of a case, and moves the slots once.
func (row *MoveRow) measure(ctx context.Context, o *MoveOptions) (err error) {
	dir, err := os.MkdirTemp("", "kevy-bench-")
	if err != nil {
		return err
	}
	var p pair
	defer func() { err = errors.Join(err, p.source.Stop(), p.target.Stop(), os.RemoveAll(dir)) }()
	if err := p.start(ctx, row.Server, filepath.Join(dir, row.Server), o); err != nil {
		return err
	}
	if err := Fill(ctx, p.source.primary, 2*row.Keys, o.Size, o.Progress); err != nil {
		return err
	}
	if err := p.source.CatchUp(ctx); err != nil {
		return err
	}

	writing, stop := context.WithCancel(ctx)
	writers := make([]movingWriter, o.Clients)
	var running sync.WaitGroup
	for i := range writers {
		running.Go(func() { writers[i].err = writers[i].run(writing, &p, 2*row.Keys, &o.FeedOptions) })
	}
	o.Progress.Say("moving %s keys on %s", Count(float64(row.Keys)), row.Server)
	defer o.Progress.Clear()
	err = row.timeMove(ctx, &p)
	stop()
	running.Wait()

	for _, w := range writers {
		row.LongestWait = max(row.LongestWait, w.longest.Seconds()*1e3)
		row.Writes += float64(w.writes) / row.Done
		err = errors.Join(err, w.err)
	}
	return err
}

// movingKey is in the slot 15495, which moves.
const movingKey = "a"

// timeMove moves the upper half of the slots.
func (row *MoveRow) timeMove(ctx context.Context, p *pair) error {
	id, err := Ask(p.target.primary.Addr, "CLUSTER", "MYID")
	if err != nil {
		return err
	}
	c, err := dial(p.source.primary.Addr)
	if err != nil {
		return err
	}
	defer c.close()

	began := time.Now()
	if _, err := c.do("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "8192", "16383", "NODE", fmt.Sprint(id)); err != nil {
		return err
	}
	err = until(ctx, "the end of the move", func() (bool, error) {
		if _, err := c.do("EXISTS", movingKey); isMoved(err) && row.Switched == 0 {
			row.Switched = time.Since(began).Seconds()
		}
		v, err := c.do("CLUSTER", "GETSLOTMIGRATIONS")
		text := fmt.Sprint(v)
		if strings.Contains(text, " state failed ") {
			return false, fmt.Errorf("bench: the move has failed: %s", text)
		}
		return row.Switched != 0 && strings.Contains(text, " state success "), err
	})
	if err == nil {
		err = errors.Join(p.source.CatchUp(ctx), p.target.CatchUp(ctx))
	}
	row.Done = time.Since(began).Seconds()
	return err
}

// movingWriter is a client that sets random keys on the source, and follows MOVED to the target.
type movingWriter struct {
	writes  int
	longest time.Duration // of a pipeline
	err     error
}

func (w *movingWriter) run(ctx context.Context, p *pair, keys uint64, o *FeedOptions) error {
	var conns [2]*conn
	for i, t := range []*Team{&p.source, &p.target} {
		c, err := dial(t.primary.Addr)
		if err != nil {
			return err
		}
		defer c.close()
		conns[i] = c
	}

	value, began := strings.Repeat("x", o.Size), time.Now()
	var names []string
	for ctx.Err() == nil {
		for range o.Pipeline {
			names = append(names, fmt.Sprintf("key:%0*d", len(KeyNumber), rand.Uint64N(keys)))
		}
		sent := time.Now()
		for hop := 0; len(names) > 0; hop++ {
			var err error
			if names, err = setAll(conns[hop%2], names, value); err != nil {
				return err
			}
		}
		w.writes, w.longest = w.writes+o.Pipeline, max(w.longest, time.Since(sent))
		if o.Rate > 0 {
			time.Sleep(time.Duration(float64(w.writes*o.Clients)/o.Rate*float64(time.Second)) - time.Since(began))
		}
	}
	return nil
}

// setAll sets keys in one pipeline, and returns those that another server has.
func setAll(c *conn, keys []string, value string) (moved []string, err error) {
	for _, key := range keys {
		c.out = appendCommand(c.out, "SET", key, value)
	}
	err = errors.Join(c.nc.SetDeadline(time.Now().Add(ioLimit)), c.send())
	moved = slices.DeleteFunc(keys, func(string) bool {
		if err != nil {
			return true
		}
		failure := c.skip()
		if !isMoved(failure) {
			err = failure
		}
		return !isMoved(failure)
	})
	return moved, err
}
