package engine_test

import (
	"errors"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// lagging is a store at its size limit, with an archive that is behind and so keeps the log of the
// moments.
type lagging struct {
	*gate.Store
	t      *testing.T
	fs     *faultfs.FS
	policy upkeep.Policy
	space  upkeep.SpaceStatus // before the archive catches up
}

func newLagging(t *testing.T) *lagging {
	x := &lagging{t: t, fs: faultfs.New(vfs.NewMem())}
	x.policy = upkeep.Policy{History: 8 * time.Hour, HistoryBytes: 256 << 10}
	x.Store = keeping(t, x.fs, &gate.Clock{MS: 1_800_000_000_000}, x.policy, nil)
	x.E.StopHousekeeping()
	noError(t, x.E.Dir().SetPin("archive", make([]log.Cursor, x.E.Dir().Shards())))
	for i := range byte(24) {
		x.Do("SET a " + randomText(i, 30<<10))
		x.Do("DEL a")
		x.Clock.Advance(hourMS / 4)
		noError(t, x.E.Snapshots().SaveAtNewSegments())
	}
	if x.space = x.E.Snapshots().Status().Space; len(x.space.Moments) == 0 {
		t.Fatalf("the limit has left no moments: %+v", x.space)
	}
	return x
}

// catchUpDuring lets the archive catch up when the plan has read all sets but the newest. From then
// on, fault decides which file operations fail until the plan has ended.
func (x *lagging) catchUpDuring(plan func() error, fault faultfs.Injector) error {
	dir := x.E.Dir()
	var caughtUp atomic.Bool
	catchUp := sync.OnceValue(func() error {
		defer caughtUp.Store(true)
		err := dir.ClearPin("archive")
		_, dropErr := dir.DropUnneeded()
		return errors.Join(err, dropErr)
	})
	newest, _ := dir.Snapshot()
	x.fs.Inject(func(op faultfs.Op) error {
		switch {
		case caughtUp.Load():
			return fault(op)
		case strings.HasSuffix(op.Path, path.Join(newest, snapshot.SetFile)):
			return catchUp()
		}
		return nil
	})
	defer x.fs.Inject(nil)

	err := plan()
	if !caughtUp.Load() {
		x.t.Fatal("the plan has not read the newest set")
	}
	return err
}

func (x *lagging) prune() error {
	_, err := x.E.Pruner().Prune(false, nil)
	return err
}

func (x *lagging) setPolicy() error {
	x.E.Snapshots().SetPolicy(x.policy)
	return nil
}

// wantSameHistory checks that the archive has changed nothing about the history.
func (x *lagging) wantSameHistory() {
	x.t.Helper()
	got, want := x.E.Snapshots().Status().Space, x.space
	if got.HistoryFromMS != want.HistoryFromMS || !slices.Equal(got.Moments, want.Moments) {
		x.t.Errorf("history begins at %d after the moments %d, want %d after %d",
			got.HistoryFromMS, got.Moments, want.HistoryFromMS, want.Moments)
	}
}

var planners = map[string]func(*lagging) error{"prune": (*lagging).prune, "new policy": (*lagging).setPolicy}

func TestLogGoesDuringAPlan(t *testing.T) {
	for name, plan := range planners {
		t.Run(name, func(t *testing.T) {
			x := newLagging(t)
			noError(t, x.catchUpDuring(func() error { return plan(x) }, faultfs.Any()))
			x.wantSameHistory()
		})
	}
}

func TestLogGoesDuringAPlanOnAFullDisk(t *testing.T) {
	x := newLagging(t)
	noError(t, x.catchUpDuring(x.prune, faultfs.OnPath("MANIFEST", faultfs.FailNthWrite(1, syscall.ENOSPC))))
	x.wantSameHistory()
}

// The set that the history begins with can't be read for the second plan. Its log must stay.
func TestSecondPlanMissesASet(t *testing.T) {
	for name, plan := range planners {
		t.Run(name, func(t *testing.T) {
			x := newLagging(t)
			sets := x.E.Pruner().Retained()
			first := sets[sets.Newest(func(s *retention.Set) bool { return s.TimeMS == x.space.HistoryFromMS })]
			unreadable := faultfs.OnPath(path.Join(first.ID, snapshot.SetFile), faultfs.FailFrom(faultfs.OpOpen, 1, syscall.EIO))
			err := x.catchUpDuring(func() error { return plan(x) }, unreadable)
			if name == "prune" && !errors.Is(err, syscall.EIO) {
				t.Errorf("the prune ends with %v", err)
			}

			_, err = x.E.Dir().DropUnneeded()
			noError(t, err)
			noError(t, x.prune())
			x.wantSameHistory()
		})
	}
}
