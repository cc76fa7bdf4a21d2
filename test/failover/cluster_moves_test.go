package failover

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/testkit/faults"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// moveStep is a point at which the patched binary can stop a move.
type moveStep struct {
	name     string
	onSource bool               // the source's primary stops there; else the target's
	state    topology.MoveState // of the move in etcd
}

var moveSteps = []moveStep{
	{"recorded", false, topology.Copying},  // in etcd; no log has a marker of the move
	{"copying", false, topology.Copying},   // the target has some of the keys
	{"released", true, topology.Copying},   // the marker is committed, and the target does not know
	{"applied", false, topology.Copying},   // the target has committed all changes
	{"switched", false, topology.Switched}, // in etcd; nobody serves the slots
	{"acquired", false, topology.Switched}, // the target serves the slots, and the source does not know
	{"ceded", true, topology.Switched},     // the source still has all keys
	{"deleting", true, topology.Switched},  // the source has deleted some of the keys
}

// A mishap hits a move that has stopped. It calls proceed to let the move continue, and leaves the
// nodes that it has killed down.
type mishap struct {
	name string
	run  func(r *clusterRun, source, target *group.Node, proceed func())
}

var (
	killSource = mishap{"kill the source", func(r *clusterRun, source, _ *group.Node, proceed func()) {
		r.kill(source, proceed)
	}}
	killTarget = mishap{"kill the target", func(r *clusterRun, _, target *group.Node, proceed func()) {
		r.kill(target, proceed)
	}}
	killEtcd = mishap{"kill etcd", func(r *clusterRun, _, _ *group.Node, proceed func()) {
		r.etcd.stop()
		proceed()
		time.Sleep(pick(300*time.Millisecond, time.Second))
		r.etcd.start()
	}}
	pauseSource = mishap{"pause the source", func(r *clusterRun, source, _ *group.Node, proceed func()) {
		r.pause(source, proceed)
	}}
	pauseTarget = mishap{"pause the target", func(r *clusterRun, _, target *group.Node, proceed func()) {
		r.pause(target, proceed)
	}}
	cancelMove = mishap{"cancel", func(_ *clusterRun, source, _ *group.Node, proceed func()) {
		go func() { _, _ = source.Do("CLUSTER", "CANCELSLOTMIGRATIONS") }() // it may be too late
		proceed()
	}}
)

// kill kills a primary. Mostly a replica takes over. Else the node is back before that.
func (r *clusterRun) kill(primary *group.Node, proceed func()) {
	primary.Kill()
	proceed()
	if r.rng.IntN(4) > 0 {
		primary.Group().WaitPrimary()
	}
}

// pause stops a primary until a replica has taken over. The node then continues its old move.
func (r *clusterRun) pause(primary *group.Node, proceed func()) {
	primary.Pause()
	proceed()
	primary.Group().WaitPrimary()
	r.ledger.waitWrites()
	primary.Resume()
}

// trial is a mishap at a step.
type trial struct {
	step   moveStep
	mishap mishap
}

func (c trial) String() string { return c.mishap.name + " at " + c.step.name }

// planTrials returns the trials of a run, in random order. The long form has each kill at each
// step, and one more mishap at each step. The short form has one mishap at each step.
func planTrials(rng *rand.Rand) (trials []trial) {
	deadly, others := []mishap{killSource, killTarget, killEtcd}, []mishap{pauseSource, pauseTarget, cancelMove}
	for i, s := range rng.Perm(len(moveSteps)) {
		short := append(slices.Clip(deadly), pauseSource)[i%4:][:1]
		for _, m := range pick(short, append(slices.Clip(deadly), others[i%len(others)])) {
			trials = append(trials, trial{moveSteps[s], m})
		}
	}
	rng.Shuffle(len(trials), func(i, j int) { trials[i], trials[j] = trials[j], trials[i] })
	return trials
}

// clusterRun is a cluster under load.
type clusterRun struct {
	*clusterWorld
	rng     *rand.Rand
	history *recorder
	ledger  *ledger
	relays  []*clusterSink
	hit     []string // the trials that have taken place
}

// try stops the next move at a step, and lets the mishap happen there. begin starts moves. It is
// called again if they end before the step, as after a failover on a busy machine.
func (r *clusterRun) try(c trial, begin func()) {
	r.t.Helper()
	serial := r.settle().Serial
	r.stopAt(c.step.name)
	var node *group.Node
	var id uint64
	r.waitFor("a move to reach the step "+c.step.name, func() bool {
		if node, id = r.stopped(c.step.name, serial); node == nil && r.idle() {
			begin()
		}
		return node != nil
	})

	move := r.stoppedMove(node, id, c.step)
	source, target := r.Group(move.From).WaitPrimary(), r.Group(move.To).WaitPrimary()
	logStep(r.t, "%s: move %d of %d slots from %s (node %s) to %s (node %s)",
		c, move.ID, move.Slots.Len(), move.From, source.Name, move.To, target.Name)

	// Restarts and restores then begin with a snapshot from the middle of a move.
	if r.rng.IntN(2) == 0 {
		for _, n := range slices.Concat(source.Group().Nodes, target.Group().Nodes) {
			_, _ = n.Do("BGSAVE") // one may be running
		}
	}
	time.Sleep(pick(100*time.Millisecond, 300*time.Millisecond)) // of load at this step
	if r.rng.IntN(3) == 0 {
		oneOf(r.rng, r.relays).restart()
	}
	c.mishap.run(r, source, target, func() { r.stopAt("") })
	r.hit = append(r.hit, c.String())

	if ended := r.settle().Move(move.ID); ended != nil {
		logStep(r.t, "move %d is %s %s", move.ID, ended.State, ended.Why)
	}
	r.history.waitWrites()
}

// idle reports whether no node knows of a move that has not ended.
func (r *clusterRun) idle() bool {
	return !slices.ContainsFunc(r.Nodes(), func(n *group.Node) bool {
		m, err := n.Map()
		return err != nil || slices.ContainsFunc(m.Topology.Moves, func(m topology.Move) bool { return !m.Ended() })
	})
}

// stoppedMove returns the move that a node has stopped. The node's group must have the role that
// the step says, and the move the state. A busy machine can have aborted a move that was not
// switched.
func (r *clusterRun) stoppedMove(n *group.Node, id uint64, step moveStep) (move *topology.Move) {
	r.t.Helper()
	r.Wait(fmt.Sprintf("node %s to know move %d at the step %s", n.Name, id, step.name), func() error {
		m, err := n.Map()
		if err != nil {
			return err
		}
		if move = m.Topology.Move(id); move == nil {
			return errors.New("it does not")
		}
		aborted := step.state == topology.Copying && (move.State == topology.Aborted || move.State == topology.Failed)
		if step.onSource != (move.From == n.Group().Name) || move.State != step.state && !aborted {
			return fmt.Errorf("the move is %+v", move)
		}
		return nil
	})
	return move
}

// migrate runs a trial on a move of a third of a group's slots, and of the large key if the group
// has that. The clients of the history work on these slots.
func (r *clusterRun) migrate(c trial, from, to *group.Group) {
	r.t.Helper()
	var slots slot.Set
	r.try(c, func() {
		owned := r.settle().Group(from.Name).Slots
		all := slices.Collect(owned.Slots())
		if slots = (slot.Set{}); owned.HasKey([]byte(largeKey)) {
			slots.Add(slot.Of([]byte(largeKey)))
		}
		for _, s := range all[r.rng.IntN(len(all)*2/3):][:len(all)/3] {
			slots.Add(s)
		}
		r.history.moveTo(slots, r.rng)
		r.history.waitWrites()

		args := []string{"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE"}
		for _, span := range slots.Ranges() {
			args = append(args, strconv.Itoa(span.First), strconv.Itoa(span.Last))
		}
		args = append(args, "NODE", to.WaitPrimary().Must("CLUSTER", "MYID").Text())
		if reply, err := from.WaitPrimary().Do(args...); errors.Join(err, reply.Err()) != nil {
			logStep(r.t, "%q: %v", args, errors.Join(err, reply.Err()))
		}
	})
}

// runTool runs a trial on the first move of kevy cluster rebalance or drain. The tool is killed
// afterwards, and a second run of it has to finish the work.
func (r *clusterRun) runTool(c trial, args ...string) {
	r.t.Helper()
	args = slices.Concat([]string{"cluster"}, args, []string{"--addr", r.Nodes()[0].Addr(), "--yes"})
	r.history.moveTo(slot.All(), r.rng)
	var tool *process
	r.try(trial{c.step, mishap{c.mishap.name, func(r *clusterRun, source, target *group.Node, proceed func()) {
		c.mishap.run(r, source, target, func() { tool.kill(); proceed() })
	}}}, func() {
		if tool == nil || tool.exited() {
			tool = startProcess(r.t, proc.Loopback, r.binary, args...)
		}
	})

	logStep(r.t, "kevy %q", args)
	r.Wait("the tool to succeed", func() error {
		_, err := output(r.binary, args...)
		return err
	})
}

// randomMove runs a trial on a move from the group with the most slots to another one.
func (r *clusterRun) randomMove(c trial) {
	r.t.Helper()
	largest := slices.MaxFunc(r.settle().Groups, func(a, b topology.Group) int { return a.Slots.Len() - b.Slots.Len() })
	from := r.Group(largest.Name)
	others := slices.DeleteFunc(slices.Clone(r.Groups), func(g *group.Group) bool { return g == from })
	r.migrate(c, from, oneOf(r.rng, others))
}

// checkShares checks how many slots each group has, give or take one.
func (r *clusterRun) checkShares(want ...int) {
	r.t.Helper()
	for i, g := range r.settle().Groups {
		if n := g.Slots.Len(); n < want[i] || n > want[i]+min(1, want[i]) {
			r.t.Fatalf("%s has %d slots, not %d", g.Name, n, want[i])
		}
	}
}

// A move must leave no slot with two owners, and no key lost or doubled. A cluster grows from one
// group to three and shrinks to two, under load, with a mishap in each move. Then the logs must
// explain all that clients and consumers have seen, and the archive must restore the keys of any
// time.
func TestClusterGrowsAndShrinks(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	t.Logf("seed %d", *seedFlag)
	r := &clusterRun{clusterWorld: startCluster(t, faults.Set{}), rng: newRand(0)}
	r.relays = append(r.relays, startClusterRelay(r.clusterWorld))
	tail := startTail(r.clusterWorld)
	r.ledger, r.history = startLedger(r.clusterWorld), recordCluster(r.clusterWorld)
	began := time.Now()

	trials := planTrials(r.rng)
	for i, c := range trials {
		switch i {
		case 0:
			r.addGroup()
			r.randomMove(c)
		case len(trials) / 4:
			r.addGroup()
			r.runTool(c, "rebalance")
			r.checkShares(slot.Count/3, slot.Count/3, slot.Count/3)
			r.relays = append(r.relays, startClusterRelay(r.clusterWorld, "--copy"))
		case len(trials) - 1:
			r.runTool(c, "drain", "g1")
			r.checkShares(0, slot.Count/2, slot.Count/2)
		default:
			r.randomMove(c)
		}
		if t.Failed() {
			return
		}
	}
	t.Logf("%d trials: %q", len(r.hit), r.hit)

	r.ledger.waitWrites()
	r.ledger.stop()
	ended := time.Now()
	for _, violation := range r.history.check() {
		t.Error(violation)
	}
	logs := r.checkEnd()
	logStep(t, "the logs and the keys are checked")
	tail.check(logs.changes)
	r.relays[0].checkChanges(logs.changes)
	r.relays[1].checkKeys(r.ledger.fold(logs.changes))
	logStep(t, "the consumers are checked")
	r.checkRestores(logs, began, ended)
}

// TestCheckCatchesABrokenMove shows that TestClusterGrowsAndShrinks can fail. A source that serves
// released slots acknowledges writes that the target lacks, and shows old values.
func TestCheckCatchesABrokenMove(t *testing.T) {
	if !*longFlag {
		t.Skip("only with -failover.long")
	}
	t.Parallel()
	r := &clusterRun{clusterWorld: startCluster(t, faults.Set{NoClose: true}), rng: newRand(0)}
	r.relays = append(r.relays, startClusterRelay(r.clusterWorld))
	r.ledger, r.history = startLedger(r.clusterWorld), recordCluster(r.clusterWorld)
	r.addGroup()
	wait := mishap{"wait", func(r *clusterRun, _, _ *group.Node, proceed func()) { r.history.waitWrites(); proceed() }}
	acquired := slices.IndexFunc(moveSteps, func(s moveStep) bool { return s.name == "acquired" })
	r.randomMove(trial{moveSteps[acquired], wait})
	r.ledger.stop()

	violations := r.history.check()
	_, err := readLogs(r.binary, r.primaryDirs())
	if len(violations) == 0 || err == nil {
		t.Fatalf("%d histories are not linearizable, and the check of the logs returns %v", len(violations), err)
	}
	t.Logf("%d violations; %s\nthe logs: %v", len(violations), violations[0], err)
}
