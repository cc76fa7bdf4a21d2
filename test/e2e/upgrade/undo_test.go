package upgrade

import (
	"encoding/json"
	"os/exec"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestGuttedHashComesBack follows docs/guides/upgrading.md after an undo by field of this release.
func TestGuttedHashComesBack(t *testing.T) {
	i := slices.IndexFunc(proc.Releases, func(r proc.Release) bool { return r.Commit == "7dffa9b1" })
	binary, dir := proc.Releases[i].Build(t), t.TempDir()
	old, err := proc.StartBinary(binary, dir)
	if err != nil {
		t.Fatal(err)
	}
	defer old.Kill()
	c := wire.DialT(t, old.Addr).For(t)
	c.Lines("HSET product price 450", "CLIENT SETNAME v2", "HSET product price 0", "HSET order item tea status new",
		"CLIENT SETNAME v3", "HSET order item tea status paid")
	deploy := []string{"undo", "--since", "-1h", "--client", "v2", "--by-field", "--yes", "--json", "--addr"}
	out, err := exec.Command(binary, append(deploy, old.Addr)...).Output()
	var first struct{ ID string }
	if err != nil || json.Unmarshal(out, &first) != nil || c.Lines("HGETALL order") != "status paid" {
		t.Fatalf("%v\n%s", err, out)
	}
	c.Lines("HSET order status shipped")
	if err := old.Stop(); err != nil {
		t.Fatal(err)
	}

	s := proc.StartIn(t, dir)
	for _, args := range [][]string{{"undo", "--id", first.ID, "--by-field", "--yes", "--addr"}, deploy} {
		if code, _, complaint := proc.Run(t, append(args, s.Addr)...); code != 0 {
			t.Fatal(complaint)
		}
	}
	c = wire.DialT(t, s.Addr).For(t)
	if got := c.Lines("HMGET order item status") + " " + c.Lines("HGET product price"); got != "tea shipped 450" {
		t.Error(got)
	}
}
