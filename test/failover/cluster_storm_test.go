package failover

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var (
	clustersFlag = flag.Int("failover.clusters", 2, "how many clusters TestClusterStorm runs side by side")
	stepsFlag    = flag.Int("failover.steps", 0, "how many steps TestClusterStorm has in all; 0: only the openings")
	openingFlag  = flag.String("failover.opening", "", "the first steps of each cluster of TestClusterStorm, with commas")
)

const (
	stormFailoverTime = 2 * time.Second        // the cluster-failover-time of a storm on a cluster
	retryPause        = 200 * time.Millisecond // before a costly question is asked again
)

// outlooks are the kinds of clusters. Random steps follow the opening.
var outlooks = []struct {
	name     string
	archived bool
	opening  string
}{
	{"archive", true, "grow,shrink,grow,restore-oldest,wrong-name"},
	{"no-archive", false, "missing-name,grow,restore-fullest,outage,shrink"},
}

// TestClusterStorm lets an operator grow and shrink a cluster, restore single groups and mistype
// flags, while nodes and etcd fail. After each step no slot has had two owners, and the keys are
// those of a chronicle. PAST.AT, undo, a relay and kevy restore --cluster must agree with the
// chronicle too, or refuse with a cause that the chronicle confirms. In the long form, a cluster
// whose status exits with 0 after a step must survive the loss of any node.
func TestClusterStorm(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	t.Logf("seed %d", *seedFlag)
	all := &score{counts: map[string]int{}}
	t.Cleanup(func() { all.report(t) })
	for i := range *clustersFlag {
		o := outlooks[i%len(outlooks)]
		t.Run(fmt.Sprint(i, "-", o.name), func(t *testing.T) {
			t.Parallel()
			s := startClusterStorm(t, o.archived, all)
			opening := strings.Split(cmp.Or(*openingFlag, o.opening), ",")
			for n := 0; n < max(len(opening), (*stepsFlag+i) / *clustersFlag) && !t.Failed(); n++ {
				s.rng, s.dice = newRand((i+1)<<24+n), newRand((i+1)<<24+1<<23+n)
				name := ""
				s.opening = n < len(opening)
				if s.opening {
					name = opening[n]
				}
				s.take(n, s.choose(name))
			}
		})
	}
}

// score counts what has happened in all clusters of a run.
type score struct {
	mu     sync.Mutex
	counts map[string]int
}

func (s *score) add(what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[what]++
}

// report logs the counts. A question that has only been refused fails the test.
func (s *score) report(t *testing.T) {
	for _, what := range slices.Sorted(maps.Keys(s.counts)) {
		t.Logf("%5d  %s", s.counts[what], what)
		if question, ok := strings.CutSuffix(what, isRefused); ok && s.counts[question+isRight] == 0 {
			t.Errorf("%s has never been answered", question)
		}
	}
}

// clusterStorm is a cluster with an external etcd, whose three names of groups are used again and
// again. Each name keeps its addresses, as in a StatefulSet.
type clusterStorm struct {
	*clusterWorld // its archive may be ""
	chronicle
	score   *score
	opening bool // the present step is one of the opening

	// The choice of the steps uses only rng, so a seed repeats them. All other choices use dice.
	rng, dice *rand.Rand

	operator *operator
	owners   *ownerProbe
	relay    stormRelay
	outage   *outage  // or nil
	plans    []string // of the commands that the operator has run in this step
}

func startClusterStorm(t *testing.T, archived bool, all *score) *clusterStorm {
	binary, err := proc.Kevy()
	must(t, err)
	w := &clusterWorld{t: t, binary: binary, etcd: startEtcd(t, proc.Loopback, group.ReservePort(t))}
	flags := append([]string{
		"--cluster-failover-time", stormFailoverTime.String(), "--cluster-copies", "1", "--shards", "2",
	}, wholeFeed...)
	if archived {
		w.archive = "file://" + t.TempDir()
		flags = append(flags, "--archive-url", w.archive, "--archive-interval", "700ms")
	}
	if *mixedFlag {
		flags = append(flags, releasedFormat...)
	}
	w.Cluster = group.NewCluster(t, group.Options{Binary: binary, Etcd: w.etcd.url(), Flags: flags})

	// A group of one node is cheaper, but has no failover for checkSurvival.
	hosts := []proc.Host{proc.Loopback}
	if longStorms() {
		hosts = append(hosts, proc.Loopback)
	}
	w.NewGroup("g1", hosts...)
	pair := w.NewGroup("g2", proc.Loopback, proc.Loopback)
	if *mixedFlag {
		pair.Nodes[1].Binary = lastRelease(t)
	}
	w.NewGroup("g3", hosts...)

	s := &clusterStorm{clusterWorld: w, chronicle: newChronicle(), score: all, dice: newRand(0)}
	s.operator = &operator{t: t, host: proc.Loopback, binary: binary, lift: s.lift}
	s.operator.warned = func(time.Time) { s.plans = append(s.plans, s.operator.printed) }
	s.owners = startOwnerProbe(t, w.Nodes())
	s.found(w.Groups[0], nil, "")
	s.rest()
	s.startRelay()
	return s
}

// take takes one step, and checks its result.
func (s *clusterStorm) take(number int, step *clusterStep) {
	logStep(s.t, "step %d: %s", number, step.name)
	s.plans = nil
	s.writeBatch(false)
	step.run(s)
	s.rest()
	s.checkKeys("after the step")
	if longStorms() {
		s.checkSurvival()
	}

	s.checkPast()
	s.checkRelay()
	s.checkClusterRestore()
	s.checkUndo()
	s.score.add("steps")
	s.score.add("steps: " + step.name)
}

// rest lets the operator mend the cluster, and records the owners of the slots.
func (s *clusterStorm) rest() {
	s.t.Helper()
	top := s.mend()
	owners := map[*life]slot.Set{}
	for _, l := range s.living() {
		owners[l] = top.Group(l.Name).Slots
	}
	if err := s.owners.check(s.present().owners, owners); err != nil {
		s.t.Error(err)
	}
	s.markRest(owners)
	logStep(s.t, "the owners are %v", owners)
}

// mend lets the operator work until the cluster is healthy, and returns the topology.
func (s *clusterStorm) mend() (top *topology.Topology) {
	s.t.Helper()
	s.Wait("the operator to mend the cluster", func() (err error) {
		if top, err = s.agreed(); err == nil || s.outage != nil || errors.Is(err, errUnassigned) {
			problems, failed := s.problems()
			s.operator.look(problems)

			// On a busy machine some node is late with etcd most of the time.
			if slices.ContainsFunc(problems, func(p problem) bool { return !slices.Contains(etcdCodes, p.Code) }) {
				err = cmp.Or(failed, err)
			}
		}
		if err != nil {
			time.Sleep(retryPause)
		}
		return err
	})
	return top
}

var (
	errUnassigned = errors.New("some slots have no owner")
	etcdCodes     = []string{"etcd-unreachable", "map-stale"}
)

// agreed returns the topology if all nodes have the same one, no slot moves, and each group serves
// all its slots.
func (s *clusterStorm) agreed() (top *topology.Topology, err error) {
	if s.outage != nil {
		return nil, errors.New(s.outage.name)
	}
	var m *topology.Map
	for _, n := range s.awake() {
		if m, err = n.Map(); err != nil {
			return nil, err
		}
		if top = cmp.Or(top, m.Topology); top.Serial != m.Topology.Serial {
			return nil, errors.New("the nodes have different topologies")
		}
	}
	if slices.ContainsFunc(top.Moves, func(m topology.Move) bool { return !m.Ended() }) {
		return nil, errors.New("a move has not ended")
	}
	if !top.Unassigned().Empty() {
		return nil, errUnassigned
	}
	for _, l := range s.living() {
		primary, ok := m.Primary(l.Name)
		if !ok || top.Group(l.Name) == nil {
			return nil, fmt.Errorf("%s has not joined", l)
		}

		// A restored group has the slots of the lost one in the topology, until it has compared its log.
		if !l.confirmed {
			if err := servesAll(nodeAt(l.Nodes, primary.Addr()), top.Group(l.Name).Slots); err != nil {
				return nil, fmt.Errorf("%s: %w", l, err)
			}
			l.confirmed = true
		}
	}
	return top, nil
}

// servesAll returns an error unless a node answers a read in each of the slots.
func servesAll(n *group.Node, slots slot.Set) error {
	c, err := n.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	var reads [][][]byte
	for s := range slots.Slots() {
		reads = append(reads, wire.Bytes("EXISTS", tagOf(s)))
	}
	replies, err := c.Pipeline(reads)
	for i := 0; i < len(replies) && err == nil; i++ {
		err = replies[i].Err()
	}
	return err
}

// problems returns what kevy cluster status says on some node, and an error unless it exits with 0.
func (s *clusterStorm) problems() (problems []problem, failed error) {
	var status struct {
		opinion
		Cluster opinion
	}
	failed = errors.New("no node runs")
	if awake := s.awake(); len(awake) > 0 {
		var text string
		text, failed = s.kevy("cluster", "status", "--json", "--addr", oneOf(s.dice, awake).Addr())
		_ = json.NewDecoder(strings.NewReader(text)).Decode(&status) // a failure may print no JSON
	}

	// Without a status the operator sees for itself that nodes are down. It gives up on no node, so of
	// all commands it runs only those for slots.
	if problems = slices.Concat(status.Cluster.Problems, status.Problems); problems == nil && failed != nil {
		return []problem{{Code: "node-down"}}, failed
	}
	for i, p := range problems {
		if p.Code != "slots-unassigned" {
			problems[i].Commands = nil
		}
	}
	return problems, failed
}

func (s *clusterStorm) kevy(args ...string) (string, error) {
	return runOn(proc.Loopback, s.binary, args...)
}

// send runs commands on the owner of a key, and returns the text of the last reply. It waits for
// that reply as long as a busy machine needs.
func (s *clusterStorm) send(key string, commands ...[]string) (string, error) {
	r := newRouter(nil, 0, rand.New(rand.NewPCG(rand.Uint64(), 0)))
	defer r.close()
	for _, n := range s.awake() {
		r.seeds = append(r.seeds, n.Addr())
	}
	r.timeout = group.Patience
	reply, err := r.send(key, commands)
	if err != nil {
		return "", err
	}
	return reply.Text(), reply.Err()
}

// mustSend repeats send until it succeeds.
func (s *clusterStorm) mustSend(key string, commands ...[]string) (text string) {
	s.t.Helper()
	s.Wait(fmt.Sprint("a reply to ", commands), func() (err error) {
		text, err = s.send(key, commands...)
		return err
	})
	return text
}

func (s *clusterStorm) get(block int) string {
	s.t.Helper()
	return s.mustSend(keyOfBlock(block), []string{"GET", keyOfBlock(block)})
}

// awake returns the nodes that run and are not paused.
func (s *clusterStorm) awake() []*group.Node {
	return slices.DeleteFunc(s.Nodes(), func(n *group.Node) bool { return !n.Awake() })
}

// outage is a fault that lasts until a status has one of its codes.
type outage struct {
	name  string
	codes []string
	end   func()
}

// strike kills or pauses a node, or kills etcd.
func (s *clusterStorm) strike() {
	n, down := oneOf(s.dice, s.awake()), []string{"node-down", "group-down"}
	switch s.dice.IntN(5) {
	case 0:
		s.outage = &outage{"a kill of etcd", append(down, etcdCodes...), s.etcd.start}
		s.etcd.stop()
	case 1, 2:
		s.outage = &outage{"a pause", down, n.Resume}
		n.Pause()
	default:
		s.outage = &outage{"a kill", down, n.Start}
		n.Kill()
	}
	logStep(s.t, "%s (node %s)", s.outage.name, n.Name)
	s.score.add("faults: " + s.outage.name)
}

// lift ends the outage if a problem names it.
func (s *clusterStorm) lift(p problem) bool {
	o := s.outage
	if o == nil || !slices.Contains(o.codes, p.Code) {
		return false
	}
	logStep(s.t, "%s: the operator ends %s", p.Code, o.name)
	s.outage = nil
	o.end()
	return true
}

// mayStrike sometimes causes an outage at once or very soon, and waits for its end.
func (s *clusterStorm) mayStrike() {
	if s.dice.IntN(3) > 0 {
		return
	}
	time.Sleep(time.Duration(s.dice.Int64N(int64(300 * time.Millisecond))))
	s.strike()
	time.Sleep(time.Duration(s.dice.Int64N(int64(stormFailoverTime * 3 / 2))))
	s.Wait("a status to name the outage", func() error {
		problems, failed := s.problems()
		if slices.ContainsFunc(problems, s.lift) {
			return nil
		}
		time.Sleep(retryPause)
		return cmp.Or(failed, errors.New("the cluster is healthy"))
	})
}

// noPartitions is the truth for the judges of a cluster's groups. They see for themselves which
// nodes are down.
type noPartitions struct{}

func (noPartitions) cutOff(_, _ *group.Node) bool { return false }
func (noPartitions) unhealthy() string            { return "" }
func (noPartitions) exempt(*group.Node) bool      { return false }

// judged calls f while each group that has slots has a judge. REQUIRES: f moves no slots.
func (s *clusterStorm) judged(f func()) {
	var judges []*judge
	for l, slots := range s.present().owners {
		if !slots.Empty() {
			key := "judge" + tagOf(slots.Ranges()[0].First)
			judges = append(judges, startJudge(s.t, proc.Loopback, l.Nodes, stormFailoverTime, noPartitions{},
				func() string { return key }))
		}
	}
	f()
	for _, j := range judges {
		j.stop()
		for _, complaint := range j.hear().complaints {
			s.t.Error(complaint)
		}
		logStep(s.t, "%s: %s", j.nodes[0].Group().Name, j.summary())
	}
}
