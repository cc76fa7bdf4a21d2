package engine_test

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// until waits until the snapshots are in a certain state.
func until(t *testing.T, s *gate.Store, what string, ok func(upkeep.Status) bool) upkeep.Status {
	t.Helper()
	var st upkeep.Status
	wait.NoError(t, what, func() error {
		if st = s.E.Snapshots().Status(); !ok(st) {
			return fmt.Errorf("%+v", st)
		}
		return nil
	})
	return st
}

func count(n int) func(upkeep.Status) bool {
	return func(st upkeep.Status) bool { return st.Count == n && !st.Running }
}

func TestSaveRules(t *testing.T) {
	s := gate.Open(t, crashfs.New(), 2, &gate.Clock{MS: 1_800_000_000_000})
	s.E.Snapshots().SetPolicy(upkeep.Policy{
		Rules: []upkeep.SaveRule{{Seconds: 60, Changes: 3}, {Seconds: 900, Changes: 1}},
	})
	s.Do("SET a 1")
	s.Do("SET b 1")
	s.Clock.Advance(100_000)
	if s.E.SnapshotDue() {
		t.Error("two changes in 100 s met a rule")
	}
	s.Do("SET c 1")
	s.E.WakeScheduler()
	st := until(t, s, "a snapshot by rule", count(1))
	if st.ByKind[upkeep.SaveData].Count != 1 || st.LastKeys != 3 || s.E.Stats().Dirty != 0 {
		t.Errorf("%+v, %d changes", st, s.E.Stats().Dirty)
	}
	s.Do("DEL c")
	s.Clock.Advance(901_000)
	s.E.WakeScheduler()
	until(t, s, "a second snapshot", count(2))
	s.Clock.Advance(10_000_000)
	if s.E.SnapshotDue() {
		t.Error("a rule was met without a change")
	}
	s.Close()
}

// overwrite sets n keys to values of 900 bytes.
func overwrite(s *gate.Store, n int) {
	for i := range n {
		s.Do(fmt.Sprintf("SET k%d %s", i, strings.Repeat("v", 900)))
	}
}

// TestSnapshotByGrowth: the growth of the log makes a snapshot due. It is counted across restarts
// and FLUSHALLs. The snapshot waits for the end of a burst.
func TestSnapshotByGrowth(t *testing.T) {
	fs := crashfs.New()
	clock := &gate.Clock{MS: 1_800_000_000_000}
	policy := upkeep.Policy{GrowthPercent: 100, GrowthMin: 32 << 10}
	s := gate.Open(t, fs, 2, clock)
	overwrite(s, 20)
	s.E.Snapshots().SetPolicy(policy)
	if s.E.SnapshotDue() {
		t.Error("20 KiB are less than the 32 that are the least")
	}
	s.Close()
	s = gate.Open(t, fs, 2, clock)
	grown := s.E.Stats().LogGrown
	if grown < 18<<10 || grown > 22<<10 {
		t.Errorf("after a restart the log has grown by %d bytes", grown)
	}
	s.Do("FLUSHALL")
	if n := s.E.Stats().LogGrown; n <= grown {
		t.Errorf("grown by %d bytes after FLUSHALL, %d before", n, grown)
	}
	overwrite(s, 20)
	s.E.Snapshots().SetPolicy(policy)
	st := until(t, s, "a snapshot by growth", count(1))
	if st.ByKind[upkeep.RewriteLog].Count != 1 || st.BaseBytes < 18<<10 || s.E.Stats().LogGrown != 0 {
		t.Errorf("%+v, grown %d", st, s.E.Stats().LogGrown)
	}
	overwrite(s, 15)
	if s.E.SnapshotDue() {
		t.Error("15 KiB are less than 100% of 20")
	}
	end := s.E.Burst(log.OneShard(0))
	overwrite(s, 8)
	if s.E.SnapshotDue() {
		t.Error("a snapshot is due during a burst")
	}
	end()
	until(t, s, "another snapshot by growth", count(2))
	s.Close()
}

// TestHistoryPostponesSnapshots: only the default growth is exceeded, and only while the history
// has room for the log.
func TestHistoryPostponesSnapshots(t *testing.T) {
	for name, c := range map[string]struct {
		policy        upkeep.Policy
		earlier, laps int // times that 20 KiB are written before the first set, and until the next
	}{
		"history":       {upkeep.Policy{GrowthIsDefault: true, History: time.Hour}, 1, 3},
		"chosen growth": {upkeep.Policy{History: time.Hour}, 1, 1},
		"no history":    {upkeep.Policy{GrowthIsDefault: true}, 1, 1},
		"small history": {upkeep.Policy{GrowthIsDefault: true, History: time.Hour, HistoryBytes: 100 << 10}, 1, 1},
		"full history":  {upkeep.Policy{GrowthIsDefault: true, History: time.Hour, HistoryBytes: 400 << 10}, 30, 1},
	} {
		s := gate.Open(t, crashfs.New(), 2, &gate.Clock{MS: 1_800_000_000_000})

		// Removal and compression in the background must not make room in a full history.
		if err := s.E.Dir().SetPin("test", s.Cursors()); err != nil {
			t.Fatal(err)
		}
		noise, rng := make([]byte, 20<<10), rand.NewChaCha8([32]byte{})
		for range c.earlier - 1 {
			_, _ = rng.Read(noise) // it never fails
			s.Do("SET noise " + hex.EncodeToString(noise))
		}
		s.Do("DEL noise")
		overwrite(s, 20)

		if err := s.E.Snapshots().SaveAtNewSegments(); err != nil { // so that no step of the history is due
			t.Fatal(err)
		}
		c.policy.GrowthPercent = 90
		s.E.Snapshots().SetPolicy(c.policy)
		for lap := range c.laps {
			if s.E.SnapshotDue() || s.E.Snapshots().Status().Count != 1 {
				t.Errorf("%s: a snapshot after %d laps", name, lap)
			}
			overwrite(s, 20)
		}
		until(t, s, name, count(2))
		s.Close()
	}
}

// TestSnapshotRests: snapshots for the log's growth take at most a fifth of the time, until the log
// has grown four times as much.
func TestSnapshotRests(t *testing.T) {
	clock := &gate.Clock{MS: 1_800_000_000_000}
	s := gate.Open(t, crashfs.New(), 2, clock)
	defer s.Close()
	slow := func(sets int) { // takes a second
		release := s.E.HoldAll()
		go func() { _ = s.E.Snapshots().BGSave(upkeep.RewriteLog) }()
		until(t, s, "a snapshot that runs", func(st upkeep.Status) bool { return st.Running })
		clock.Advance(1000)
		release()
		if st := until(t, s, "a slow snapshot", count(sets)); st.ByKind[upkeep.RewriteLog].TookMS != 1000 {
			t.Fatalf("took %d ms", st.ByKind[upkeep.RewriteLog].TookMS)
		}
	}
	overwrite(s, 20)
	slow(1)
	s.E.Snapshots().SetPolicy(upkeep.Policy{GrowthPercent: 100, GrowthMin: 32 << 10})
	overwrite(s, 25)
	clock.Advance(3999)
	if s.E.SnapshotDue() {
		t.Error("due amid the rest")
	}
	clock.Advance(1)
	s.E.WakeScheduler()
	until(t, s, "a snapshot after the rest", count(2))
	slow(3)
	overwrite(s, 75)
	if s.E.SnapshotDue() {
		t.Error("due although the log has grown by less than four times")
	}
	overwrite(s, 30)
	s.E.WakeScheduler()
	until(t, s, "a snapshot that can't wait", count(4))
}

// TestSnapshotByGenerations: many FLUSHALLs make a snapshot due although the log hardly grows.
// Otherwise there would be more and more segments and lines in the manifest, one for each FLUSHALL.
func TestSnapshotByGenerations(t *testing.T) {
	s := gate.Open(t, crashfs.New(), 2, &gate.Clock{MS: 1_800_000_000_000})
	defer s.Close()
	s.E.Snapshots().SetPolicy(upkeep.Policy{GrowthPercent: 100, GrowthMin: 1 << 40})
	const many = 50
	s.E.Snapshots().SetMaxGenerations(many)
	for round := range 2 {
		for range many - 1 { // the first generation counts too
			s.Do("FLUSHALL")
		}
		if s.E.SnapshotDue() || s.E.Snapshots().Status().Count != round {
			t.Fatal("due too early")
		}
		s.Do("FLUSHALL")
		s.Do("FLUSHALL")
		s.E.WakeScheduler()
		until(t, s, "a snapshot", count(round+1))
		if l := s.E.Dir().Log(0); l.Segments() > 2 {
			t.Errorf("%d segments are left", l.Segments())
		}
	}
}

// TestFailedSnapshots: a failure is shown and leaves the old set in use. The snapshot is tried
// again, after a longer wait each time.
func TestFailedSnapshots(t *testing.T) {
	base := crashfs.New()
	fs := faultfs.New(base)
	s := gate.Open(t, fs, 2, &gate.Clock{MS: 1_800_000_000_000})
	s.Do("MSET a 1 b 2")
	if err := s.E.Snapshots().Save(); err != nil {
		t.Fatal(err)
	}
	good := s.E.Snapshots().Status().LastID
	fs.Inject(faultfs.OnPath(".snap", faultfs.FailFrom(faultfs.OpSync, 1, nil)))
	s.E.Snapshots().SetPolicy(upkeep.Policy{Rules: []upkeep.SaveRule{{Seconds: 1, Changes: 1}}})
	s.Do("SET a 3")
	var waits []int64
	for n := 1; n <= 8; n++ {
		s.Clock.Advance(400_000)
		s.E.WakeScheduler()
		st := until(t, s, fmt.Sprintf("failure %d", n), func(st upkeep.Status) bool {
			return st.Failures >= n && !st.Running
		})
		if st.LastErr() == nil || st.LastID != good || st.ByKind[upkeep.SaveData].Err == nil {
			t.Fatalf("%+v", st)
		}
		waits = append(waits, st.RetryMS-s.Clock.Now())
		if s.E.SnapshotDue() {
			t.Errorf("tried again at once after failure %d", n)
		}
	}
	if fmt.Sprint(waits) != "[5000 10000 20000 40000 80000 160000 300000 300000]" {
		t.Errorf("waits %v", waits)
	}
	if st := s.E.Snapshots().Status(); st.Sets != 1 {
		t.Errorf("failures left %d sets", st.Sets)
	}
	fs.Inject(nil)
	s.Clock.Advance(400_000)
	s.E.WakeScheduler()
	st := until(t, s, "a good one", func(st upkeep.Status) bool { return st.Failures == 0 })
	if st.LastErr() != nil || st.LastID == good {
		t.Errorf("%+v", st)
	}
	s.Close()
}

// TestCollect: Options.Collect is called after the start and after each try to save, whether it
// succeeds or fails.
func TestCollect(t *testing.T) {
	told := make(chan struct{}, 10)
	ffs := faultfs.New(crashfs.New())
	e, _, err := engine.Open(engine.Options{
		Now: (&gate.Clock{MS: 1_800_000_000_000}).Now, Collect: func() { told <- struct{}{} },
		Log: log.Options{FS: ffs, Dir: gate.Dir},
	})
	must(t, err)
	<-told
	must(t, e.Snapshots().Save())
	<-told
	ffs.Inject(faultfs.OnPath(".snap", faultfs.FailFrom(faultfs.OpSync, 1, nil)))
	if err := e.Snapshots().Save(); err == nil {
		t.Error("saved on a disk that fails")
	}
	<-told
	must(t, e.Close(true))
}

func TestScheduledSnapshots(t *testing.T) {
	s := gate.Open(t, crashfs.New(), 1, &gate.Clock{MS: 1_800_000_000_000})
	for i := range 2000 {
		s.Do(fmt.Sprintf("SET k%d v", i))
	}
	if err := s.E.Snapshots().BGSave(upkeep.RewriteLog); err != nil {
		t.Fatal(err)
	}
	err := s.E.Snapshots().BGSave(upkeep.SaveData)
	if err != nil && !errors.Is(err, upkeep.ErrRewriting) {
		t.Fatal(err)
	}
	s.E.Snapshots().Schedule(upkeep.SaveData)
	s.E.Snapshots().Schedule(upkeep.RewriteLog)
	st := until(t, s, "scheduled snapshots", func(st upkeep.Status) bool {
		return st.ByKind[upkeep.SaveData].Count >= 1 && st.ByKind[upkeep.RewriteLog].Count >= 2 && !st.Running
	})
	if st.ByKind[0].Scheduled || st.ByKind[1].Scheduled {
		t.Errorf("%+v", st)
	}
	s.Close()
}

// TestCloseEndsSnapshot: Close does not wait until a running snapshot is complete. The old set
// stays in use.
func TestCloseEndsSnapshot(t *testing.T) {
	base := crashfs.New()
	ffs := faultfs.New(base)
	s := gate.Open(t, ffs, 2, &gate.Clock{MS: 1_800_000_000_000})
	for i := range 20 {
		s.Do(fmt.Sprintf("SET k%d 1", i))
	}
	if err := s.E.Snapshots().Save(); err != nil {
		t.Fatal(err)
	}
	good, want := s.E.Snapshots().Status().LastID, s.Digest()
	began, goOn := make(chan struct{}), make(chan struct{})
	var once sync.Once
	ffs.Inject(faultfs.OnPath("shard-00.snap", func(op faultfs.Op) error {
		if op.Kind == faultfs.OpWriteAt {
			once.Do(func() { close(began) })
			<-goOn
		}
		return nil
	}))
	if err := s.E.Snapshots().BGSave(upkeep.SaveData); err != nil {
		t.Fatal(err)
	}
	<-began
	closing := make(chan error)
	go func() { closing <- s.E.Close(true) }()
	for !s.E.SnapshotCancelled() {
		time.Sleep(time.Millisecond)
	}
	close(goOn)
	if err := <-closing; err != nil {
		t.Fatal(err)
	}
	ffs.Inject(nil)
	r := gate.Open(t, base, 2, s.Clock)
	if got := r.Digest(); got != want {
		t.Errorf("digest %s, want %s", got, want)
	}
	if st := r.E.Snapshots().Status(); st.LastID != good || st.Sets != 1 {
		t.Errorf("%+v", st)
	}
	r.Close()
}

// saveRound changes every key, a minute later than the round before, and takes a snapshot.
func saveRound(t *testing.T, s *gate.Store) {
	t.Helper()
	s.Clock.Advance(60_000)
	for i := range 40 {
		s.Do(fmt.Sprintf("SET k%d %s%d", i, strings.Repeat("v", 4000), s.Clock.Now()))
	}
	if err := s.E.Snapshots().Save(); err != nil {
		t.Fatal(err)
	}
}

func TestKeptSets(t *testing.T) {
	fs := crashfs.New()
	s := gate.Open(t, fs, 2, &gate.Clock{MS: 1_800_000_000_000})
	s.E.Snapshots().SetPolicy(upkeep.Policy{Keep: 3})
	for range 6 {
		saveRound(t, s)
	}
	if st := s.E.Snapshots().Status(); st.Sets != 3 {
		t.Errorf("%d sets, want the newest 3", st.Sets)
	}
	one := func(p *upkeep.Policy) { *p = upkeep.Policy{Keep: 1} }
	plan, err := s.E.Pruner().Prune(true, one)
	if err != nil || len(plan) != 3 || !plan[2].Keep || plan[0].Keep || plan[1].Keep {
		t.Errorf("a dry prune: %+v, %v", plan, err)
	}
	if ids, _ := snapshot.List(fs, gate.Dir); len(ids) != 3 {
		t.Errorf("a dry prune removed sets: there are %d", len(ids))
	}
	for range 2 { // a plan that is carried out twice has the same result as once
		if _, err := s.E.Pruner().Prune(false, one); err != nil {
			t.Fatal(err)
		}
		if st := s.E.Snapshots().Status(); st.Sets != 1 {
			t.Errorf("%d sets after pruning to one", st.Sets)
		}
	}
	s.Close()
}

// TestKeptWindow: the sets that the log's window needs stay. They are few, and they lead to every
// point of the window, also after a restart.
func TestKeptWindow(t *testing.T) {
	fs := crashfs.New()
	s := gate.Open(t, fs, 2, &gate.Clock{MS: 1_800_000_000_000})
	policy := upkeep.Policy{Keep: 1, LogKeepTime: 10 * time.Minute}
	s.E.Snapshots().SetPolicy(policy)
	type point struct {
		at     []log.Cursor
		digest string
		ms     int64
	}
	var points []point
	for i := range 30 {
		saveRound(t, s)
		s.Do(fmt.Sprintf("SET extra %d", i))
		points = append(points, point{s.Cursors(), s.Digest(), s.Clock.Now()})
		if i == 20 {
			s.Close()
			s = gate.Open(t, fs, 2, s.Clock)
			s.E.Snapshots().SetPolicy(policy)
		}
	}
	if st := s.E.Snapshots().Status(); st.Sets < 2 || st.Sets > 12 {
		t.Errorf("%d sets for a window of ten of thirty", st.Sets)
	}
	now := s.Clock.Now()
	s.Close()
	n := 0
	for i, p := range points {
		if now-p.ms > policy.LogKeepTime.Milliseconds() {
			continue
		}
		n++
		res, err := history.Restore(history.RestoreOptions{
			From: history.Source{FS: fs, Dir: gate.Dir}, FS: fs, To: fmt.Sprintf("to%d", i), Point: history.At(p.at...),
		})
		if err != nil || !strings.Contains(p.digest, res.Digest) {
			t.Errorf("point %d, %d s old: %v", i, (now-p.ms)/1000, err)
		}
	}
	if n < 10 {
		t.Errorf("only %d points lie in the window", n)
	}
}

// TestSnapshotPanics: a panic while a snapshot is written counts as a failed snapshot, whatever
// started it. The next snapshot succeeds.
func TestSnapshotPanics(t *testing.T) {
	fs := faultfs.New(crashfs.New())
	s := gate.Open(t, fs, 2, &gate.Clock{MS: 1_800_000_000_000})
	defer s.Close()
	s.Do("MSET a 1 b 2 c 3")
	fs.Inject(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpWriteAt && strings.HasSuffix(op.Path, ".snap") {
			panic("broken")
		}
		return nil
	})
	if err := s.E.Snapshots().Save(); err == nil || !strings.Contains(err.Error(), "broken") {
		t.Errorf("Save: %v", err)
	}
	fs.Inject(nil)
	if st := s.E.Snapshots().Status(); st.Running || st.Failures != 1 {
		t.Errorf("afterwards %+v", st)
	}
	if err := s.E.Snapshots().Save(); err != nil {
		t.Error(err)
	}
}
