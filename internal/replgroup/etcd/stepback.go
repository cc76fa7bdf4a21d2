package etcd

import (
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
)

// stepBackPause is the least time between two attempts.
const stepBackPause = 10 * time.Second

// StepBack passes etcd's leadership on, if this node's member has it. It does not wait. A leader
// whose heartbeats arrive and whose large packets don't stays in office, and commits nothing.
func (s *Store) StepBack() {
	if s.own == nil {
		return
	}
	m := s.own.running()
	leads := func() bool { return m.srv.Lead() == uint64(m.srv.MemberID()) }
	if m == nil || !leads() || countVoters(m.known()) < 3 || !s.steppingBack.CompareAndSwap(false, true) {
		return
	}

	go func() {
		defer s.steppingBack.Store(false)

		// A transfer needs a member that has the leader's whole log.
		if m.handOver(); leads() && m.ctx.Err() == nil {
			m.srv.PauseSending()
			_ = retry.Sleep(m.ctx, s.founders.times.mute) // a member that has stopped sends nothing anyway
			m.srv.ResumeSending()
		}
		_ = retry.Sleep(s.ctx, stepBackPause)
	}()
}
