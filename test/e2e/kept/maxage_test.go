package kept

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/traces"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/vfs"
)

// TestMaxAge erases a value from a quiet primary, from a replica that lacks the setting, and from
// the archive. It logs how long that takes. The engine's TestMaxAgeSchedule checks the exact times,
// which a busy machine would miss.
func TestMaxAge(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const secret, limit = "secret-of-ada", 16 * time.Second
	archive := t.TempDir()
	server := start(t, "--archive-url", "file://"+archive, "--archive-interval", "100ms", "--log-seal-after", "0",
		"--history-max-age", limit.String())
	replica := start(t)
	replica.follow(server)
	places := []string{server.Dir, replica.Dir, archive}
	if got := wire.Text(t, server.Conn, "CONFIG", "SET", "history-max-age", "30"); !strings.Contains(got, "unit") {
		t.Fatalf("a limit without a unit: %s", got)
	}

	server.write(strings.Repeat(secret, 3000)) // enough to be compressed
	server.save()
	for _, place := range places {
		wait.For(t, place+" has the value", func() bool { return traces.Find(t, vfs.OS(), place, secret) != nil })
	}
	server.Do(append([]string{"DEL"}, keys...)...)
	deleted := time.Now()
	time.Sleep(limit * 7 / 8)
	newer := server.write("newer")
	server.write("newest")

	for _, place := range places {
		gone(t, place, secret)
		t.Logf("%s: gone after %v, of at most %v", place, time.Since(deleted), limit*5/4)
	}
	server.Do("CONFIG", "SET", "history-max-age", "1h") // the restores may take their time
	for _, place := range places {
		newer.check(t, place)
	}
	server.wantInfo("forget_pending", "none")
	replica.wantInfo("history_max_age", "3600")
	server.wantInfo("history_shortened_by", "max-age")
	server.wantLog(`history was removed.* reason=max-age from=20`)
}

// A node that has missed a PAST.FORGET is pending. One that stops after it has erased is not.
func TestForgetWithAStoppedNode(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	g := group.Start(t, group.Options{})
	primary := g.WaitInSync(g.Nodes...)
	absent := g.Others(primary)[0]
	primary.Must("SET", "a", "secret-of-ada")
	primary.Must("DEL", "a")
	absent.Kill()
	primary.Must("SET", "b", "committed without the node")
	primary.Must("PAST.FORGET", "BEFORE", "latest")
	if got := primary.Info("forget_pending"); !strings.Contains(got, "node="+absent.Addr()) {
		t.Fatalf("forget_pending is %s", got)
	}

	absent.Start()
	primary = g.WaitInSync(g.Nodes...)
	wait.For(t, "nothing is pending", func() bool { return primary.Info("forget_pending") == "none" })
	gone(t, absent.Dir, "secret-of-ada")
	g.Others(primary)[0].Kill()
	primary.Must("SET", "b", "again")
	if got := primary.Info("forget_pending"); got != "none" {
		t.Errorf("forget_pending is %s", got)
	}
}

// A node that is down stays pending, and erases when it returns.
func TestMaxAgeInGroup(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const secret = "secret-of-ada"
	g := group.Start(t, group.Options{Flags: []string{"--history-max-age", "4s"}})
	primary := g.WaitPrimary()
	absent := g.Others(primary)[0]
	primary.Must("MSET", "a", secret, "b", "stays")
	primary.Must("DEL", "a")
	absent.Kill()
	wait.For(t, "the node is pending", func() bool { return primary.Info("forget_pending") == "node="+absent.Addr() })

	absent.Start()
	for _, n := range g.Nodes {
		gone(t, n.Dir, secret)
	}
	primary = g.WaitInSync()
	wait.For(t, "nothing is pending", func() bool { return primary.Info("forget_pending") == "none" })
	if got := primary.Must("GET", "b").Text(); got != "stays" {
		t.Errorf("the other key is %q", got)
	}
}

// gone waits until no file of a place has a text.
func gone(t *testing.T, place, text string) {
	t.Helper()
	wait.NoComplaint(t, "the value is gone", func() string {
		time.Sleep(100 * time.Millisecond)
		return strings.Join(traces.Find(t, vfs.OS(), place, text), " ")
	})
}

// The store is older than the limit, and has one segment. The limit would take all of its history.
func TestMaxAgeOnAnOlderStore(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	archive := t.TempDir()
	server := start(t, "--archive-url", "file://"+archive, "--archive-interval", "100ms")
	server.write("secret-of-ada")
	server.write("newer")
	wait.For(t, "the archive has the value", func() bool { return traces.Find(t, vfs.OS(), archive, "of-ada") != nil })
	time.Sleep(3 * time.Second)

	said := wire.Text(t, server.Conn, "CONFIG", "SET", "history-max-age", "2s")
	accept := regexp.MustCompile(`directory would lose.*archive would lose.* send (CONFIG SET .*), and`)
	if !accept.MatchString(said) || server.Info("history_max_age") != "0" {
		t.Fatalf("CONFIG SET: %s", said)
	}
	server.Do(strings.Fields(accept.FindStringSubmatch(said)[1])...)
	server.Do("CONFIG", "SET", "history-keep-time", "24h", "archive-keep-time", "0")
	gone(t, server.Dir, "of-ada")
	gone(t, archive, "of-ada")
	server.wantInfo("forget_pending", "none")
}

// Only the replica writes an archive, and only the primary has the limit.
func TestMaxAgeReachesAReplicasArchive(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	archive := t.TempDir()
	server := start(t, "--history-max-age", "3s")
	replica := start(t, append(server.asPrimary(), "--archive-url", "file://"+archive, "--archive-interval", "100ms")...)
	server.write("secret-of-ada")
	wait.For(t, "the archive has the value", func() bool { return traces.Find(t, vfs.OS(), archive, "of-ada") != nil })

	replica.wantInfo("history_max_age", "3")

	// While the archive can't be reached, both servers say so.
	blocked := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(blocked, nil, 0o600))
	replica.Do("CONFIG", "SET", "archive-url", "file://"+blocked+"/archive")
	server.write("newer")
	if got := replica.Info("forget_pending"); !strings.Contains(got, "archive") {
		t.Fatalf("pending on the replica: %q", got)
	}
	server.wantInfo("forget_pending", "replica="+replica.Addr)

	replica.Do("CONFIG", "SET", "archive-url", "file://"+archive)
	gone(t, archive, "of-ada")
	server.wantInfo("forget_pending", "none")
}

func TestMaxAgeOutlastsAFailover(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	server, replica := start(t), start(t)
	replica.follow(server)
	server.Do("CONFIG", "SET", "history-max-age", "1h")
	replica.wantInfo("history_max_age", "3600")
	replica.Do("REPLICAOF", "NO", "ONE")
	if got := replica.Info("history_max_age"); got != "3600" {
		t.Fatalf("the new primary has the limit %s", got)
	}
	replica.wantLog("end it with CONFIG SET history-max-age 0")
	replica.Do("CONFIG", "SET", "history-max-age", "0")
	replica.wantInfo("history_max_age", "0")
	replica.wantLog("history-max-age has ended")
}
