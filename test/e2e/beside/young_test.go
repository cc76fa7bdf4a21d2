package beside

import (
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

// A new user's first undo asks for more time than the follower has recorded.
func TestUndoSinceBeforeTheFirstCopy(t *testing.T) {
	p := startRedis(t, "redis88")
	p.Lines("MSET k good other copied")
	p.follow(p.url())
	p.Lines("SET k bad")
	p.synced()

	const before = "before everything that can be restored"
	p.refused(before, "--since", "-15m", "--until", "-10m")

	for _, mode := range []string{"--dry-run", "--yes"} {
		code, stdout, stderr := proc.Run(t, "undo", "--addr", p.kevy.Addr, "--since", "-15m", "--write-to", p.url(), mode)
		if code != 0 {
			t.Fatalf("%s: exit code %d: %s", mode, code, stderr)
		}
		contains(t, stdout, "where the log begins with a copy from Redis")
	}
	p.want("MGET k other", "good copied")

	// Once changes have been removed from the log, an undo of the rest would be incomplete.
	point := p.Point()
	ask(t, p.kevy.Addr, "REPLICAOF", "NO", "ONE") // only a primary forgets
	ask(t, p.kevy.Addr, "PAST.FORGET", "BEFORE", point)
	contains(t, ask(t, p.kevy.Addr, "PAST.UNDO", "SINCE", "-15m", "DRYRUN"), before)
}
