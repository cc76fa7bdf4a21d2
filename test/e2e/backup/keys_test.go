package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// joinKeys returns a key file with the keys of others.
func joinKeys(t *testing.T, files ...string) string {
	var all []byte
	for _, file := range files {
		b, err := os.ReadFile(file)
		must(t, err)
		all = append(all, b...)
	}
	name := filepath.Join(t.TempDir(), "joined.key")
	must(t, os.WriteFile(name, all, 0o600))
	return name
}

// awaitArchived waits until a node's archive is ok, and has all its writes.
func awaitArchived(t *testing.T, n *group.Node) {
	t.Helper()
	wait.NoComplaint(t, "the archive of node "+n.Name, func() string {
		if got := n.Info("archive_status") + " " + n.Info("archive_lag_sec"); got != "ok 0" {
			return got + " " + n.Info("archive_error")
		}
		return ""
	})
}

// TestNewKeyForAGroup follows the backup guide. Halfway, the group fails over to a node with the
// new key, and then back to one with the old key.
func TestNewKeyForAGroup(t *testing.T) {
	oldURL, oldKey := newArchive(t), newKey(t)
	newURL, key := newArchive(t), newKey(t)
	g := group.Start(t, group.Options{Flags: archiveFlags(oldURL, keyFlag, oldKey, "--cluster-failover-time", "5s")})
	changeKey := func(n *group.Node) {
		n.Stop()
		n.Flags = []string{"--archive-url", newURL, keyFlag, key}
		n.Start()
		g.WaitInSync()
	}

	// write checks that the archive of the primary gets all keys.
	writes := 0
	write := func(url, key string) (digest string) {
		t.Helper()
		primary := g.WaitInSync()
		writes++
		primary.Must("SET", fmt.Sprint("k", writes), "v")
		awaitArchived(t, primary)
		digest = primary.Must("PREFIX.DIGEST", "").Elems[1].Text()
		restores(t, digest, url, keyFlag, key)
		return digest
	}
	failOver := func(to *group.Node) {
		t.Helper()
		tool(t, 0, "cluster", "failover", "--to", to.Addr(), "--yes", "--addr", to.Addr())
		g.WaitPrimary(to)
	}

	early, then := write(oldURL, oldKey), moment()
	first := g.WaitInSync()
	replicas := g.Others(first)
	changeKey(replicas[0])
	write(oldURL, oldKey)
	failOver(replicas[0])
	write(newURL, key)
	failOver(first)
	write(oldURL, oldKey)

	changeKey(replicas[1])
	changeKey(first)
	write(newURL, key)
	tool(t, 0, "verify", newURL, keyFlag, key)
	contains(t, refuses(t, newURL, keyFlag, oldKey), "wrong key")
	restores(t, early, oldURL, keyFlag, oldKey, "--time", then)
}

func TestNewKeyForACluster(t *testing.T) {
	oldURL, oldKey := newArchive(t), newKey(t)
	newURL, key := newArchive(t), newKey(t)
	c := group.StartCluster(t, group.Options{Nodes: 1, Flags: archiveFlags(oldURL, keyFlag, oldKey)})
	nodes := []*group.Node{c.Groups[0].Nodes[0], c.AddGroup("g2", 1).Nodes[0]}
	nodes[0].Must("SET", "a", "v")
	nodes[0].Must("SET", "b", "v")
	tool(t, 0, "cluster", "rebalance", "--yes", "--addr", nodes[0].Addr())
	for _, n := range nodes {
		n.Stop()
		n.Flags = []string{"--archive-url", newURL, keyFlag, key}
		n.Start()
		awaitArchived(t, n)
	}
	out := tool(t, 0, "restore", "--cluster", "--from", newURL, "--to", newDir(t), "--time", moment(), keyFlag, key)
	contains(t, out, "Restored 2 keys")
}

// TestRemovedGroupWithAnOldKey: a second key was added to the file, and the first one removed.
func TestRemovedGroupWithAnOldKey(t *testing.T) {
	url := newArchive(t)
	old, key := newKey(t), newKey(t)
	both := joinKeys(t, old, key)
	c := group.StartCluster(t, group.Options{Nodes: 1, Flags: archiveFlags(url, keyFlag, both)})
	first := c.Groups[0].Nodes[0]
	second := c.AddGroup("g2", 1).Nodes[0]
	second.Stop()
	second.Flags = []string{keyFlag, old}
	second.Start()
	second.Group().WaitPrimary()
	tool(t, 0, "cluster", "rebalance", "--yes", "--addr", first.Addr())
	second.Must("SET", "a", "v")
	then := moment()
	tool(t, 0, "cluster", "drain", "g2", "--yes", "--addr", first.Addr())
	now := moment()
	tool(t, 0, "restore", "--cluster", "--from", url, "--to", newDir(t), "--time", now, keyFlag, both)
	second.Stop()

	restore := func(code int, flags ...string) string {
		t.Helper()
		return tool(t, code, slices.Concat([]string{"restore", "--cluster", "--from", url, "--to", newDir(t)}, flags)...)
	}
	contains(t, restore(0, keyFlag, key), "Restored 1 key", "group-g2", "wrong key")
	contains(t, tool(t, 0, "archive", "list", url, keyFlag, key), "current", "group-g2", "wrong key")
	contains(t, restore(1, keyFlag, key, "--time", then), "group-g2", "wrong key")
	contains(t, restore(0, keyFlag, both, "--time", then), "Restored 1 key")
	contains(t, restore(1, keyFlag, newKey(t)), "wrong key")
}

// keyInAFile returns the flags for a configuration file that names a key.
func keyInAFile(t *testing.T, key string) []string {
	name := filepath.Join(t.TempDir(), "kevy.toml")
	must(t, os.WriteFile(name, fmt.Appendf(nil, "[archive]\nkey_file = %q\n", key), 0o600))
	return []string{"--config", name}
}

// TestEmptyKeyFile: a script has passed a variable that is not set.
func TestEmptyKeyFile(t *testing.T) {
	const warning = `level=WARN msg="the archive is not encrypted`
	for way, line := range map[string]string{
		"flag":     `exec %q "$@" --archive-key-file "$UNSET"`,
		"variable": `KEVY_ARCHIVE_KEY_FILE=$UNSET exec %q "$@"`,
	} {
		t.Run(way, func(t *testing.T) {
			fresh, plain := newArchive(t), newArchive(t)
			key, plainDir := newKey(t), smallArchive(t, plain)
			binary, err := proc.Kevy()
			must(t, err)
			script := filepath.Join(t.TempDir(), "start")
			must(t, os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\n"+line+"\n", binary), 0o700))

			// run returns the digest and the log of a server.
			run := func(dir, url, encrypted string, flags ...string) (digest, log string) {
				t.Helper()
				s := startBinary(t, script, dir, url, flags...)
				s.Line("INCR n")
				s.await("archive_status", "ok")
				contains(t, s.Info("archive_encrypted"), encrypted)
				digest = s.digest()
				must(t, s.Stop())
				return digest, s.Log()
			}

			// A new archive gets the key of the file, and keeps it.
			onStart := append(keyInAFile(t, key), "--archive-restore-on-start", "yes")
			for range 2 {
				digest, log := run(newDir(t), fresh, "1", onStart...)
				lacks(t, log, warning)
				restores(t, digest, fresh, keyFlag, key)
			}

			// A plain one goes on, even if the key is not there.
			digest, log := run(plainDir, plain, "0", keyInAFile(t, key+".gone")...)
			contains(t, log, warning)
			restores(t, digest, plain)
			digest, _ = run(newDir(t), plain, "0", onStart...)
			restores(t, digest, plain)

			_, log = run(newDir(t), newArchive(t), "0")
			contains(t, log, warning, way)
		})
	}
}

// TestEmptyKeyFileInACluster: a new group of a cluster with plain archives begins a plain one.
func TestEmptyKeyFileInACluster(t *testing.T) {
	url := newArchive(t)
	file := keyInAFile(t, "")
	c := group.StartCluster(t, group.Options{Nodes: 1, Flags: archiveFlags(url, append(file, keyFlag, "")...)})
	awaitArchived(t, c.Groups[0].Nodes[0])
	must(t, os.Rename(keyInAFile(t, newKey(t))[1], file[1]))
	second := c.AddGroup("g2", 1).Nodes[0]
	awaitArchived(t, second)
	contains(t, second.Info("archive_encrypted"), "0")
	contains(t, second.Log(), "it was begun without a key")
	lacks(t, tool(t, 0, "archive", "list", url), "left out")
}

// TestChangedHeader changes the stanza of the key in the objects after a snapshot. In those of
// the first release with keys, that can't be told from another key.
func TestChangedHeader(t *testing.T) {
	for _, writer := range []string{"today", "7dffa9b1"} {
		t.Run(writer, func(t *testing.T) {
			url, key := newArchive(t), newKey(t)
			binary, err := proc.Kevy()
			must(t, err)
			if writer != "today" {
				binary = proc.Release{Commit: writer}.Build(t)
			}
			s := startBinary(t, binary, newDir(t), url, keyFlag, key)
			s.fillRandom(0, 300)
			s.Save()
			s.await("archive_snapshot_sets", "1")
			want, pattern := s.digest(), folderOf(url)+"/shard-*/*"
			sound, _ := filepath.Glob(pattern)
			s.fillRandom(300, 400)
			must(t, s.Stop())

			parts, _ := filepath.Glob(pattern)
			parts = slices.DeleteFunc(parts, func(name string) bool { return slices.Contains(sound, name) })
			for _, name := range parts {
				b, err := os.ReadFile(name)
				must(t, err)
				b[40] = map[bool]byte{false: 'A', true: 'B'}[b[40] == 'A']
				must(t, os.WriteFile(name, b, 0o600))
			}

			refusal := refuses(t, url, keyFlag, key)
			contains(t, refusal, "damaged")
			if writer == "today" {
				lacks(t, refusal, "wrong key")
			}
			restores(t, want, url, keyFlag, key, "--before-damage")
		})
	}
}
