package beside

import (
	"path/filepath"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

func TestRenamedFlush(t *testing.T) {
	p := startRedis(t, "redis88", "--rename-command", "FLUSHDB", "wipe-1",
		"--appendonly", "yes", "--appendfsync", "always")
	advised := []string{"--rename-command", "FLUSHDB wipe-1"}
	p.follow(p.url(), advised...)
	p.Lines("SET old 1", "wipe-1", "SET new 1")
	p.synced()

	// Leaving the command out would bring back the key old.
	importAOF := []string{"import", filepath.Join(p.redis.Dir, "appendonlydir"), "--to", t.TempDir()}
	_, _, stderr := proc.Run(t, append(importAOF, "--leave-out")...)
	contains(t, stderr, "--rename-command")
	if code, _, stderr := proc.Run(t, append(importAOF, advised...)...); code != 0 {
		t.Fatal(stderr)
	}
	for _, s := range []*proc.Server{p.kevy, proc.StartIn(t, importAOF[3])} {
		if keys := ask(t, s.Addr, "KEYS", "*"); keys != "new" {
			t.Errorf("the keys are %q", keys)
		}
	}
	p.undo("--command", "FLUSHDB")
	p.want("GET old", "1")
}
