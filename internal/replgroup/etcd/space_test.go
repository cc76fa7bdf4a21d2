package etcd

import (
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

func TestOldValuesDoNotFillEtcd(t *testing.T) {
	tier.Long(t)
	a := newGroup(t, "a").nodes["a"].start()
	await := watch(t, a.Store)
	for range 20 {
		put(t, a.Store, strings.Repeat("u", 900<<10))
	}
	wait.For(t, "a compaction", func() bool {
		put(t, a.Store, "last")
		return a.own.running().srv.Backend().SizeInUse() <= compactAbove
	})
	await("last")
}

// An older kevy leaves a large file behind, and the alarm of a member that may be dead.
func TestFullEtcdTakesWritesAgain(t *testing.T) {
	tier.Long(t)
	a := newGroup(t, "a").nodes["a"].start()
	put(t, a.Store, "first")
	srv := a.own.running().srv
	for i := range byte(quota / 2 >> 20) { // so much in use that the alarm must stay
		srv.KV().Put([]byte{'x', i}, make([]byte, 1<<20), 0)
	}
	srv.KV().Commit()
	alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 7, Alarm: pb.AlarmType_NOSPACE}
	if _, err := srv.Alarm(t.Context(), alarm); err != nil {
		t.Fatal(err)
	}
	a.awaitProblem("out of space")

	srv.KV().DeleteRange([]byte("x"), []byte("y"))
	put(t, a.Store, "second")
	a.kill()
	expect(t, a.start().Store, "second")
}
