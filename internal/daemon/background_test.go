package daemon

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestDaemonize checks that daemonize yes returns when the server serves clients, that the server
// has a session of its own and a file with its process ID, and that it leaves the terminal alone.
func TestDaemonize(t *testing.T) {
	kevy, port := proc.KevyAndPort(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "redis.conf")
	text := fmt.Sprintf("daemonize yes\nrequirepass sesame\nport %d\nbind 127.0.0.1\ndir %s\n", port, dir)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{file, "--pidfile", "pid", "--logfile", "log"}, {"-", "--pidfile", "pid"}} {
		cmd := exec.Command(kevy, args...)
		cmd.Stdin = strings.NewReader(text)
		out, err := cmd.CombinedOutput() // returns when the server has closed the pipe too
		if err != nil {
			t.Fatalf("%q: %v\n%s", args, err, out)
		}
		c := wire.DialT(t, fmt.Sprint("127.0.0.1:", port))
		if _, err := c.Must("AUTH", "sesame"); err != nil {
			t.Error(err)
		}
		content, err := os.ReadFile(filepath.Join(dir, "pid"))
		if err != nil {
			t.Fatal(err)
		}
		pid, err := strconv.Atoi(strings.TrimSpace(string(content)))
		if err != nil {
			t.Fatal(err)
		}
		if session, err := syscall.Getpgid(pid); session != pid || err != nil {
			t.Errorf("process %d is in the group %d, %v", pid, session, err)
		}
		if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		wait.For(t, "the server's end", func() bool { return syscall.Kill(pid, 0) != nil })
	}
	if _, err := os.Stat(filepath.Join(dir, "log")); err != nil {
		t.Error(err)
	}
}

// TestDaemonizeFails checks that the command fails with the server's own message if the server
// can't start, also if the server has a file for its log.
func TestDaemonizeFails(t *testing.T) {
	kevy, _ := proc.KevyAndPort(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	port := fmt.Sprint(taken.Addr().(*net.TCPAddr).Port)
	dir := t.TempDir()
	for _, logfile := range []string{"", filepath.Join(dir, "log")} {
		out, err := exec.Command(kevy, "--daemonize", "yes", "--bind", "127.0.0.1", "--port", port, "--dir", dir,
			"--pidfile", filepath.Join(dir, "pid"), "--logfile", logfile).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "address already in use") {
			t.Errorf("logfile %q: %v\n%s", logfile, err, out)
		}
	}
}

// TestRenamedCommands checks what rename-command does, and which lines stop the start.
func TestRenamedCommands(t *testing.T) {
	s := proc.StartIn(t, t.TempDir(), "--rename-command", "GET", "fetch", "--rename-command", "flushall", "",
		"--rename-command", "CONFIG", "9f3a", "--rename-command", "SET", "x", "--rename-command", "x", "GET",
		"--rename-command", "DEL", "", "--rename-command", "OBJECT", "", "--enable-debug-command", "yes")
	c := wire.DialT(t, s.Addr)
	for _, step := range [][2]string{
		{"GET k v", "OK"}, // SET
		{"fetch k", "$v"},
		{"PAST.LOG k", "$command\n    $SET"}, // the log has the real name
		{"fetch k v", "ERR wrong number of arguments for 'get' command"},
		{"SET k v", "ERR unknown command 'SET', with args beginning with: 'k' 'v' "},
		{"x k v", "ERR unknown command 'x', with args beginning with: 'k' 'v' "},
		{"FLUSHALL", "ERR unknown command 'FLUSHALL', with args beginning with: "},
		{"CONFIG GET port", "ERR unknown command 'CONFIG'"},
		{"9F3A foo", "ERR unknown subcommand 'foo'. Try 9F3A HELP."},
		{"EVAL return(redis.call('fetch','k')) 0", "$v"},
		{"EVAL return(redis.call('flushall')) 0", "ERR Unknown Redis command called from script"},
		{"COMMAND LIST FILTERBY PATTERN flushall", "*0"},
		{"COMMAND LIST FILTERBY PATTERN get", "$get"},
		{"COMMAND GETKEYS fetch k", "$k"},
		{"DEBUG OBJECT k", "encoding:embstr"},
		{"PAST.RESTORE empty KEY k", "1"},
		{"ACL SETUSER u on nopass ~* +@all -get", "OK"},
		{"AUTH u p", "OK"},
		{"fetch k", "NOPERM User u has no permissions to run the 'get' command"},
	} {
		r, err := c.Do(strings.Fields(step[0])...)
		if err != nil {
			t.Fatal(err)
		}
		if got := r.String(); !strings.Contains(got, step[1]) {
			t.Errorf("%s: %s, want %s", step[0], got, step[1])
		}
	}

	kevy, _ := proc.KevyAndPort(t)
	dir := t.TempDir()
	for line, want := range map[string]string{
		"FLUSHAL \"\"":    "there is no command FLUSHAL",
		"GET set":         "there is already a command SET",
		"GET":             "takes the name of a command",
		"GET a b":         "takes the name of a command",
		"CONFIG|SET \"\"": "subcommands can't be renamed",
	} {
		file := filepath.Join(dir, "redis.conf")
		if err := os.WriteFile(file, []byte("port 1\nrename-command "+line), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.Command(kevy, file, "--dir", dir).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "redis.conf:2: rename-command") ||
			!strings.Contains(string(out), want) {
			t.Errorf("%s: %v, %s", line, err, out)
		}
	}
}
