package selfaudit

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// store has an auditor whose ranges have some dozen keys, and whose clocks only the test moves.
type store struct {
	*gate.Store
	*Auditor
	dir    string
	clocks clocks
	logged bytes.Buffer
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, dir string, keep time.Duration) *store {
	clock := &gate.Clock{MS: time.Now().UnixMilli()}
	e, _, err := engine.Open(engine.Options{
		Now: clock.Now, Databases: 4, AuditHold: Held(vfs.OS(), dir),
		Snapshots: &upkeep.Policy{History: keep, Keep: 2}, Chosen: &upkeep.Chosen{Time: true},
		Log: log.Options{Dir: dir, Shards: 2, Policy: log.No, SegmentBytes: 64 << 10, Window: 1},
	})
	must(t, err)
	t.Cleanup(func() { must(t, e.Close(true)) })
	s := &store{Store: gate.Over(t, e, vfs.OS(), clock), dir: dir}
	s.Auditor = New(e, 64<<10, slog.New(slog.NewTextHandler(&s.logged, nil)))
	s.budget = budget{read: func() clocks { return s.clocks }}
	s.memory = func(*history.Comparison) history.Room { return history.Room{Range: 16 << 10, Key: 64 << 10} }
	return s
}

// filled returns a store with a snapshot, and with later changes in several databases.
func filled(t *testing.T) *store {
	s := open(t, filepath.Join(t.TempDir(), "data"), time.Hour)
	for round := range 2 {
		for i := range 400 {
			s.Do(fmt.Sprint("SELECT ", i%3))
			s.Do(fmt.Sprintf("MSET key:%d:%d %0300d also:%d v", i, round, i, i))
			s.Do(fmt.Sprintf("RPUSH list:%d a", i%50))
		}
		s.Do("SWAPDB 1 3")
		if round == 0 {
			s.save()
		}
	}
	s.Do("SELECT 0")
	return s
}

// small returns a store with a snapshot of a few keys.
func small(t *testing.T) *store {
	s := open(t, filepath.Join(t.TempDir(), "data"), time.Hour)
	s.Do("MSET also:0 v also:1 v also:2 v")
	s.save()
	return s
}

func (s *store) save() { must(s.T, s.E.Snapshots().SaveAfter()) }

// after lets time pass, and returns the status when the audit has used its budget.
func (s *store) after(d time.Duration) Status {
	s.clocks.wall += d
	s.work(s.T.Context())
	return s.Status()
}

// flipBit changes a value in memory, as faulty hardware would.
func (s *store) flipBit(db int, key string) {
	views, err := s.E.FreezeAll()
	must(s.T, err)
	for _, v := range views.Database(db) {
		v.AscendPrefix([]byte(key), func(_, value []byte, _ int64) bool {
			value[0] ^= 1
			return false
		})
	}
	must(s.T, views.Close())
}

func TestSoundStoreIsCovered(t *testing.T) {
	s := filled(t)
	s.save()
	if got := s.after(0); got.State != None {
		t.Errorf("without a budget: %+v", got)
	}
	if got := s.after(time.Hour); got.State != OK || got.Share != 1 || got.Set != s.E.Snapshots().Status().LastID {
		t.Errorf("%+v\n%s", got, &s.logged)
	}

	s.Do("FLUSHALL")
	s.save()
	if got := s.after(time.Hour); got.State != OK || got.Share != 1 || got.Set != s.E.Snapshots().Status().LastID {
		t.Errorf("after a flush: %+v\n%s", got, &s.logged)
	}
}

func TestPauseEarnsNothing(t *testing.T) {
	s := filled(t)
	s.save()
	s.Paused = func() bool { return true }
	if got := s.after(time.Hour); got.State != None {
		t.Errorf("during the pause: %+v", got)
	}
	s.Paused = nil
	if got := s.after(0); got.State != None {
		t.Errorf("at the end of the pause: %+v", got)
	}
	if got := s.after(time.Hour); got.State != OK {
		t.Errorf("an hour after the pause: %+v", got)
	}
}

func TestChangedValueIsFound(t *testing.T) {
	for key, db := range map[string]int{"also:0": 0, "key:200:0": 2, "key:97:1": 3, "key:97:0": 1} {
		s := filled(t)
		s.flipBit(db, key)
		s.save()
		s.save() // this snapshot agrees with the one before
		if got := s.after(time.Hour); got.State != Differs || !strings.Contains(s.logged.String(), "verify --deep "+s.dir) {
			t.Errorf("%s: %+v\n%s", key, got, &s.logged)
		}
	}
}

func TestKeyAboveTheMemoryIsNotCovered(t *testing.T) {
	s := filled(t)
	s.Do("SET key:200 " + strings.Repeat("v", 100<<10))
	s.Do("SET key:300 " + strings.Repeat("v", 40<<10)) // fits a range of its own
	s.save()
	keys := float64(s.E.Snapshots().Status().LastKeys)
	if got := s.after(time.Hour); got.State != OK || got.Share != (keys-1)/keys {
		t.Errorf("%+v, want all but one of %v keys", got, keys)
	}
}

func (s *store) restart(t *testing.T) *store {
	must(t, s.E.Close(true))
	again := open(t, s.dir, time.Hour)
	again.Clock.Advance(s.Clock.Now() - again.Clock.Now())
	return again
}

// change takes so many snapshots, each after a write.
func (s *store) change(times int) {
	for range times {
		s.Do("INCR n")
		s.save()
	}
}

func TestRestartHidesNoChangedValue(t *testing.T) {
	s := small(t)
	s.flipBit(0, "also:0")
	s.change(2)
	s = s.restart(t)
	if got := s.after(time.Hour); got.State != Differs {
		t.Fatalf("%+v", got)
	}

	// Removing the finding ends the alert, but only a repair lets the keys count as covered.
	must(t, s.FS.Remove(s.file()))
	s = s.restart(t)
	for _, share := range []float64{0, 1} {
		s.change(1)
		if got := s.after(time.Hour); got.State != OK || got.Share != share {
			t.Errorf("%+v, want the share %v", got, share)
		}
		s.Do("SET also:0 v")
	}
}

// The store keeps an hour of history, and the snapshots are 61 minutes apart.
func TestCoverageNeedsAnUnbrokenChain(t *testing.T) {
	s := small(t)
	s.after(time.Hour)
	for i, c := range []struct {
		command   string
		snapshots int
		share     float64
	}{{"SET a 1", 1, 1}, {"SET a 2", 1, 1}, {"GET a", 0, 1}, {"SET a 3", 3, 0}, {"SET a 4", 1, 0}} {
		s = s.restart(t)
		s.Do(c.command)
		for range c.snapshots {
			s.Clock.Advance(61 * 60_000)
			must(t, s.E.Dir().EndSegments())
			s.change(1)
		}
		if got := s.after(time.Hour); got.State != OK || got.Share != c.share {
			t.Errorf("round %d: %+v\n%s", i, got, &s.logged)
		}
	}

	s.Do("FLUSHALL")
	s.change(1)
	if got := s.after(time.Hour); got.Share != 1 {
		t.Errorf("after a flush: %+v", got)
	}
}

func TestKeyThatWasTooLargeStaysUncovered(t *testing.T) {
	s := small(t)
	s.Do("RPUSH long" + strings.Repeat(" 0123456789", 20_000))
	for _, command := range []string{"INCR n", "LTRIM long 0 0", "INCR n", "DEL long"} {
		s.Do(command)
		s.save()
		if got := s.after(time.Hour); got.State != OK || (got.Share == 1) != (command == "DEL long") {
			t.Errorf("after %s: %+v", command, got)
		}
	}
}

func TestLargeWriteIsNotRead(t *testing.T) {
	s := small(t)
	s.Do("SET huge " + strings.Repeat("v", leastKey+1<<20))
	s.save()
	if got := s.after(time.Hour); got.State != None || !strings.Contains(s.logged.String(), "too large") {
		t.Errorf("%+v\n%s", got, &s.logged)
	}
}

func TestFindingHoldsHistoryUntilItIsRemoved(t *testing.T) {
	for _, damaged := range []bool{false, true} {
		s := filled(t)
		s.after(time.Hour)
		s.flipBit(0, "key:0:0")
		s.save()
		s.after(time.Hour)
		must(t, s.E.Close(true))
		if damaged {
			must(t, os.WriteFile(s.file(), []byte("?"), 0o600))
		}

		s = open(t, s.dir, 0)
		differing := func() int {
			s.Do("INCR n")
			s.save()
			v, err := history.Verify(history.Source{Dir: s.dir}, history.VerifyOptions{Deep: true})
			must(t, err)
			return v.Differing()
		}
		if got := s.after(time.Hour); got.State != Differs || differing() != 1 {
			t.Fatalf("damaged file %v: %+v, or the evidence is gone", damaged, got)
		}
		must(t, s.FS.Remove(s.file()))
		if got := s.after(time.Hour); got.State != None || differing() != 0 {
			t.Fatalf("damaged file %v: %+v, or the history is still held", damaged, got)
		}
	}
}

// TestBusyStoreIsSampled lets each snapshot pay for about one step.
func TestBusyStoreIsSampled(t *testing.T) {
	const stepCost, serverCost = 10 * time.Millisecond, 500 * time.Millisecond
	s := filled(t)
	steps := 0
	s.memory = func(*history.Comparison) history.Room {
		steps++
		s.clocks.wall += stepCost
		s.clocks.cpu += stepCost
		return history.Room{Range: 64 << 10, Key: 64 << 10}
	}

	s.flipBit(0, "key:99:1") // nearly the last key
	for round := 1; s.Status().State != Differs; round++ {
		s.Do("INCR n")
		s.save()
		s.clocks.cpu += serverCost
		if got := s.after(time.Second); steps > round || got.Share == 1 || round > 50 {
			t.Fatalf("%d steps in %d rounds: %+v", steps, round, got)
		}
	}
}

func TestLibraryIsCovered(t *testing.T) {
	s := small(t)
	s.Do(`FUNCTION LOAD '#!lua name=lib\nredis.register_function("f", function() end)'`)
	s.save()
	if got := s.after(time.Hour); got.State != OK || got.Share != 1 || s.Libraries() == "" {
		t.Errorf("%+v with the libraries %q", got, s.Libraries())
	}
}
