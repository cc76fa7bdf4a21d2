package etcd

import (
	"context"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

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

// leadIfAlone makes the only member of an etcd its leader at once. Otherwise each founding would
// wait for the election timeout.
func (m *member) leadIfAlone() {
	self := uint64(m.srv.MemberID())
	if members := m.known(); m.srv.Lead() != 0 || len(members) != 1 || members[0].ID != self {
		return
	}
	ctx, cancel := context.WithTimeout(m.ctx, tendEvery)
	defer cancel()

	// If Raft drops the message, its own timeout still comes.
	_ = m.srv.Process(ctx, &raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), From: &self, To: &self})
}
