package failover

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// clusterStep is something that the operator of a cluster does.
type clusterStep struct {
	name        string
	weight      int
	least, most int // groups that the cluster must have
	run         func(*clusterStorm)
}

var clusterSteps = []*clusterStep{
	{"grow", 6, 1, 2, func(s *clusterStorm) { s.grow(s.unusedGroup()) }},
	{"move", 5, 2, 3, (*clusterStorm).move},
	{"shrink", 4, 2, 3, (*clusterStorm).shrink},
	{"restore", 5, 2, 3, func(s *clusterStorm) { s.restore(func(all []backup) backup { return lately(s.rng, all) }) }},
	{"restore-oldest", 1, 2, 3, func(s *clusterStorm) { s.restore(func(all []backup) backup { return all[0] }) }},
	{"restore-fullest", 1, 2, 3, func(s *clusterStorm) { s.restore(fullest) }},
	{"replace", 1, 2, 3, func(s *clusterStorm) { s.restore(nil) }},
	{"outage", 2, 1, 3, (*clusterStorm).endureOutage},
	{"missing-name", 1, 1, 2, (*clusterStorm).forgetTheName},
	{"wrong-name", 1, 1, 3, (*clusterStorm).mistypeTheName},
	{"wrong-directory", 1, 1, 3, (*clusterStorm).mistypeTheDirectory},
	{"no-cluster", 1, 2, 3, (*clusterStorm).forgetTheCluster},
	{"wrong-group", 1, 2, 3, (*clusterStorm).mistypeCommands},
}

// choose returns the step with a name, or with "" any that is possible now.
func (s *clusterStorm) choose(name string) *clusterStep {
	var possible []*clusterStep
	for _, step := range clusterSteps {
		if n := len(s.living()); step.least <= n && n <= step.most && cmp.Or(name, step.name) == step.name {
			possible = append(possible, slices.Repeat([]*clusterStep{step}, step.weight)...)
		}
	}
	if possible == nil {
		s.t.Fatalf("a cluster of %d groups has no step %q", len(s.living()), name)
	}
	return oneOf(s.rng, possible)
}

// writeBatch writes or deletes some keys, and marks the moment after that.
func (s *clusterStorm) writeBatch(moving bool) {
	b := &batch{client: fmt.Sprint("batch-", len(s.batches)), since: s.present()}
	b.blocks = s.dice.Perm(blocks)[:blocks/2]
	s.batches = append(s.batches, b)
	for _, block := range b.blocks {
		v := &version{fmt.Sprint(b.client, "/", block), b, s.version(block)}
		command := []string{"SET", keyOfBlock(block), v.value}
		if v.former.value != "" && s.dice.IntN(4) == 0 {
			v.value, command = "", []string{"DEL", keyOfBlock(block)}
		}

		// Both commands can be repeated if their reply is lost.
		began := time.Now()
		s.mustSend(command[1], []string{"CLIENT", "SETNAME", b.client}, command)
		s.set(block, v, began)
	}
	s.mark(moving)
	logStep(s.t, "%s has written to the blocks %v before %s", b.client, b.blocks, s.present())
}

// unusedGroup returns the first group whose name is free.
func (s *clusterStorm) unusedGroup() *group.Group {
	return s.Groups[slices.IndexFunc(s.Groups, func(g *group.Group) bool { return s.lifeOf(g) == nil })]
}

func (s *clusterStorm) lifeOf(g *group.Group) *life {
	for _, l := range s.living() {
		if l.Group == g {
			return l
		}
	}
	return nil
}

// victim returns any group. An opening always hits g2, if that group exists.
func (s *clusterStorm) victim() *life {
	if l := s.lifeOf(s.Group("g2")); l != nil && s.opening {
		return l
	}
	return oneOf(s.rng, s.living())
}

func (s *clusterStorm) otherThan(l *life) *life {
	return oneOf(s.rng, slices.DeleteFunc(s.living(), func(other *life) bool { return other == l }))
}

func (s *clusterStorm) newDir() string { return filepath.Join(s.t.TempDir(), "data") }

// found starts a new life of a group. If the group is restored from an earlier life, one node gets
// the restored directory, and starts first. All other directories are empty.
func (s *clusterStorm) found(g *group.Group, earlier *life, dir string) {
	l := &life{Group: g, number: len(s.lives)}
	l.first = l
	s.lives = append(s.lives, l)
	logStep(s.t, "%s begins", l)
	for _, n := range g.Nodes {
		n.Dir, dir = cmp.Or(dir, s.newDir()), ""
		s.owners.enter(n, l)
	}
	if earlier != nil {
		l.first = earlier.first
		g.Nodes[0].Start()
		s.owners.sweep()
		g.WaitInSync()
	}
	g.StartAll()
	g.WaitInSync()
	s.owners.sweep()
}

// insist runs a verb of kevy cluster until it succeeds, and returns what it has printed then.
func (s *clusterStorm) insist(args ...string) (text string) {
	s.t.Helper()
	s.Wait(fmt.Sprint("kevy cluster ", args), func() (err error) {
		if text, err = s.kevy(s.clusterCommand(args...)...); err != nil {
			logStep(s.t, "%v", err)
			time.Sleep(2 * retryPause)
		}
		return err
	})
	return text
}

func (s *clusterStorm) clusterCommand(args ...string) []string {
	return slices.Concat([]string{"cluster"}, args, []string{"--yes", "--addr", oneOf(s.dice, s.awake()).Addr()})
}

// whileMoving lets writes and outages hit the moves that have just begun.
func (s *clusterStorm) whileMoving() {
	if s.dice.IntN(2) == 0 {
		s.writeBatch(true)
		s.mayStrike()
	} else {
		s.mayStrike()
		s.writeBatch(true)
	}
}

// redistribute runs a rebalance or a drain. The operator may interrupt the command, and runs it
// again.
func (s *clusterStorm) redistribute(args ...string) {
	tool := startProcess(s.t, proc.Loopback, s.binary, s.clusterCommand(args...)...)
	s.whileMoving()
	tool.kill()
	s.insist(args...)
}

func (s *clusterStorm) grow(g *group.Group) {
	s.found(g, nil, "")
	s.rest()
	s.redistribute("rebalance")
}

// move moves what a group has of a block to another group.
func (s *clusterStorm) move() {
	block, owners := s.rng.IntN(blocks), s.present().owners
	living := s.living()
	from := living[slices.IndexFunc(living, func(l *life) bool { return new(owners[l]).Has(slotOfKey(block)) })]
	to := s.otherThan(from)
	slots := owners[from].Intersect(slot.SetOf(slot.Range{First: block * blockSize, Last: (block+1)*blockSize - 1}))
	logStep(s.t, "%s move from %s to %s", slots, from, to)

	args := []string{"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE"}
	for _, span := range slots.Ranges() {
		args = append(args, strconv.Itoa(span.First), strconv.Itoa(span.Last))
	}
	begin := func() error {
		reply, err := from.WaitPrimary().Do(append(args, "NODE", to.WaitPrimary().Must("CLUSTER", "MYID").Text())...)
		return cmp.Or(err, reply.Err(), errors.New("the move has not ended"))
	}
	_ = begin() // a failure shows below
	s.whileMoving()
	s.Wait("the slots to move", func() error {
		if slots.Without(s.mend().Group(to.Name).Slots).Empty() {
			return nil
		}
		return begin()
	})
}

func (s *clusterStorm) shrink() {
	l := s.victim()
	s.redistribute("drain", l.Name)
	s.rest()
	s.forget(l)
}

// forget stops or kills the nodes of a group, and forgets the group. The chronicle gives up what
// the plan has announced, and no more.
func (s *clusterStorm) forget(l *life) {
	primary, gently := l.WaitPrimary(), s.dice.IntN(2) == 0
	l.places = []string{primary.Dir}
	if s.archive != "" {
		history := s.archiveInfo(l, "archive_history")
		l.places = append(l.places, fmt.Sprintf("%s/group-%s?history=%d", s.archive, l.Name, history))
	}
	for _, n := range append(l.Others(primary), primary) {
		if gently {
			n.Stop()
		}
		n.Kill()
	}
	l.endedMS, l.archivedMS = time.Now().UnixMilli(), s.archivedMS

	plan := s.insist("forget", l.Name)
	logStep(s.t, "%s is forgotten; stopped gently: %t\n%s", l, gently, plan)
	warned := strings.Contains(plan, "What may be lost:") && strings.Contains(plan, "history")
	if warned {
		l.dark = s.heldSince(l, l.archivedMS)
	} else {
		l.archivedMS = l.endedMS
	}
	if !s.present().owners[l].Empty() && !strings.Contains(plan, "keys and their history are lost") {
		s.t.Errorf("the plan does not say that the keys of %s are lost", l)
	}
}

// backup is the state of a group at a moment.
type backup struct {
	*moment
	of *life
}

func (b backup) slots() slot.Set { return b.owners[b.of] }

// fullest returns the first backup with the most slots, outside of moves.
func fullest(all []backup) backup {
	all = slices.DeleteFunc(all, func(b backup) bool { return b.moving })
	return slices.MaxFunc(all, func(a, b backup) int { return a.slots().Len() - b.slots().Len() })
}

// backupsOf returns the backups of a group, also from before it was last restored, oldest first.
func (c *chronicle) backupsOf(lost *life) (all []backup) {
	for _, m := range c.moments {
		for l := range m.owners {
			if l.first == lost.first {
				all = append(all, backup{m, l})
			}
		}
	}
	return all
}

// restore loses a group, and replaces it from the backup that choose selects. If choose is nil, the
// new nodes are empty.
func (s *clusterStorm) restore(choose func([]backup) backup) {
	lost, began := s.victim(), time.Now()
	had := s.present().owners[lost]
	s.forget(lost)

	b, dir := backup{moment: new(moment)}, ""
	if choose != nil {
		b = choose(s.backupsOf(lost))
		dir = s.restoreGroup(b.of, b.moment)
	}
	saved := b.slots()
	s.found(lost.Group, b.of, dir)
	s.mayStrike()
	s.mend()

	// A key of the lost group may go back to the backup, or to the time that a plan names.
	for block := range blocks {
		if !had.Has(slotOfKey(block)) {
			continue
		}
		possible := s.announced(block)
		if saved.Has(slotOfKey(block)) {
			possible = append(possible, b.versions[block])
		} else if choose == nil {
			possible = append(possible, new(version))
		}
		value := s.get(block)
		if withValue(possible, value) == nil {
			s.t.Errorf("the key of slot %d was %q and is %q, which neither the backup nor a plan explains",
				slotOfKey(block), s.version(block).value, value)
		}
		s.set(block, cmp.Or(withValue(possible, value), &version{value: value}), began)
	}
	anew := had.Without(saved)
	if b.moving {
		anew = had // it is not known which slots the backup has
	}
	s.losses = append(s.losses, loss{lost, had.Union(saved), anew, b.moving})
}

// restoreGroup returns a new directory with the state of a group at a moment. An archive may lack
// the last moments, which the old directory then has.
func (s *clusterStorm) restoreGroup(l *life, m *moment) (dir string) {
	var err error
	places := l.places
	if m.ms > l.archivedMS {
		places = places[:1] // kevy restore would give the archive's last state
	}
	for _, from := range slices.Backward(places) {
		dir = s.newDir()
		if _, err = s.kevy("restore", "--same-cluster", "--from", from, "--to", dir, "--time", fmt.Sprint(m.ms)); err == nil {
			logStep(s.t, "%s is restored to %s from %s", l, m, from)
			return dir
		}
		if m.ms <= l.archivedMS && !m.owners[l].Empty() {
			break
		}
	}
	s.t.Fatal(err)
	return ""
}

// assignedFrom matches where a plan of kevy cluster assign takes the keys of some slots from. The
// time is missing if they begin empty.
var assignedFrom = regexp.MustCompile(
	`the slots ([\d,-]+)(?: come from .*, as they were at (\S+)\.|\. They begin empty)`)

// announced returns the versions that the plans of this step have announced for a key.
func (s *clusterStorm) announced(block int) (versions []*version) {
	for _, part := range assignedFrom.FindAllStringSubmatch(strings.Join(s.plans, ""), -1) {
		if !new(slotsInText(part[1], 200)).Has(slotOfKey(block)) {
			continue
		}
		if at, err := time.Parse(time.RFC3339, part[2]); err == nil {
			versions = append(versions, s.versionsAt(block, at.UnixMilli())...)
		} else {
			versions = append(versions, new(version))
		}
	}
	return versions
}

// slotsInText parses slots that a message has cut at a length. It may lack any later slot.
func slotsInText(text string, length int) slot.Set {
	whole := text
	if len(text) == length {
		whole = text[:strings.LastIndex(text, ",")]
	}
	slots, _ := slot.ParseSet(whole) // no slot is announced then
	if ranges := slots.Ranges(); whole != text {
		slots.AddRange(slot.Range{First: ranges[len(ranges)-1].Last, Last: slot.Count - 1})
	}
	return slots
}

// endureOutage lets an outage last for so long that a judge can complain.
func (s *clusterStorm) endureOutage() {
	s.judged(func() {
		s.strike()
		time.Sleep(time.Duration(1+s.dice.IntN(7)) * stormFailoverTime)
		s.mend()
	})
}

// refusedStart starts a node with a directory and flags that do not fit. The node must end with the
// given words. Its next start has its previous directory and flags.
func (s *clusterStorm) refusedStart(n *group.Node, words, dir string, flags ...string) {
	logStep(s.t, "node %s starts with %s and %q", n.Name, dir, flags)
	own := n.Dir
	n.Dir, n.Flags = dir, flags
	n.Launch()
	ended := wait.Within(group.Patience, func() bool { s.owners.sweep(); time.Sleep(retryPause); return !n.Running() })
	if log := n.Process().Log(); !ended || !strings.Contains(log, words) {
		s.t.Errorf("node %s has not ended with %q:\n%s", n.Name, words, log)
	}
	n.Kill()
	n.Dir, n.Flags = own, nil
}

const belongsElsewhere = "this data directory belongs to the replica group"

// forgetTheName starts the node of a new group with the name of an old one, and then with the right
// name. The operator follows the message, and the cluster grows.
func (s *clusterStorm) forgetTheName() {
	g, host := s.unusedGroup(), s.victim()
	n := g.Nodes[0]
	n.Dir, n.Flags = s.newDir(), []string{"--cluster-group", host.Name, "--replica-priority", "0"}
	s.owners.enter(n, &life{Group: g, number: -1})
	n.Start()
	s.WaitMap("the node to be in "+host.Name, func(m *topology.Map) error {
		status, err := n.Status()
		if r := m.Records[host.Name]; err == nil && (!status.Joined || r == nil || len(r.Nodes) == len(host.Nodes)) {
			err = errors.New("it has not joined")
		}
		return err
	})
	n.Stop()
	s.refusedStart(n, belongsElsewhere, n.Dir)
	s.Wait("the node to be forgotten", func() error {
		_, err := s.kevy("cluster", "forget", n.Addr(), "--yes", "--addr", host.WaitPrimary().Addr())
		return err
	})
	s.grow(g)
}

// mistypeTheName restarts a node with the name of another group, which may not exist.
func (s *clusterStorm) mistypeTheName() {
	l := s.victim()
	n := oneOf(s.rng, l.Nodes)
	other := s.Groups[(slices.Index(s.Groups, l.Group)+1+s.rng.IntN(len(s.Groups)-1))%len(s.Groups)]
	s.refusedStart(n, belongsElsewhere, n.Dir, "--cluster-group", other.Name)
	n.Start()
}

// mistypeTheDirectory restarts a node with the directory of a forgotten group, if there is one.
func (s *clusterStorm) mistypeTheDirectory() {
	l := s.victim()
	n := oneOf(s.rng, l.Nodes)
	n.Kill()
	if gone := slices.DeleteFunc(slices.Clone(s.lives), func(l *life) bool { return l.endedMS == 0 }); len(gone) > 0 {
		old := lately(s.rng, gone)
		s.owners.enter(n, old)
		s.refusedStart(n, belongsElsewhere, old.places[0])
		s.owners.enter(n, l)
	}
	n.Start()
}

// forgetTheCluster restarts a node without cluster-enabled. Only a group with all slots may run so.
func (s *clusterStorm) forgetTheCluster() {
	l := s.victim()
	if s.present().owners[l] == slot.All() {
		l = s.otherThan(l)
	}
	n := oneOf(s.rng, l.Nodes)
	s.refusedStart(n, "start this node with --cluster-enabled yes", n.Dir, "--cluster-enabled", "no")
	n.Start()
}

// mistypeCommands names the wrong group in commands, which must all fail.
func (s *clusterStorm) mistypeCommands() {
	running := s.victim().Name
	for _, args := range [][]string{{"forget", running}, {"assign", running}, {"drain", "g9"}, {"forget", "g9"}} {
		if text, err := s.kevy(s.clusterCommand(args...)...); err == nil {
			s.t.Errorf("kevy cluster %s succeeds:\n%s", args, text)
		}
	}
}
