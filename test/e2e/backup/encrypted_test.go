package backup

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/s3"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/kevyarchive"
)

const keyFlag = "--archive-key-file"

// newKey returns the name of a new key file.
func newKey(t testing.TB) string {
	name := filepath.Join(t.TempDir(), "backup.key")
	out := tool(t, 0, "archive", "keygen", name)
	contains(t, out, "the backup is lost")
	lacks(t, out, "AGE-SECRET")
	return name
}

func lacks(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			t.Fatalf("%q is in %.500q", part, text)
		}
	}
}

// objectsIn returns the content of each file below a folder.
func objectsIn(t *testing.T, dir string) map[string]string {
	all := map[string]string{}
	must(t, filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(name)
		all[name] = string(b)
		return err
	}))
	return all
}

// TestEncryptedOnS3: the bucket has only age files, and every reader opens them with the key.
func TestEncryptedOnS3(t *testing.T) {
	bucket, key := s3.Start(t), newKey(t)
	url := bucket.URL("vault")
	contains(t, tool(t, 1, "archive", "keygen", key), "exists")
	s := start(t, newDir(t), url, keyFlag, key, "--log-segment-size", "1mb")
	s.Lines("CLIENT SETNAME the-author", "SET the-name the-value")
	then := moment()
	s.Line("DEL the-name")
	s.fillRandom(0, 3000)
	s.Do("SET", "several parts", string(randomBytes(0, 17<<20)))
	s.Save()
	s.Line("SET the-name the-value")
	s.await("archive_snapshot_sets", "1")
	s.await("archive_status", "ok")
	contains(t, s.Try("CONFIG", "SET", "archive-key-file", "").Flat(), "ERR")
	lacks(t, s.Line("CONFIG GET *")+s.Line("INFO everything")+s.Log(), "AGE-SECRET")
	want := s.digest()
	must(t, s.Stop())

	decrypted := ""
	_, noAge := exec.LookPath("age")
	for name, content := range objectsIn(t, bucket.Path("vault", "")) {
		lacks(t, content, "the-author", "the-name", "the-value")
		if filepath.Base(name) == "ARCHIVE" {
			var envelope struct{ Age []byte }
			must(t, json.NewDecoder(strings.NewReader(content)).Decode(&envelope))
			content = string(envelope.Age)
		}
		contains(t, content[:32], "age-encryption.org/v1")
		if noAge == nil {
			age := exec.CommandContext(t.Context(), "age", "-d", "-i", key)
			age.Stdin = strings.NewReader(content)
			plain, err := age.Output()
			must(t, err)
			decrypted += string(plain)
		}
	}
	if noAge == nil && !strings.Contains(decrypted, "the-value") {
		t.Error("age has not found the value")
	}

	restores(t, want, url, keyFlag, key)
	for _, line := range []string{"verify", "log list", "snapshot list", "archive list", "log dump --prefix the-"} {
		tool(t, 0, append(strings.Fields(line), url, keyFlag, key)...)
	}
	tool(t, 0, "diff", url+"@"+then, "@latest", "--prefix", "the-", keyFlag, key)
	h, err := kevy.OpenHistory(kevyarchive.WithKeyFile(t.Context(), key), url)
	must(t, err)
	defer h.Close()
	state, err := h.At(t.Context(), kevy.Point{Text: "before:DEL"})
	must(t, err)
	state.Close()

	must(t, os.Remove(bucket.Path("vault", "ARCHIVE")))
	tool(t, 1, "restore", "--from", url, "--rebuild-manifest")
	tool(t, 1, "restore", "--from", url, "--rebuild-manifest", keyFlag, newKey(t))
	tool(t, 0, "restore", "--from", url, "--rebuild-manifest", keyFlag, key)
	s = start(t, newDir(t), url, keyFlag, key, "--archive-restore-on-start", "yes")
	contains(t, s.digest()+s.Line("PAST.AT "+then+" GET the-name"), want, "the-value")
}

// smallArchive makes an archive with a snapshot, and returns its stopped server's directory.
func smallArchive(t *testing.T, url string, flags ...string) (dir string) {
	dir = newDir(t)
	s := start(t, dir, url, flags...)
	s.fillRandom(0, 300)
	s.Save()
	must(t, s.Stop())
	return dir
}

// TestWithoutTheKey: a key that does not fit the archive is named as the cause, and changes
// nothing.
func TestWithoutTheKey(t *testing.T) {
	encrypted, plain := newArchive(t), newArchive(t)
	key := newKey(t)
	dirs := map[string]string{encrypted: smallArchive(t, encrypted, keyFlag, key), plain: smallArchive(t, plain)}
	for cause, c := range map[string]struct {
		url   string
		flags []string
	}{
		"is encrypted":     {encrypted, nil},
		"wrong key":        {encrypted, []string{keyFlag, newKey(t)}},
		"is not encrypted": {plain, []string{keyFlag, key}},
	} {
		before := objectsIn(t, folderOf(c.url))
		contains(t, refuses(t, c.url, append(c.flags, "--before-damage")...), cause)
		contains(t, tool(t, 1, append([]string{"restore", "--from", c.url, "--rebuild-manifest"}, c.flags...)...), cause)
		onStart := archiveFlags(c.url, append(c.flags, "--archive-restore-on-start", "yes")...)
		contains(t, refusedStart(t, newDir(t), onStart...), cause)

		s := start(t, dirs[c.url], c.url, c.flags...)
		s.Line("SET k v")
		s.await("archive_status", "err")
		contains(t, s.Info("archive_error"), cause)
		must(t, s.Kill())
		if !maps.Equal(before, objectsIn(t, folderOf(c.url))) {
			t.Errorf("%s: the archive has changed", cause)
		}
	}
	contains(t, refusedStart(t, newDir(t), archiveFlags(plain, keyFlag, key+".typo")...), "no such file")
	contains(t, refusedStart(t, filepath.Dir(key), archiveFlags(plain, keyFlag, key)...), "move it elsewhere")
}

// TestReleaseRefusesEncryption runs the last release that knows no keys.
func TestReleaseRefusesEncryption(t *testing.T) {
	url := newArchive(t)
	smallArchive(t, url, keyFlag, newKey(t))
	before, old := objectsIn(t, folderOf(url)), proc.Release{Commit: "ba0e286b"}.Build(t)
	const refusal = "archive version 1000"

	out, _ := exec.CommandContext(t.Context(), old, "restore", "--from", url, "--rebuild-manifest").CombinedOutput()
	contains(t, string(out), refusal)
	_, err := proc.StartBinary(old, newDir(t), archiveFlags(url, "--archive-restore-on-start", "yes")...)
	contains(t, fmt.Sprint(err), refusal)
	s, err := proc.StartBinary(old, newDir(t), archiveFlags(url)...)
	must(t, err)
	defer s.Kill()
	wait.Match(t, "the refusal", refusal, s.Log)
	if !maps.Equal(before, objectsIn(t, folderOf(url))) {
		t.Error("the archive has changed")
	}
}

func TestSpoiledEncryptedObject(t *testing.T) {
	url, key := newArchive(t), newKey(t)
	smallArchive(t, url, keyFlag, key)
	files, _ := filepath.Glob(folderOf(url) + "/snapshots/*/shard-*")
	all := objectsIn(t, folderOf(url))
	good := all[files[0]]
	for _, bad := range []string{good[:90_000] + "changed!" + good[90_008:], good[:len(good)-1], all[files[1]]} {
		must(t, os.WriteFile(files[0], []byte(bad), 0o600))
		_, out, _ := proc.Run(t, "verify", url, keyFlag, key)
		contains(t, out, "DAMAGE", filepath.Base(files[0]))
	}
}

// TestEncryptedCluster: a group reads the past of its keys in the archive of a group that is gone.
func TestEncryptedCluster(t *testing.T) {
	url, key := newArchive(t), newKey(t)
	c := group.StartCluster(t, group.Options{Nodes: 1, Flags: archiveFlags(url, keyFlag, key)})
	first, second := c.Groups[0].Nodes[0], c.AddGroup("g2", 1).Nodes[0]
	tool(t, 0, "cluster", "rebalance", "--yes", "--addr", first.Addr())
	second.Must("SET", "a", "old")
	then := moment()
	second.Must("SET", "a", "new")
	tool(t, 0, "cluster", "drain", "g2", "--yes", "--addr", first.Addr())
	tool(t, 0, "restore", "--cluster", "--from", url, "--to", newDir(t), "--time", moment(), keyFlag, key)
	second.Kill()
	contains(t, first.Must("PAST.AT", then, "GET", "a").Text(), "old")
}
