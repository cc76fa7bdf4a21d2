package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// serverCommand returns a command that runs a server under the given program name, and the
// server's address.
func serverCommand(t *testing.T, name string, flags ...string) (cmd *exec.Cmd, addr string) {
	t.Helper()
	kevy, port := proc.KevyAndPort(t)
	cmd = exec.Command(kevy, append([]string{
		"--bind", "127.0.0.1", "--port", fmt.Sprint(port), "--dir", "data", "--shards", "1",
	}, flags...)...)
	cmd.Args[0], cmd.Dir = name, t.TempDir()
	t.Cleanup(func() {
		if cmd.Process != nil && cmd.ProcessState == nil {
			_ = errors.Join(cmd.Process.Kill(), cmd.Wait())
		}
	})
	return cmd, fmt.Sprintf("127.0.0.1:%d", port)
}

// TestHangupAndClosedLog checks that a server outlives its terminal and the reader of its log.
func TestHangupAndClosedLog(t *testing.T) {
	for name, leave := range map[string]func(*exec.Cmd, *os.File) error{
		"SIGHUP":      func(cmd *exec.Cmd, _ *os.File) error { return cmd.Process.Signal(syscall.SIGHUP) },
		"closed pipe": func(_ *exec.Cmd, log *os.File) error { return log.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			cmd, addr := serverCommand(t, "kevy")
			log := proc.StartAndAwait(t, cmd, func(w *os.File) { cmd.Stderr = w }, "kevy is ready")
			if err := leave(cmd, log); err != nil {
				t.Fatal(err)
			}
			if _, err := wire.DialT(t, addr).Must("SAVE"); err != nil { // SAVE writes to the log
				t.Error(err)
			}
			if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestCrashIsNoUsageError checks that a crash does not end with exit code 2, after which the
// systemd unit does not restart the server.
func TestCrashIsNoUsageError(t *testing.T) {
	cmd, _ := serverCommand(t, "kevy")
	log := proc.StartAndAwait(t, cmd, func(w *os.File) { cmd.Stderr = w }, "kevy is ready")
	var trace bytes.Buffer
	if err := cmd.Process.Signal(syscall.SIGSEGV); err != nil {
		t.Fatal(err)
	}
	if _, err := trace.ReadFrom(log); err != nil || !strings.Contains(trace.String(), "goroutine ") {
		t.Errorf("no stack trace (%v): %s", err, &trace)
	}
	if err := cmd.Wait(); err == nil || cmd.ProcessState.ExitCode() == 2 {
		t.Errorf("the crash ended with %v", err)
	}
}

// TestReadyLine checks the line for which test harnesses wait when they start redis-server.
func TestReadyLine(t *testing.T) {
	cmd, addr := serverCommand(t, "redis-server")
	proc.StartAndAwait(t, cmd, func(w *os.File) { cmd.Stdout = w }, " * Ready to accept connections tcp")
	if _, err := wire.DialT(t, addr).Must("PING"); err != nil {
		t.Error(err)
	}

	cmd, _ = serverCommand(t, "valkey-server", "--logfile", "log", "--unixsocket", "s")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "the line is in the log file", func() bool {
		log, _ := os.ReadFile(filepath.Join(cmd.Dir, "log")) // it may not exist yet
		return bytes.Contains(log, []byte("Ready to accept connections unix"))
	})
}

// TestTimeZones checks that the binary needs no time zone files, and that a TZ which Go reads as
// UTC is reported.
func TestTimeZones(t *testing.T) {
	kevy, _ := proc.KevyAndPort(t)
	program, err := os.ReadFile(kevy)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(program, []byte("Pacific/ChathamTZif")) { // a name and the start of its file
		t.Error("the binary has no time zones")
	}
	for zone, warns := range map[string]bool{
		"Europe/Berlin": false, "": false, ":UTC": false, "UTC0": false, "Europe/Berln": true, "CET-1CEST": true,
	} {
		cmd := exec.Command(kevy, "log", "list", "--help")
		cmd.Env = append(os.Environ(), "TZ="+zone)
		out, err := cmd.CombinedOutput()
		if err != nil || bytes.Contains(out, []byte("unknown time zone")) != warns {
			t.Errorf("TZ=%s: %v: %s", zone, err, out)
		}
	}

	cmd, _ := serverCommand(t, "kevy")
	cmd.Env = append(os.Environ(), "TZ=Europe/Berln")
	proc.StartAndAwait(t, cmd, func(w *os.File) { cmd.Stderr = w }, "unknown time zone")
}
