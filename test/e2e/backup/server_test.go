package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestMain keeps servers and tools away from the machine's cloud credentials and its role.
func TestMain(m *testing.M) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			os.Unsetenv(name)
		}
	}
	os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	os.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	os.Setenv("AWS_CONFIG_FILE", os.DevNull)
	os.Exit(proc.Main(m))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newArchive makes the test a long one, and returns the URL of an empty archive.
func newArchive(t *testing.T) string {
	t.Helper()
	tier.Long(t)
	return "file://" + t.TempDir()
}

func folderOf(url string) string { return strings.TrimPrefix(url, "file://") }

func newDir(t testing.TB) string { return filepath.Join(t.TempDir(), "data") }

// server is a kevy with an archive.
type server struct {
	*proc.Server
	wire.Client
	t testing.TB
}

func archiveFlags(url string, more ...string) []string {
	return append([]string{
		"--shards", "2", "--archive-url", url, "--archive-interval", "100ms", "--shutdown-timeout", "120",
	}, more...)
}

func start(t testing.TB, dir, url string, flags ...string) *server {
	t.Helper()
	binary, err := proc.Kevy()
	must(t, err)
	return startBinary(t, binary, dir, url, flags...)
}

func startBinary(t testing.TB, binary, dir, url string, flags ...string) *server {
	t.Helper()
	p, err := proc.StartBinary(binary, dir, archiveFlags(url, flags...)...)
	must(t, err)
	t.Cleanup(func() { p.KillAndCheck(t) })
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(p.Log())
		}
	})
	return &server{p, wire.DialT(t, p.Addr).For(t), t}
}

func (s *server) await(field, want string) {
	s.t.Helper()
	wait.NoComplaint(s.t, field+":"+want, func() string {
		if got := s.Info(field); got != want {
			return "it is " + got + " " + s.Info("archive_error")
		}
		return ""
	})
}

// archived waits until the archive has all writes.
func (s *server) archived() {
	s.t.Helper()
	s.await("archive_standby", "0")
	s.await("archive_lag_sec", "0")
}

func (s *server) digest() string {
	s.t.Helper()
	reply, err := s.Conn.Must("PREFIX.DIGEST", "")
	must(s.t, err)
	return reply.Elems[1].Text()
}

// moment returns a time after all earlier writes, and before all later ones.
func moment() string {
	time.Sleep(3 * time.Millisecond)
	defer time.Sleep(3 * time.Millisecond)
	return fmt.Sprint(time.Now().UnixMilli())
}

func contains(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Fatalf("no %q in:\n%s", part, text)
		}
	}
}

// tool runs kevy, checks its exit code, and returns all that it has printed.
func tool(t testing.TB, want int, args ...string) string {
	t.Helper()
	code, out, errs := proc.Run(t, args...)
	if code != want {
		t.Fatalf("kevy %q: exit code %d, want %d\n%s%s", args, code, want, out, errs)
	}
	return out + errs
}

// restores checks that a restore gives the state with a digest, and returns the new directory.
func restores(t testing.TB, digest, from string, flags ...string) (dir string) {
	t.Helper()
	dir = newDir(t)
	contains(t, tool(t, 0, append([]string{"restore", "--verbose", "--from", from, "--to", dir}, flags...)...), digest)
	return dir
}

// refuses checks that a restore fails, and returns the message.
func refuses(t *testing.T, from string, flags ...string) string {
	t.Helper()
	return tool(t, 1, append([]string{"restore", "--from", from, "--to", newDir(t)}, flags...)...)
}

// refusedStart checks that a server does not start, and returns its log.
func refusedStart(t *testing.T, dir string, flags ...string) string {
	t.Helper()
	p, err := proc.LaunchKevy(dir, flags...)
	must(t, err)
	defer p.Kill()
	wait.For(t, "the server gives up", p.Exited)
	return p.Log()
}
