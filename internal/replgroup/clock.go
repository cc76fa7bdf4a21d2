package replgroup

import "time"

// The times of the protocol, at a failover time of one second. Node.scaled converts them.
const (
	tickTime      = 50 * time.Millisecond
	coastTime     = 2 * tickTime // for which the awake clock runs on after a tick
	heartbeatTime = 100 * time.Millisecond
	calmTime      = 200 * time.Millisecond // between the heartbeats of a replica that hears its primary

	// Fresh reads depend on these two. Their ratio is what the rates of two clocks may differ by.
	leaseTime = 800 * time.Millisecond // from sending a heartbeat that all members have echoed
	fenceTime = time.Second            // from a member's last echo until it may lead

	dropTime     = heartbeatTime + 500*time.Millisecond // without an echo
	silenceTime  = time.Second                          // until a node counts as lost
	strandedTime = 300 * time.Millisecond               // with neither lease nor etcd
	turnTime     = 300 * time.Millisecond               // between the claims of two members
	overdueTime  = time.Second                          // of a round, until new writes wait
	patienceTime = 5 * time.Second                      // with a stuck log, a lagging member, or no lease

	probeTime = time.Second     // without a commit, until the primary takes an empty round
	busyTime  = 2 * time.Second // with a script, a full disk or a late round, until that counts as lasting
	stallTime = 4 * time.Second // without a commit, until the primary may give way
	retryTime = 2 * time.Minute // until a primary gives way to a node that has given way itself

	requestTime = 500 * time.Millisecond // for a request to etcd; more after failures
	pollTime    = time.Second            // between reads of the record
)

// scaled returns what one of the protocol's times is at the group's failover time.
func (n *Node) scaled(d time.Duration) time.Duration {
	return scale(d, time.Duration(n.failoverTime.Load()))
}

func scale(d, failoverTime time.Duration) time.Duration {
	return d / time.Millisecond * failoverTime / 1000
}

// awakeClock stands still while the process is paused or starved. Silence is measured on it,
// because a node that could not read its sockets knows nothing about the others. Leases and fences
// never use it.
type awakeClock struct {
	ticked  time.Duration // the real time of the last tick
	elapsed time.Duration // the clock's value at that tick
	stalled time.Duration // the clock's value when it last stood still
}

// awake returns the time on the awake clock.
func (n *Node) awake() time.Duration {
	return n.clock.elapsed + min(n.now()-n.clock.ticked, n.scaled(coastTime))
}

// tickClock lets the awake clock run for another coastTime.
func (n *Node) tickClock() {
	now, awake := n.now(), n.awake()
	if now-n.clock.ticked > n.scaled(turnTime) {
		n.clock.stalled = awake
	}
	n.clock.ticked, n.clock.elapsed = now, awake
}

// passed reports whether one of the protocol's times has passed on the awake clock.
func (n *Node) passed(d, since time.Duration) bool {
	// Reading the real time is a system call, and each heartbeat asks many times. The last tick gives
	// the answer, unless the end is near.
	end := since + n.scaled(d)
	if left := end - n.clock.elapsed; left <= 0 || left > n.scaled(coastTime) {
		return left <= 0
	}
	return n.awake() >= end
}
