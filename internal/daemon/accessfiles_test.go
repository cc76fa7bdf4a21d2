package daemon

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// wantReplies sends each request on one connection, and compares the beginning of its reply.
// Requests and replies alternate. The words of a request are separated by commas.
func wantReplies(t *testing.T, addr string, dialogue ...string) {
	t.Helper()
	c := wire.DialT(t, addr)
	for i := 0; i < len(dialogue); i += 2 {
		r, err := c.Do(strings.Split(dialogue[i], ",")...)
		if err != nil || !strings.HasPrefix(string(r.Raw), dialogue[i+1]) {
			t.Errorf("%s: %q, %v; want %s", dialogue[i], r.Raw, err, dialogue[i+1])
		}
	}
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

// TestAccessOfRedisFile starts with a password in an included file, and one that has a space.
func TestAccessOfRedisFile(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{
		"redis.conf":    fmt.Sprintf("dir %q\ninclude conf.d/*.conf\nuser app on ~* \">x allcommands\"\n", dir),
		"conf.d/a.conf": "requirepass secret\n",
	})
	cmd, addr, _ := redisServer(t, dir, filepath.Join(dir, "redis.conf"), "--dir", t.TempDir())
	wantReplies(t, addr, "GET,a", "-NOAUTH", "AUTH,app,x", "-WRONGPASS", "AUTH,app,x allcommands", "+OK",
		"GET,a", "-NOPERM", "AUTH,secret", "+OK", "CONFIG,REWRITE", "+OK")
	if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
		t.Error(err)
	}
}

// TestLostPasswordIsLogged checks the warning about an ACL file that overrules requirepass.
func TestLostPasswordIsLogged(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"users.acl": "user app on >x\n"})
	s := proc.ForTest(t, "--aclfile", filepath.Join(dir, "users.acl"), "--requirepass", "secret")
	if log := s.Log(); !strings.Contains(log, "requirepass has no effect") {
		t.Errorf("the log has no warning:\n%s", log)
	}
}

// TestFilesOfOtherServers starts kevy with what CONFIG REWRITE and ACL SAVE of other servers have
// written. Their user has a rule for each command and category that the server knows.
func TestFilesOfOtherServers(t *testing.T) {
	for _, name := range []string{"redis88", "valkey91"} {
		for _, save := range []string{"CONFIG REWRITE", "ACL SAVE"} {
			t.Run(name+"/"+save, func(t *testing.T) {
				dir := t.TempDir()
				file, text := filepath.Join(dir, "redis.conf"), ""
				if save == "ACL SAVE" {
					text = fmt.Sprintf("aclfile %q\n", filepath.Join(dir, "users.acl"))
				}
				writeFiles(t, dir, map[string]string{"redis.conf": text, "users.acl": ""})

				peer := wire.DialT(t, proc.PeerWithFile(t, name, file).Addr)
				rules := strings.Fields("ACL SETUSER app on >x ~app:* +@all (+get ~other:*)")
				for prefix, request := range map[string]string{"-@": "ACL CAT", "-": "COMMAND LIST"} {
					names, err := peer.Must(strings.Fields(request)...)
					if err != nil {
						t.Fatal(err)
					}
					for _, e := range names.Elems {
						rules = append(rules, prefix+e.Text())
					}
				}
				for _, request := range [][]string{append(rules, "+set"), strings.Fields(save), {"CONFIG", "REWRITE"}} {
					if _, err := peer.Must(request...); err != nil {
						t.Fatal(err)
					}
				}

				cmd, addr, _ := redisServer(t, dir, file, "--dir", t.TempDir())
				wantReplies(t, addr, "AUTH,app,x", "+OK", "SET,app:1,v", "+OK", "GET,app:1", "-NOPERM", "GET,other:1", "$-1")
				if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
					t.Error(err)
				}
			})
		}
	}
}
