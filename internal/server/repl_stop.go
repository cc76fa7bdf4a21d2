package server

import (
	"context"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
)

// AwaitReplicas gives the connected replicas every acknowledged write, so that one of them can be
// promoted after the stop. It waits for a quarter of shutdown-timeout at most, and logs those that
// stay behind. During a long wait it runs meanwhile, which may be nil.
//
// Shutdown must follow, because further writes of clients are postponed for good.
func (srv *Server) AwaitReplicas(meanwhile func(context.Context)) {
	replicas := srv.role.Replicas()
	if srv.stopNow.Load() || !replicas.HasFollowers() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), srv.ShutdownTimeout()/4)
	defer cancel()

	// The log gets its end when the writes that have begun are done.
	srv.pause.HoldForStop(true)
	srv.role.Stop()
	srv.scripts.rt.Stop()
	srv.loops.LetPass(mostLoopWait)
	for srv.group.jobs.Load() > 0 || srv.gate.Load()&gateScript != 0 {
		if retry.Sleep(ctx, time.Millisecond) != nil {
			break
		}
	}

	// Healthy replicas need a round trip, which is too short for other work.
	var others sync.WaitGroup
	others.Go(func() {
		if retry.Sleep(ctx, 100*time.Millisecond) == nil && meanwhile != nil {
			meanwhile(ctx)
		}
	})
	for _, addr := range replicas.AwaitFollowers(ctx) {
		srv.log.Warn("a replica lacks the newest writes at the stop: a promotion of it would lose them", "replica", addr)
	}
	cancel()
	others.Wait()
}
