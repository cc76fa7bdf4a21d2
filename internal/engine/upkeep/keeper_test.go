package upkeep

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine/storetest"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/log"
)

func TestWhenASnapshotIsDue(t *testing.T) {
	const none = saveKinds
	for name, c := range map[string]struct {
		usage Usage
		state State
		age   time.Duration
		want  SaveKind
	}{
		"too few changes":   {Usage{Changes: 9}, State{}, time.Hour, none},
		"too early":         {Usage{Changes: 10}, State{}, time.Minute, none},
		"a rule":            {Usage{Changes: 10}, State{}, time.Hour, SaveData},
		"a rule in a burst": {Usage{Changes: 10}, State{Bursting: true}, time.Hour, SaveData},
		"a small log":       {Usage{LogBytes: 1000}, State{}, 0, none},
		"growth":            {Usage{LogBytes: 1001}, State{}, 0, RewriteLog},
		"growth in a burst": {Usage{LogBytes: 1001}, State{Bursting: true}, 0, none},
		"a full copy":       {Usage{LogBytes: 1001}, State{Copying: true}, 0, none},
		"a failed log":      {Usage{LogBytes: 1001}, State{Failed: true}, 0, none},
	} {
		k, s := start(t, Policy{Rules: []SaveRule{{Seconds: 60, Changes: 10}}, GrowthPercent: 100, GrowthMin: 1000}, 0)
		s.usage, s.state = c.usage, c.state
		s.Advance(c.age)
		k.Snapshots.SaveIfDue()
		got := none
		if len(s.Sets()) > 0 {
			got = k.Snapshots.Status().Kind
		}
		if got != c.want {
			t.Errorf("%s: a snapshot of kind %d, want %d", name, got, c.want)
		}
	}
}

func TestUncommittedStateIsSavedOnlyForANode(t *testing.T) {
	k, s := start(t, Policy{}, 0)
	s.groupErr = ErrUncommitted
	err := k.Snapshots.Save()
	st := k.Snapshots.Status()
	if !errors.Is(err, ErrUncommitted) || st.Sets != 0 || st.RetryMS <= s.Now() || st.ByKind[SaveData].Failures != 0 {
		t.Errorf("want no set, a backoff, and no failure that stops writes: %v, %+v", err, st)
	}

	s.Must(k.Snapshots.SaveForNode())
	if st := k.Snapshots.Status(); st.Sets != 1 || st.RetryMS != 0 {
		t.Errorf("want a set and no backoff: %+v", st)
	}
}

func TestPolicyIsStoredAndCarriedOut(t *testing.T) {
	k, s := start(t, Policy{Keep: 3}, 4)
	k.Snapshots.SetPolicy(Policy{Keep: 2})
	if stored, _, err := ReadRetention(s.FS, storetest.Path); stored.Keep != 2 {
		t.Errorf("the directory stores %+v: %v", stored, err)
	}
	if _, err := k.Pruner.Prune(true, nil); err != nil || len(s.Sets()) != 3 {
		t.Errorf("after a dry run the sets are %v: %v", s.Sets(), err)
	}
	if _, err := k.Pruner.Prune(false, nil); err != nil || k.Snapshots.Status().Sets != 2 {
		t.Errorf("the sets are %v: %v", s.Sets(), err)
	}
}

func TestForgetNeedsTheGroupAndWaitsForReplicas(t *testing.T) {
	k, s := start(t, Policy{History: time.Hour, Keep: 3}, 3)
	point := s.Tails()
	s.groupErr = ErrUncommitted
	if _, err := k.Eraser.Forget(point, false); err != errNotConfirmed || k.Eraser.Status().Before != nil {
		t.Fatalf("an unconfirmed primary got %v, with %+v", err, k.Eraser.Status())
	}

	s.groupErr = nil
	var reached atomic.Bool
	k.Eraser.SetReplicasReached(func([]log.Cursor) bool { return reached.Load() })
	if _, err := k.Eraser.Forget(point, false); err != nil || k.Eraser.Status().Done {
		t.Fatalf("a replica is behind: %v, with %+v", err, k.Eraser.Status())
	}

	reached.Store(true)
	wait.For(t, "the erasure", func() bool { return k.Eraser.Status().Done })
	if oldest := s.Log.Log(0).Oldest(); oldest != point[0] || len(s.Sets()) != 1 {
		t.Errorf("the log begins at %s, want %s; the sets are %v", oldest, point[0], s.Sets())
	}
}

func TestMaxAgeOverridesHistory(t *testing.T) {
	k, s := start(t, Policy{History: 24 * time.Hour, MaxAge: time.Hour}, 3)
	s.Advance(2 * time.Hour)
	if overdue, _ := k.Eraser.Overdue(); !overdue || s.Log.Log(0).Oldest().Offset != 0 {
		t.Fatal("the store has no history that is too old")
	}
	s.Must(k.Eraser.RemoveExpired())
	if overdue, _ := k.Eraser.Overdue(); overdue || s.Log.Log(0).Oldest() != s.Tails()[0] {
		t.Errorf("overdue is %v, and the log begins at %s", overdue, s.Log.Log(0).Oldest())
	}
}

func TestFullDiskGivesUpAllButTheNewestSet(t *testing.T) {
	k, s := start(t, Policy{Keep: 3}, 3)
	sets := s.Sets()
	if k.space.poll(); len(s.Sets()) != 3 || k.disk.Limited() {
		t.Fatalf("with ample room the sets are %v, and limited is %v", s.Sets(), k.disk.Limited())
	}

	s.free = 0
	k.space.poll()
	if space := k.Snapshots.Status().Space; !slices.Equal(s.Sets(), sets[2:]) || space.GivenUp[GivenSets] == 0 {
		t.Errorf("of %v, %v are left: %+v", sets, s.Sets(), space)
	}
	if err := k.disk.Admit(100, 1, false); !errors.Is(err, log.ErrDiskFull) {
		t.Errorf("a write got %v", err)
	}
}

func TestRewindSetsKeptHistoryAside(t *testing.T) {
	for history, want := range map[time.Duration]int{0: 0, time.Hour: 1} {
		k, s := start(t, Policy{History: history}, 1)
		r, err := k.BeginReplacement()
		s.Must(err)
		r.BeforeRewind()
		r.End()
		if got := k.Pruner.AsideDirs(); len(got) != want {
			t.Errorf("with a history of %s, the aside directories are %+v", history, got)
		}
	}
}
