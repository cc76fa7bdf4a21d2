package clusters

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/kevytest"
)

// TestImportIntoAndOutOfACluster copies a server into a cluster that grows meanwhile, and the
// cluster into a server while it shrinks.
func TestImportIntoAndOutOfACluster(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := group.StartCluster(t, group.Options{Nodes: 1, Password: "secret"})
	first, second := c.Groups[0].Nodes[0], c.AddGroup("g2", 1).Nodes[0]
	move := func(args ...string) {
		if out, err := moveTool(t, first, "y\n", args...); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}

	in, cluster := importSide(kevytest.Start(t).Addr, ""), importSide(second.Addr(), "secret")
	from := newImportClient(t, in)
	from.route(0, everyType...)
	from.route(2, "SET {a}other 1")
	if _, err := from.On(t.Context(), in.Addr, 0, "FUNCTION", "LOAD", importLibrary); err != nil {
		t.Fatal(err)
	}
	stop := keepWriting(t, in)
	f := followImport(t, in, cluster)
	move("rebalance")
	stop()
	f.finish()

	// What administrators see of the two groups.
	topology := second.Must("INFO", "topology")
	if text := topology.Text(); second.Info("cluster_slots_owned") != "8192" || !strings.Contains(text, "g1,slots=8192,") {
		t.Errorf("INFO topology:\n%s", text)
	}

	// The keys of a file go to their groups: {a} has the slot 15495, and {b} has 3300.
	o := fromredis.Options{RDB: fileWithKeys(t, "{a}file", "{b}file"), Addr: cluster.Addr, ConnectTo: cluster.Connect}
	if _, err := fromredis.Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), "keys already") {
		t.Errorf("a file into a cluster with keys: %v", err)
	}
	o.Replace = true
	if _, err := fromredis.Run(t.Context(), o); err != nil {
		t.Fatal(err)
	}

	out := importSide(kevytest.Start(t).Addr, "")
	stop = keepWriting(t, cluster)
	f = followImport(t, cluster, out)
	move("drain", "g2")
	stop()
	f.finish()
	to := newImportClient(t, out)
	to.want(0, "MGET {a}file {b}file string", "[v v v]")
	to.want(0, "FCALL one 0", "1")
	to.want(2, "GET {a}other", "1")
}

// fileWithKeys writes an RDB file in which each key has the value "v".
func fileWithKeys(t *testing.T, keys ...string) (path string) {
	var b strings.Builder
	w := rdb.NewFileWriter(&b, rdb.Redis, false)
	for _, key := range keys {
		w.Key([]byte(key), 0, func(w *rdb.Writer) { w.String([]byte("v")) })
	}
	w.End()
	path = filepath.Join(t.TempDir(), "dump.rdb")
	if err := os.WriteFile(path, []byte(b.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
