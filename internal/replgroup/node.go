package replgroup

import (
	"context"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/cadence"
)

// Options configure a Node.
type Options struct {
	Name     string // cluster-group
	Self     Peer
	Identity Identity
	Store    Store
	Network  Network
	Host     Host

	// Copies and FailoverTime are this node's settings. The record's values count. The node's own
	// go into the record when it becomes the primary.
	Copies       int
	FailoverTime time.Duration

	// Shards and Seed are those of the node's log. Recover needs them if the record is missing.
	Shards int
	Seed   uint64

	// Founders has the cluster addresses of the nodes that run the built-in etcd. ExternalStore says
	// that Store is an external etcd instead.
	Founders      []string
	ExternalStore bool

	// Replaced is the last incarnation that began because the log was replaced, for example by an
	// old copy. It is 0 if there is none.
	Replaced uint64

	// Groups returns how many groups share etcd. It may be nil.
	Groups func() int

	Logger *slog.Logger
}

// forever is the end of a lease that needs no member.
const forever = time.Duration(math.MaxInt64)

// Node is a server's part in a replica group. Its exported methods are safe for concurrent use.
type Node struct {
	opts Options
	log  *slog.Logger
	now  func() time.Duration // steadyNow

	ctx     context.Context // ends with Stop
	cancel  context.CancelFunc
	workers sync.WaitGroup

	wakeTicker, wakeDecider, wakeHost, wakeReader signal

	leaseEnd     atomic.Int64           // what Leased compares the clock with
	failoverTime atomic.Int64           // of the record, or the setting until there is one
	newest       atomic.Pointer[Record] // record, for readers without the lock

	// mu guards the rest. Nobody holds it while waiting for the disk, etcd or another node.
	// Unexported methods expect it to be held, unless they take a context or run as a goroutine.
	mu    sync.Locker
	clock awakeClock

	record        *Record
	encoded       []byte // of record
	recordErr     error  // why etcd's record is not this one or a later one
	storeErr      error  // of the last request to etcd
	storeFailures int    // in a row
	writable      writability
	deciding      bool // runDecider found a proposal at its last wake-up

	process  uint32 // see report.Process
	messages uint64 // how many heartbeats and answers the node has made

	peers    map[string]*peer // by id
	replaced map[string]bool  // ids of the nodes that this one has removed from its address

	fenceEnd       time.Duration // real time until which a primary may rely on this node's echoes
	primaryHeard   time.Duration // awake time of the term's last heartbeat, or of its beginning
	primaryServing bool          // as of that heartbeat
	primaryStrands bool          // it has asked for a successor

	lead    *leadership // not nil from reading that this node is the primary until it is deposed
	host    hostState
	fault   error // why the server can neither lead nor be a member
	leaving bool  // Stop has been called
	gaveWay failedTerm
	headway headway

	shown   shown
	changed chan struct{}

	claims, drops, leaseEnds uint64
}

// New returns a node that does nothing until Start.
func New(opts Options) *Node {
	n := &Node{
		opts: opts, log: opts.Logger, now: steadyNow, mu: new(sync.Mutex), process: rand.Uint32(),
		wakeTicker: newSignal(), wakeDecider: newSignal(), wakeHost: newSignal(), wakeReader: newSignal(),
		peers: map[string]*peer{}, replaced: map[string]bool{}, changed: make(chan struct{}),
	}
	if n.log == nil {
		n.log = slog.New(slog.DiscardHandler)
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.leaseEnd.Store(int64(forever))
	n.failoverTime.Store(int64(opts.FailoverTime))
	return n
}

// Start makes the node take part in its group. It does not wait. The node waits for a record that
// is missing.
func (n *Node) Start() {
	n.locked(func() { n.clock.ticked = n.now() })
	n.opts.Network.Handle(HeartbeatService, n.answerHeartbeats)
	for _, run := range []func(){n.runTicker, n.runReader, n.runWatch, n.runDecider, n.runHost} {
		n.workers.Go(run)
	}
}

// Stop ends the node's part in its group, and halts the host. A member first gives the primary a
// moment to drop it, so that no write waits for its silence. A primary should call HandOver before.
func (n *Node) Stop() {
	ctx, cancel := context.WithTimeout(n.ctx, n.scaled(silenceTime))
	defer cancel()
	n.update(func() { n.leaving = true })
	n.await(ctx, func() bool { return !n.canBeDropped() })

	n.update(func() {
		n.resign("the node stops")
		n.cancel()
	})
	n.workers.Wait()
}

// Leased returns false while the server leads without a lease. It takes no lock.
func (n *Node) Leased() bool {
	end := time.Duration(n.leaseEnd.Load())
	return end == forever || n.now() < end
}

// Record returns the newest record that the node has read, or nil. It takes no lock.
func (n *Node) Record() *Record { return n.newest.Load() }

// Changed returns a channel that is closed when the record, Leading, Serving or a node's Reachable
// changes. Call it before Status.
func (n *Node) Changed() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.changed
}

// runTicker notices what changes with time alone, and the news of the primary's rounds.
func (n *Node) runTicker() {
	for n.ctx.Err() == nil {
		// Each update ends in refresh, which is what notices a lease or a silence that has run out.
		var rounds <-chan struct{}
		var leaseless bool
		n.update(func() {
			n.tickClock()
			n.checkFault()
			n.reviewFailedTerm()
			n.reviewHeadway()
			if n.leading() {
				n.takePulse()
				n.reviewGivingWay()
				rounds, leaseless = n.lead.rounds.Changed(), n.outOfPatience()
			}
		})

		// A primary that has had no lease for long sends its clients away, so that they look for a
		// successor. The host is called without the lock.
		if leaseless {
			n.log.Warn("closing all client connections: the primary has no lease")
			n.opts.Host.Disconnect(false)
		}

		// News of the rounds, such as a replica that has caught up, must not wait for the next tick.
		select {
		case <-cadence.After(n.scaled(tickTime)):
		case <-rounds:
		case <-n.wakeTicker:
		case <-n.ctx.Done():
		}
	}
}

func (n *Node) locked(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

// update changes the node's state under the lock, and draws the consequences.
func (n *Node) update(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
	n.refresh()
}

// refresh derives from the state all that needs no waiting, and wakes the goroutines for the rest.
func (n *Node) refresh() {
	// A primary whose log may have lost frames must not lead. The lease depends on the awaited
	// members, so they are decided first.
	if n.lead != nil && !n.isMember() {
		n.resign("this node's log is not in the in-sync set")
	}
	if n.lead != nil {
		n.reviewMembers()
		n.renewLease()
	}

	// The server learns the lease before its hold changes, so no command runs on an old lease.
	n.publishLease()
	if hold := n.wantedHold(); hold != n.host.hold {
		n.host.hold = hold
		n.opts.Host.Hold(hold)
	}

	// Waking a goroutine costs more than looking for its work, and most heartbeats bring none. The
	// decider must also learn that its proposal is gone, so that the next one waits its whole delay.
	n.announce()
	if n.deciding || n.propose() != nil {
		n.wakeDecider.send()
	}
	if n.wantedRole() != n.host.role {
		n.wakeHost.send()
	}
}

// shown is the part of the state whose changes others learn at once.
type shown struct {
	record                          *Record
	leading, serving, lost, leaving bool
}

// announce tells the users of Changed and the other nodes if something that they wait for is new.
func (n *Node) announce() {
	// A node becomes unreachable with time alone, so each peer is compared with what was last shown.
	now := shown{record: n.record, leading: n.leading(), serving: n.serving(), lost: n.lost(), leaving: n.leaving}
	flipped := false
	for _, p := range n.peers {
		if reachable := n.reachable(p); reachable != p.shownReachable {
			p.shownReachable, flipped = reachable, true
		}
	}
	if now == n.shown && !flipped {
		return
	}

	// A new group has no primary that it could have lost.
	if now.lost && !n.shown.lost && n.lead == nil && n.record.Primary != "" {
		n.log.Warn("lost the primary", "primary", n.record.name(n.record.Primary), "epoch", n.record.Epoch)
	}

	// The other nodes get a heartbeat at once. That makes a failover quicker.
	n.shown = now
	close(n.changed)
	n.changed = make(chan struct{})
	for _, p := range n.peers {
		p.wake.send()
	}
}

// await waits until done returns true, or until ctx ends or the node stops. It calls done with the
// lock, after each change that Changed reports.
func (n *Node) await(ctx context.Context, done func() bool) {
	for {
		// The channel is taken under the same lock as the answer, so that no change is missed.
		var ok bool
		var changed <-chan struct{}
		n.locked(func() { ok, changed = done(), n.changed })
		if ok {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		case <-n.ctx.Done():
			return
		}
	}
}

// placed reports whether the record has this node at its present address.
func (n *Node) placed() bool {
	if n.record == nil {
		return false
	}
	p, ok := n.record.Node(n.opts.Self.ID)
	return ok && p.ClusterAddr() == n.opts.Self.ClusterAddr()
}

// isMember reports whether this node's log is in the in-sync set.
func (n *Node) isMember() bool {
	return n.placed() && slices.Contains(n.record.InSync, n.opts.Identity.Member())
}

// A signal wakes one goroutine. Sending never waits.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default: // the goroutine has not taken the last signal yet
	}
}

// sleep waits for d, or until wake gets a signal. wake may be nil. It returns false if ctx has
// ended.
func sleep(ctx context.Context, d time.Duration, wake signal) bool {
	select {
	case <-time.After(d):
	case <-wake:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
