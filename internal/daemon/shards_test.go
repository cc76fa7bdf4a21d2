package daemon

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestReplicaTakesShards checks that a new replica gets as many shards as its primary, whatever its
// number of CPUs.
func TestReplicaTakesShards(t *testing.T) {
	primary := proc.StartIn(t, t.TempDir(), "--shards", "7")
	host, port, _ := strings.Cut(primary.Addr, ":")
	dir := t.TempDir()
	replica := proc.StartIn(t, dir, "--replicaof", host+" "+port)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(replica.Log())
		}
	})
	if _, err := wire.DialT(t, primary.Addr).Must("SET", "a", "1"); err != nil {
		t.Fatal(err)
	}
	c := wire.DialT(t, replica.Addr)
	wait.For(t, "the write arrives", func() bool {
		r, err := c.Do("GET", "a")
		return err == nil && r.Text() == "1"
	})
	if r, err := c.Must("FEED.SHARDS"); err != nil || r.String() != ":7" {
		t.Errorf("%s, %v", r.String(), err)
	}
}
