package proc

import (
	"encoding/json"
	"os/exec"
	"sync"
	"testing"
	"time"
)

// The directories that were verified, and those of ExpectDifference.
var verified, spoiled sync.Map

// ExpectDifference exempts a directory whose snapshots or keys a test spoils on purpose from the
// checks of KillAndCheck.
func ExpectDifference(dir string) { spoiled.Store(dir, true) }

// saveIfPossible asks for a snapshot, so that the verification covers the keys in memory. The test
// may have left the server frozen, with a password, or on a full disk. Then older snapshots remain.
func (s *Server) saveIfPossible() {
	if s.Exited() {
		return
	}
	c, err := s.Dial()
	if err != nil {
		return
	}
	defer c.Close()
	c.Timeout = 300 * time.Millisecond
	_, _ = c.Do("SAVE")
}

// verifyDeeply fails the test if a snapshot of the directory differs from its log. Damaged files
// don't count, because many tests make them.
func verifyDeeply(t testing.TB, dir string) {
	t.Helper()
	if _, done := verified.LoadOrStore(dir, true); done {
		return
	}
	binary, err := Kevy()
	if err != nil {
		t.Error(err)
		return
	}
	out, _ := exec.Command(binary, "verify", "--deep", "--json", dir).Output() // no output: the directory is gone
	var result struct {
		Snapshots []struct{ Differs bool }
	}
	_ = json.Unmarshal(out, &result)
	for _, set := range result.Snapshots {
		if set.Differs {
			t.Errorf("a snapshot of %s differs from the log:\n%s", dir, out)
			return
		}
	}
}
