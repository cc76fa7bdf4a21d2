package etcd

import (
	"context"
	"errors"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/kevydb/kevy/internal/base/cadence"
	"github.com/kevydb/kevy/internal/base/retry"
)

// etcd keeps each old value until a compaction, and compacts only every five minutes. A script that
// adds 1,300 shared users writes the whole set 1,300 times, which reaches the quota. Nobody can run
// etcdctl on the built-in etcd, so each founder does that work.

const (
	quota        = 256 << 20 // also limits the mapping, which is 10 GB by default
	compactAbove = 4 << 20   // bytes in use
	defragAbove  = quota / 4 // unused bytes of the file, which count towards the quota
	spaceEvery   = 500 * time.Millisecond
)

// keepSmall frees space in etcd until the member ends.
func (f *founder) keepSmall(m *member) {
	for retry.Sleep(m.ctx, cadence.Until(spaceEvery)) == nil {
		m.full.Store(len(m.spaceAlarms()) > 0)
		if m.srv.Lead() == 0 {
			continue
		}
		_, err := call(m.ctx, m, func(ctx context.Context) (struct{}, error) { return struct{}{}, m.freeSpace(ctx) })
		if err != nil && m.ctx.Err() == nil {
			f.log.Warn("can't free space in etcd", "error", err)
			_ = retry.Sleep(m.ctx, requestTimeout) // the loop notices the member's end
		}
	}
}

// freeSpace removes old values, shrinks the member's file, and lets etcd take writes again.
func (m *member) freeSpace(ctx context.Context) error {
	// No reader needs an old revision. Another founder may have compacted a moment earlier.
	kv := m.srv.KV()
	if m.srv.Backend().SizeInUse() > compactAbove && kv.FirstRev() < kv.Rev() {
		_, err := m.srv.Compact(ctx, &pb.CompactionRequest{Revision: kv.Rev()})
		if err != nil && !errors.Is(err, mvcc.ErrCompacted) {
			return err
		}
	}

	// etcd removes the values in the background, so a later call gets here. It measures the bytes in
	// use only at a commit, and a full etcd has none.
	alarms := m.spaceAlarms()
	if len(alarms) > 0 {
		kv.Commit() // not through the backend, which a snapshot from the leader can close at any time
	}
	file := m.srv.Backend()
	if file.Size()-file.SizeInUse() > defragAbove {
		if err := m.srv.Defragment(); err != nil {
			return err
		}
	}
	if file.Size() > quota/2 {
		return nil
	}

	// The alarm of any member stops all writes, and that member may be dead. A member that is still
	// full raises its alarm again.
	for _, a := range alarms {
		disarm := &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: a.GetMemberID(), Alarm: a.GetAlarm()}
		if _, err := m.srv.Alarm(ctx, disarm); err != nil {
			return err
		}
	}
	return nil
}

// spaceAlarms returns an alarm for each member that has reached the quota.
func (m *member) spaceAlarms() []*pb.AlarmMember {
	return slices.DeleteFunc(m.srv.Alarms(), func(a *pb.AlarmMember) bool { return a.GetAlarm() != pb.AlarmType_NOSPACE })
}
