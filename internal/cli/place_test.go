package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// freshVolume returns a directory that looks like the top of a new ext4 file system.
func freshVolume(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "lost+found"), 0o700); err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestFreshVolume checks that the top of a new file system counts as an empty directory. Its
// lost+found must stay, also after an error.
func TestFreshVolume(t *testing.T) {
	s := proc.ForTest(t, "--shards", "1")
	c := wire.DialT(t, s.Addr)
	if _, err := c.Must("SET", "a", "1"); err != nil {
		t.Fatal(err)
	}
	aof := filepath.Join(t.TempDir(), "appendonly.aof")
	for _, f := range []struct {
		text string
		code int
	}{
		{"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n", exitOK},
		// WRONGTYPE shows in the second pass.
		{"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n*3\r\n$5\r\nLPUSH\r\n$1\r\na\r\n$1\r\n1\r\n", exitFailed},
	} {
		if err := os.WriteFile(aof, []byte(f.text), 0o600); err != nil {
			t.Fatal(err)
		}
		to := freshVolume(t)
		if code, _, errs := kevy("import", aof, "--to", to); code != f.code {
			t.Errorf("import: %d %s", code, errs)
		}
		left, err := os.ReadDir(to)
		if err != nil || !slices.ContainsFunc(left, func(e os.DirEntry) bool { return e.Name() == "lost+found" }) {
			t.Errorf("lost+found is gone: %v %v", left, err)
		}
		if f.code == exitFailed && len(left) != 1 {
			t.Errorf("a failed import leaves %v", left)
		}
	}
	for _, from := range []string{"redis://" + s.Addr, "valkey://" + s.Addr, s.Dir} {
		if code, _, errs := kevy("restore", "--from", from, "--to", freshVolume(t)); code != exitOK {
			t.Errorf("restore --from %s: %d %s", from, code, errs)
		}
	}
	full := freshVolume(t)
	if err := os.WriteFile(filepath.Join(full, "notes"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, errs := kevy("import", aof, "--to", full); code != exitFailed || !strings.Contains(errs, `"notes"`) {
		t.Errorf("a directory with a file: %d %s", code, errs)
	}
}
