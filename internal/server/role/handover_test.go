package role

import "testing"

// A client that has seen "failover-in-progress" must find a replica.
func TestPhaseFollowsTheRole(t *testing.T) {
	n := newRefusedNode(t, map[string]string{"REPL.HELLO": "ERR not now", "REPL.TAKEOVER": "ERR not now"})

	// The server becomes read-only on its way to a replica, which gives a look at that moment.
	n.restrictions.mu.Lock()
	n.opt.OnChange = func(Restrictions) {
		if n.Phase() == HandingOver && n.Link() == nil {
			t.Error("a primary says that it has stepped down")
		}
	}
	n.restrictions.mu.Unlock()

	n.setPhase(Waiting)
	defer n.setPhase(NoFailover)
	if err := n.stepDown(Addr{"other", "1"}, true, make(chan error, 1)); err != nil || n.Phase() != HandingOver {
		t.Errorf("the phase is %s, and the error %v", n.Phase(), err)
	}
}
