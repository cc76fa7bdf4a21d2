package engine_test

import (
	"errors"
	"path"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/traces"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// The writes of an hour are five to ten times the default size. The state before a flush stays for
// that hour, and then history is back at its limit.
func TestExemptionOfAFlushEnds(t *testing.T) {
	s := keeping(t, smallShare{vfs.NewMem()}, &gate.Clock{MS: 1_800_000_000_000},
		upkeep.Policy{History: time.Hour, Keep: 2}, nil)
	s.Do("SET a 1")
	s.Do("FLUSHDB")
	flushedMS := s.Clock.Now()
	for minute := 1; minute <= 75; minute++ {
		s.Do("SET a " + randomText(byte(minute), 35<<10))
		s.Do("DEL a")
		s.Clock.Advance(60_000)
		noError(t, s.E.Snapshots().Save())
		since := s.E.Snapshots().Status().Space.HistoryFromMS
		minutes := (s.Clock.Now() - since) / 60_000
		if (minute <= 60 && since > flushedMS) || (minute == 75 && (minutes < 3 || minutes > 12)) {
			t.Fatalf("minute %d: history has %d minutes", minute, minutes)
		}
	}
}

// An archive that is behind keeps the log of the moments. It catches up while a plan reads the
// sets, so the log of the first ones goes after they were read.
func TestLogGoesDuringAPlan(t *testing.T) {
	for name, plan := range map[string]func(*gate.Store, upkeep.Policy) error{
		"prune":      func(s *gate.Store, _ upkeep.Policy) error { _, err := s.E.Pruner().Prune(false, nil); return err },
		"new policy": func(s *gate.Store, p upkeep.Policy) error { s.E.Snapshots().SetPolicy(p); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			fs := faultfs.New(vfs.NewMem())
			policy := upkeep.Policy{History: 8 * time.Hour, HistoryBytes: 256 << 10}
			s := keeping(t, fs, &gate.Clock{MS: 1_800_000_000_000}, policy, nil)
			s.E.StopHousekeeping()
			dir := s.E.Dir()
			noError(t, dir.SetPin("archive", make([]log.Cursor, dir.Shards())))
			for i := range byte(24) {
				s.Do("SET a " + randomText(i, 30<<10))
				s.Do("DEL a")
				s.Clock.Advance(hourMS / 4)
				noError(t, s.E.Snapshots().SaveAtNewSegments())
			}
			want := s.E.Snapshots().Status().Space
			if len(want.Moments) == 0 {
				t.Fatalf("the limit has left no moments: %+v", want)
			}

			newest, _ := dir.Snapshot()
			catchUp := sync.OnceValue(func() error {
				err := dir.ClearPin("archive")
				_, dropErr := dir.DropUnneeded()
				return errors.Join(err, dropErr)
			})
			fs.Inject(faultfs.OnPath(path.Join(newest, snapshot.SetFile), func(faultfs.Op) error { return catchUp() }))
			noError(t, plan(s, policy))

			got := s.E.Snapshots().Status().Space
			if got.HistoryFromMS != want.HistoryFromMS || !slices.Equal(got.Moments, want.Moments) {
				t.Errorf("history begins at %d after the moments %d, want %d after %d",
					got.HistoryFromMS, got.Moments, want.HistoryFromMS, want.Moments)
			}
			if _, pinned := dir.Pins()["archive"]; pinned {
				t.Error("the plan has not read the newest set")
			}
		})
	}
}

// A limit comes to a store with one segment of 100 hours. The newer states stay for the time of
// grace, which a restart does not begin again.
func TestMaxAgeComesLate(t *testing.T) {
	fs, clock := vfs.NewMem(), &gate.Clock{MS: 1_800_000_000_000}
	policy := upkeep.Policy{History: 3 * time.Hour, LogKeepBytes: 1 << 30}
	s := keeping(t, fs, clock, policy, &upkeep.Chosen{})
	s.Do("SET a " + secret)
	s.Do("SET a 1")
	clock.Advance(100 * hourMS)
	at := s.Cursors()

	policy.MaxAge = 16 * time.Hour
	for hour := range 5 {
		s.Close()
		s = keeping(t, fs, clock, policy, &upkeep.Chosen{})
		noError(t, s.E.Eraser().RemoveExpired())
		pending, _ := s.E.Eraser().Overdue()
		if kept := traces.Find(t, fs, gate.Dir, secret) != nil; kept != (hour < 3) || pending != kept {
			t.Errorf("hour %d: the secret is kept: %v, pending: %v", hour, kept, pending)
		}
		if !reaches(t, fs, gate.Dir, clock.Now()-3*hourMS, at) {
			t.Errorf("hour %d: the state of three hours ago is lost", hour)
		}
		clock.Advance(hourMS)
	}
}
