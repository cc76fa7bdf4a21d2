package engine_test

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// measured is a file system that says how much space it has.
type measured struct{ *faultfs.FS }

func (measured) Space(string) (vfs.Space, error) {
	return vfs.Space{Free: 50 << 30, Total: 100 << 30}, nil
}

// openMeasured opens a store with five snapshot sets on a disk that has space.
func openMeasured(t *testing.T) (*gate.Store, measured) {
	t.Helper()
	fs := measured{faultfs.New(crashfs.New())}
	clock := &gate.Clock{MS: 1_800_000_000_000}
	e, _, err := engine.Open(engine.Options{
		Now: clock.Now, Snapshots: &upkeep.Policy{Keep: 5, History: time.Hour},
		Log: log.Options{FS: fs, Dir: gate.Dir, Shards: 1, Policy: log.EverySec, SegmentBytes: 64 << 10},
	})
	if err != nil {
		t.Fatal(err)
	}
	s := gate.Over(t, e, fs, clock)
	for range 5 {
		s.Do("SET a " + strings.Repeat("x", 100<<10))
		clock.Advance(1000)
		if err := e.Snapshots().Save(); err != nil {
			t.Fatal(err)
		}
	}
	return s, fs
}

// TestOneRefusal refuses space to a large write. The disk has space for smaller ones, so nothing
// old is given up, and writes continue.
func TestOneRefusal(t *testing.T) {
	s, fs := openMeasured(t)
	before := s.E.Snapshots().Status().Sets
	fs.Inject(faultfs.OnPath(".seg", func(op faultfs.Op) error {
		if op.Kind == faultfs.OpPreallocate && op.N >= 8<<20 {
			return syscall.ENOSPC
		}
		return nil
	}))
	if got := s.Do("SET b " + strings.Repeat("x", 16<<20)); !strings.HasPrefix(got, "-MISCONF ") {
		t.Fatalf("the write was not refused: %.60q", got)
	}
	s.E.WakeScheduler()
	wait.For(t, "space for the log", func() bool { return !s.E.Dir().LacksSpace() })
	if got := s.Do("SET a 1"); got != "+OK\r\n" {
		t.Errorf("a write with space: %q", got)
	}
	if st := s.E.Snapshots().Status(); st.Sets != before || st.Space.GivenUp != [3]int64{} {
		t.Errorf("%d sets, before %d; given up: %v", st.Sets, before, st.Space.GivenUp)
	}
	s.Close()
}

// TestPruneWithoutABlock removes old sets on a disk without space for another manifest.
func TestPruneWithoutABlock(t *testing.T) {
	s, fs := openMeasured(t)
	var freed atomic.Bool
	fs.Inject(func(op faultfs.Op) error {
		switch {
		case op.Kind == faultfs.OpRemoveAll:
			freed.Store(true)
		case op.Kind == faultfs.OpWriteAt && strings.HasSuffix(op.Path, "MANIFEST.tmp") && !freed.Load():
			return syscall.ENOSPC
		}
		return nil
	})
	if s.E.Dir().Pins()["snapshots"] == nil {
		t.Fatal("no log is kept for history")
	}
	_, err := s.E.Pruner().Prune(false, func(p *upkeep.Policy) { p.Keep, p.History = 1, 0 })
	if got := s.E.Snapshots().Status().Sets; err != nil || got != 1 {
		t.Errorf("%d sets: %v", got, err)
	}
	if pin := s.E.Dir().Pins()["snapshots"]; pin != nil {
		t.Errorf("log is still kept from %v on", pin)
	}
	s.Close()
}
