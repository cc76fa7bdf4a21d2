package kevy_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// TestSnapshotsByThemselves checks that automatic snapshots limit the store's log, and that they
// can be turned off.
func TestSnapshotsByThemselves(t *testing.T) {
	defer kevy.SetSnapshotMinForTesting(64 << 10)()
	for _, growth := range []int{0, -1} {
		cfg := kevy.DefaultConfig().WithDir(t.TempDir())
		cfg.SnapshotGrowth = growth
		s, err := kevy.Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		for i := range 100 {
			if err := s.Set(fmt.Sprint(i), []byte(strings.Repeat("x", 2000))); err != nil {
				t.Fatal(err)
			}
		}
		wait.For(t, "a snapshot", func() bool { return growth != 0 || s.SnapshotsForTesting() > 0 })
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if n := s.SnapshotsForTesting(); growth < 0 && n != 0 {
			t.Errorf("%d snapshots were taken", n)
		}
	}
	if err := (kevy.Config{SnapshotKeep: -1}).Validate(); err == nil || !strings.Contains(err.Error(), "SnapshotKeep") {
		t.Errorf("SnapshotKeep = -1: %v", err)
	}
}

// TestSnapshotWaits checks a Snapshot that is requested while another one is being written. It must
// be written after that one.
func TestSnapshotWaits(t *testing.T) {
	s, err := kevy.Open(kevy.DefaultConfig().WithDir(t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for i := range 2000 {
		if err := s.Set(fmt.Sprint(i), make([]byte, 100)); err != nil {
			t.Fatal(err)
		}
	}
	const callers = 4
	errs := make(chan error, callers)
	for range callers {
		go func() { errs <- s.Snapshot() }()
	}
	for range callers {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
	if n := s.SnapshotsForTesting(); n != callers {
		t.Errorf("%d snapshots, want %d", n, callers)
	}
}
