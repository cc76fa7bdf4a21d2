package bench

import (
	"flag"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/s3"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var archivedWrites = flag.Uint64("archive.writes", 1_000_000, "writes of TestUndoFromAFarArchive")

// TestUndoFromAFarArchive undoes the accident of the scenario "accounts" on a server that has
// restored itself, so that only the archive has the accident. Each request takes 20 ms longer.
func TestUndoFromAFarArchive(t *testing.T) {
	tier.Full(t)
	bucket, app := s3.Start(t), newShop("accounts")
	first := proc.StartIn(t, t.TempDir(), "--log-seal-after", "0", "--history-max-size", "1000gb",
		"--archive-url", bucket.URL("kevy"), "--archive-interval", "24h", "--shutdown-timeout", "3600")
	if err := app.run(t.Context(), first.Addr, *archivedWrites, nil); err != nil {
		t.Fatal(err)
	}
	c := wire.DialT(t, first.Addr)
	if _, err := c.Must("CONFIG", "SET", "archive-interval", "1"); err != nil {
		t.Fatal(err)
	}
	for wire.InfoField(t, c, "archive_lag_sec") != "0" && wire.InfoField(t, c, "archive_status") != "err" {
		time.Sleep(100 * time.Millisecond)
	}
	if err := first.Stop(); err != nil {
		t.Fatal(err)
	}

	var requests atomic.Int64
	url := bucket.Through(t, "kevy", func(*http.Request) bool {
		time.Sleep(20 * time.Millisecond)
		return requests.Add(1) > 0
	})
	second, err := proc.LaunchKevy(t.TempDir(), "--archive-url", url, "--archive-restore-on-start", "yes")
	if err != nil {
		t.Fatal(err)
	}
	defer second.Kill()
	for !second.Exited() && !strings.Contains(second.Log(), "was restored from the archive") {
		time.Sleep(100 * time.Millisecond)
	}
	t.Logf("the start has made %d requests", requests.Load())
	wait.For(t, "the end of the start", func() bool {
		code, _, _ := proc.Run(t, "ping", "--addr", second.Addr)
		return code == 0
	})
	c = wire.DialT(t, second.Addr)
	wait.For(t, "the first pass", func() bool { return wire.InfoField(t, c, "archive_last_success_time") != "0" })
	t.Logf("the archive has %s bytes", wire.InfoField(t, c, "archive_bytes"))

	for _, flags := range [][]string{
		{"--dry-run", "--command", "DEL " + app.victim(7)},
		{"--dry-run", "--since", "-24h", "--command", "DEL", "--prefix", "account:"},
		{"--yes", "--since", app.before, "--until", app.after, "--client-addr", app.culprit},
	} {
		requests.Store(0)
		began := time.Now()
		if code, out, errs := proc.Run(t, append([]string{"undo", "--addr", second.Addr}, flags...)...); code != 0 {
			t.Fatalf("%q: %s%s", flags, out, errs)
		}
		t.Logf("%.1f s, %d requests: kevy undo %q", time.Since(began).Seconds(), requests.Load(), flags)
	}
	for n := range victims {
		if got, err := c.Must("GET", app.victim(n)); err != nil || got.Text() != app.values[n] {
			t.Fatalf("%s is %v: %v", app.victim(n), got, err)
		}
	}
}
