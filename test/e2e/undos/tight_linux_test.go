package undos

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// TestRepairsWithinTheLimit: with 200 MB of data, each repair works in the memory that the manual
// names for it. The benchmark fails if one does not.
func TestRepairsWithinTheLimit(t *testing.T) {
	tier.Full(t)
	tier.NoRace(t, "the race detector takes memory")
	path, err := proc.Kevy()
	if err != nil {
		t.Fatal(err)
	}
	for name, flags := range map[string]string{
		"strings":      "--shards 2",
		"small values": "--shards 2 --size 100",
		"hashes":       "--shards 2 --hashes",
		"16 shards":    "--shards 16",
	} {
		t.Run(name, func(t *testing.T) {
			args := strings.Fields("bench undo --tight --data 200mb --cells /limited " + flags)
			out, err := exec.CommandContext(t.Context(), path, args...).CombinedOutput()
			t.Logf("kevy %s\n%s", strings.Join(args, " "), out)
			if err != nil {
				t.Error(err)
			}
		})
	}
}
