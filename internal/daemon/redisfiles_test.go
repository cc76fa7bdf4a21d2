package daemon

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// rdbStrings returns how many strings an RDB file has.
func rdbStrings(t *testing.T, file string) uint64 {
	t.Helper()
	r, err := fromredis.Run(t.Context(), fromredis.Options{RDB: file, DryRun: true})
	if err != nil {
		t.Fatal(err)
	}
	return r.Values["string"]
}

// runOn sends commands that must succeed, and returns the last reply.
func runOn(t *testing.T, s *proc.Server, lines ...string) (reply string) {
	t.Helper()
	c, err := s.Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, line := range lines {
		r, err := c.Must(strings.Fields(line)...)
		if err != nil {
			t.Fatal(line, ": ", err)
		}
		reply = r.String()
	}
	return reply
}

// wantKept checks the content of the files that were moved out of the way of an RDB file.
func wantKept(t *testing.T, file string, want ...string) {
	t.Helper()
	names, _ := filepath.Glob(file + ".kept-*")
	if len(names) != len(want) {
		t.Fatalf("kept: %q", names)
	}
	for i, name := range names {
		if got, err := os.ReadFile(name); err != nil || string(got) != want[i] {
			t.Errorf("%s has %q, %v", name, got, err)
		}
	}
}

// startNaming stops the server old, if there is one, and starts a server on dir. Its log must name
// dump.rdb at this level, and warn of the AOF.
func startNaming(t *testing.T, old *proc.Server, dir, level string, flags ...string) *proc.Server {
	t.Helper()
	if old != nil {
		if err := old.Stop(); err != nil {
			t.Fatal(err)
		}
	}
	s := proc.StartIn(t, dir, flags...)
	for source, level := range map[string]string{dir + "/dump.rdb": level, "--aof " + dir + "/appendonlydir": "WARN"} {
		wait.For(t, level+" about "+source, func() bool {
			return slices.ContainsFunc(strings.Split(s.Log(), "\n"), func(line string) bool {
				return strings.Contains(line, "kevy import "+source+" --to NEWDIR") && strings.Contains(line, level)
			})
		})
	}
	return s
}

// TestBackupJobOfRedis runs a backup job in the directory that Redis has left. The job gets the
// present data. Files that kevy did not write are kept, and named at every start.
func TestBackupJobOfRedis(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "dump.rdb")
	put := func(content []byte) {
		t.Helper()
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	// Without dbfilename nothing touches the file, and no reply leads a job to it.
	const ofRedis = "REDIS0004\xff"
	put([]byte(ofRedis))
	if err := os.Mkdir(filepath.Join(dir, "appendonlydir"), 0o700); err != nil {
		t.Fatal(err)
	}
	s := startNaming(t, nil, dir, "WARN")
	got := runOn(t, s, "SET a 1", "SAVE", "CONFIG GET *")
	for _, name := range []string{"dump.rdb", "appendonly.aof", "appendonlydir", "nodes.conf"} {
		if strings.Contains(got, name) {
			t.Errorf("CONFIG GET names %s", name)
		}
	}
	if n := rdbStrings(t, file); n != 0 {
		t.Errorf("the file of Redis has %d keys now", n)
	}

	s = startNaming(t, s, dir, "WARN", "--dbfilename", "dump.rdb")
	runOn(t, s, "SELECT 3", "SET b 1", "BGSAVE")
	wait.For(t, "the end of BGSAVE", func() bool {
		return strings.Contains(runOn(t, s, "INFO persistence"), "rdb_bgsave_in_progress:0")
	})
	if n := rdbStrings(t, file); n != 2 {
		t.Errorf("the job copies %d keys, want 2", n)
	}
	wantKept(t, file, ofRedis)
	backup, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	// kevy replaces its own file, also after a restart. An older backup in that place is not its own.
	s = startNaming(t, s, dir, "INFO", "--dbfilename", "dump.rdb")
	runOn(t, s, "SET c 1", "SAVE")
	wantKept(t, file, ofRedis)
	put(backup)
	s = startNaming(t, s, dir, "WARN", "--dbfilename", "dump.rdb", "--shutdown-on-sigterm", "save")
	runOn(t, s, "SET d 1")
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	wantKept(t, file, ofRedis, string(backup))
	if n := rdbStrings(t, file); n != 4 {
		t.Errorf("%d keys after a shutdown with SAVE, want 4", n)
	}
}
