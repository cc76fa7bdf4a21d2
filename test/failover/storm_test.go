package failover

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/faults"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var (
	worldsFlag  = flag.Int("failover.worlds", 3, "how many groups TestStorm runs side by side")
	roundsFlag  = flag.Int("failover.rounds", 6, "how many rounds TestStorm has, in all worlds together")
	firstFlag   = flag.Int("failover.first", 0, "the round with which each world of TestStorm begins")
	pauseFlag   = flag.Duration("failover.pause", 200*time.Millisecond, "the longest pause of a client of TestStorm")
	onlyFlag    = flag.String("failover.only", "", "a pattern: TestStorm causes only the faults whose names match")
	withoutFlag = flag.String("failover.without", "^$", "a pattern: TestStorm causes no fault whose name matches")
	releaseFlag = flag.Bool("failover.release", false, "TestStorm runs the release bead28c, on which it must fail")
)

// traits say which faults and commands a world has.
type traits int

const (
	// Without erasing, the log has every write. A consumer and a relay must then have them too.
	erasing traits = 1 << iota
	external
	fsyncAlways
	wrongClocks
	mixed      // the last release can open the data directories
	failpoints // the binary has them
	builtIn    // etcd is not external
	longForm   // see longStorms
	finale     // the second world has reached its last round
)

func (t traits) has(wanted traits) bool { return t&wanted == wanted }

// climate is a kind of world.
type climate struct {
	name    string
	traits  traits
	opening *ordeal // the first round
}

var climates = []climate{
	{"feed", wrongClocks, &closedPrimary},
	{"erasing", erasing, &fullPrimary},
	{"external", erasing | external | fsyncAlways, &narrowPrimary},
	{"mixed", erasing | mixed, &fullDisks},
	{"external-feed", external, &closedPrimary},
}

// TestStorm causes faults, several at a time, while clients of all kinds work and a judge compares
// the status of each node with a probe. An operator ends the faults that last, by following the
// status. Each round must end with a healthy group, linearizable histories and equal digests.
// Whenever a status says "healthy", the group must survive the loss of a node.
func TestStorm(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	t.Logf("seed %d", *seedFlag)
	var running sync.RWMutex // each world holds it for reading, until its end or its finale
	for i := range *worldsFlag {
		c := climates[i%len(climates)]
		if *mixedFlag && c.traits.has(erasing) { // the other worlds check the feed, and stay all new
			c.traits |= mixed
		}
		if !c.traits.has(external) {
			c.traits |= builtIn
		}
		if longStorms() {
			c.traits |= longForm
		}
		t.Run(fmt.Sprint(i, "-", c.name), func(t *testing.T) {
			t.Parallel()
			running.RLock()
			unlock := running.RUnlock
			defer func() { unlock() }()

			s := startStorm(t, c.traits, *releaseFlag)
			end := *firstFlag + (*roundsFlag+i) / *worldsFlag
			for round := *firstFlag; round < end && !t.Failed(); round++ {
				// The flood of users takes more than a CPU, so it waits for the end of the other worlds.
				if longStorms() && i == 1 && round == end-1 {
					running.RUnlock()
					running.Lock()
					unlock = running.Unlock
					s.traits |= finale
				}
				s.rng = newRand((i+1)<<20 + round)
				s.round(round, c.opening)
			}
			if !t.Failed() {
				s.finish()
			}
		})
	}
}

// TestStormCatchesARelease shows that the judge can complain. The status of bead28c comes from
// heartbeats, which pass under each of these faults.
func TestStormCatchesARelease(t *testing.T) {
	if !*longFlag {
		t.Skip("only with -failover.long")
	}
	for _, h := range []*hazard{&floodedDisk, &closedPort, &narrowLink, &alarmedEtcd} {
		t.Run(h.name, func(t *testing.T) {
			t.Parallel()
			s := startStorm(t, erasing|h.needs, true)
			s.begin(h, s.WaitInSync())
			s.waitFor("a complaint", func() bool { return len(s.judge.hear().complaints) > 0 })
			s.endure(3)
			t.Log(strings.Join(s.judge.hear().complaints, ""))
		})
	}
}

// storm is a world with faults, a judge and an operator.
type storm struct {
	*world
	traits   traits
	binary   string
	release  string // the binary of the last release, if the world uses it
	rng      *rand.Rand
	judge    *judge
	operator *operator
	injected map[*group.Node]*faults.Set
	doomed   map[*group.Node]*proc.Server // may have been about to exit when its fault ended
	checkLog func()                       // at the end, unless the world is erasing

	// Of the present round.
	history *history
	fragile *group.Node // only this node may lose data, so another one has each acknowledged write
	mayLose bool        // the round has destroyed all copies of some writes
	lost    bool        // and a plan has said so

	errands
	mu     sync.Mutex // guards the next two fields; only the test's goroutine changes active
	active []*fault
	counts map[string]int // what has happened how often
}

func startStorm(t *testing.T, has traits, release bool) *storm {
	s := &storm{traits: has, injected: map[*group.Node]*faults.Set{}, counts: map[string]int{}, rng: newRand(0)}
	s.doomed = make(map[*group.Node]*proc.Server)
	if release {
		s.release = proc.Release{Commit: "bead28c"}.Build(t)
	} else if has.has(mixed) {
		s.release = lastRelease(t)
	}
	s.binary = s.release
	if !release {
		s.binary, s.traits = patchedKevy(t), has|failpoints
	}

	flags := []string{"--log-segment-size", "256kb", "--maxclients", fmt.Sprint(maxClients)}
	if !has.has(erasing) {
		flags = append(flags, wholeFeed...)
		flags = append(flags, "--maxmemory", "2gb") // as in the chart; with it, commands pass other checks
	}
	if has.has(fsyncAlways) {
		flags = append(flags, "--appendfsync", "always")
	}
	if has.has(external) {
		flags = append(flags, "--cluster-etcd-user", "root", "--cluster-etcd-password", etcdPassword)
	}
	s.world = newWorld(t, setup{flags: flags, binary: s.binary, externalEtcd: has.has(external)})
	s.pause, s.refused = *pauseFlag, refusedInStorm
	s.prepareMachines()
	s.StartAll()
	s.roles()

	s.judge = startJudge(t, s.clients, s.Nodes, s.failoverTime, s, func() string { return probeKey })
	s.operator = &operator{t: t, host: s.clients, binary: s.binary, lift: s.lift, warned: s.warned}
	s.checkLog = func() {}
	if !has.has(erasing) {
		sink, l := startRelay(s.world), startLoad(s.world, false)
		consumer := startConsumer(s.world, l.start)
		s.checkLog = func() {
			l.stop()
			logged := l.check()
			consumer.check(logged)
			sink.check(logged)
		}
	}
	t.Cleanup(s.errands.running.Wait)
	return s
}

// refusedInStorm is refused, with the errors that the faults of a storm call for.
func refusedInStorm(r *wire.Reply) bool {
	code, _, _ := strings.Cut(r.Text(), " ")
	codes := []string{"MISCONF", "OOM", "BUSY", "NOAUTH", "NOREPLICAS", "UNBLOCKED"}
	return refused(r) || (r.IsError() && (isLockedOut(r) || slices.Contains(codes, code)))
}

// round causes some faults, lets the operator mend the group, and checks what the clients saw.
func (s *storm) round(number int, opening *ordeal) {
	s.step("round %d", number)
	prefix := fmt.Sprint("round", number, ":")
	s.history = recordKeys(s.world, prefix, append([]*kind{queue}, kinds...))
	s.history.waitWrites()

	// Damage can lie hidden in old files for many rounds, so it always hits the same node.
	s.fragile, s.mayLose, s.lost = oneOf(s.rng, s.Nodes), false, false
	if s.traits.has(erasing) {
		s.fragile = s.Nodes[0]
	}

	ordeals := slices.DeleteFunc(slices.Clone(ordeals), func(o *ordeal) bool { return !s.allows(o.name, o.needs) })
	hazards := slices.DeleteFunc(slices.Clone(hazards), func(h *hazard) bool { return !s.allows(h.name, h.needs) })
	switch {
	case slices.Contains(ordeals, &floodedEtcd):
		s.undergo(&floodedEtcd)
	case number == 0 && slices.Contains(ordeals, opening):
		s.undergo(opening)
	case len(hazards) == 0 || s.rng.IntN(4) == 0 && len(ordeals) > 0 && number > 1: // most ordeals are long
		s.undergo(oneOf(s.rng, ordeals))
	default:
		if *mixedFlag && slices.Contains(hazards, &oldBinary) && s.rng.IntN(2) == 0 {
			s.begin(&oldBinary, s.fragile)
		}
		s.blow(hazards)
	}
	if len(s.active) > 0 {
		s.checkSurvival()
	}
	s.mend()
	s.checkSurvival()
	s.mend()

	s.errands.running.Wait()
	s.history.waitWrites()
	for _, violation := range s.history.check() {
		s.t.Error(violation)
	}
	s.Wait("equal digests", func() error { return sameReply(s.Nodes, "PREFIX.DIGEST", prefix) })
	s.checkErrands()
	s.count("rounds")
}

func (s *storm) allows(name string, needs traits) bool {
	return s.traits.has(needs) && regexp.MustCompile(*onlyFlag).MatchString(name) &&
		!regexp.MustCompile(*withoutFlag).MatchString(name)
}

func (s *storm) undergo(o *ordeal) {
	primary, first, second := s.roles()
	s.step("%s (primary %s)", o.name, primary.Name)
	s.count(o.name)
	o.run(s, primary, first, second)
}

// blow begins some faults, and does not wait for the group to recover. So faults also hit a node
// that starts, claims, rewinds or catches up. Up to three faults are active at a time, and some of
// them last.
func (s *storm) blow(possible []*hazard) {
	for range 2 + s.rng.IntN(4) {
		oldest := s.find(func(f *fault) bool { return !f.lasting })
		if passes := s.rng.IntN(3) == 0; oldest != nil && (passes || len(s.active) > 2) {
			s.end(oldest, "the storm")
		}
		s.begin(oneOf(s.rng, possible), s.victim())
		s.sendErrand()
		s.watch(s.rng.Float64())
	}
	for _, f := range slices.Clone(s.active) {
		if passes := s.rng.IntN(4) == 0; passes && !f.lasting || f.brief {
			s.end(f, "the storm")
		}
	}

	// The operator is often quick. Sometimes it comes after all limits of the group have passed.
	late := s.rng.Float64()
	s.sendErrand()
	s.watch(1 + 7*late*late)
}

// victim returns a node, and more often the primary than another one.
func (s *storm) victim() *group.Node {
	n, primary := oneOf(s.rng, s.Nodes), s.judge.writerSince(time.Time{})
	if s.rng.IntN(3) > 0 || primary == nil {
		return n
	}
	return primary
}

// watch lets the present faults last for some multiple of the failover time.
func (s *storm) watch(times float64) {
	s.t.Helper()
	s.endure(times)
	s.hear()
}

// hear ends the test if the judge has complained, or if a node has ended without a reason.
func (s *storm) hear() hearing {
	s.t.Helper()
	for _, n := range s.Nodes {
		if p := n.Process(); p != nil && p.Exited() {
			lines := strings.Split(strings.TrimSpace(p.Log()), "\n")
			s.step("node %s has ended: %s", n.Name, lines[len(lines)-1])
			n.Kill()
			switch {
			case s.find(func(f *fault) bool { return f.node == n && f.stops }) != nil: // the operator starts it
			case s.doomed[n] == p:
				s.change(n.Launch)
			default:
				s.t.Errorf("no fault explains the end of node %s", n.Name)
			}
		}
	}
	h := s.judge.hear()
	if len(h.complaints) > 0 {
		s.t.Error(h.complaints[0])
	}
	if s.t.Failed() {
		s.t.FailNow()
	}
	return h
}

// until calls done twice in each failover time, until done returns true.
func (s *storm) until(what string, done func(hearing) bool) {
	s.t.Helper()
	for end := time.Now().Add(group.Patience); ; s.endure(0.5) {
		h := s.hear()
		if done(h) {
			return
		}
		if time.Now().After(end) {
			s.t.Fatalf("waited %s for %s; active faults: %v\n%s", group.Patience, what, s.active, h.text)
		}
	}
}

// mend lets the operator work until all nodes are healthy. The operator waits while a status is
// wrong, because the end of the fault would hide that.
func (s *storm) mend() {
	s.t.Helper()
	healthy := func(h hearing) bool {
		problems := s.problems(h)
		if !h.disputed {
			s.operator.look(problems)
		}
		return s.unhealthy() == "" && len(problems) == 0 && s.allHealthy()
	}
	s.until("the operator to mend the group", healthy)

	// What is left has done no harm, so no status has named it.
	if len(s.active) > 0 {
		for len(s.active) > 0 {
			s.end(s.active[0], "the storm")
		}
		s.until("a healthy group", healthy)
	}
}

// problems returns what the operator reads on all nodes.
func (s *storm) problems(h hearing) (problems []problem) {
	// Without any status, the operator sees for itself that the nodes are down.
	if len(h.opinions) == 0 {
		return []problem{{Code: "node-down"}}
	}
	for _, n := range s.Nodes {
		if o := h.opinions[n]; o != nil {
			problems = append(problems, o.Problems...)
		}
	}

	// The text of etcd-member names founders by their cluster ports: those that do not answer, and
	// those with another port than expected.
	for _, p := range problems {
		for _, n := range s.Nodes {
			names := func(port int) bool { return strings.Contains(p.Text, fmt.Sprint(n.Host.IP(), ":", port)) }
			if p.Code == "etcd-member" && (names(clusterPort) || names(otherPort)) {
				problems = append(problems, problem{Code: "node-down", Text: p.Text, Node: n.Addr()})
			}
		}
	}

	// The operator gives up on no node that runs, and waits for one that still starts.
	starting := slices.ContainsFunc(s.Nodes, func(n *group.Node) bool { return n.Running() && h.opinions[n] == nil })
	for i, p := range problems {
		n := nodeAt(s.Nodes, p.Node)
		if starting && p.Code != "script-busy" || p.Code == "node-down" && n != nil && n.Running() {
			problems[i].Commands = nil
		}
	}
	return problems
}

// allHealthy asks the nodes anew, because the judge's opinions may be from before the last change.
func (s *storm) allHealthy() bool {
	return !slices.ContainsFunc(s.Nodes, func(n *group.Node) bool {
		if !n.Awake() {
			return true
		}
		r, err := n.Do("CLUSTER.STATUS")
		o, malformed := parseOpinion(r.Str)
		return errors.Join(err, malformed) != nil || !o.healthy()
	})
}

// warned accepts a loss of writes, but only in a round that has destroyed them. Most plans name
// risks that must not come true here.
func (s *storm) warned(began time.Time) {
	s.count("plans with a risk")
	if s.mayLose {
		s.lost = true
		s.history.endAt(began)
	}
}

// finish checks the end of the storm.
func (s *storm) finish() {
	s.hear()
	s.judge.stop()
	s.checkLog()
	s.converge()
	for _, n := range s.Nodes {
		s.Wait("the exit code 0 of kevy cluster status", func() error {
			_, err := runOn(s.clients, s.binary, "cluster", "status", "--addr", n.Addr())
			return err
		})
	}

	var counts []string
	for _, what := range slices.Sorted(maps.Keys(s.counts)) {
		counts = append(counts, fmt.Sprint(what, ": ", s.counts[what]))
	}
	s.step("epoch %d; %s; the operator has run %d commands\n%s", s.epoch(s.Nodes[0]), s.judge.summary(),
		s.operator.ran, strings.Join(counts, "; "))
}

func (s *storm) count(what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[what]++
}
