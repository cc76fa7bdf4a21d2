package engine_test

import (
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/traces"
	"github.com/kevydb/kevy/internal/vfs"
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
