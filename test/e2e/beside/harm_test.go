package beside

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// processFiles returns the flags for a pidfile and a socket. The path of a socket must be short.
func processFiles(t *testing.T) (pidfile, socket string, flags []string) {
	dir := t.TempDir()
	pidfile, socket = filepath.Join(dir, "pid"), filepath.Join(dir, "s")
	return pidfile, socket, []string{"--pidfile", pidfile, "--unixsocket", socket}
}

func wantOwner(t *testing.T, pidfile, socket string, s *proc.Server) {
	t.Helper()
	contains(t, ask(t, socket, "INFO", "server"), fmt.Sprintf("process_id:%d\r", s.Pid()))
	text, err := os.ReadFile(pidfile)
	if strings.TrimSpace(string(text)) != strconv.Itoa(s.Pid()) {
		t.Fatalf("the pidfile has %q (%v), want %d", text, err, s.Pid())
	}
}

func TestFilesOfRedisStay(t *testing.T) {
	pidfile, socket, flags := processFiles(t)
	redis := proc.PeerForTest(t, "redis88", flags...)
	kevy := proc.ForTest(t, flags...)
	wantOwner(t, pidfile, socket, redis)
	check(t, kevy.Stop())
	wantOwner(t, pidfile, socket, redis)
	contains(t, kevy.Log(), "kevy opens no Unix socket")

	code, _, stderr := proc.Run(t, "--port", "0", "--unixsocket", socket, "--dir", t.TempDir())
	if contains(t, stderr, "another process does"); code != 1 {
		t.Errorf("without a port the exit code is %d, want 1", code)
	}

	// The files of a killed server are free. Redis takes them back at its start.
	check(t, redis.Kill())
	kevy = kevy.Again(t)
	wantOwner(t, pidfile, socket, kevy)
	redis = redis.Again(t)
	check(t, kevy.Stop())
	wantOwner(t, pidfile, socket, redis)
}

// After a reboot, the number in an old pidfile may be that of any process.
func TestOldPidfile(t *testing.T) {
	tier.Long(t)
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells the age of another process")
	}
	pidfile, socket, flags := processFiles(t)
	check(t, os.WriteFile(pidfile, fmt.Appendln(nil, os.Getpid()), 0o644))
	check(t, os.Chtimes(pidfile, time.Time{}, time.Now().Add(-48*time.Hour)))
	wantOwner(t, pidfile, socket, proc.ForTest(t, flags...))
}

func TestFrozenFollowerIsDropped(t *testing.T) {
	p := startPair(t, "redis88")
	p.Lines("CONFIG SET client-output-buffer-limit 'replica 2mb 0 0'", "SET k first")
	before := p.Point()
	check(t, p.kevy.Freeze())
	p.repeat(400, "SET k "+strings.Repeat("x", 100_000))
	wait.For(t, "Redis to drop the link", func() bool { return p.Info("connected_slaves") == "0" })

	p.Lines("SET k last")
	check(t, p.kevy.Thaw())
	p.synced()
	contains(t, ask(t, p.kevy.Addr, "GET", "k"), "last")
	contains(t, ask(t, p.kevy.Addr, "PAST.AT", before, "GET", "k"), "first")
}
