package dropin

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

// kevyAs returns the path of a link to kevy with another name.
func kevyAs(t *testing.T, name string) string {
	kevy, _ := proc.KevyAndPort(t)
	link := filepath.Join(t.TempDir(), name)
	if err := os.Symlink(kevy, link); err != nil {
		t.Fatal(err)
	}
	return link
}

// TestImportsAsRedisServer checks the default of import-on-start. kevy's own SAVE must not look
// like a run of Redis.
func TestImportsAsRedisServer(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "my.rdb"), []byte("REDIS0004\x00\x01n\x017\xff"), 0o600); err != nil {
		t.Fatal(err)
	}
	for i, name := range []string{"redis-server", "valkey-server"} {
		_, port := proc.KevyAndPort(t)
		cmd := exec.CommandContext(t.Context(), kevyAs(t, name), "--port", fmt.Sprint(port), "--dir", dir,
			"--dbfilename", "my.rdb")
		proc.StartAndAwait(t, cmd, func(f *os.File) { cmd.Stdout = f }, "Ready to accept connections")
		c := wire.DialT(t, fmt.Sprint("127.0.0.1:", port))
		if _, err := c.Must("SAVE"); err != nil {
			t.Fatal(err)
		}
		if r, err := c.Must("INCR", "n"); err != nil || string(r.Raw) != fmt.Sprintf(":%d\r\n", 8+i) {
			t.Errorf("%s: INCR gives %q, %v", name, r.Raw, err)
		}
		cmd.Process.Kill()
		cmd.Wait()
	}
}

// TestWrongSettingsExitWith2 has the settings that are checked after the log has begun.
func TestWrongSettingsExitWith2(t *testing.T) {
	for _, flags := range []string{"--archive-url nowhere", "--user app on +nothing", "--aclfile none"} {
		_, port := proc.KevyAndPort(t)
		args := append([]string{"--dir", t.TempDir(), "--port", fmt.Sprint(port)}, strings.Fields(flags)...)
		if code, _, log := proc.Run(t, args...); code != 2 {
			t.Errorf("%s: exit code %d: %s", flags, code, log)
		}
	}
}
