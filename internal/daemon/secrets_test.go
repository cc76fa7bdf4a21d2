package daemon

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestPasswordsNotInProcessList checks that ps shows no password of a server's command line, and
// that the passwords are in force.
func TestPasswordsNotInProcessList(t *testing.T) {
	if _, err := exec.LookPath("ps"); err != nil {
		t.Skip(err)
	}
	s, err := proc.LaunchKevy(t.TempDir(), "--requirepass", "sesame1", "--user", "app on >sesame2 +@all")
	if err != nil {
		t.Fatal(err)
	}
	defer s.KillAndCheck(t)
	wait.For(t, "the server is ready", func() bool { return strings.Contains(s.Log(), "kevy is ready") })
	c := wire.DialT(t, s.Addr)
	if got := wire.Text(t, c, "AUTH", "sesame1") + wire.Text(t, c, "AUTH", "app", "sesame2"); got != "OKOK" {
		t.Errorf("AUTH: %s", got)
	}
	shown, err := exec.Command("ps", "-ww", "-o", "args=", "-p", strconv.Itoa(s.Pid())).Output()
	if err != nil || !strings.Contains(string(shown), "--requirepass") || strings.Contains(string(shown), "sesame") {
		t.Errorf("ps shows %s: %v", shown, err)
	}
}

// TestACLFileStaysPrivate checks that ACL SAVE keeps the mode of the file.
func TestACLFileStaysPrivate(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users.acl")
	if err := os.WriteFile(file, []byte("user default on nopass ~* +@all\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := wire.Text(t, wire.DialT(t, proc.ForTest(t, "--aclfile", file).Addr), "ACL", "SAVE"); got != "OK" {
		t.Fatal(got)
	}
	fi, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	if mode := fi.Mode().Perm(); mode != 0o600 {
		t.Errorf("the mode is %#o", mode)
	}
}

// TestDebugIsOff checks that DEBUG is refused by default, for local clients too.
func TestDebugIsOff(t *testing.T) {
	bin, err := proc.Kevy()
	if err != nil {
		t.Fatal(err)
	}
	port, err := proc.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	// Package proc would enable DEBUG.
	server := exec.CommandContext(t.Context(), bin, "serve", "--bind", "127.0.0.1", "--port", strconv.Itoa(port),
		"--dir", t.TempDir())
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // killed at the end of the test
	addr := "127.0.0.1:" + strconv.Itoa(port)
	wait.For(t, "the server answers", func() bool {
		c, err := wire.Dial(addr)
		if err != nil {
			return false
		}
		defer c.Close()
		_, err = c.Must("PING")
		return err == nil
	})
	if got := wire.Text(t, wire.DialT(t, addr), "DEBUG", "DIGEST"); !strings.HasPrefix(got,
		"ERR DEBUG command not allowed") {
		t.Errorf("DEBUG DIGEST: %s", got)
	}
}

// TestDebugKeepsToKeyRights checks that DEBUG answers only for keys that the user may read.
func TestDebugKeepsToKeyRights(t *testing.T) {
	c := wire.DialT(t, proc.ForTest(t, "--user", "app on >secret +@all ~app:*").Addr)
	if got := wire.Text(t, c, "MSET", "app:1", "a", "other", "b"); got != "OK" {
		t.Fatal(got)
	}
	if got := wire.Text(t, c, "AUTH", "app", "secret"); got != "OK" {
		t.Fatal(got)
	}
	for key, refused := range map[string]bool{"app:1": false, "other": true} {
		r, err := c.Do("DEBUG", "DIGEST-VALUE", key)
		if err != nil || strings.HasPrefix(r.Text(), "NOPERM") != refused || r.IsError() != refused {
			t.Errorf("DEBUG DIGEST-VALUE %s: %q, %v", key, r.Raw, err)
		}
	}
}
