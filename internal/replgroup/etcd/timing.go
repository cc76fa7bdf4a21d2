package etcd

import "time"

const (
	// heartbeat is the same for every cluster-failover-time. While that setting changes node by node,
	// a leader with rarer heartbeats would make the other members hold elections.
	heartbeat = 100 * time.Millisecond

	shortestElection = 500 * time.Millisecond
	longestElection  = 5 * time.Second // each start of all founders waits for an election too
)

// timing has the times that grow with cluster-failover-time.
type timing struct {
	election time.Duration // without a heartbeat, until a member may begin an election
	answer   time.Duration // until a founder that is asked for its state counts as silent
	remedy   time.Duration // without a leader, until the status gives advice
	mute     time.Duration // for which a leader keeps silent, so that the others elect another one
}

// timingFor returns the times for a cluster-failover-time. Raft waits between one and two election
// timeouts. So etcd has a new leader about when the replicas have lost their primary.
func timingFor(failoverTime time.Duration) timing {
	election := min(max(failoverTime/2, shortestElection), longestElection)
	return timing{election: election, answer: min(4*election, requestTimeout), remedy: 6 * election, mute: 4 * election}
}
