package history_test

import (
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/log"
)

const year = int64(365 * 24 * 3600 * 1000)

// clocked opens a store whose clock starts an hour ago.
func clocked(t *testing.T) (*gate.Store, history.Source) {
	t.Helper()
	fsys, clock := crashfs.New(), &gate.Clock{MS: time.Now().Add(-time.Hour).UnixMilli()}
	e, _, err := engine.Open(engine.Options{Now: clock.Now, Log: log.Options{FS: fsys, Dir: gate.Dir, Shards: 1}})
	if err != nil {
		t.Fatal(err)
	}
	return gate.Over(t, e, fsys, clock), history.Source{FS: fsys, Dir: gate.Dir}
}

// keysAt restores a point in time into memory. It returns the number of keys and the notes on the
// restore.
func keysAt(t *testing.T, src history.Source, ms int64) (keys int, notes string) {
	t.Helper()
	r, err := history.Restore(history.RestoreOptions{From: src, Point: history.AtTime(ms), FS: crashfs.New(), To: "to"})
	if err != nil {
		t.Fatal(err)
	}
	if strings.Join(r.Found, "\n") != strings.Join(r.Notes, "\n") {
		t.Errorf("in the plan: %q, in the end: %q", r.Notes, r.Found)
	}
	return r.Keys, strings.Join(r.Found, "\n")
}

// TestClockAhead: frames written while and after the clock was ahead can be restored by time.
func TestClockAhead(t *testing.T) {
	s, src := clocked(t)
	s.Do("SET a 1")
	before := s.Clock.Now()
	s.Clock.Advance(year)
	s.Do("SET b 1")
	s.Clock.Advance(10 - year)
	s.Do("SET c 1")
	wait.For(t, "a segment with the clock's time", func() bool { return s.E.Dir().Log(0).Segments() >= 2 })
	s.Clock.Advance(10)
	s.Do("SET d 1")
	then := s.Clock.Now()
	s.Clock.Advance(10)
	s.Do("SET e 1")
	if err := s.E.Close(true); err != nil {
		t.Fatal(err)
	}
	for ms, want := range map[int64]int{before: 1, then: 4, s.Clock.Now(): 5, time.Now().UnixMilli(): 5} {
		if keys, notes := keysAt(t, src, ms); keys != want {
			t.Errorf("%d keys at %d, want %d (%s)", keys, ms-before, want, notes)
		}
	}
}

// TestClockStillAhead: all newer frames have a time that has not come yet. A restore to the present
// time says what it leaves out.
func TestClockStillAhead(t *testing.T) {
	s, src := clocked(t)
	s.Do("SET a 1")
	s.Clock.Advance(year)
	s.Do("SET b 1")
	s.Do("SET c 1")
	if err := s.E.Close(true); err != nil {
		t.Fatal(err)
	}
	if keys, notes := keysAt(t, src, time.Now().UnixMilli()); keys != 1 || !strings.Contains(notes, "2 frames from") ||
		!strings.Contains(notes, "--latest") {
		t.Errorf("%d keys: %q", keys, notes)
	}
}
