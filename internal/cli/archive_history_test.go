package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestColdBackupPutBack replaces a directory by a copy from an earlier clean stop, and writes on.
// The frames of both histories have the same lengths, so only their checksums differ. The archive
// must restore the state of the directory, and no mixture of the two.
func TestColdBackupPutBack(t *testing.T) {
	dir, backup := filepath.Join(t.TempDir(), "d"), filepath.Join(t.TempDir(), "backup")
	url := "file://" + filepath.Join(t.TempDir(), "archive")
	serve := func(prefix string, keys int) (digest string) {
		s := proc.StartIn(t, dir, "--shards", "1", "--archive-url", url, "--archive-interval", "50ms")
		c := wire.DialT(t, s.Addr)
		for i := range keys {
			wire.Text(t, c, "SET", fmt.Sprintf("%s:%03d", prefix, i), "v")
		}
		archived(t, c)
		digest = digestNow(t, c)
		if err := s.Stop(); err != nil {
			t.Fatal(err)
		}
		return digest
	}

	serve("common", 50)
	if err := os.CopyFS(backup, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	first := serve("former", 100)
	if err := errors.Join(os.RemoveAll(dir), os.Rename(backup, dir)); err != nil {
		t.Fatal(err)
	}
	endsWith(t, url, serve("latter", 120))
	if !t.Failed() {
		endsWith(t, url+"?history=1", first)
	}
}
