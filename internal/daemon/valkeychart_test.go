package daemon

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestValkeyChart starts kevy with the settings that the Helm chart of Valkey writes for its
// server: those of every server, those for users, and those for a primary with replicas.
func TestValkeyChart(t *testing.T) {
	dir := t.TempDir()
	file, users := filepath.Join(dir, "valkey.conf"), filepath.Join(dir, "users.acl")
	// The chart stores hashes of passwords; this is the one of "secret".
	const hash = "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b"
	for name, text := range map[string]string{
		file: fmt.Sprintf("port 6379\nprotected-mode no\nbind * -::*\ndir %s\naclfile %s\n"+
			"min-replicas-to-write 0\nmin-replicas-max-lag 10\nrepl-diskless-sync yes\nrepl-diskless-sync-delay 5\n",
			dir, users),
		users: "user default on #" + hash + " ~* &* +@all\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o400); err != nil {
			t.Fatal(err)
		}
	}
	cmd, addr, _ := redisServer(t, dir, file, "--bind", "127.0.0.1")
	c := wire.DialT(t, addr)
	if _, err := c.Must("AUTH", "secret"); err != nil {
		t.Error(err)
	}
	if _, err := c.Must("SET", "k", "v"); err != nil {
		t.Error(err)
	}
	if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
		t.Error(err)
	}
}
