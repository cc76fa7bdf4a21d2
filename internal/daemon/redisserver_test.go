package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// redisServer starts kevy under the name redis-server, as systemd starts Redis, and waits until it
// is ready. dir is for files of the test.
func redisServer(t *testing.T, dir, file string, flags ...string) (cmd *exec.Cmd, addr string, state func() string) {
	t.Helper()
	kevy, port := proc.KevyAndPort(t)
	program, socket := filepath.Join(dir, "redis-server"), filepath.Join(dir, "notify")
	if err := os.Symlink(kevy, program); err != nil {
		t.Fatal(err)
	}
	state = listenForStates(t, socket)
	cmd = exec.Command(program, append([]string{file, "--supervised", "systemd", "--port", fmt.Sprint(port)}, flags...)...)
	cmd.Env = append(os.Environ(), "NOTIFY_SOCKET="+socket)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() }) // it has ended, unless the test failed
	if got := state(); got != "READY=1\n" {
		t.Errorf("told %q", got)
	}
	return cmd, fmt.Sprintf("127.0.0.1:%d", port), state
}

// TestInstalledFiles starts kevy with the redis.conf of each Redis that is installed here.
func TestInstalledFiles(t *testing.T) {
	tier.Long(t)
	files, err := filepath.Glob(cmp.Or(os.Getenv("TESTKIT_PEERS"), "/opt/peers") + "/*/etc/redis.conf")
	if err != nil {
		t.Fatal(err)
	}
	started := 0
	for _, file := range append(files, "/etc/redis/redis.conf") {
		if _, err := os.ReadFile(file); err != nil {
			continue
		}
		started++
		dir := t.TempDir()
		cmd, addr, _ := redisServer(t, dir, file, "--dir", dir, "--logfile", "log", "--pidfile", "", "--bind", "127.0.0.1")
		if _, err := wire.DialT(t, addr).Must("SET", "k", "v"); err != nil {
			t.Errorf("%s: %v", file, err)
		}
		if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
	if started == 0 {
		t.Skip("no redis.conf is installed here")
	}
}

// TestRedisServer checks a redis.conf whose settings all have an effect, or are named in the log.
func TestRedisServer(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "redis.conf")
	text := fmt.Sprintf("daemonize yes\r\nsyslog-enabled yes\r\ndir %s\r\nport 1\r\nrequirepass \"a b\"\r\n"+
		"logfile log\r\npidfile %[1]s/pid", dir)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd, addr, state := redisServer(t, dir, file, "--save", "")
	if pid, err := os.ReadFile(filepath.Join(dir, "pid")); err != nil || string(pid) != fmt.Sprintln(cmd.Process.Pid) {
		t.Errorf("process ID %q, %v", pid, err)
	}
	c := wire.DialT(t, addr)
	if _, err := c.Must("AUTH", "a b"); err != nil {
		t.Error(err)
	}
	for _, command := range []string{"SET k v", "CONFIG SET maxclients 77", "CONFIG REWRITE"} {
		if _, err := c.Must(strings.Fields(command)...); err != nil {
			t.Error(err)
		}
	}
	if text, err := os.ReadFile(file); err != nil || !strings.Contains(string(text), "\r\nmaxclients 77\r\n") {
		t.Errorf("CONFIG REWRITE has written %q, %v", text, err)
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
	if got := state(); got != "STOPPING=1\n" {
		t.Errorf("told %q", got)
	}
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "pid")); err == nil {
		t.Error("the file with the process ID is still there")
	}
	log, err := os.ReadFile(filepath.Join(dir, "log"))
	if n := strings.Count(string(log), "conf:2: syslog-enabled"); n != 1 {
		t.Errorf("syslog-enabled is logged %d times (%v):\n%s", n, err, log)
	}
}

// listenForStates listens in the place of systemd. The returned function waits for the next
// message.
func listenForStates(t *testing.T, socket string) (next func() string) {
	t.Helper()
	states, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = states.Close() })
	return func() string {
		b := make([]byte, 100)
		if err := states.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		n, err := states.Read(b)
		if err != nil {
			t.Error(err)
		}
		return string(b[:n])
	}
}
