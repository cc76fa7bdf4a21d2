package replgroup

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/kevydb/kevy/internal/base/cadence"
	"github.com/kevydb/kevy/internal/replgroup/health"
)

// HeartbeatService is the service of a Network that carries heartbeats.
const HeartbeatService = "heartbeat"

const maxMessage = 1 << 20

// report is what a node says about itself, in each heartbeat and in each answer.
type report struct {
	Peer   Peer   `json:"peer"`
	Member Member `json:"member"`

	// Number orders the messages of one process, and Process is random. An older kevy sends neither.
	Process uint32 `json:"process,omitzero"`
	Number  uint64 `json:"number,omitzero"`

	// The newest record that the node has read.
	Term   Term   `json:"term"`
	Serial uint64 `json:"serial"`
	InSync bool   `json:"in_sync"`

	Leads    bool `json:"leads"` // it is the primary of Term, and its log works
	Serving  bool `json:"serving"`
	Stranded bool `json:"stranded"` // it leads and wants a successor
	Lost     bool `json:"lost"`     // it would follow a successor of Term's primary
	Leaving  bool `json:"leaving"`
	NoStore  bool `json:"no_etcd"`

	// Its health. An older kevy sends none of this.
	Obstacle     *obstacle `json:"obstacle,omitzero"` // of a primary
	Unwell       bool      `json:"unwell,omitzero"`
	GaveWay      bool      `json:"gave_way,omitzero"`
	Stuck        bool      `json:"stuck,omitzero"`
	LinkFailures uint64    `json:"link_failures,omitzero"`
	ClockMS      int64     `json:"clock_ms,omitzero"`
	Room         Room      `json:"room,omitzero"`
	Misses       []string  `json:"misses,omitzero"` // the ids of the nodes that do not answer it
	Slow         []string  `json:"slow,omitzero"`   // of a primary: the ids of its slow replicas

	Problems []health.Problem `json:"problems,omitzero"` // Progress.Problems

	// Only a founder of the built-in etcd sends these, and no older kevy does.
	Founders     int              `json:"founders,omitzero"` // in its cluster-nodes
	EtcdProblems []health.Problem `json:"etcd_problems,omitzero"`

	// Its log.
	Remembered Term   `json:"remembered"`
	Replaced   uint64 `json:"replaced,omitzero"` // Options.Replaced
	Frames     uint64 `json:"frames"`
	Whole      bool   `json:"whole"`
	Unlinked   string `json:"unlinked"` // Progress.Why
	Fault      string `json:"fault"`

	// Its settings.
	Copies       int           `json:"copies"`
	FailoverTime time.Duration `json:"failover_time"`
	Shards       int           `json:"shards"`
	Seed         uint64        `json:"hash_seed"`
	Limits       Limits        `json:"limits,omitzero"`
	Unannounced  bool          `json:"unannounced,omitzero"`
}

// message is a heartbeat or its answer, as one line of JSON. Each node sends heartbeats to every
// other one, and waits for the answer before it sends the next.
type message struct {
	report
	Record []byte `json:"record,omitempty"` // for a receiver that may not have read it yet
	Echo   bool   `json:"echo,omitempty"`   // in an answer: the heartbeat counts for the sender's lease
}

// peer is what a node knows of another one.
type peer struct {
	id, addr string
	stop     context.CancelFunc
	wake     signal // for a heartbeat ahead of time

	report         report
	answered       bool
	heard          time.Duration // awake time of its last answer, or of the first attempt to get one
	err            error         // why the last heartbeat got no answer
	shownReachable bool

	// These are awake times, or 0.
	steady     time.Duration // since when it has been reachable
	called     time.Duration // of its last own heartbeat
	linkFailed time.Duration // when it last reported a new failure of its link to the primary

	clockAhead time.Duration // see NodeStatus.ClockAhead
}

// take keeps a report of the peer, unless a newer one has arrived.
func (p *peer) take(r *report, now time.Duration) {
	// Heartbeats and answers use two connections. An answer from before a stop can arrive after the
	// heartbeat that says "leaving". The primary would then add the node again, and wait for it.
	if r.Process == p.report.Process && r.Number < p.report.Number {
		return
	}
	if r.LinkFailures > p.report.LinkFailures {
		p.linkFailed = now
	}
	p.report = *r
}

// calls reports whether a node's own heartbeats arrive. p may be nil.
func (n *Node) calls(p *peer) bool {
	return p != nil && p.called != 0 && !n.passed(silenceTime, p.called)
}

// clockAhead returns by how much at least the clock of an answer is ahead of that of its heartbeat.
// The answer was made at some time within took.
func clockAhead(beat, answer *message, took time.Duration) time.Duration {
	if beat.ClockMS == 0 || answer.ClockMS == 0 {
		return 0
	}
	ahead := time.Duration(answer.ClockMS-beat.ClockMS) * time.Millisecond
	return min(ahead, max(ahead-took, 0))
}

// reachable reports whether messages get to a node and back. p may be nil.
func (n *Node) reachable(p *peer) bool {
	return p != nil && p.answered && !n.passed(silenceTime, p.heard)
}

// reportOf returns the report of this node or of a reachable one, or else nil.
func (n *Node) reportOf(id string) *report {
	if id == n.opts.Self.ID {
		return n.report()
	}
	if p := n.peers[id]; n.reachable(p) {
		return &p.report
	}
	return nil
}

// report returns what the node says about itself now.
func (n *Node) report() *report {
	progress := n.opts.Host.Progress()
	r := &report{
		Peer: n.opts.Self, Member: n.opts.Identity.Member(), InSync: n.isMember(),
		Leads: n.lead != nil && n.fault == nil, Serving: n.serving(), Stranded: n.stranded(strandedTime),
		Lost: n.lost(), Leaving: n.leaving, NoStore: n.lacksStore(),
		Obstacle: n.obstacle(&progress), Unwell: progress.unwell(), GaveWay: n.gaveWay.recent, Stuck: n.stuck(),
		Slow:         n.slowNodes(),
		LinkFailures: progress.LinkFailures, ClockMS: progress.ClockMS, Room: progress.Room,
		Remembered: n.opts.Identity.Term(), Replaced: n.opts.Replaced, Frames: progress.Frames, Whole: progress.Whole,
		Unlinked: progress.Why, Fault: errorText(n.fault),
		Copies: n.opts.Copies, FailoverTime: n.opts.FailoverTime, Shards: n.opts.Shards, Seed: n.opts.Seed,
		Limits: progress.Limits, Unannounced: progress.Unannounced, Problems: progress.Problems,
	}
	if n.record != nil {
		r.Term, r.Serial = n.record.Term(), n.record.Serial
	}
	return r
}

// messageFor returns a message for the node that has last sent the given report.
func (n *Node) messageFor(to *report) *message {
	n.messages++
	m := &message{report: *n.report()}
	m.Process, m.Number = n.process, n.messages
	m.Misses, m.EtcdProblems = n.silentPeers(), n.etcdProblems()
	if n.listsFounder(&n.opts.Self) {
		m.Founders = len(n.opts.Founders)
	}
	if n.record != nil && (to.Term.Group == "" || n.record.newerThan(to.Term.Group, to.Serial)) {
		m.Record = n.encoded
	}
	return m
}

// connectPeers starts and stops heartbeats to match the record. If the record has this node's id at
// another address, the node talks only to that address: see twin.
func (n *Node) connectPeers() {
	// want has the address of each peer by its id.
	want := map[string]string{}
	for _, p := range n.record.Nodes {
		if p.ID != n.opts.Self.ID {
			want[p.ID] = p.ClusterAddr()
		} else if !n.placed() {
			want = map[string]string{p.ID: p.ClusterAddr()}
			break
		}
	}

	// A peer with a new address begins again, because what was heard came from the old one.
	for id, p := range n.peers {
		if want[id] != p.addr {
			p.stop()
			delete(n.peers, id)
		}
	}

	// The silence of a new peer counts from now, so it gets the full time to answer.
	for id, addr := range want {
		if n.peers[id] == nil {
			ctx, stop := context.WithCancel(n.ctx)
			p := &peer{id: id, addr: addr, stop: stop, wake: newSignal(), heard: n.awake()}
			n.peers[id] = p
			n.workers.Go(func() { n.runHeartbeats(ctx, p) })
		}
	}
}

// runHeartbeats keeps a connection to a peer. It replaces a silent connection, because after a
// partition TCP would take much longer to send again.
func (n *Node) runHeartbeats(ctx context.Context, p *peer) {
	for {
		err := n.converse(ctx, p.addr, func(w *wire) error { return n.sendHeartbeats(ctx, w, p) })

		// A peer that has long been silent is dialled less often. Its own heartbeat ends the pause.
		pause := heartbeatTime
		n.locked(func() {
			p.err = err
			if n.passed(patienceTime, p.heard) {
				pause = silenceTime / 2
			}
		})
		if !sleep(ctx, n.scaled(pause), p.wake) {
			return
		}
	}
}

// converse connects to a node and calls talk. The connection is closed when talk returns or ctx
// ends.
func (n *Node) converse(ctx context.Context, addr string, talk func(*wire) error) error {
	dialing, cancel := context.WithTimeout(ctx, n.scaled(silenceTime))
	defer cancel()
	conn, err := n.opts.Network.Dial(dialing, addr, HeartbeatService)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	return talk(newWire(conn))
}

// sendHeartbeats sends heartbeats to a peer and takes its answers, until the connection fails or
// ctx ends.
func (n *Node) sendHeartbeats(ctx context.Context, w *wire, p *peer) error {
	for {
		// A lease counts from the time before the heartbeat leaves, so that it ends before the peer's
		// fence does.
		var beat *message
		var sent, pause time.Duration
		n.locked(func() { sent, beat, pause = n.now(), n.messageFor(&p.report), cadence.Until(n.heartbeatPeriod()) })
		answer, err := w.exchange(beat, n.scaled(silenceTime))
		if err != nil {
			return err
		}
		if answer.Member.ID != p.id {
			return fmt.Errorf("the node %s answers at its address", answer.Member.ID)
		}

		// Any answer shows that the peer is reachable. An echo extends the lease only of the term that
		// its heartbeat was sent in.
		n.update(func() {
			n.refresh() // a lease that has run out is seen to end before this echo renews it
			if !n.reachable(p) {
				p.steady = n.awake()
			}
			p.take(&answer.report, n.awake())
			p.answered, p.heard, p.err, p.clockAhead = true, n.awake(), nil, clockAhead(beat, answer, n.now()-sent)
			n.adoptHint(answer.Record)
			if l := n.lead; l != nil && answer.Echo && beat.Term == l.term {
				l.echoes[answer.Member] = echo{sent: sent, heard: n.awake()}
			}
		})

		// The time that the answer took counts towards the pause.
		if !sleep(ctx, pause-(n.now()-sent), p.wake) {
			return ctx.Err()
		}
	}
}

// heartbeatPeriod returns the time between two heartbeats of this node. Only those of the primary
// renew a lease, so a replica sends fewer while it hears a primary that serves.
func (n *Node) heartbeatPeriod() time.Duration {
	if n.lead == nil && n.primaryServing && !n.passed(calmTime, n.primaryHeard) {
		return n.scaled(calmTime)
	}
	return n.scaled(heartbeatTime)
}

// answerHeartbeats runs as a goroutine for each connection from another node.
func (n *Node) answerHeartbeats(conn net.Conn) {
	defer context.AfterFunc(n.ctx, func() { conn.Close() })()
	w := newWire(conn)
	for {
		// A sender that is gone must not keep this goroutine for ever.
		if conn.SetDeadline(time.Now().Add(n.scaled(patienceTime))) != nil {
			return
		}
		beat, err := w.read()
		if err != nil {
			return
		}

		// The answer is written without the lock, but an echo's fence is set before it leaves.
		var answer *message
		n.update(func() { answer = n.answer(beat) })
		if w.write(answer) != nil {
			return
		}
	}
}

// answer takes the news of a heartbeat, and returns the answer.
func (n *Node) answer(beat *message) *message {
	// A heartbeat counts as a peer's report only if it comes from the address in the record. It does
	// not make the peer reachable: that takes an answer to this node's own heartbeat.
	n.adoptHint(beat.Record)
	if p := n.peers[beat.Member.ID]; p != nil && p.addr == beat.Peer.ClusterAddr() {
		p.called = n.awake()
		p.take(&beat.report, p.called)
		if p.err != nil {
			p.wake.send() // the node is back
		}
	}

	// An echo promises not to lead for a while. Only the newest term gets one, so a node that has
	// read that it is the successor has fenced the old primary.
	echo := n.placed() && beat.Leads && beat.Term == n.record.Term() && beat.Member.ID == n.record.Primary
	if echo {
		n.fenceEnd = max(n.fenceEnd, n.now()+n.scaled(fenceTime))
		n.primaryHeard, n.primaryServing, n.primaryStrands = n.awake(), beat.Serving, beat.Stranded
	}
	answer := n.messageFor(&beat.report)
	answer.Echo = echo
	return answer
}

// wire reads and writes the messages of one connection.
type wire struct {
	conn  net.Conn
	lines *bufio.Scanner
}

func newWire(conn net.Conn) *wire {
	lines := bufio.NewScanner(conn)
	lines.Buffer(nil, maxMessage)
	return &wire{conn, lines}
}

func (w *wire) write(m *message) error { return json.NewEncoder(w.conn).Encode(m) }

func (w *wire) read() (*message, error) {
	if !w.lines.Scan() {
		return nil, cmp.Or(w.lines.Err(), io.EOF)
	}
	var m message
	if err := json.Unmarshal(w.lines.Bytes(), &m); err != nil {
		return nil, err
	}
	if m.Copies < 1 || m.FailoverTime <= 0 {
		return nil, errors.New("the heartbeat lacks the node's settings")
	}
	return &m, nil
}

// exchange sends a heartbeat and returns the answer.
func (w *wire) exchange(beat *message, timeout time.Duration) (*message, error) {
	if err := w.conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	if err := w.write(beat); err != nil {
		return nil, err
	}
	return w.read()
}
