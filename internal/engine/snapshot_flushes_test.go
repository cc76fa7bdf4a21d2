package engine_test

import (
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// smallShare is a file system with much free space and a default bound on history of 200 KiB.
type smallShare struct{ vfs.FS }

func (smallShare) Space(string) (vfs.Space, error) {
	return vfs.Space{Free: 50 << 30, Total: 1 << 20}, nil
}

// TestStateBeforeAFlushStays writes more after a flush than the default bound on history allows.
// The state before the flush must stay, also over restarts, until its time is over. A bound that
// the user has set applies all the same, and so does the default one without a flush.
func TestStateBeforeAFlushStays(t *testing.T) {
	for _, c := range []struct {
		flush string
		bound int64
		stays bool
	}{{"FLUSHALL", 0, true}, {"FLUSHDB", 0, true}, {"FLUSHALL", 200 << 10, false}, {"DEL a", 0, false}} {
		fs, clock := smallShare{crashfs.New()}, &gate.Clock{MS: 1_800_000_000_000}
		var s *gate.Store
		open := func() {
			e, _, err := engine.Open(engine.Options{
				Now: clock.Now, Databases: 2, Snapshots: &upkeep.Policy{History: time.Hour, HistoryBytes: c.bound},
				Log: log.Options{FS: fs, Dir: gate.Dir, Shards: 2, SegmentBytes: 64 << 10},
			})
			if err != nil {
				t.Fatal(err)
			}
			s = gate.Over(t, e, fs, clock)
		}
		writeAndSave := func() {
			s.Do("SET a " + randomText(byte(clock.Now()/1000), 200<<10))
			clock.Advance(1000)
			if err := s.E.Snapshots().Save(); err != nil {
				t.Fatal(err)
			}
		}

		open()
		writeAndSave()
		s.Do("SELECT 1")
		s.Do("SET a 1")
		clock.Advance(1000)
		flushedMS := clock.Now()
		s.Do(c.flush)
		for range 3 {
			s.Close()
			open()
			writeAndSave()
			writeAndSave()
		}
		if since := s.E.Snapshots().Status().Space.HistoryFromMS; (since < flushedMS) != c.stays {
			t.Errorf("%+v: history begins %d ms after the flush", c, since-flushedMS)
		}

		clock.Advance(time.Hour.Milliseconds())
		writeAndSave()
		if since := s.E.Snapshots().Status().Space.HistoryFromMS; since < flushedMS {
			t.Errorf("%+v: the state before the flush stays after its time", c)
		}
		s.Close()
	}
}

// A copy that removes most keys counts as a flush, also if only a start finds it in the log.
func TestStateBeforeAnEmptyCopyStays(t *testing.T) {
	for _, c := range []struct {
		left           int // of 100 keys
		restart, stays bool
	}{{0, false, true}, {3, true, true}, {95, false, false}, {95, true, false}} {
		fs, clock := smallShare{vfs.NewMem()}, &gate.Clock{MS: 1_800_000_000_000}
		policy := upkeep.Policy{History: time.Hour}
		s := keeping(t, fs, clock, policy, nil)
		s.Do(numbered("MSET", "k%d v", 100))
		clock.Advance(1000)
		noError(t, s.E.Snapshots().Save())
		clock.Advance(1000)
		copiedMS := clock.Now()
		_, err := copyOf(t.Context(), t, s, true, numbered("MSET new v", "k%d v", c.left))
		noError(t, err)
		noError(t, s.E.Promote())
		if c.restart {
			s.Close()
			s = keeping(t, fs, clock, policy, nil)
		}

		for i := range byte(4) {
			s.Do("SET a " + randomText(i, 200<<10))
			clock.Advance(1000)
			noError(t, s.E.Snapshots().Save())
		}
		if since := s.E.Snapshots().Status().Space.HistoryFromMS; (since < copiedMS) != c.stays {
			t.Errorf("%+v: history begins %d ms after the copy", c, since-copiedMS)
		}
	}
}

// randomText returns n hex digits.
func randomText[S byte | int | uint64](seed S, n int) string {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], uint64(seed))
	value := make([]byte, n/2)
	rand.NewChaCha8(key).Read(value)
	return hex.EncodeToString(value)
}

// Version 1 of the file FLUSHES has only the times of the sets before flushes.
func TestFlushesOfVersion1(t *testing.T) {
	fs, clock := smallShare{vfs.NewMem()}, &gate.Clock{MS: 1_800_000_000_000}
	policy := upkeep.Policy{History: time.Hour, Keep: 2}
	s := keeping(t, fs, clock, policy, nil)
	for range 2 {
		s.Do("INCR n")
		clock.Advance(1000)
		noError(t, s.E.Snapshots().Save())
	}
	s.Close()
	baseMS := clock.Now() - 1000
	noError(t, vfs.WriteRecord(fs, gate.Dir+"/FLUSHES", []int64{baseMS}))

	s = keeping(t, fs, clock, policy, nil)
	for i := range byte(4) {
		s.Do("SET a " + randomText(i, 200<<10))
		clock.Advance(1000)
		noError(t, s.E.Snapshots().Save())
	}
	if since := s.E.Snapshots().Status().Space.HistoryFromMS; since != baseMS {
		t.Errorf("history begins %d ms after the set before the flush", since-baseMS)
	}
}
