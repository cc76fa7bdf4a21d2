package cli

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/s3"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// archived waits until a server's archive is up to date.
func archived(t *testing.T, c *wire.Conn) {
	t.Helper()
	wait.NoComplaint(t, "the archive is up to date", func() string {
		text := info(t, c)
		if strings.Contains(text, "archive_lag_sec:0\r\n") && strings.Contains(text, "archive_status:ok\r\n") {
			return ""
		}
		return text
	})
}

// TestArchiveS3 archives a server to S3, kills the server, deletes its disk, and restores
// everything from the archive.
func TestArchiveS3(t *testing.T) {
	store := s3.Start(t)
	url := store.URL("prod/kevy")
	dir := filepath.Join(t.TempDir(), "data")
	s := proc.StartIn(t, dir, "--shards", "2", "--archive-url", url, "--archive-interval", "50ms", "--log-segment-size",
		"64kb", "--snapshot-keep", "1")
	c := wire.DialT(t, s.Addr)
	must := func(args ...string) *wire.Reply {
		t.Helper()
		reply, err := c.Must(args...)
		if err != nil {
			t.Fatal(err)
		}
		return &reply
	}
	for i := range 300 {
		must("MSET", fmt.Sprint("a", i), strings.Repeat("x", 1000), fmt.Sprint("b", i), "y")
		if i%100 == 50 {
			must("SAVE")
		}
	}
	before := must("PREFIX.DIGEST", "").Elems[1].Text()
	must("FLUSHALL")
	must("MSET", "k", "1", "l", "2", "m", "3")
	after := must("PREFIX.DIGEST", "").Elems[1].Text()
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(s.Log())
		}
	})
	archived(t, c)
	compressed(t, url)
	if err := errors.Join(s.Kill(), os.RemoveAll(dir)); err != nil {
		t.Fatal(err)
	}
	expect := func(want int, contains string, args ...string) {
		t.Helper()
		code, out, errs := kevy(args...)
		if code != want || !strings.Contains(out+errs, contains) {
			t.Fatalf("kevy %q: exit code %d, want %d with %q\n%s%s", args, code, want, contains, out, errs)
		}
	}
	expect(exitOK, "flushall of", "log", "list", url)
	expect(exitOK, "no corruption found", "verify", url, "--deep")
	expect(exitOK, after, "restore", "--verbose", "--from", url, "--to", dir)
	expect(exitOK, before, "restore", "--verbose", "--from", url, "--to", dir+"-before", "--before", "FLUSHALL")
	expect(exitOK, "FLUSHALL", "log", "dump", url, "--format", "resp")
	expect(exitFound, "600 added, 3 removed", "diff", url+"@latest", "@before:FLUSHALL")
	restored := proc.StartIn(t, dir, "--archive-url", url, "--archive-interval", "50ms")
	c = wire.DialT(t, restored.Addr)
	must("SET", "since", "1")
	archived(t, c)
	expect(exitOK, must("PREFIX.DIGEST", "").Elems[1].Text(), "restore", "--verbose", "--from", url,
		"--to", dir+"-again")
	expect(exitOK, after, "restore", "--verbose", "--from", url+"&history=1", "--to", dir+"-old")
	expect(exitFailed, "no history 7", "verify", url+"&history=7")
	expect(exitFailed, "history=N", "verify", url+"&history=x")
	damageObject(t, store, expect, url+"&history=1")
}

// compressed waits until a segment of shard 1 is compressed. This happens after everything has been
// sent.
func compressed(t *testing.T, url string) {
	t.Helper()
	wait.For(t, "a segment of the archive is compressed", func() bool {
		_, out, _ := kevy("log", "list", url)
		_, shard1, _ := strings.Cut(out, "shard 1: ")
		return strings.Contains(shard1, "  sealed (")
	})
}

// damageObject flips a byte of an object.
func damageObject(t *testing.T, store *s3.Server, expect func(int, string, ...string), url string) {
	t.Helper()
	sealed, err := filepath.Glob(store.Path("prod/kevy", "shard-01/*.sealed.1-*"))
	if err != nil || len(sealed) == 0 {
		t.Fatalf("no sealed segment in the archive: %v", err)
	}
	b, err := os.ReadFile(sealed[0])
	if err != nil {
		t.Fatal(err)
	}
	expect(exitOK, "  sealed (", "log", "list", url)

	whole := bytes.Clone(b)
	b[len(b)/2] ^= 1
	if err := os.WriteFile(sealed[0], b, 0o600); err != nil {
		t.Fatal(err)
	}
	expect(exitOK, url+": 2 shards", "log", "list", url)
	expect(exitFound, url+": ", "verify", url)
	expect(exitFound, "kevy restore --from '"+url+"' --to NEWDIR --before-damage", "verify", url)
	name, _, _ := strings.Cut("shard-01/"+filepath.Base(sealed[0]), ".")
	expect(exitFound, name, "verify", url)
	if err := os.WriteFile(sealed[0], whole, 0o600); err != nil {
		t.Fatal(err)
	}
	expect(exitOK, "no corruption found", "verify", url)
	store.Stop()
	expect(exitFailed, "ARCHIVE", "log", "list", url)
}

// TestArchiveReplicaSet lets a primary and its replicas use the same archive. Only the primary
// writes. A promoted replica continues the archive, and an operator dismisses the old primary
// when it returns. Segments end at other places on each server.
func TestArchiveReplicaSet(t *testing.T) {
	tier.Long(t)
	for what, url := range map[string]string{
		"file": "file://" + filepath.Join(t.TempDir(), "archive"), "s3": s3.Start(t).URL("set"),
	} {
		t.Run(what, func(t *testing.T) { replicaSetArchives(t, url) })
	}
}

func replicaSetArchives(t *testing.T, url string) {
	flags := []string{"--shards", "2", "--archive-url", url, "--archive-interval", "50ms"}
	dir := filepath.Join(t.TempDir(), "a")
	a := proc.StartIn(t, dir, append(flags, "--log-segment-size", "64kb")...)
	ca := wire.DialT(t, a.Addr)
	write(t, ca, "early", 30)
	b := proc.StartIn(t, filepath.Join(t.TempDir(), "b"),
		append(flags, "--log-segment-size", "100kb", "--replicaof",
			fmt.Sprintf("127.0.0.1 %d", a.Port))...)
	cb := wire.DialT(t, b.Addr)
	linked(t, cb)
	write(t, ca, "both", 300)
	wait.For(t, "the replica stands by", func() bool { return strings.Contains(info(t, cb), "archive_standby:1\r\n") })
	archived(t, ca)
	want := digestNow(t, ca)
	wait.For(t, "the replica is as its source", func() bool { return digestNow(t, cb) == want })
	if err := a.Kill(); err != nil {
		t.Fatal(err)
	}
	if _, err := cb.Must("REPLICAOF", "NO", "ONE"); err != nil {
		t.Fatal(err)
	}
	write(t, cb, "after", 300)
	archived(t, cb)
	endsWith(t, url, digestNow(t, cb))
	if text := info(t, cb); !strings.Contains(text, "archive_history:1\r\n") {
		t.Errorf("the promoted replica does not go on with the history:\n%s", text)
	}

	ca = wire.DialT(t, proc.StartIn(t, dir, flags...).Addr)
	write(t, ca, "lost", 10)
	wait.For(t, "the old primary has sent its writes", func() bool {
		text := info(t, ca)
		return strings.Contains(text, "archive_status:ambiguous\r\n") && strings.Contains(text, "archive_lag_sec:0\r\n")
	})
	if code, out, errs := kevy("archive", "use", url, "1"); code != exitOK {
		t.Fatalf("exit code %d\n%s%s", code, out, errs)
	}
	write(t, cb, "after that", 10)
	archived(t, cb)
	endsWith(t, url, digestNow(t, cb))
	if text := info(t, ca); !strings.Contains(text, "archive_history:2\r\n") ||
		!strings.Contains(text, "archive_current_history:1\r\n") {
		t.Errorf("the old primary:\n%s", text)
	}
}

// endsWith checks that an archive is sound, and that its newest state has the given digest.
func endsWith(t *testing.T, url, want string) {
	t.Helper()
	if code, out, errs := kevy("verify", url, "--deep"); code != exitOK || !strings.Contains(out, "no corruption found") {
		t.Errorf("verify %s: exit code %d\n%s%s", url, code, out, errs)
	}
	if code, out, errs := kevy("restore", "--verbose", "--from", url, "--to", t.TempDir()); code != exitOK ||
		!strings.Contains(out, want) {
		t.Errorf("restore %s: exit code %d, want %s\n%s%s", url, code, want, out, errs)
	}
}

// TestArchiveLateReplica promotes a replica that lacks the newest writes of its primary. The
// archive has these writes. Both histories must be kept, and that of the new primary is the current
// one.
func TestArchiveLateReplica(t *testing.T) {
	tier.Long(t)
	url := "file://" + filepath.Join(t.TempDir(), "archive")
	flags := []string{"--shards", "2", "--archive-url", url, "--archive-interval", "50ms"}
	a := proc.StartIn(t, filepath.Join(t.TempDir(), "a"), append(flags, "--log-segment-size", "64kb")...)
	ca := wire.DialT(t, a.Addr)
	write(t, ca, "early", 60)
	b := proc.StartIn(t, filepath.Join(t.TempDir(), "b"),
		append(flags, "--log-segment-size", "100kb", "--replicaof", fmt.Sprintf("127.0.0.1 %d", a.Port))...)
	cb := wire.DialT(t, b.Addr)
	linked(t, cb)
	write(t, ca, "both", 150)
	archived(t, ca)
	want := digestNow(t, ca)
	wait.For(t, "the replica is as its source", func() bool { return digestNow(t, cb) == want })
	if err := b.Freeze(); err != nil {
		t.Fatal(err)
	}
	wire.Redial(t, a.Dial).Do("CLIENT", "KILL", "TYPE", "replica") // or the frozen one finds the writes in its socket
	for n := range 5 {
		write(t, ca, fmt.Sprint("lost", n), 20)
		archived(t, ca)
	}
	lost := digestNow(t, ca)
	if err := errors.Join(a.Kill(), b.Thaw()); err != nil {
		t.Fatal(err)
	}
	if _, err := cb.Must("REPLICAOF", "NO", "ONE"); err != nil {
		t.Fatal(err)
	}
	write(t, cb, "after", 100)
	archived(t, cb)
	endsWith(t, url, digestNow(t, cb))
	endsWith(t, url+"?history=1", lost)
	if text := info(t, cb); !strings.Contains(text, "archive_history:2\r\n") ||
		!strings.Contains(text, "archive_current_history:2\r\n") {
		t.Errorf("the new primary:\n%s", text)
	}
	if code, out, errs := kevy("log", "dump", url, "--prefix", "early0"); code != exitOK ||
		!strings.Contains(out, "MSET") {
		t.Errorf("frames that the replica never had are not in its history: exit code %d\n%.500s%s", code, out, errs)
	}
}

func write(t *testing.T, c *wire.Conn, name string, n int) {
	t.Helper()
	for i := range n {
		if _, err := c.Must("MSET", fmt.Sprint(name, i), strings.Repeat("x", 1000), fmt.Sprint("-", name, i),
			"y"); err != nil {
			t.Fatal(err)
		}
	}
}

func info(t *testing.T, c *wire.Conn) string {
	t.Helper()
	r, err := c.Must("INFO", "persistence")
	if err != nil {
		t.Fatal(err)
	}
	return r.Text()
}

func digestNow(t *testing.T, c *wire.Conn) string {
	t.Helper()
	r, err := c.Must("PREFIX.DIGEST", "")
	if err != nil {
		t.Fatal(err)
	}
	return r.Elems[1].Text()
}

// TestArchiveConfigSet starts, moves and stops archiving while the server runs.
func TestArchiveConfigSet(t *testing.T) {
	c := wire.DialT(t, proc.StartIn(t, filepath.Join(t.TempDir(), "d"), "--shards", "2", "--archive-interval",
		"50ms").Addr)
	set := func(name, value string) string {
		t.Helper()
		r, err := c.Do("CONFIG", "SET", name, value)
		if err != nil {
			t.Fatal(err)
		}
		return r.String()
	}
	write(t, c, "first", 3)
	for range 2 {
		url := "file://" + filepath.Join(t.TempDir(), "archive")
		set("archive-url", url)
		write(t, c, url, 3)
		archived(t, c)
		if reply := set("archive-url", "ftp://host/x"); !strings.Contains(reply, "archive-url") {
			t.Errorf("a bad URL: %s", reply)
		}
		if reply := set("archive-interval", "0"); !strings.Contains(reply, "archive-interval") {
			t.Errorf("no interval: %s", reply)
		}
		archived(t, c)
		if code, out, errs := kevy("restore", "--verbose", "--from", url, "--to", t.TempDir()); code != exitOK ||
			!strings.Contains(out, digestNow(t, c)) {
			t.Errorf("restore: exit code %d\n%s%s", code, out, errs)
		}
	}
	set("archive-url", "")
	wait.For(t, "there is not an archive", func() bool { return strings.Contains(info(t, c), "archive_enabled:0\r\n") })
}

func TestArchivePlaces(t *testing.T) {
	dir := t.TempDir()
	rotten := t.TempDir()
	if err := os.WriteFile(filepath.Join(rotten, "ARCHIVE"), []byte("{}\ncrc32c 00000000\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, out, errs := kevy("verify", "file://"+rotten); code != exitFound || !strings.Contains(out, "DAMAGE") ||
		!strings.Contains(out, "ARCHIVE") {
		t.Errorf("a damaged ARCHIVE: exit code %d, %s%s", code, out, errs)
	}
	for _, place := range []string{"file://" + dir + "/none", "file:///"} {
		if code, _, errs := kevy("restore", "--from", dir, "--to", place); code != exitUsage ||
			!strings.Contains(errs, "--to") {
			t.Errorf("--to %s: exit code %d, %s", place, code, errs)
		}
		if code, out, errs := kevy("verify", place); code != exitFailed || out != "" || !strings.Contains(errs, "archive") {
			t.Errorf("%s: exit code %d, %s%s", place, code, out, errs)
		}
	}
}

// TestArchiveFullCopy makes a server a replica after CONFIG SET has started and stopped archiving.
// After the full copy its log must be kept by the same retention pins as before.
func TestArchiveFullCopy(t *testing.T) {
	tier.Long(t)
	source := proc.StartIn(t, filepath.Join(t.TempDir(), "a"), "--shards", "2")
	write(t, wire.DialT(t, source.Addr), "a", 3)
	for _, archives := range []bool{true, false} {
		dir := filepath.Join(t.TempDir(), "b")
		c := wire.DialT(t, proc.StartIn(t, dir, "--shards", "2", "--archive-interval", "1h").Addr)
		must := func(args ...string) {
			t.Helper()
			if _, err := c.Must(args...); err != nil {
				t.Fatal(err)
			}
		}
		held := func() bool {
			_, out, _ := kevy("log", "list", dir, "--json")
			return strings.Contains(strings.ReplaceAll(out, " ", ""), `"for":"archive"`)
		}
		must("SET", "own", "1")
		must("CONFIG", "SET", "archive-url", "file://"+filepath.Join(t.TempDir(), "archive"))
		wait.For(t, "the log is held", held)
		if !archives {
			must("CONFIG", "SET", "archive-url", "")
			wait.For(t, "the log is let go", func() bool { return !held() })
		}
		must("REPLICAOF", "127.0.0.1", fmt.Sprint(source.Port))
		linked(t, c)
		if held() != archives {
			t.Errorf("there is an archive %v, the log is held %v", archives, held())
		}
	}
}
