package daemon

import (
	"log/slog"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/identity"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// memberAfterKill returns what the node of a directory is after an unclean stop.
func memberAfterKill(t *testing.T, dir, addr, bootID string) replgroup.Member {
	t.Helper()
	f, err := identity.Open(identity.Options{
		Dir: dir, Addr: addr, BootID: bootID, Always: true, Recovery: &log.Recovery{},
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	return f.Member()
}

func TestFailedLogEndsTheIncarnation(t *testing.T) {
	cfg, logger := config.Default(), slog.New(slog.DiscardHandler)
	cfg.Dir, cfg.Shards = t.TempDir(), 1
	disk := faultfs.New(vfs.OS())
	g, o := &groupNode{cfg: cfg, logger: logger}, engineOptions(cfg, logger)
	o.Log.FS = disk
	eng, report, err := engine.Open(o)
	if err == nil {
		defer eng.Close(false)
		err = g.claim(cfg, eng, report, logger)
	}
	if err != nil {
		t.Fatal(err)
	}
	was := g.identity.Member()

	disk.Inject(faultfs.OnPath(".seg", faultfs.FailFrom(faultfs.OpSync, 1, nil)))
	_ = eng.Ingest([]effect.Effect{{Op: effect.Set, Args: [][]byte{[]byte("k"), []byte("v")}}}) // may see the failure
	if eng.Dir().Log(0).Sync() == nil {
		t.Fatal("the fsync has not failed")
	}
	g.watchLog(t.Context()) // returns when the log has failed
	if now := memberAfterKill(t, cfg.Dir, ":0", identity.BootID()); now.ID != was.ID || now == was {
		t.Errorf("the node was %v, and is %v", was, now)
	}
}

// A member survives a reboot only if appendfsync was always throughout.
func TestConfigSetAppendfsyncOnANode(t *testing.T) {
	g := group.New(t, group.Options{Flags: []string{"--appendfsync", "always"}})
	n := g.Nodes[0]
	addr := "127.0.0.1:" + strconv.Itoa(n.Port+config.ClusterPortOffset)
	n.Start()
	n.Kill()
	was := memberAfterKill(t, n.Dir, addr, identity.BootID())

	for _, policies := range []string{"always", "everysec always"} {
		n.Start()
		for policy := range strings.FieldsSeq(policies) {
			n.Must("CONFIG", "SET", "appendfsync", policy)
		}
		n.Kill()
		if now := memberAfterKill(t, n.Dir, addr, "another boot"); (now == was) != (policies == "always") {
			t.Errorf("after %s: the node was %v, and is %v", policies, was, now)
		}
	}
}
