package rebalance

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

const (
	// pollEvery is the time between two looks at the cluster.
	pollEvery = 50 * time.Millisecond
	// errorLimit is how long a node may fail to answer, which is more than any failover takes.
	errorLimit = time.Minute
	// maxTries is how often a move between two groups may fail in a row.
	maxTries = 5
)

// Cluster is the connection to a cluster. It is not safe for concurrent use.
type Cluster struct {
	// Addr is any node. When it does not answer, the other nodes are asked.
	Addr string
	// Ports says which port of the other nodes is used.
	Ports replgroup.PortKind
	// Do runs a command on a node. An error reply is a client.Error.
	Do func(ctx context.Context, addr string, args ...string) (any, error)

	newest *topology.Map
}

// Map returns the newest map that the cluster has shown.
func (c *Cluster) Map(ctx context.Context) (*topology.Map, error) {
	err := c.readMap(ctx, c.Addr)
	if err == nil || c.newest == nil {
		return c.newest, err
	}

	// The node may be down, or be one that the plan has drained. Any other node of the last map will
	// do, and is asked first from now on.
	for _, r := range c.newest.Records {
		for _, p := range r.Nodes {
			if addr := c.addr(&p); ctx.Err() == nil && c.readMap(ctx, addr) == nil {
				c.Addr = addr
				return c.newest, nil
			}
		}
	}
	return nil, err
}

// readMap takes a node's map, unless it is older than one that another node has shown.
func (c *Cluster) readMap(ctx context.Context, addr string) error {
	reply, err := c.Do(ctx, addr, "CLUSTER.MAP")
	if err != nil {
		return err
	}

	// With an older map, a move that has been started would be started again.
	m, err := topology.Decode([]byte(fmt.Sprint(reply)))
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", addr, err)
	case c.newest != nil && m.Topology.ID == c.newest.Topology.ID && m.Topology.Serial < c.newest.Topology.Serial:
		return fmt.Errorf("%s has an outdated map of the cluster", addr)
	}
	c.newest = m
	return nil
}

func (c *Cluster) addr(p *replgroup.Peer) string {
	return net.JoinHostPort(p.Host, strconv.Itoa(p.PortFor(c.Ports)))
}

// primary returns the primary of a group.
func (c *Cluster) primary(group string) (replgroup.Peer, error) {
	p, ok := c.newest.Primary(group)
	if !ok {
		return p, fmt.Errorf("the replica group %s has no primary", group)
	}
	return p, nil
}

// Progress is a move that is under way.
type Progress struct {
	topology.Move
	Doing                       string // the state in CLUSTER GETSLOTMIGRATIONS
	Keys, TotalKeys, Bytes, Lag int64
}

// Observer is told how a run proceeds.
type Observer interface {
	// Ended is called once for each move that has succeeded or failed.
	Ended(mv *topology.Move)
	// Running is called again and again with the moves that are under way.
	Running(moves []Progress)
}

// run is the state of Run.
type run struct {
	*Cluster
	plan     *Plan
	observer Observer
	reported map[uint64]bool   // the moves whose end the observer knows
	failures map[[2]string]int // in a row, by source and target
}

// finalError ends a run at once. After other errors it tries again.
type finalError struct{ error }

// Run carries out a plan that was made from the result of Map. It returns when all moves have ended
// and their leftovers are deleted. If ctx ends, the moves that are under way continue.
func (c *Cluster) Run(ctx context.Context, p *Plan, o Observer) error {
	r := run{Cluster: c, plan: p, observer: o, reported: map[uint64]bool{}, failures: map[[2]string]int{}}

	// Moves that have ended before the run are not its results, and must not count as its failures.
	for i := range c.newest.Topology.Moves {
		mv := &c.newest.Topology.Moves[i]
		r.reported[mv.ID] = mv.Ended() || mv.State == topology.Aborted
	}

	// Most errors pass, as during a failover. The run gives up only on an error that can't pass, or
	// when no step has worked for a long time.
	for worked := time.Now(); ; {
		done, err := r.step(ctx)
		_, final := errors.AsType[finalError](err)
		switch {
		case err == nil && done:
			return nil
		case err == nil:
			worked = time.Now()
		case final || denied(err) || time.Since(worked) > errorLimit:
			return err
		}
		if retry.Sleep(ctx, pollEvery) != nil {
			return context.Cause(ctx)
		}
	}
}

// denied reports whether a node has refused the login or the user.
func denied(err error) bool {
	reply, _ := errors.AsType[client.Error](err)
	code, _, _ := strings.Cut(string(reply), " ")
	return code == "NOPERM" || code == "NOAUTH" || code == "WRONGPASS"
}

// step looks at the cluster, and starts the moves that can start.
func (r *run) step(ctx context.Context) (done bool, err error) {
	// All that follows is derived from one map.
	m, err := r.Map(ctx)
	if err == nil {
		err = r.markDrained(ctx, m.Topology)
	}
	if err == nil {
		err = r.reportEnds(m.Topology)
	}
	if err != nil {
		return false, err
	}

	// A move counts for this run if it keeps a group of the plan busy.
	var running []Progress
	var errs []error
	busy := map[string]bool{}
	for i := range m.Topology.Moves {
		mv := &m.Topology.Moves[i]
		busy[mv.From], busy[mv.To] = busy[mv.From] || mv.Occupies(mv.From), busy[mv.To] || mv.Occupies(mv.To)
		if slices.ContainsFunc(r.plan.Moves, func(t Transfer) bool { return mv.Occupies(t.From) || mv.Occupies(t.To) }) {
			p, err := r.progress(ctx, mv)
			running, errs = append(running, p), append(errs, err)
		}
	}
	r.observer.Running(running)

	// A group takes part in one move at a time. Moves between other groups run side by side. The run
	// is done when none is running and none remains.
	remaining := r.plan.remaining(m.Topology)
	for _, t := range remaining {
		if !busy[t.From] && !busy[t.To] {
			busy[t.From], busy[t.To] = true, true
			errs = append(errs, r.start(ctx, &t))
		}
	}
	return len(running)+len(remaining) == 0, errors.Join(errs...)
}

// markDrained records in the topology which groups the plan drains. Those that take slots again go
// first, because one group must always be able to.
func (r *run) markDrained(ctx context.Context, t *topology.Topology) error {
	for _, drained := range []bool{false, true} {
		for _, share := range r.plan.Groups {
			if g := t.Group(share.Name); g == nil || g.Drained == drained || share.Drained != drained {
				continue
			}
			answer := map[bool]string{false: "NO", true: "YES"}[drained]
			if _, err := r.Do(ctx, r.Addr, "CLUSTER.DRAIN", share.Name, answer); err != nil {
				return err
			}
		}
	}
	return nil
}

// reportEnds reports the moves that have ended since the last call. It returns an error if the run
// must not start one of them again.
func (r *run) reportEnds(t *topology.Topology) error {
	for i := range t.Moves {
		mv := &t.Moves[i]

		// An aborted move counts as ended, although its target may still delete keys. Moves of slots that
		// the plan does not have are somebody else's.
		if r.reported[mv.ID] || !mv.Ended() && mv.State != topology.Aborted {
			continue
		}
		r.reported[mv.ID] = true
		if !slices.ContainsFunc(r.plan.Moves, func(t Transfer) bool { return t.Slots.Overlaps(&mv.Slots) }) {
			continue
		}
		r.observer.Ended(mv)

		// step starts a failed move again. That ends if an administrator has cancelled the move, or after
		// too many failures in a row.
		pair := [2]string{mv.From, mv.To}
		r.failures[pair]++
		switch {
		case mv.State == topology.Done:
			r.failures[pair] = 0
		case mv.Cancelled:
			return finalError{fmt.Errorf("the move from %s to %s was cancelled", mv.From, mv.To)}
		case r.failures[pair] == maxTries:
			return finalError{fmt.Errorf("the move from %s to %s has failed %d times: %s", mv.From, mv.To, maxTries, mv.Why)}
		}
	}
	return nil
}

// start starts a move.
func (r *run) start(ctx context.Context, t *Transfer) error {
	from, err := r.primary(t.From)
	if err != nil {
		return err
	}
	to, err := r.primary(t.To)
	if err != nil {
		return err
	}

	// The source's primary takes the order, which names the target by one of its nodes.
	args := []string{"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE"}
	part := r.nextPart(ctx, t, &from, &to)
	for _, slots := range part.Ranges() {
		args = append(args, strconv.Itoa(slots.First), strconv.Itoa(slots.Last))
	}
	if _, err := r.Do(ctx, r.addr(&from), append(args, "NODE", to.ID)...); err != nil {
		return err
	}
	return r.readMap(ctx, r.addr(&from)) // no map without the move counts from now on
}

// progress asks the group that is working on a move how far it is.
func (r *run) progress(ctx context.Context, mv *topology.Move) (Progress, error) {
	// The source knows how far the copy is. The target has the next step after an abort, and between
	// the switch and its marker acquired.
	p, group := Progress{Move: *mv, Doing: "waiting"}, mv.From
	if mv.State == topology.Aborted || mv.State == topology.Switched && mv.AcquiredMS == 0 {
		group = mv.To
	}
	node, err := r.primary(group)
	var reply any
	if err == nil {
		reply, err = r.Do(ctx, r.addr(&node), "CLUSTER", "GETSLOTMIGRATIONS")
	}

	// The reply has a list of names and values for each move, and a move's name is its id. Without a
	// reply the move is still shown, as waiting.
	migrations, _ := reply.([]any)
	for _, migration := range migrations {
		fields, _ := migration.([]any)
		field := func(name string) any {
			if i := slices.Index(fields, any(name)); i >= 0 && i+1 < len(fields) {
				return fields[i+1]
			}
			return nil
		}
		number := func(name string) int64 { n, _ := field(name).(int64); return n }
		if id, _ := strconv.ParseUint(fmt.Sprint(field("name")), 10, 64); id == mv.ID {
			p.Doing, p.Keys, p.TotalKeys = fmt.Sprint(field("state")), number("keys_copied"), number("keys_total")
			p.Bytes, p.Lag = number("bytes_copied"), number("lag_frames")
		}
	}
	return p, err
}
