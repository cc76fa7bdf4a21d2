package kept

import (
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
	if got := wire.Text(t, server.conn, "CONFIG", "SET", "history-max-age", "30"); !strings.Contains(got, "unit") {
		t.Fatalf("a limit without a unit: %s", got)
	}

	server.write(strings.Repeat(secret, 3000)) // enough to be compressed
	server.save()
	for _, place := range places {
		wait.For(t, place+" has the value", func() bool { return traces.Find(t, vfs.OS(), place, secret) != nil })
	}
	server.do(append([]string{"DEL"}, keys...)...)
	deleted := time.Now()
	time.Sleep(limit * 7 / 8)
	newer := server.write("newer")
	server.write("newest")

	for _, place := range places {
		wait.NoComplaint(t, "the value is gone", func() string {
			time.Sleep(100 * time.Millisecond)
			return strings.Join(traces.Find(t, vfs.OS(), place, secret), " ")
		})
		t.Logf("%s: gone after %v, of at most %v", place, time.Since(deleted), limit*5/4)
	}
	server.do("CONFIG", "SET", "history-max-age", "1h") // the restores may take their time
	for _, place := range places {
		newer.check(t, place)
	}
	server.wantInfo("forget_pending", "none")
	replica.wantInfo("history_max_age", "3600")
	server.wantInfo("history_shortened_by", "max-age")
	server.wantLog(`history was removed.* reason=max-age from=20`)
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
		wait.NoComplaint(t, "the value is gone", func() string {
			time.Sleep(100 * time.Millisecond)
			return strings.Join(traces.Find(t, vfs.OS(), n.Dir, secret), " ")
		})
	}
	primary = g.WaitInSync()
	wait.For(t, "nothing is pending", func() bool { return primary.Info("forget_pending") == "none" })
	if got := primary.Must("GET", "b").Text(); got != "stays" {
		t.Errorf("the other key is %q", got)
	}
}
