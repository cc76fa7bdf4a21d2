package daemon

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// damaged creates a directory with a snapshot and damages it.
func damaged(t *testing.T, damage func(dir string) error) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "d")
	s := proc.StartIn(t, dir, "--shards", "2")
	_, err := wire.DialT(t, s.Addr).Must("SAVE")
	if err := errors.Join(err, s.Stop(), damage(dir)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestStartErrors checks that the error of a failed start says what to do.
//
// size: most of it is a table of cases
func TestStartErrors(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close() //nolint:errcheck // the test is over
	port := fmt.Sprint(l.Addr().(*net.TCPAddr).Port)
	locked := filepath.Join(t.TempDir(), "locked")
	s := proc.StartIn(t, locked)
	defer s.Kill() //nolint:errcheck // the test is over
	stranger := t.TempDir()
	if err := os.MkdirAll(filepath.Join(stranger, "shard-00"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(stranger, "shard-00", "00000000000000000001.seg"), make([]byte, 4096),
		0o600); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		dir   string
		flags []string
		want  []string
	}{
		"port in use": {
			filepath.Join(t.TempDir(), "d"),
			[]string{"--port", port},
			[]string{"another process", "--port"},
		},
		"directory in use": {locked, nil, []string{"in use by another kevy", "--dir"}},
		"no manifest":      {stranger, nil, []string{"no MANIFEST", "--rebuild-manifest"}},
		"bad manifest": {
			damaged(t, func(dir string) error { return os.Truncate(filepath.Join(dir, "MANIFEST"), 9) }), nil,
			[]string{"is damaged", "--rebuild-manifest"},
		},
		"no shard": {
			damaged(t, func(dir string) error { return os.RemoveAll(filepath.Join(dir, "shard-01")) }), nil,
			[]string{"is damaged", "segment is missing: ", "shard-01", "kevy verify"},
		},
		"no snapshots": {
			damaged(t, func(dir string) error { return os.RemoveAll(filepath.Join(dir, "snapshots")) }), nil,
			[]string{"is damaged", "/SET: no such file", "kevy verify", "--before-damage"},
		},
		"no archive": {
			filepath.Join(t.TempDir(), "d"),
			[]string{"--archive-url", "ftp://host/x"},
			[]string{"archive-url", "want file:///dir or s3://"},
		},
		"archive inside": {
			filepath.Join(stranger, "d"),
			[]string{"--archive-url", "file://" + stranger + "/d/archive"},
			[]string{"archive-url", "one in the other"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := proc.LaunchKevy(tc.dir, tc.flags...)
			if err != nil {
				t.Fatal(err)
			}
			defer p.Kill() //nolint:errcheck // ended already, unless the test failed
			wait.For(t, "the server gives up", p.Exited)
			for _, want := range tc.want {
				if !strings.Contains(p.Log(), want) {
					t.Errorf("no %q in %s", want, p.Log())
				}
			}
		})
	}
}
