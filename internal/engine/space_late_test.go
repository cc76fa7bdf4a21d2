package engine_test

import (
	"math/rand/v2"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// lateDisk is a disk of 8 MiB that reports the free space that the test sets. So removed files show
// late, as on ZFS.
type lateDisk struct {
	vfs.FS
	free, looks atomic.Int64
}

func (d *lateDisk) Space(string) (vfs.Space, error) {
	d.looks.Add(1)
	return vfs.Space{Free: d.free.Load(), Total: 8 << 20}, nil
}

// TestSpaceShowsLate checks that a small shortage costs history once, not at every look.
func TestSpaceShowsLate(t *testing.T) {
	disk := &lateDisk{FS: crashfs.New()}
	disk.free.Store(1 << 30)
	clock := &gate.Clock{MS: 1_800_000_000_000}
	e, _, err := engine.Open(engine.Options{
		Now: clock.Now, Snapshots: &upkeep.Policy{Keep: 1, History: time.Hour, HistoryBytes: 1 << 30},
		Log: log.Options{
			FS: disk, Dir: gate.Dir, Shards: 1, Policy: log.EverySec, SegmentBytes: 64 << 10, Window: 1 << 10,
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	s := gate.Over(t, e, disk, clock)
	defer s.Close()
	value := make([]byte, 70<<10)
	for range 100 {
		for i := range value {
			value[i] = byte('a' + rand.IntN(26))
		}
		s.Do("SET a " + string(value))
		clock.Advance(1000)
		// Segments go as a whole. Left to the committer, they grow to megabytes on a busy machine.
		if err := e.Snapshots().SaveAtNewSegments(); err != nil {
			t.Fatal(err)
		}
	}
	givenUp := func() int64 {
		for enough := disk.looks.Load() + 30; disk.looks.Load() < enough; time.Sleep(time.Millisecond) {
			e.WakeScheduler()
		}
		return e.Snapshots().Status().Space.GivenUp[upkeep.GivenHistory]
	}
	givenUp()

	// The log wants an eighth of the disk.
	short := e.Snapshots().Status().Space.Reserved + 1<<20 - 10<<10
	disk.free.Store(short)
	first := givenUp()
	if first == 0 || first > 2<<20 {
		t.Fatalf("a shortage of 10 KiB has cost %d bytes of history", first)
	}

	// The space shows, and is used up at once.
	disk.free.Store(short + first)
	givenUp()
	disk.free.Store(short)
	second := givenUp()
	if second == first {
		t.Error("nothing was given up for a second shortage")
	}

	// The space never shows.
	clock.Advance(time.Minute.Milliseconds())
	if givenUp() == second {
		t.Errorf("the wait for the space does not end: %d bytes given up, then %d", first, second)
	}
}

// TestSpaceShowsLateAtStart starts on a full disk. One old snapshot set is removed, and the others
// stay while its space has not shown.
func TestSpaceShowsLateAtStart(t *testing.T) {
	s, fs := openMeasured(t)
	s.Close()
	fs.Inject(faultfs.OnPath("MANIFEST.tmp", faultfs.FailFrom(faultfs.OpCreate, 1, syscall.ENOSPC)))
	e, _, err := engine.Open(engine.Options{
		Now: s.Clock.Now, Snapshots: &upkeep.Policy{Keep: 5}, Log: log.Options{FS: fs, Dir: gate.Dir, Shards: 1},
	})
	if err != nil {
		t.Fatal(err)
	}
	if ids, err := snapshot.List(fs, gate.Dir); len(ids) != 4 {
		t.Errorf("%d of 5 sets are left: %v", len(ids), err)
	}
	if err := e.Close(false); err != nil {
		t.Error(err)
	}
}
