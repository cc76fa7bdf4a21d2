package failover

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// The judge counts time in ticks.
const (
	ticksPerFailover = 5
	agreeWithin      = 5 * ticksPerFailover
	reportWithin     = 10 * ticksPerFailover // a fault that lets writes succeed
	freshFor         = 3                     // the group takes writes if the probe's last one is not older
	stallAfter       = 2                     // without an answer of a node, or without a tick
)

// The values of takes_writes.
const (
	writesYes     = "yes"
	writesNo      = "no"
	writesUnknown = "unknown"
)

// problem is an entry of a status. The JSON names and the codes are promised to users, so the tests
// spell them out.
type problem struct {
	Code     string   `json:"code"`
	Text     string   `json:"text"`
	Node     string   `json:"node"`
	Commands []string `json:"commands"`
}

// opinion is what a node says of its group.
type opinion struct {
	TakesWrites string            `json:"takes_writes"`
	Problems    []problem         `json:"problem_details"`
	Leading     bool              `json:"leading"`
	Record      *replgroup.Record `json:"record"`

	released bool // it is that of a release which knows neither "unknown" nor codes
}

func parseOpinion(status []byte) (*opinion, error) {
	var s struct {
		opinion
		Serving bool     `json:"serving"`
		Texts   []string `json:"problems"`
	}
	if err := json.Unmarshal(status, &s); err != nil || s.TakesWrites != "" {
		return &s.opinion, err
	}
	s.released, s.TakesWrites = true, writesNo
	if s.Serving {
		s.TakesWrites = writesYes
	}
	for _, text := range s.Texts {
		s.Problems = append(s.Problems, problem{Text: text})
	}
	return &s.opinion, nil
}

func (o *opinion) healthy() bool {
	return o != nil && o.TakesWrites == writesYes && len(o.Problems) == 0
}

func (o *opinion) String() string {
	if o == nil {
		return "no status"
	}
	text := "takes writes: " + o.TakesWrites
	for _, p := range o.Problems {
		text += fmt.Sprintf("\n\t%s: %s", p.Code, p.Text)
	}
	return text
}

// truth is what a test knows of the faults that it has caused. Its methods are called concurrently.
type truth interface {
	// cutOff reports whether a fault is between two nodes that run.
	cutOff(a, b *group.Node) bool
	// unhealthy names a fault that at least one node must report, or returns "".
	unhealthy() string
	// exempt reports whether the opinion of a node need not be right now.
	exempt(n *group.Node) bool
}

// judge compares the status of each node of a group with a probe.
//
// Its limits count only steady time: ticks in a row in which the test has changed nothing, and in
// which the test and all nodes that are awake have run. A node that answers late, because it starts
// or the machine is starved, makes every count begin again.
type judge struct {
	*probe
	nodes []*group.Node
	truth truth
	tick  time.Duration

	mu         sync.Mutex
	opinions   map[*group.Node]*opinion // nil if the reply was an error
	answered   map[*group.Node]time.Time
	disputes   map[*group.Node]*dispute
	hidden     dispute // all nodes are healthy, in spite of a fault
	steady     int     // ticks
	complaints []string

	// For the log of the test, in ticks.
	all, judged, longestDispute int
	longestObjection            string
}

// startJudge starts a probe on a host, and a judge. key returns a key that the group serves.
func startJudge(t testing.TB, from proc.Host, nodes []*group.Node, failoverTime time.Duration, truth truth,
	key func() string,
) *judge {
	j := &judge{
		nodes: nodes, truth: truth, tick: failoverTime / ticksPerFailover, opinions: map[*group.Node]*opinion{},
		answered: map[*group.Node]time.Time{}, disputes: map[*group.Node]*dispute{},
	}
	for _, n := range nodes {
		j.disputes[n] = new(dispute)
	}
	j.probe = startProbe(t, from, nodes, j.tick, key)
	stopProbe, stopPolls := j.stop, keepAsking(t, nodes, j.tick, (*group.Node).Dial, j.poll)

	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for last := time.Now(); ctx.Err() == nil; last = time.Now() {
			sleep(ctx, j.tick)
			j.look(last)
		}
	})
	j.stop = func() { cancel(); running.Wait(); stopProbe(); stopPolls() }
	t.Cleanup(j.stop)
	return j
}

func (j *judge) poll(n *group.Node, c *wire.Conn) error {
	r, err := c.Do("CLUSTER.STATUS")
	if err != nil {
		return err
	}
	var o *opinion
	if !r.IsError() {
		if o, err = parseOpinion(r.Str); err != nil {
			return err
		}
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	if j.late(j.answered[n]) {
		j.beginAgain()
	}
	j.opinions[n], j.answered[n] = o, time.Now()
	return nil
}

func (j *judge) late(t time.Time) bool { return time.Since(t) > stallAfter*j.tick }

// disturb tells the judge that the test has changed something.
func (j *judge) disturb() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.beginAgain()
}

func (j *judge) beginAgain() {
	j.steady, j.hidden = 0, dispute{}
	for _, d := range j.disputes {
		d.ticks = 0
	}
}

// look judges one tick, which has begun at the given time.
func (j *judge) look(began time.Time) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.all++
	if j.late(began) || slices.ContainsFunc(j.nodes, func(n *group.Node) bool {
		return n.Awake() && j.late(j.answered[n])
	}) {
		j.beginAgain()
		return
	}
	j.judged++
	j.steady++

	// A probe that can't connect to the primary knows nothing.
	since := time.Now().Add(-freshFor * j.tick)
	writer := j.writerSince(since)
	blind := writer == nil && slices.ContainsFunc(j.nodes, func(n *group.Node) bool {
		return j.opinions[n] != nil && j.opinions[n].Leading && j.lockedOutSince(n, since)
	})

	allHealthy := true
	for _, n := range j.nodes {
		o := j.opinions[n]
		allHealthy = allHealthy && n.Awake() && o.healthy()
		if !n.Awake() || o == nil || blind || j.truth.exempt(n) {
			*j.disputes[n] = dispute{}
			continue
		}
		f := facts{writes: writer != nil, cutOff: j.cannotReach(n, writer)}
		f.nodeDown = slices.ContainsFunc(j.nodes, func(n *group.Node) bool { return !n.Awake() })
		j.count(j.disputes[n], f.writes, f.objection(o), "node "+n.Name, agreeWithin)
		if ticks := j.disputes[n].ticks; ticks > j.longestDispute {
			j.longestDispute = ticks
			j.longestObjection = fmt.Sprintf("%s: node %s %s", time.Now().Format(time.TimeOnly), n.Name, f.objection(o))
		}
	}

	objection := ""
	if fault := j.truth.unhealthy(); allHealthy && fault != "" {
		objection = `says "healthy" in spite of this: ` + fault
	}
	j.count(&j.hidden, true, objection, "every node", reportWithin)
}

// cannotReach reports whether a node has a reason not to know the state of the primary. writer is
// the primary, or nil if the node's record has to tell.
func (j *judge) cannotReach(n, writer *group.Node) bool {
	primary, r := writer, j.opinions[n].Record
	if r == nil {
		return true // only etcd can tell a new node where the primary is
	}
	if primary == nil {
		peer, _ := r.Node(r.Primary)
		primary = nodeAt(j.nodes, peer.Addr())
	}
	apart := func(other *group.Node) bool { return other != n && (!other.Awake() || j.truth.cutOff(n, other)) }

	// A primary that misses a node can't know whether that node is its successor. Nor can any node
	// if the primary of its record does not lead.
	if o := j.opinions[primary]; writer == nil && (primary == n || o != nil && !o.Leading) {
		return slices.ContainsFunc(j.nodes, apart)
	}
	return primary == nil || apart(primary)
}

// nodeAt returns the node with an address, or nil.
func nodeAt(nodes []*group.Node, addr string) *group.Node {
	if i := slices.IndexFunc(nodes, func(n *group.Node) bool { return n.Addr() == addr }); i >= 0 {
		return nodes[i]
	}
	return nil
}

func (j *judge) count(d *dispute, writes bool, objection, who string, limit int) {
	if d.note(writes, objection, limit) {
		j.complaints = append(j.complaints, fmt.Sprintf("%s: for %d failover times, %s %s\n%s",
			time.Now().Format("15:04:05.000"), limit/ticksPerFailover, who, objection, j.describe()))
	}
}

func (j *judge) describe() string {
	var b strings.Builder
	for _, n := range j.nodes {
		if n.Awake() {
			fmt.Fprintf(&b, "node %s, leading %t: %s\n", n.Name, j.opinions[n] != nil && j.opinions[n].Leading, j.opinions[n])
		}
	}
	return b.String()
}

// facts are what the opinion of one node is compared with.
type facts struct {
	writes   bool // the probe's writes are acknowledged
	cutOff   bool // the node can't reach the primary
	nodeDown bool // another node does not run
}

// objection says what is wrong with an opinion, or returns "".
func (f facts) objection(o *opinion) string {
	switch {
	case o.TakesWrites == writesYes && !f.writes:
		return "says that the group takes writes, and no write of the probe is acknowledged"
	case o.TakesWrites == writesNo && f.writes && !(o.released && f.cutOff):
		return "says that the group takes no writes, and the probe's writes are acknowledged"
	case o.TakesWrites == writesUnknown && !f.cutOff:
		return `says "unknown", and can reach the primary`
	case o.healthy() && f.nodeDown:
		return `says "healthy", and a node is down`
	}
	return ""
}

// dispute counts the ticks in which an opinion was wrong.
type dispute struct {
	writes bool // as of the last tick
	open   bool // the last tick had an objection
	ticks  int
}

// note counts a tick, and reports whether the limit has just been passed. While no write succeeds,
// all wrong ticks add up, so a status that flaps is wrong too.
func (d *dispute) note(writes bool, objection string, limit int) bool {
	if writes != d.writes || writes && objection == "" {
		d.ticks = 0
	}
	if d.writes, d.open = writes, objection != ""; d.open {
		d.ticks++
	}
	return d.open && d.ticks == limit+1
}

// hearing is the state of a judge at one moment.
type hearing struct {
	opinions   map[*group.Node]*opinion // of the nodes that are awake and have answered lately
	disputed   bool                     // an opinion is wrong, and still has time to change
	steady     int
	complaints []string
	text       string // describes the opinions
}

func (j *judge) hear() hearing {
	j.mu.Lock()
	defer j.mu.Unlock()
	h := hearing{opinions: map[*group.Node]*opinion{}, steady: j.steady, complaints: j.complaints, text: j.describe()}
	for _, n := range j.nodes {
		if o := j.opinions[n]; o != nil && n.Awake() && time.Since(j.answered[n]) < agreeWithin*j.tick {
			h.opinions[n] = o
		}
		h.disputed = h.disputed || j.disputes[n].open && j.steady > 0
	}
	return h
}

// summary says how much of the time the judge has judged.
func (j *judge) summary() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return fmt.Sprintf("%d of %d ticks were judged; a status was wrong for %.1f failover times at most (%s)",
		j.judged, j.all, float64(j.longestDispute)/ticksPerFailover, j.longestObjection)
}

func TestJudgeObjects(t *testing.T) {
	says := func(verdict string) *opinion { return &opinion{TakesWrites: verdict, Problems: []problem{{}}} }
	yes, no, unknown := says(writesYes), says(writesNo), says(writesUnknown)
	for name, c := range map[string]struct {
		facts    facts
		opinions []*opinion // in turn
		wrong    bool
	}{
		"yes":                    {facts{writes: true}, []*opinion{yes}, false},
		"no":                     {facts{}, []*opinion{no}, false},
		"a false yes":            {facts{cutOff: true}, []*opinion{yes}, true},
		"a false yes that flaps": {facts{}, []*opinion{yes, no}, true},
		"a false no":             {facts{writes: true, cutOff: true}, []*opinion{no}, true},
		"unknown, and cut off":   {facts{writes: true, cutOff: true}, []*opinion{unknown}, false},
		"unknown, and in reach":  {facts{}, []*opinion{unknown}, true},
		"a false healthy":        {facts{writes: true, nodeDown: true}, []*opinion{{TakesWrites: writesYes}}, true},
	} {
		var d dispute
		complaints := 0
		for tick := range 3 * agreeWithin {
			if d.note(c.facts.writes, c.facts.objection(c.opinions[tick%len(c.opinions)]), agreeWithin) {
				complaints++
			}
			if tick < agreeWithin && complaints > 0 {
				t.Fatalf("%s: a complaint after %d ticks", name, tick+1)
			}
		}
		if (complaints == 1) != c.wrong {
			t.Errorf("%s: %d complaints", name, complaints)
		}
	}
}
